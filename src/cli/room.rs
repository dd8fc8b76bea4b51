//! `roundtable room`: deletes a room, or [moves](super::site::moves) rooms to another site.

use clap::{Args, Subcommand};

use super::args::ConnectArgs;
use super::connect::{Servers, failure, operator};
use super::consequences::Consent;
use super::output::note;
use super::site::moves::hand_over;
use super::{Outcome, names};
use crate::domain::ids::Name;
use crate::domain::input::name;
use crate::error::StartError;
use crate::protocol::content::AccountContent;
use crate::server::chat_state::sites::directory::Class;

/// The options of `roundtable room`.
#[derive(Args, Clone, Debug)]
#[command(subcommand_required = true)]
pub(crate) struct RoomArgs {
    #[command(subcommand)]
    pub(crate) action: RoomAction,
    #[command(flatten)]
    pub(crate) connect: ConnectArgs,
}

#[derive(Subcommand, Clone, Debug)]
pub(crate) enum RoomAction {
    /// Delete a room for good, with its messages, files and webhooks
    Delete {
        /// Its name or title
        #[arg(value_name = "ROOM")]
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
    /// Make another site the home of rooms, with their messages and files
    Move {
        /// Their names or titles
        #[arg(value_name = "ROOM", required = true)]
        names: Vec<String>,
        /// The new home site. To cancel a move, name the current site
        #[arg(long, value_name = "SITE", value_parser = name::new_user)]
        to: Name,
        #[command(flatten)]
        consent: Consent,
    },
}

pub(crate) fn run(RoomArgs { action, connect }: &RoomArgs) -> Result<Outcome, StartError> {
    let servers = Servers::find(connect)?;
    match action {
        RoomAction::Move { names, to, .. } => hand_over(Class::Room, names, to, &servers),
        RoomAction::Delete { name, .. } => {
            let (room, mut operator) = (names::only_room(name, &servers)?, operator(connect));
            let request = AccountContent::DeleteRoom { room: room.clone() };
            let answer = servers.ask(|address, tls| operator.accounts(address, &request, tls));
            answer.map_err(|error| failure(&error, &operator, "audit"))?;
            note!("The room {room} is deleted. Backups keep it until they expire.");
            Ok(Outcome::Done)
        }
    }
}
