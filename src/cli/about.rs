//! The commands that describe the program: its version, completions for shells, and manual pages.

use std::path::PathBuf;

use clap_complete::Shell;

use super::Outcome;
use super::args::definition;
use super::output::show;
use crate::error::StartError;

#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum AboutCommand {
    /// Print the version
    Version,
    /// Print the script with which a shell completes commands and flags
    #[command(after_help = "Example, for ~/.bashrc:\n  source <(roundtable completions bash)")]
    #[command(arg_required_else_help = true)]
    Completions {
        /// The shell
        #[arg(ignore_case = true)]
        shell: Shell,
    },
    /// Write a manual page for each command, for a package
    #[command(hide = true)]
    Manpages {
        /// Folder for the pages
        folder: PathBuf,
    },
}

fn for_completions() -> clap::Command {
    let program = definition().mut_subcommand("user", super::args::user::with_role_names);
    program.mut_subcommand("settings", super::settings::with_names)
}

pub(super) fn run(command: AboutCommand) -> Result<Outcome, StartError> {
    match command {
        AboutCommand::Version => show!("{}", definition().render_version()),
        AboutCommand::Completions { shell } => {
            // The generator would panic at a closed pipe.
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut for_completions(), "roundtable", &mut script);
            show!("{}", String::from_utf8_lossy(&script));
        }
        AboutCommand::Manpages { folder } => std::fs::create_dir_all(&folder)
            .and_then(|()| clap_mangen::generate_to(definition(), &folder))
            .map_err(|error| StartError::Data {
                path: folder,
                problem: "cannot take the manual pages".into(),
                source: Some(error),
            })?,
    }
    Ok(Outcome::Done)
}
