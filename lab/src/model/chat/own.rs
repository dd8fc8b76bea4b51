//! What only a person's home site stores, and only that person sees: the language, the quiet days, the mail address, and the section of each room.

use serde_json::Value;

use super::sight::{Sight, Way, must_if};
use super::{Chat, Number, Person, Place, Promise};

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Setting {
    Language,
    QuietWeek,
    Address,
    Section(Place),
}

impl Setting {
    /// The text that a client sends and gets for the value with this `number`.
    pub(crate) fn text(&self, number: Number) -> String {
        match self {
            Self::Language => format!("de-x-v{number}"),
            Self::Address => format!("a{number}@example.org"),
            Self::QuietWeek | Self::Section(_) => format!("v{number}"),
        }
    }
}

impl Person {
    pub(super) fn choose(&mut self, setting: &Setting, value: Option<Number>) {
        self.settings.retain(|(known, _), _| known != setting);
        self.settings.extend(value.map(|number| ((setting.clone(), number), Promise::Must)));
    }

    /// The home returns to a backup with the `former` person. A value is certain only if that site had it then, too.
    pub(super) fn restore_settings(&mut self, former: Option<&Self>) {
        let kept = former.filter(|former| former.home == self.home);
        for (value, promise) in &mut self.settings {
            let then = kept.and_then(|former| former.settings.get(value));
            *promise = then.map_or(Promise::May, |then| *then.min(promise));
        }
        for value in former.into_iter().flat_map(|former| former.settings.keys()) {
            self.settings.entry(value.clone()).or_insert(Promise::May);
        }
    }
}

impl Chat {
    /// What an account that can log in sees of its settings. A section names no room that its owner may not read.
    pub(super) fn sight_of_settings(&self, who: &str) -> Sight {
        let person = &self.people[who];
        let seen = person.settings.iter().filter_map(|((setting, number), promise)| {
            let text = setting.text(*number);
            match setting {
                Setting::Language => Some(((Way::Language, text), (*promise, Value::Null))),
                Setting::QuietWeek => Some(((Way::QuietWeek, text), (*promise, Value::Null))),
                // It is not confirmed, because nobody in a history follows a link.
                Setting::Address => Some(((Way::Mail, text), (*promise, false.into()))),
                Setting::Section(room) => self.reads(who, room).then(|| {
                    let promise = must_if(self.stores(person.home, room)).min(*promise);
                    ((Way::Sections, format!("{room} in {text}")), (promise, Value::Null))
                }),
            }
        });
        seen.collect()
    }
}
