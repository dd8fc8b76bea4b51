//! The plan of each command. No `match` has a default, so a new command does not compile until it says what it can destroy.

#![expect(clippy::match_same_arms, reason = "the rows are grouped by their reason")]

use super::{Consent, Plan, removals};
use crate::cli::args::{
    AccountCommand, Command, ConnectArgs, KeyCommand, MemberCommand, UserOptions,
};
use crate::cli::connect::Servers;
use crate::error::StartError;

/// What a command has to show before it runs. `None` if it never needs a plan.
type Row = Result<Option<(Plan, Consent, Servers)>, StartError>;

/// The command only reads or adds, or it refuses to replace anything.
const HARMLESS: Row = Ok(None);
/// The command names the one right or login that it ends, and its entry goes to the audit trail.
const NAMED: Row = Ok(None);
/// The command makes its plan itself, because the servers carry out exactly the change that they have checked.
#[cfg(feature = "replicated-log")]
const OF_SETTINGS: Row = Ok(None);

fn planned(
    connect: &ConnectArgs,
    consent: Consent,
    plan: impl FnOnce(&Servers) -> Result<Plan, StartError>,
) -> Row {
    let servers = Servers::find(connect)?;
    Ok(Some((plan(&servers)?, consent, servers)))
}

pub(in crate::cli) fn row_of(command: &Command) -> Row {
    match command {
        Command::Server(_) | Command::Client(_) | Command::Status(_) | Command::Top(_) => HARMLESS,
        Command::Explain { .. } | Command::Audit(_) | Command::Verify { .. } => HARMLESS,
        // It replaces only an earlier copy of the same folder.
        Command::Backup(_) => HARMLESS,
        Command::Key { what: KeyCommand::Create { .. } } => HARMLESS,
        Command::Key { what: KeyCommand::Seal { .. } } | Command::Factor(_) => NAMED,
        Command::Member { what: MemberCommand::Add { .. } | MemberCommand::List, .. } => HARMLESS,
        Command::Member { what: MemberCommand::Remove { id }, args, consent } => {
            planned(&args.connect, consent.named(), |servers| Ok(removals::of_server(id, servers)))
        }
        Command::User(options) => of_user(options),
        #[cfg(feature = "tls")]
        Command::Invite(_) => HARMLESS,
        // Its own `--dry-run` prints its report.
        #[cfg(feature = "import")]
        Command::Import(_) => HARMLESS,
        #[cfg(feature = "replicated-log")]
        Command::Restore { .. } | Command::Export(_) => HARMLESS,
        #[cfg(feature = "replicated-log")]
        Command::Settings(_) => OF_SETTINGS,
        #[cfg(feature = "replicated-log")]
        Command::Backups(command) => of_backups(command),
        // `init --restore` refuses a folder with data, and `join --replace` a server that runs.
        #[cfg(all(feature = "replicated-log", feature = "tls"))]
        Command::Init(_) | Command::Join(_) => OF_SETTINGS,
        // It makes its plan itself, from the copies that it finds.
        #[cfg(all(feature = "replicated-log", feature = "tls"))]
        Command::Recover(_) => Ok(None),
        #[cfg(all(feature = "replicated-log", feature = "tls"))]
        Command::Certificates(args) => of_certificates(args),
        #[cfg(feature = "sites")]
        Command::Site(args) => of_site(args),
        #[cfg(feature = "sites")]
        Command::Room(crate::cli::site::moves::RoomArgs { action, connect }) => {
            let crate::cli::site::moves::RoomAction::Move { names, to, consent } = action;
            planned(connect, *consent, |servers| super::sites::of_rooms(names, to, servers))
        }
    }
}

fn of_user(UserOptions { what, connect, consent, typed, .. }: &UserOptions) -> Row {
    use AccountCommand as A;
    match what {
        A::List | A::Add { .. } | A::Enable { .. } | A::Token { .. } => HARMLESS,
        A::Passwd { .. } | A::Role { .. } | A::Disable { .. } | A::Revoke { .. } => NAMED,
        A::Remove { name, messages } => planned(connect, consent.named(), |servers| {
            removals::of_account((name, typed), *messages, servers)
        }),
        #[cfg(feature = "sites")]
        A::Move { names, to } => {
            planned(connect, *consent, |servers| super::sites::of_accounts(names, to, servers))
        }
    }
}

#[cfg(feature = "replicated-log")]
fn of_backups(command: &crate::cli::backups::BackupsCommand) -> Row {
    use super::take_over::Evidence;
    use crate::cli::backups::BackupsCommand as B;
    match command {
        B::List { .. } | B::Try { .. } => HARMLESS,
        // Like each regular backup, it pushes out the oldest one.
        B::Now { accept_loss: false, .. } => HARMLESS,
        B::Now { accept_loss: true, connect } => {
            planned(connect, Consent::default().named(), |_| {
                let mut plan = Plan::default();
                plan.lose(
                    "The servers stop warning of backups that have vanished or are damaged.".into(),
                );
                Ok(plan)
            })
        }
        B::TakeOver { chat, consent, connect } => {
            let servers = Servers::find(connect)?;
            let (plan, evidence) = super::take_over::plan(*chat, connect)?;
            let consent = match evidence {
                Evidence::IsGone => consent.named(),
                Evidence::Unknown => consent.named_by_script(),
                Evidence::MayRun => *consent,
            };
            Ok(Some((plan, consent, servers)))
        }
    }
}

#[cfg(all(feature = "replicated-log", feature = "tls"))]
fn of_certificates(args: &crate::cli::certificates::CertificatesArgs) -> Row {
    use crate::cli::certificates::Action;
    match &args.what {
        None | Some(Action::List | Action::Start(_) | Action::Retry | Action::Renew) => HARMLESS,
        Some(Action::Stop(consent)) => {
            planned(&args.connect, consent.named(), removals::of_certificates)
        }
    }
}

#[cfg(feature = "sites")]
fn of_site(crate::cli::site::SiteArgs { action, connect }: &crate::cli::site::SiteArgs) -> Row {
    use super::sites;
    use crate::cli::site::Action;
    match action {
        Action::List { .. }
        | Action::Link { .. }
        | Action::Address { .. }
        | Action::Keep { .. } => HARMLESS,
        Action::Remove { name, lost: false, consent } => {
            planned(connect, *consent, |servers| sites::of_removal(name, servers))
        }
        // `--lost` is the consent of a script. A person is asked, because this cannot be undone.
        Action::Remove { name, lost: true, consent } => {
            planned(connect, consent.named_by_script(), |servers| {
                sites::of_lost_site(name, servers)
            })
        }
        Action::Resume { to, consent } => {
            planned(connect, *consent, |servers| sites::of_resuming(to, servers))
        }
    }
}
