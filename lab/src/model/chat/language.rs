//! The language that a person chooses. Only that person sees it, and it outlasts a move, a backup and an export.

use serde_json::Value;

use super::sight::{Item, Way};
use super::{Number, Person, Promise};

pub(crate) fn language_of(version: Number) -> String {
    format!("de-x-v{version}")
}

impl Person {
    /// The person's home returns to a backup, in which the person was `former`. No other site has the language.
    pub(super) fn restore_language(&mut self, former: Option<&Self>) {
        let is_kept = former
            .is_some_and(|former| (former.home, &former.language) == (self.home, &self.language));
        if !is_kept {
            self.language.extend(former.into_iter().flat_map(|former| &former.language));
            self.language.values_mut().for_each(|promise| *promise = Promise::May);
        }
    }

    pub(super) fn own_language(&self) -> impl Iterator<Item = (Item, (Promise, Value))> {
        self.language.iter().map(|(version, promise)| {
            ((Way::Language, language_of(*version)), (*promise, Value::Null))
        })
    }
}
