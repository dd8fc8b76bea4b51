//! The settings of version 0.1 that have another name or other limits since. Nothing else in `config` knows them.

use std::fs;
use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command};

use super::ServerSettings;
use crate::domain::NodeId;
use crate::domain::checked::MESSAGE_BYTES_LIMIT;
use crate::domain::input::{keyword, name, yes_or_no};
use crate::network::budget::BUFFER_BYTES_MAX;
use crate::server::Design;
use crate::server::settings::Timing;

/// An option that `--help` hides. Like every other, it can be a flag, a variable or a key of the settings file.
struct OldOption {
    name: &'static str,
    /// The value that changes nothing.
    usual: &'static str,
    /// The other value.
    other: &'static str,
    /// The defaults that settings have with the other value.
    means: &'static [(&'static str, &'static str)],
}

const OLD_OPTIONS: [OldOption; 2] = [
    OldOption { name: "auth", usual: "optional", other: "required", means: &[("guests", "no")] },
    OldOption {
        name: "profile",
        usual: "fast",
        other: "document",
        means: &[
            ("heartbeat_interval_ms", "800"),
            ("server_timeout_ms", "2500"),
            ("health_check_interval_ms", "3000"),
            ("health_check_timeout_ms", "2000"),
        ],
    },
];

/// Adds the old options to the command `server`, and to no other.
pub(crate) fn add_options(mut server: Command) -> Command {
    if server.get_name() != "server" {
        return server;
    }
    for OldOption { name, other, means, .. } in OLD_OPTIONS {
        server = server.arg(Arg::new(name).long(name).hide(true));
        for (setting, value) in means {
            server = server.mut_arg(setting, |arg| arg.default_value_if(name, other, value));
        }
    }
    server
}

/// Refuses an old and a new option that disagree about who may chat, and an unknown value. Returns warnings.
pub(crate) fn check(server: &ArgMatches) -> Result<Vec<String>, String> {
    let is = |name, value| server.get_one::<String>(name).is_some_and(|it| it == value);
    if is("auth", "required") && is("guests", "yes") {
        return Err(
            "--auth required (ROUNDTABLE_AUTH) means --guests no, and contradicts --guests yes; remove one".into(),
        );
    }
    let mut warnings = Vec::new();
    for OldOption { name, usual, other, .. } in OLD_OPTIONS {
        // The exact spelling only: `default_value_if` compares the text as it was typed.
        let value = server.get_one::<String>(name).filter(|it| *it != usual && *it != other);
        let Some(value) = value else { continue };
        let problem =
            format!("--{name} (ROUNDTABLE_{}) is none of: {usual}, {other}", name.to_uppercase());
        // Version 0.2 ignored these variables, so they may be set for another purpose.
        if server.value_source(name) != Some(ValueSource::EnvVariable) {
            return Err(problem);
        }
        let is_off = ["", "none", "disabled", usual].contains(&&*keyword(value))
            || yes_or_no(value) == Ok(false);
        if name == "auth"
            && !is_off
            && server.value_source("guests") == Some(ValueSource::DefaultValue)
        {
            return Err(format!("{problem}; say with --guests whether guests may chat"));
        }
        warnings.push(format!("{problem}; it has no effect"));
    }
    Ok(warnings)
}

impl ServerSettings {
    /// Replaces the values that only version 0.1 could run with, and warns of each.
    pub(super) fn adapt_old_values(&mut self) {
        let Self { design, tuning, warnings, .. } = self;
        if *design == Design::Sequencer && self.election.take().is_some() {
            warnings.push("--election is ignored: the design sequencer has its own".into());
        }
        // A late heartbeat must not cost the leader of a replicated log its leadership.
        let timeout = Timing::default().leader_timeout(*design).as_millis() as u64;
        let (interval, most) = (tuning.heartbeat_interval_ms, timeout / 3);
        if design.has_one_order() && interval > most {
            tuning.heartbeat_interval_ms = most;
            warnings.push(format!(
                "--heartbeat-interval-ms {interval} is too long: the design {design} replaces a leader that is silent for \
                 {timeout} ms; using {most}"
            ));
        }
        let (frame, most) = (tuning.frame_bytes_max, MESSAGE_BYTES_LIMIT - 1);
        if frame > most {
            tuning.frame_bytes_max = most;
            warnings.push(format!("--frame-bytes-max {frame} is too large; using {most}"));
        }
        let queue = tuning.client_queue_bytes;
        if tuning.buffer_bytes_max == BUFFER_BYTES_MAX && queue > BUFFER_BYTES_MAX {
            tuning.buffer_bytes_max = queue;
            warnings.push(format!("using --buffer-bytes-max {queue}, for --client-queue-bytes"));
        }
        if self.data.is_none() && !self.data().exists() {
            self.data = folder_of_old_id(Path::new("data"), &self.id);
        }
    }
}

/// The default data folder is named for the id as it was typed, before it was converted to `id`.
fn folder_of_old_id(parent: &Path, id: &NodeId) -> Option<std::path::PathBuf> {
    let is_its = |entry: &fs::DirEntry| {
        name::server::<NodeId>(&entry.file_name().to_string_lossy()).as_ref() == Ok(id)
    };
    fs::read_dir(parent).ok()?.flatten().find(is_its).map(|entry| entry.path())
}
