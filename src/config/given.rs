//! The settings that an operator has given, as text: `roundtable init` writes them down, and a server passes them to a machine that joins.

use std::collections::BTreeMap;

use clap::parser::ValueSource;
use clap::{ArgMatches, Args as _};

use super::ServerSettings;
use crate::domain::input::keyword;
use crate::error::StartError;
use crate::protocol::content::enrolment::Setting;
use crate::protocol::content::settings::NONE;
use crate::system::text::read_text;

/// The flags that concern one machine, or one start.
const OF_MACHINE: &str = "id listen listen-irc advertise peers discovery-port key-file tls-cert tls-key data local-backups \
    bootstrap-expect recover config trace clock-error-ms plant";
/// The largest file that a setting passes on, in bytes.
const FILE_BYTES_MAX: u64 = 64 * 1024;

/// The settings that all servers share, by flag. Each has its value, and whether that names a file.
#[derive(Clone, Debug, Default)]
pub(crate) struct Given(BTreeMap<String, (String, bool)>);

impl Given {
    pub(crate) fn of(matches: &ArgMatches) -> Self {
        let server = ServerSettings::augment_args(clap::Command::new("server"));
        let given =
            server.get_arguments().filter(|it| it.get_action().takes_values()).filter_map(|arg| {
                let (id, flag) = (arg.get_id().as_str(), arg.get_long()?);
                let values: Vec<_> =
                    matches.try_get_raw(id).ok()??.map(|it| it.to_string_lossy()).collect();
                let is_file = arg.get_value_names().is_some_and(|it| it == ["FILE"])
                    && !values.iter().all(|path| [NONE, ""].contains(&&*keyword(path)));
                let is_shared = OF_MACHINE.split(' ').all(|own| own != flag);
                (is_shared && matches.value_source(id) != Some(ValueSource::DefaultValue))
                    .then(|| (flag.into(), (values.join(","), is_file)))
            });
        Self(given.collect())
    }

    /// Gives `flag` the `value` that another one implies, unless it has one.
    pub(crate) fn imply(&mut self, flag: &str, value: String) {
        self.0.entry(flag.into()).or_insert((value, false));
    }

    /// Forgets the flags that are not `wanted`.
    pub(crate) fn retain(&mut self, wanted: impl Fn(&str) -> bool) {
        self.0.retain(|flag, _| wanted(flag));
    }

    /// The settings with the contents of their files.
    pub(crate) fn read(&self) -> Result<BTreeMap<String, Setting>, StartError> {
        let read = |(flag, (value, is_file)): (&String, &(String, bool))| {
            let text = is_file.then(|| read_text(value.as_ref(), FILE_BYTES_MAX)).transpose();
            let text =
                text.map_err(|error| StartError::Usage(format!("--{flag} {value}: {error}")))?;
            Ok((flag.clone(), text.map_or_else(|| Setting::Value(value.clone()), Setting::File)))
        };
        self.0.iter().map(read).collect()
    }
}
