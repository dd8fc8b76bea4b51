//! The options of the commands that work on data folders and keys, without a server.

use std::path::PathBuf;

use clap::Args;

/// The options of `roundtable backup`.
#[derive(Args, Clone, Debug)]
pub(crate) struct BackupArgs {
    /// Data folder of the server (its --data)
    pub from: PathBuf,
    /// Folder for the backup; an earlier backup of this chat there is replaced
    pub to: PathBuf,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) bucket: crate::config::stores::BucketSettings,
}

/// Stands for the data folder of this machine's chat, until the command has found that.
pub(in crate::cli) const OWN_DATA: &str = "this machine's data folder";

/// The options of `roundtable verify`.
#[derive(Args, Clone, Debug)]
pub(crate) struct VerifyArgs {
    /// Data folder of the server (its --data), a backup of it, or the place in --backup-to
    #[arg(default_value = OWN_DATA)]
    pub folder: PathBuf,
    /// Also check that the log contains all entries up to this index and hash, which `status` or an earlier `verify` has printed
    #[arg(long, value_name = "INDEX:HASH")]
    pub head: Option<crate::domain::ChainHead>,
    /// File with the cluster key, if there is one. Or set `ROUNDTABLE_KEY`
    #[arg(long, value_name = "FILE")]
    pub key_file: Option<PathBuf>,
}

// Which of the automatic backups in a place is meant. A doc comment would become the description of each command.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Choice {
    /// The chat to restore, if the backup location holds several chats; `roundtable backups list` shows them
    #[arg(long, value_name = "ID")]
    pub(crate) chat: Option<crate::domain::ClusterId>,
    /// The backup to use, as `roundtable backups list` names it [default: the newest]
    #[arg(long, value_name = "NAME")]
    pub(crate) generation: Option<String>,
    /// Continue if shared files in that backup are damaged, and leave them out
    #[arg(long)]
    pub(crate) skip_damaged_files: bool,
}

// How to reach and choose a backup.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct SourceOptions {
    #[command(flatten)]
    pub(crate) choice: Choice,
    #[command(flatten)]
    pub(crate) bucket: crate::config::stores::BucketSettings,
}

/// What `roundtable key` can do.
#[derive(Clone, Debug, clap::Subcommand)]
pub(crate) enum KeyCommand {
    /// Write a new random key to a file that only you can read
    Create {
        /// New file for the key [default: print the key]
        file: Option<PathBuf>,
    },
    /// Switch the data folder of a stopped server to a new key, or to its first key
    ///
    /// With a key, a server refuses a log that somebody without the key has written or changed. This command trusts the log as it
    /// is now, unless it needs the old key.
    Seal {
        /// Data folder of the server (its --data)
        data: PathBuf,
        /// File with the new key. Or set `ROUNDTABLE_KEY`. Without a key, the server can only listen on this machine
        #[arg(long, value_name = "FILE")]
        key_file: Option<PathBuf>,
        /// File with the previous key, if there was one
        #[arg(long, value_name = "FILE")]
        old_key_file: Option<PathBuf>,
        /// The previous key is lost: trust the log without checking who has written it
        #[arg(long, conflicts_with = "old_key_file")]
        old_key_lost: bool,
        #[command(flatten)]
        consent: crate::cli::consequences::Consent,
    },
}
