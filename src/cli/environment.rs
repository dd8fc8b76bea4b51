//! Options in the environment: `--listen` is `ROUNDTABLE_LISTEN`.

use std::ffi::OsString;

use clap::Command;

use super::{args, compose, password};
use crate::config::key_file::KEY_VARIABLE;
use crate::error::StartError;

const PREFIX: &str = "ROUNDTABLE_";
/// Up to version 0.9, the value `required` meant `--guests no`.
const AUTH: &str = "ROUNDTABLE_AUTH";

/// Variables that are no options: secrets, and those of the project's tests and deployment files.
const OTHERS: [&str; 10] = [
    KEY_VARIABLE,
    password::VARIABLE,
    compose::VARIABLE,
    "ROUNDTABLE_BIN",
    "ROUNDTABLE_BROWSER",
    "ROUNDTABLE_IMAGE",
    "ROUNDTABLE_PAGE_FOLDER",
    "ROUNDTABLE_PREVIEWS_FROM_LOOPBACK",
    "ROUNDTABLE_PUSH_TO_LOOPBACK",
    "ROUNDTABLE_SERVERS",
];

/// The variable for the option `--long`.
pub(super) fn variable_of(long: &str) -> String {
    format!("{PREFIX}{}", long.to_uppercase().replace('-', "_"))
}

/// Adds a variable to each option of `command` and its subcommands that takes a value.
pub(super) fn with_variables(command: Command) -> Command {
    command.mut_subcommands(with_variables).mut_args(|arg| {
        let long = arg.get_long().filter(|_| arg.get_action().takes_values());
        match long.map(variable_of) {
            Some(variable) => arg.env(variable).hide_env(true),
            None => arg,
        }
    })
}

/// Stops the start of a server if a variable is [`AUTH`], or nearly matches a setting. Ignoring one may admit guests or delete a room.
pub(super) fn must_be_spelt_right(command: &args::Command) -> Result<(), StartError> {
    use args::Command::{Init, Join, Recover, Run, Server};
    if !matches!(command, Init(_) | Join(_) | Recover(_) | Run(_) | Server(_)) {
        return Ok(());
    }
    if std::env::var_os(AUTH).is_some() {
        return Err(StartError::Usage(format!(
            "{AUTH} is no setting; remove it, and set ROUNDTABLE_GUESTS=no (--guests no) if only accounts may chat"
        )));
    }
    let unknown = unknown(&with_variables(args::definition()), std::env::vars_os());
    for setting in crate::config::chat::names() {
        if let Some((name, _)) = unknown.iter().find(|(name, _)| *name == variable_of(&setting)) {
            return Err(StartError::Usage(format!(
                "no server starts with the variable {name}; remove it, and run: roundtable settings set {setting} VALUE"
            )));
        }
    }
    match unknown.into_iter().find_map(|(name, nearest)| Some((name, nearest?))) {
        Some((name, nearest)) => Err(StartError::Usage(format!(
            "no server starts with the variable {name}; rename it to {nearest}, or remove it"
        ))),
        None => Ok(()),
    }
}

/// A warning for each [`unknown`] variable. Values may be secret, and are not quoted.
pub(super) fn warnings(
    command: &Command,
    variables: impl Iterator<Item = (OsString, OsString)>,
) -> Vec<String> {
    let warning = |(name, nearest): (String, Option<String>)| {
        let hint = nearest.map_or_default(|known| format!("; did you mean {known}?"));
        format!("the variable {name} is unknown and has no effect{hint}")
    };
    unknown(command, variables).into_iter().map(warning).collect()
}

/// The `variables` that look like ours, but that no subcommand of `command` reads. Each comes with the name that it nearly matches.
fn unknown(
    command: &Command,
    variables: impl Iterator<Item = (OsString, OsString)>,
) -> Vec<(String, Option<String>)> {
    let mut known = variables_of(command);
    known.extend(OTHERS.map(String::from));
    let if_unknown = |(name, value): (OsString, OsString)| {
        let name = name.to_string_lossy().into_owned();
        let capitals = name.to_uppercase();
        let rest = capitals.strip_prefix(PREFIX)?;
        if known.contains(&name) || is_service_link(rest, &value.to_string_lossy()) {
            return None;
        }
        let distances = known.iter().map(|it| (strsim::osa_distance(it, &capitals), it));
        let nearest = distances.min().filter(|(distance, _)| *distance <= rest.len().div_ceil(5));
        Some((name, nearest.map(|(_, known)| known.clone())))
    };
    variables.filter_map(if_unknown).collect()
}

fn variables_of(command: &Command) -> Vec<String> {
    let own = command.get_arguments().filter_map(|arg| arg.get_env()?.to_str().map(String::from));
    own.chain(command.get_subcommands().flat_map(variables_of)).collect()
}

/// Whether Kubernetes has set the variable, as it does in every pod for each service, also one that is named `roundtable-clients`.
fn is_service_link(name: &str, value: &str) -> bool {
    let words: Vec<&str> = name.split('_').collect();
    let has_link_name = words.windows(2).any(|pair| match pair {
        ["SERVICE", "HOST" | "PORT"] => true,
        ["PORT", number] => number.parse::<u16>().is_ok(),
        _ => false,
    });
    has_link_name || (words.last() == Some(&"PORT") && value.contains("://"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::args::definition;

    fn warned(variables: &str) -> Vec<String> {
        let pairs = variables.split_whitespace().map(|pair| pair.split_once('=').unwrap());
        let command = with_variables(definition());
        warnings(&command, pairs.map(|(name, value)| (name.into(), value.into())))
    }

    #[test]
    fn an_unknown_variable_gets_a_warning_without_its_value() {
        let unknown = "is unknown and has no effect";
        assert_eq!(
            warned("ROUNDTABLE_GUEST=no roundtable_key=secret ROUNDTABLE_PORT=7002"),
            [
                format!("the variable ROUNDTABLE_GUEST {unknown}; did you mean ROUNDTABLE_GUESTS?"),
                format!("the variable roundtable_key {unknown}; did you mean ROUNDTABLE_KEY?"),
                format!("the variable ROUNDTABLE_PORT {unknown}"),
            ]
        );
    }

    #[test]
    fn variables_of_any_command_and_of_kubernetes_get_none() {
        let variables = "PATH=/bin ROUNDTABLE_GUESTS=no ROUNDTABLE_NAME=ann ROUNDTABLE_KEY=k
            ROUNDTABLE_INSECURE=1 ROUNDTABLE_PASSWORD=p ROUNDTABLE_IMAGE=i ROUNDTABLE_SERVICE_HOST=10.0.0.1
            ROUNDTABLE_CLIENTS_SERVICE_PORT_ROUNDTABLE=7001 ROUNDTABLE_CLIENTS_PORT=tcp://10.0.0.1:7001
            ROUNDTABLE_PORT=tcp://10.0.0.1:7001 ROUNDTABLE_CLIENTS_PORT_7001_TCP_PROTO=tcp";
        assert_eq!(warned(variables), [""; 0]);
    }
}
