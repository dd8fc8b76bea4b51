//! The chat's settings as a machine has them: from flags, variables or the settings file. The flags are made from the
//! [table](crate::server::replicated_log::settings::table), and their values pass the same check as those of `settings set`.

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};

use super::outside;
use super::stores::Place;
use crate::domain::SecretText;
use crate::domain::input::{keyword, trim};
use crate::protocol::content::settings::{NONE, Values, is_of_provider, is_secret};
use crate::server::Design;
use crate::server::replicated_log::settings::Rules;
use crate::server::replicated_log::settings::table::{OF_RING, SETTINGS, tidy};

const HEADING: &str = "The chat";

/// The given values, in their usual spelling. That of a secret is the path of its file.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChatFlags(pub(crate) Values);

/// Each flag, with its default. It takes any text.
pub(crate) fn flags() -> Vec<(Arg, String)> {
    let of_node = SETTINGS.iter().filter_map(|setting| {
        let ((value_name, help), default) = (setting.flag?, Rules::default().text(setting.name)?);
        let flag = Arg::new(setting.name.replace('-', "_")).long(setting.name).help(help);
        let flag = flag.value_name(value_name).help_heading(HEADING);
        Some((flag.default_values((default != NONE).then(|| default.clone())), default))
    });
    let as_text = |(flag, default): (Arg, String)| {
        let is_list = flag.get_value_names().is_some_and(|names| names[0].ends_with('…'));
        let flag = flag.action(if is_list { ArgAction::Append } else { ArgAction::Set });
        (flag.value_parser(clap::value_parser!(String)).value_delimiter(None), default)
    };
    of_node.chain(outside::flags()).map(as_text).collect()
}

/// The names of all settings of a chat, also of those without a flag.
pub(crate) fn names() -> Vec<String> {
    let of_node = Rules::default().texts().into_iter().map(|(name, _)| name.into());
    let of_threads = outside::flags().into_iter();
    of_node.chain(of_threads.filter_map(|(flag, _)| flag.get_long().map(String::from))).collect()
}

/// Only a machine can resolve a path: that of a secret's file, or a relative one.
fn tidy_on_machine(name: &str, default: &str, typed: &str) -> Result<String, String> {
    if is_secret(name) && keyword(typed) != NONE {
        return Ok(typed.into());
    }
    tidy((name, default), typed, |text| match Place::parse(text) {
        Ok(folder) if name == "backup-to" && text != NONE => {
            outside::tidy(name, &folder.to_string())
        }
        _ => outside::tidy(name, text),
    })
}

/// The items of the `lower` source of `retain-room` that stay beside a `higher` one: those of other rooms, unless that empties the list.
pub(super) fn rooms_beside<'a>(lower: &'a str, higher: &str) -> Vec<&'a str> {
    let room =
        |item: &str| item.split_once('=').map(|(room, _)| keyword(room.trim_start_matches('#')));
    let named: Vec<String> = higher.split(',').filter_map(room).collect();
    let is_emptied = named.is_empty() && !trim(higher).is_empty();
    lower
        .split(',')
        .filter(|item| !is_emptied && room(item).is_some_and(|room| !named.contains(&room)))
        .collect()
}

impl FromArgMatches for ChatFlags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut values = Values::new();
        for (flag, default) in flags() {
            let (id, name) = (flag.get_id().as_str(), flag.get_long().unwrap_or_default());
            let is_given = matches.value_source(id) != Some(ValueSource::DefaultValue);
            let Some(items) = matches.get_many::<String>(id).filter(|_| is_given) else { continue };
            let mut typed = items.cloned().collect::<Vec<_>>().join(",");
            if name == "retain-room"
                && let Ok(variable) = std::env::var("ROUNDTABLE_RETAIN_ROOM")
            {
                typed = [rooms_beside(&variable, &typed), vec![&*typed]].concat().join(",");
            }
            // A deployment file sets the variables that it has no value for to the empty text.
            if trim(&typed).is_empty() && (is_of_provider(name) || name == "retain-room") {
                continue;
            }
            let text = tidy_on_machine(name, &default, &typed).map_err(|problem| {
                clap::Error::raw(ErrorKind::InvalidValue, format!("--{problem}"))
            })?;
            values.insert(name.into(), SecretText(text));
        }
        Ok(Self(values))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        Self::from_arg_matches(matches).map(|given| self.0.extend(given.0))
    }
}

impl Args for ChatFlags {
    fn augment_args(command: Command) -> Command {
        command.args(flags().into_iter().map(|(flag, _)| flag))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl ChatFlags {
    pub(crate) fn rules(&self) -> Rules {
        Rules::default().with(&self.0)
    }

    /// The flags that `design` cannot honour. It honours each default.
    pub(super) fn beyond(&self, design: Design) -> Vec<String> {
        let is_beyond = |(flag, default): (Arg, String)| {
            let name = flag
                .get_long()
                .filter(|name| !design.has_one_order() && !OF_RING.contains(name))?;
            (self.0.get(name)?.0 != default).then(|| format!("--{name}"))
        };
        flags().into_iter().filter_map(is_beyond).collect()
    }
}
