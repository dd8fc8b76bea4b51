//! Advice for a container of `deploy/team/compose.yaml`. Its operator edits `.env`, and types neither `init`, `join` nor their flags.

use super::args::definition;
use super::environment::with_variables;

/// The Compose file sets this variable.
pub(super) const VARIABLE: &str = "ROUNDTABLE_COMPOSE";

/// The steps that a running container does not allow, each with its equivalent.
const EQUIVALENTS: [(&str, &str); 5] = [
    (
        "folder away",
        "move the folder with: docker compose stop && docker compose run --rm --entrypoint mv chat -T /data/chat /data/chat.old",
    ),
    (
        "roundtable join",
        "a machine joins by ROUNDTABLE_JOIN_TOKEN in its .env, and ROUNDTABLE_REPLACE names a server that it replaces",
    ),
    ("roundtable init --move", "change ROUNDTABLE_ADVERTISE in .env, and repeat docker compose up"),
    ("roundtable init --restore", "see \"Restore from the backups\" in docs/operate/containers.md"),
    (
        "roundtable recover",
        "run: docker compose stop && docker compose run --rm --service-ports chat recover",
    ),
];

pub(super) fn is_used() -> bool {
    std::env::var_os(VARIABLE).is_some()
}

/// Warns if Compose does not publish the `advertised` port. The operator may forward that port.
pub(super) fn warn_if_unpublished(advertised: u16) {
    let published = ["PUBLIC_PORT", "PRIVATE_PORT"]
        .map(|name| std::env::var(name).ok()?.rsplit(':').next()?.parse::<u16>().ok());
    if let [Some(public), Some(private)] = published
        && is_used()
        && ![public, private].contains(&advertised)
    {
        super::warn(&format!(
            "links and tokens lead to port {advertised}, but PUBLIC_PORT is {public} and PRIVATE_PORT is {private}; unless you forward port {advertised}, put a published port into --advertise"
        ));
    }
}

/// `advice` as the operator of this process can follow it.
pub(super) fn adapted(advice: &str) -> String {
    if !is_used() {
        return advice.into();
    }
    // The operator has typed the flags of any other command.
    let command = std::env::args_os().nth(1).unwrap_or_default();
    if command == "run" || command == "server" {
        with_equivalents(&without_flags(advice))
    } else {
        with_equivalents(advice)
    }
}

fn with_equivalents(advice: &str) -> String {
    let (text, end) = advice.split_at(advice.trim_end().len());
    let named = EQUIVALENTS.iter().filter(|(command, _)| text.contains(command));
    let indent = &text[..text.len() - text.trim_start_matches(' ').len()];
    named.fold(text.to_string(), |text, (_, how)| format!("{text}\n{indent}With Compose, {how}"))
        + end
}

/// Replaces each flag with its variable, except within a command that `advice` recommends.
fn without_flags(advice: &str) -> String {
    let program = with_variables(definition());
    let variable_for = |flag: &str| {
        let long = flag.strip_prefix("--")?;
        let commands = ["run", "server"].iter().filter_map(|name| program.find_subcommand(name));
        let mut flags = commands.flat_map(clap::Command::get_arguments);
        let known = flags.find(|known| known.get_long() == Some(long))?;
        let value = if known.get_action().takes_values() { "" } else { "=yes" };
        Some(format!("{}{value}", known.get_env()?.display()))
    };
    // A usage error ends with paragraphs about the command line.
    let advice = advice.split("\n\n").next().unwrap_or(advice);
    let (mut text, mut is_in_command) = (String::new(), false);
    for word in advice.split_inclusive(char::is_whitespace) {
        let flag = word.trim_matches(|letter: char| !letter.is_alphanumeric() && letter != '-');
        match variable_for(flag).filter(|_| !is_in_command) {
            Some(variable) => text += &word.replacen(flag, &variable, 1),
            None => text += word,
        }
        let ends_clause = word.trim_end().ends_with(['.', ',', ';']);
        is_in_command = word == "roundtable " || (is_in_command && !ends_clause);
    }
    if text != advice {
        text += "\nThese settings are lines of the file .env beside compose.yaml.";
    }
    text.replace("repeat this command", "repeat docker compose up")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_becomes_a_variable_except_within_a_command() {
        for (advice, expected) in [
            ("choose another --id", "choose another ROUNDTABLE_ID"),
            ("add --accept-terms.", "add ROUNDTABLE_ACCEPT_TERMS=yes."),
            ("bad '--log <LEVEL>'\n\nTry '--help'.", "bad 'ROUNDTABLE_LOG <LEVEL>'"),
            ("roundtable x --domain a.b, or --id", "roundtable x --domain a.b, or ROUNDTABLE_ID"),
        ] {
            let text = without_flags(advice);
            let (first, rest) = text.split_once('\n').unwrap();
            assert_eq!(first, expected);
            assert!(rest.contains(".env") && !rest.contains("--"), "{rest}");
        }
        assert_eq!(without_flags("xn--id and --unknown"), "xn--id and --unknown");
    }

    #[test]
    fn a_command_that_a_container_refuses_gets_its_equivalent() {
        assert!(with_equivalents("run: roundtable recover\n").ends_with(" chat recover\n"));
        assert!(with_equivalents("  → roundtable recover\n").contains("\n  With Compose, "));
        assert_eq!(with_equivalents("see roundtable explain\n"), "see roundtable explain\n");
    }
}
