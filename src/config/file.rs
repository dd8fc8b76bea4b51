//! The settings file: a JSON object with the names of the flags in `snake_case`. It may have comments and trailing commas.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fmt;
use std::path::Path;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args as _};
use serde::de::{Error, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::{ServerSettings, key_file};
use crate::domain::input::{keyword, yes_or_no};
use crate::system::text::read_text;

/// The largest settings file, in bytes.
pub(crate) const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The settings in the JSON file at `path` as flags, without those that are `given` on the command line or in the environment.
/// Also returns the warnings about the file.
pub(crate) fn flags_and_warnings(
    path: &Path,
    given: &ArgMatches,
) -> Result<(Vec<OsString>, Vec<String>), String> {
    let Entries { mut entries, mut overwritten } = read(path)?;
    super::moved::correct(path, entries.iter_mut());
    let mut warnings = Vec::new();
    let is_given = |name: &str| {
        given.ids().any(|id| id == name)
            && given.value_source(name) != Some(ValueSource::DefaultValue)
    };
    let mut flags = Vec::new();
    for (name, value) in &entries {
        let is_overridden = match name.as_str() {
            // Each start with `--repair` has to be a decision.
            "config" | "repair" => return Err(format!("`{name}` can only be a flag")),
            // One setting with two names. Within the file, `no_discovery` wins.
            "discovery_port" | "no_discovery" => {
                is_given("discovery_port") || is_given("no_discovery")
            }
            "key_file" => is_given(name) || key_file::in_environment().is_some(),
            _ => is_given(name),
        };
        let is_list_of_rooms = name == "retain_room";
        if !is_overridden {
            flags.extend(flags_of(name, value)?);
        } else if is_list_of_rooms {
            let higher =
                Vec::from_iter(given.get_many::<String>(name).into_iter().flatten().cloned())
                    .join(",");
            for flag in flags_of(name, value)? {
                let items =
                    super::chat::rooms_beside(flag.trim_start_matches("--retain-room="), &higher);
                flags.extend(items.into_iter().map(|item| format!("--retain-room={item}")));
            }
        }
        if let Some(first) = overwritten.remove(name).filter(|_| !is_overridden || is_list_of_rooms)
        {
            let problem = format!("`{name}` is given twice, as {first} and as {value}");
            if is_list_of_rooms || lets_people_in(name, value) {
                return Err(format!("{problem}; remove one"));
            }
            warnings.push(format!("{problem}; using {value}"));
        }
    }
    if flags.iter().any(|flag| flag == "--no-discovery") {
        flags.retain(|flag| !flag.starts_with("--discovery-port="));
    }
    Ok((flags.into_iter().map(Into::into).collect(), warnings))
}

/// Whether this value of the setting `name` admits somebody whom another value keeps out.
fn lets_people_in(name: &str, value: &Value) -> bool {
    let text = value.as_str().map_or_else(|| value.to_string(), keyword);
    match name {
        "guests" | "insecure" => yes_or_no(&text) != Ok(false),
        "auth" => text != "required",
        "registration" => text != "closed",
        "passwords" => text != "no",
        "oidc_groups" | "oidc_domains" => true,
        "key_file" => value.is_null(),
        _ => false,
    }
}

/// The values in the file at `path` by their names in `snake_case`, for a command that rewrites it.
pub(crate) fn fields_of(path: &Path) -> Result<BTreeMap<String, Value>, String> {
    flags_and_warnings(path, &ArgMatches::default())?;
    read(path).map(|it| it.entries)
}

fn read(path: &Path) -> Result<Entries, String> {
    let text = read_text(path, FILE_BYTES_MAX).map_err(|error| error.to_string())?;
    let mut bare = text.clone();
    // If that fails, the text has a stray slash, and the error of JSON says where.
    let json = json_strip_comments::strip(&mut bare).map_or(&text, |()| &bare);
    serde_json::from_str(json).map_err(|error| {
        if error.is_data() {
            error.to_string()
        } else {
            format!("it is not JSON such as {{\"id\": \"n1\"}}: {error}")
        }
    })
}

/// The flags that give the setting `name` its `value`.
fn flags_of(name: &str, value: &Value) -> Result<Vec<String>, String> {
    let flag = format!("--{}", name.replace('_', "-"));
    let command = ServerSettings::augment_args(clap::Command::new("server"));
    let arg = command.get_arguments().find(|arg| arg.get_id() == name);
    let is_switch = arg.is_some_and(|arg| !arg.get_action().takes_values());
    let takes_yes_or_no =
        arg.and_then(clap::Arg::get_value_names).is_some_and(|it| it == ["WHETHER"]);
    let mut flags = Vec::new();
    for item in value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice) {
        let text = match item {
            Value::Null => continue,
            Value::String(text) => text.clone(),
            Value::Number(number) => number.to_string(),
            // The parser of the flags refuses an unknown name.
            Value::Bool(on) if is_switch || takes_yes_or_no || arg.is_none() => on.to_string(),
            _ => return Err(format!("`{name}` cannot be {item}; see {flag} in --help")),
        };
        if !is_switch {
            flags.push(format!("{flag}={text}"));
        } else if yes_or_no(&text).map_err(|problem| format!("`{name}`: {item} {problem}"))? {
            flags.push(flag.clone());
        }
    }
    Ok(flags)
}

/// The settings of a file by their names. A map would silently keep the last of two values.
#[derive(Default)]
struct Entries {
    entries: BTreeMap<String, Value>,
    /// Values that a later, different one has replaced.
    overwritten: BTreeMap<String, Value>,
}

impl<'de> Deserialize<'de> for Entries {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Self::default())
    }
}

impl<'de> Visitor<'de> for Entries {
    type Value = Self;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object such as {\"id\": \"n1\"}")
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut map: A) -> Result<Self, A::Error> {
        while let Some((name, value)) = map.next_entry::<String, Value>()? {
            let name = keyword(&name).trim_start_matches('-').replace('-', "_");
            if name.is_empty() || name.contains('=') {
                return Err(A::Error::custom(format!("{name:?} is not the name of a setting")));
            }
            let first = self.entries.insert(name.clone(), value.clone());
            self.overwritten
                .extend(first.filter(|first| *first != value).map(|first| (name, first)));
        }
        Ok(self)
    }
}
