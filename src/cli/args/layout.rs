//! How the help is arranged: the commands by task, and each flag only where it has an effect.

use std::fmt::Write as _;

use clap::Command;

/// The headings of the main help, each with its commands.
const TASKS: [(&str, &str); 8] = [
    ("Set up a chat", "init join run import"),
    ("Chat, and manage people", "client user invite factor audit"),
    ("Watch the servers", "explain status top"),
    ("Change the chat", "settings certificates member site room confirm-time upgrade"),
    ("Back up and recover", "backups recover export"),
    ("Run a server by hand", "server key"),
    ("Work on a data folder", "backup restore verify"),
    ("About this program", "help version completions"),
];

/// A command, a flag that all its subcommands accept, and the subcommands that use it.
const NARROW_FLAGS: [(&str, &str, &[&str]); 6] = [
    ("user", "new-password-file", &["add", "passwd"]),
    ("user", "mail", &["add", "passwd"]),
    ("user", "page-url", &["add", "passwd"]),
    ("user", "format", &["list"]),
    ("certificates", "format", &["list"]),
    ("member", "wait-ms", &["add", "remove"]),
];

/// `program` with its help arranged. It accepts the same words.
pub(super) fn arrange(program: Command) -> Command {
    let (heading, literal) =
        (program.get_styles().get_header(), program.get_styles().get_literal());
    let about = |name| match name {
        // clap adds this command when it parses.
        "help" => Some("Print this text, or the help of a command".into()),
        _ => program.find_subcommand(name)?.get_about().map(ToString::to_string),
    };
    let row = |name| Some(format!("  {literal}{name:12}{literal:#}  {}\n", about(name)?));
    let mut template = String::from("{about}\n\n{usage-heading} {usage}\n\n");
    for (task, names) in TASKS {
        let rows: String = names.split(' ').filter_map(row).collect();
        if !rows.is_empty() {
            let _ = writeln!(template, "{heading}{task}:{heading:#}\n{rows}");
        }
    }
    let _ = write!(template, "{heading}Options:{heading:#}\n{{options}}{{after-help}}");
    program.help_template(template).mut_subcommands(hide_unused_flags)
}

/// A hidden copy of a global flag takes the place of the one that a subcommand would inherit.
fn hide_unused_flags(mut command: Command) -> Command {
    for (name, long, users) in NARROW_FLAGS {
        let flag = command.get_arguments().find(|flag| flag.get_long() == Some(long));
        let Some(flag) = flag.filter(|_| command.get_name() == name).cloned() else { continue };
        command = command.mut_subcommands(|below| {
            if users.contains(&below.get_name()) {
                below
            } else {
                below.arg(flag.clone().hide(true))
            }
        });
    }
    command
}
