//! The commands. Their options are in one file for each group of commands; those of a server are [`ServerSettings`].

use std::ffi::OsStr;

use clap::{ArgMatches, Args as _, CommandFactory, FromArgMatches, Parser, ValueEnum};

use super::consequences::Consent;
use crate::config::ServerSettings;
use crate::config::given::Given;

pub(crate) mod client;
mod cluster;
mod connect;
pub(crate) mod examples;
mod layout;
pub(crate) mod offline;
pub(crate) mod user;

pub(crate) use client::ClientOptions;
pub use cluster::Check;
pub(crate) use cluster::{ExplainArgs, MemberArgs, MemberCommand, StatusArgs};
pub(crate) use connect::ConnectArgs;
pub(crate) use offline::{BackupArgs, KeyCommand, VerifyArgs};
pub(crate) use user::{AccountCommand, AddOptions, UserOptions};

/// What the program can do.
#[derive(Clone, Debug, Parser)]
#[command(name = "roundtable", version, about, after_help = examples::EXAMPLES)]
#[command(subcommand_required = true, arg_required_else_help = true)]
pub(crate) enum Command {
    /// Set up a new chat on this machine, and print the invitation link for its first admin
    Init(Box<super::setup::InitArgs>),
    /// Add this machine to a chat, and wait until it votes
    Join(Box<super::setup::JoinArgs>),
    /// Run init or join if needed, and then run the server in the foreground, as in a container
    Run(Box<super::setup::RunArgs>),
    /// Bring the chat back on this machine after most others are lost
    #[command(after_help = super::setup::RECOVER_EXAMPLES)]
    Recover(super::setup::RecoverArgs),
    /// Run one server of a cluster
    #[command(after_help = examples::SERVER_EXAMPLES)]
    Server(Box<ServerSettings>),
    /// Chat, or pipe messages in and out
    #[command(after_help = examples::CLIENT_EXAMPLES)]
    Client(ClientOptions),
    /// Show the status of the cluster
    #[command(after_help = examples::STATUS_EXAMPLES)]
    Status(StatusArgs),
    /// Diagnose the cluster: can clients write, and if not, why
    #[command(after_help = examples::EXPLAIN_EXAMPLES)]
    Explain {
        #[command(flatten)]
        args: ExplainArgs,
        /// Exit with 1 if an operator should act, for monitoring
        #[arg(long)]
        check: bool,
    },
    /// Watch the servers: a table that is refreshed every second
    Top(ConnectArgs),
    /// List, add or remove the servers of the cluster
    #[command(after_help = examples::MEMBER_EXAMPLES)]
    #[command(subcommand_required = true)]
    #[command(mut_subcommands = with_consent)]
    Member {
        /// Which of these.
        #[command(subcommand)]
        what: MemberCommand,
        /// What all of them have.
        #[command(flatten)]
        args: MemberArgs,
        #[arg(skip)]
        consent: Consent,
    },
    /// Show the chat's settings, or change them for all servers
    Settings(super::settings::SettingsArgs),
    /// Manage accounts and their tokens
    #[command(after_help = examples::USER_EXAMPLES)]
    User(UserOptions),
    /// Require or reset the second factor (2FA) of an account
    Factor(super::factor::FactorOptions),
    /// Link clusters in several regions into one chat
    Site(super::site::SiteArgs),
    /// Delete a room, or move rooms to another site
    Room(super::room::RoomArgs),
    /// Show who has changed accounts, rights and members, and when
    Audit(super::audit::AuditArgs),
    /// Confirm that the chat's time is right after a jump of the clock
    ConfirmTime(super::confirm_time::ConfirmTimeArgs),
    /// End the trial of a new version
    #[command(subcommand)]
    Upgrade(super::upgrade::UpgradeCommand),
    /// Print the command that connects a terminal client, or with --server one that adds a machine
    #[command(after_help = examples::INVITE_EXAMPLES)]
    Invite(super::invite::InviteArgs),
    /// List the automatic backups, make one now, or try a restore
    #[command(subcommand)]
    Backups(super::backups::BackupsCommand),
    /// Get and renew public TLS certificates automatically (ACME), and list them
    Certificates(super::certificates::CertificatesArgs),
    /// Write an encrypted backup of a server's data folder and all files, while the server runs
    #[command(after_help = examples::BACKUP_EXAMPLES)]
    Backup(BackupArgs),
    /// Make a new data folder from a backup, as the cluster was at some time
    #[command(after_help = super::restore::RESTORE_EXAMPLES)]
    Restore {
        #[command(flatten)]
        args: super::restore::RestoreArgs,
        #[command(flatten)]
        source: offline::SourceOptions,
    },
    /// Write an archive of the chat, or print all data of one account as JSON lines
    Export(super::restore::ExportOptions),
    /// Check a data folder or a backup for damage and tampering
    ///
    /// The server may be running. With the cluster key, deliberate changes are found too. Entries that are missing at the end of the log
    /// are not found; the other servers notice those when this server starts.
    Verify {
        #[command(flatten)]
        args: VerifyArgs,
        #[command(flatten)]
        source: offline::SourceOptions,
    },
    /// Create the secret key of a cluster
    #[command(after_help = examples::KEY_EXAMPLES)]
    #[command(subcommand_required = true)]
    Key {
        /// What to do with it.
        #[command(subcommand)]
        what: KeyCommand,
    },
    Import(super::import::ImportArgs),
    #[command(flatten)]
    About(super::about::AboutCommand),
}

impl Command {
    /// The command in `matches`, with what its parsed values do not show: where a setting comes from, and how a name was typed.
    pub(crate) fn read(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let mut given = matches;
        while let Some((_, below)) = given.subcommand() {
            given = below;
        }
        super::setup::defaults::note_dir_flag(given);
        let typed =
            |id| given.get_raw(id).into_iter().flatten().map(OsStr::to_string_lossy).collect();
        let mut command = Self::from_arg_matches(matches)?;
        match &mut command {
            Self::Init(it) => it.given = Given::of(given),
            Self::Run(args) => args.note_given(given),
            Self::Server(it) => it.given = Given::of(given),
            Self::Client(it) => {
                (it.typed_name, it.typed_room) = (typed("name"), typed("room"));
                it.room_source = given.value_source("room");
            }
            Self::Member { consent, .. } => *consent = Consent::of(given),
            Self::User(it) => {
                it.consent = Consent::of(given);
                it.is_restricted = user::is_restricted(given);
                if let AccountCommand::Add { options, .. } = &mut it.what {
                    (options.typed, options.typed_room) = (typed("name"), typed("webhook"));
                } else if it.what.account().is_some() {
                    it.typed = typed("name");
                }
            }
            Self::Export(it) => it.typed = typed("name"),
            Self::Factor(it) => it.typed = typed("name"),
            _ => {}
        }
        Ok(command)
    }
}

/// Gives `--yes` and `--dry-run` to `remove` and `move` below `member` and `user`. The terminal client shares their types, and has neither flag.
fn with_consent(command: clap::Command) -> clap::Command {
    if ["remove", "move"].contains(&command.get_name()) {
        Consent::augment_args(command)
    } else {
        command
    }
}

/// All commands and options of the program, for a manual or for completion in a shell.
pub fn definition() -> clap::Command {
    let program = Command::command();
    let program = super::setup::defaults::with_dir_flag(program);
    layout::arrange(program)
}

/// How output looks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub enum Format {
    /// For people.
    #[default]
    Text,
    /// For programs: one JSON object a line.
    Json,
}
