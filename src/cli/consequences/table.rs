//! The plan of each command. No `match` has a default, so a new command does not compile until it says what it can destroy.

#![expect(clippy::match_same_arms, reason = "the rows are grouped by their reason")]

use super::{Consent, Plan, fetch_plan};
use crate::cli::args::user::Owner;
use crate::cli::args::{
    AccountCommand, Command, ConnectArgs, KeyCommand, MemberCommand, UserOptions,
};
use crate::cli::connect::Servers;
use crate::cli::names::{find_account, must_be_one_person, only_room};
use crate::cli::room::{RoomAction, RoomArgs};
use crate::domain::ids::Name;
use crate::error::StartError;
use crate::protocol::content::plan::Intent;
use crate::server::chat_state::sites::directory::Class;

/// What a command has to show before it runs. `None` if it never needs a plan.
type Row = Result<Option<(Plan, Consent, Servers)>, StartError>;

/// The command only reads or adds, or it refuses to replace anything.
const HARMLESS: Row = Ok(None);
/// The command names the one right or login that it ends, and its entry goes to the audit trail.
const NAMED: Row = Ok(None);
/// The command makes its plan itself, because the servers carry out exactly the change that they have checked.
const OF_SETTINGS: Row = Ok(None);

fn planned(connect: &ConnectArgs, consent: Consent, intent: &Intent) -> Row {
    planned_at(Servers::find(connect)?, consent, intent)
}

fn planned_at(servers: Servers, consent: Consent, intent: &Intent) -> Row {
    Ok(Some((fetch_plan(intent, &servers)?, consent, servers)))
}

fn of_move(
    class: Class,
    typed: &[String],
    to: Name,
    connect: &ConnectArgs,
    consent: Consent,
) -> Row {
    let servers = Servers::find(connect)?;
    let subjects = crate::cli::site::moves::find_subjects(class, typed, &servers)?;
    let names = subjects.into_iter().map(|subject| subject.name).collect();
    let intent = if class == Class::Room {
        Intent::MoveRooms { names, to }
    } else {
        Intent::MoveAccounts { names, to }
    };
    planned_at(servers, consent, &intent)
}

pub(in crate::cli) fn row_of(command: &Command) -> Row {
    match command {
        Command::Server(_) | Command::Client(_) | Command::Status(_) | Command::Top(_) => HARMLESS,
        Command::Explain { .. }
        | Command::Audit(_)
        | Command::About(_)
        | Command::Verify { .. } => HARMLESS,
        // It replaces only an earlier backup that the new one contains.
        Command::Backup(_) => HARMLESS,
        Command::Key { what: KeyCommand::Create { .. } } => HARMLESS,
        // It makes its plan itself, because no server runs.
        Command::Key { what: KeyCommand::Seal { .. } } => Ok(None),
        Command::Factor(_) => NAMED,
        Command::Member { what: MemberCommand::Add { .. } | MemberCommand::List, .. } => HARMLESS,
        Command::Member { what: MemberCommand::Remove { id }, args, consent } => {
            planned(&args.connect, *consent, &Intent::RemoveServer { id: id.clone() })
        }
        // These make their plans themselves, from the status.
        Command::ConfirmTime(_) | Command::Upgrade(_) => Ok(None),
        Command::User(options) => of_user(options),
        Command::Invite(_) => HARMLESS,
        // It makes its plan itself, from the export.
        Command::Import(_) => Ok(None),
        Command::Restore { .. } | Command::Export(_) => HARMLESS,
        Command::Settings(_) => OF_SETTINGS,
        Command::Backups(command) => of_backups(command),
        // `init --restore` refuses a folder with data, and `join --replace` a server that runs.
        Command::Init(_) | Command::Join(_) | Command::Run(_) => OF_SETTINGS,
        // It makes its plan itself, from the copies that it finds.
        Command::Recover(_) => Ok(None),
        Command::Certificates(args) => of_certificates(args),
        Command::Site(args) => of_site(args),
        Command::Room(RoomArgs { action: RoomAction::Move { names, to, consent }, connect }) => {
            of_move(Class::Room, names, to.clone(), connect, *consent)
        }
        Command::Room(RoomArgs { action: RoomAction::Delete { name, consent }, connect }) => {
            let servers = Servers::find(connect)?;
            let room = only_room(name, &servers)?;
            planned_at(servers, *consent, &Intent::DeleteRoom { room })
        }
    }
}

fn of_user(UserOptions { what, connect, consent, typed, .. }: &UserOptions) -> Row {
    use AccountCommand as A;
    match what {
        A::List | A::Add { .. } | A::Enable { .. } | A::Token { .. } => HARMLESS,
        A::Passwd { .. } | A::Role { .. } | A::Disable { .. } | A::Revoke { .. } => NAMED,
        A::Remove { messages: false, .. } => {
            Ok(Some((Plan::default(), *consent, Servers::find(connect)?)))
        }
        A::Remove { name, messages: true, owner } => {
            let (servers, mut name) = (Servers::find(connect)?, name.clone());
            find_account(&mut name, typed, &servers)?;
            if owner.is_none() {
                must_be_one_person(&name, &servers)?;
            }
            let intent = if *owner == Some(Owner::Former) {
                Intent::EraseFormer { name }
            } else {
                Intent::EraseAccount { name }
            };
            planned_at(servers, *consent, &intent)
        }
        A::Move { names, to } => of_move(Class::Person, names, to.clone(), connect, *consent),
    }
}

fn of_backups(command: &crate::cli::backups::BackupsCommand) -> Row {
    use crate::cli::backups::BackupsCommand as B;
    use crate::cli::connect::named_cluster;
    use crate::cli::explain::servers_of_chat;
    match command {
        B::List { .. } | B::Try { .. } => HARMLESS,
        // It displaces no backup of an earlier period.
        B::Now { accept_loss: false, .. } => HARMLESS,
        B::Now { accept_loss: true, connect } => {
            let mut plan = Plan::default();
            plan.lose(
                "The servers stop warning of backups that have vanished or are damaged.".into(),
            );
            // It deletes nothing, and its flag says only that.
            Ok(Some((plan, Consent { yes: true, ..Consent::default() }, Servers::find(connect)?)))
        }
        B::TakeOver { chat, consent, connect } => {
            let servers = Servers::find(connect)?;
            // Fails for servers of another cluster, or of several.
            servers_of_chat(&servers, named_cluster(connect))?;
            planned_at(servers, *consent, &Intent::TakeOver { from: *chat })
        }
    }
}

fn of_certificates(args: &crate::cli::certificates::CertificatesArgs) -> Row {
    use crate::cli::certificates::Action;
    match &args.what {
        None | Some(Action::List | Action::Start(_) | Action::Retry | Action::Renew) => HARMLESS,
        Some(Action::Stop(consent)) => planned(&args.connect, *consent, &Intent::StopCertificates),
    }
}

fn of_site(crate::cli::site::SiteArgs { action, connect }: &crate::cli::site::SiteArgs) -> Row {
    use crate::cli::site::Action;
    match action {
        Action::List { .. }
        | Action::Link { .. }
        | Action::Address { .. }
        | Action::Keep { .. } => HARMLESS,
        Action::Remove { name, lost, consent } => {
            planned(connect, *consent, &Intent::RemoveSite { name: name.clone(), lost: *lost })
        }
        Action::Resume { to, consent } => {
            let to = to.iter().map(ToString::to_string).collect();
            planned(connect, *consent, &Intent::ResumeSite { to })
        }
    }
}
