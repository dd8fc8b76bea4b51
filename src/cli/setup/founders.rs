//! `roundtable run --founders`: machines that share a key and one command make a chat without join tokens, as the pods of a `StatefulSet` do.
//!
//! A machine without data starts an empty server. If all founders are empty, their servers found the chat together. Otherwise the empty
//! server joins the chat that it finds. So a founder that has lost its disk never makes a second chat, even while the others are down.

use super::{
    InitArgs, Installation, LOOK, changes, copies, invite_admin, loan, places, recover, service,
    settle, start, trust, voters,
};
use crate::cli::complain;
use crate::cli::connect::Servers;
use crate::cli::output::say;
use crate::config::key_file::given_key;
use crate::config::listed_addresses;
use crate::domain::Key;
use crate::domain::input::address::SERVER_PORT;
use crate::error::StartError;

const WAITING: &str = "Waiting for the other founders, or for a chat with a majority.";

/// Returns when this machine votes. The first of the `founders` then invites the first admin.
///
/// The flags stay those of the machine, so a founder that joins again undoes no `settings set`.
pub(super) fn set_up(
    args: &InitArgs,
    founders: &[String],
    mut install: Installation,
) -> Result<(), StartError> {
    let founders = listed_addresses("--founders", founders, SERVER_PORT)?;
    let missing = || {
        StartError::Usage(
            "--founders needs the key that all founders share: --key-file FILE".into(),
        )
    };
    let key = given_key(args.key_file.as_deref())?.ok_or_else(missing)?;
    if install.key()?.is_some_and(|own| own != key) {
        return Err(install.of_another_chat());
    }
    if install.is_new() {
        let typed = places::check(args, &install)?;
        args.machine.describe(&mut install)?;
        install.adopt(typed)?;
        install.set("peers", &founders.join(","));
        install.set("bootstrap-expect", &founders.len().to_string());
        install.check()?;
    }
    let own = await_vote(&mut install, &key)?;
    if install.get("advertise").as_ref() != founders.first() {
        return Ok(());
    }
    install.summarise(|| {
        places::warn_of_earlier_chat(&install, &own);
        invite_admin(&own, &args.admin)?;
        let trusted = trust::establish(&install, &own, None, false);
        changes::remind(&own);
        places::confirm(&install, &own).and(trusted)
    })
}

/// Starts the server, and waits until it votes. That has no deadline, because the chat may need a recovery first.
///
/// A server that takes clients may still need that recovery: its leader may not have noticed yet that the majority is lost.
fn await_vote(install: &mut Installation, key: &Key) -> Result<Servers, StartError> {
    say!("{WAITING}");
    while !loan::is_wanted() {
        let own = start(install, key)?;
        match own.status() {
            Ok(status) if status.not_ready.is_none() => {
                let voted = voters::become_voter(&own, &install.id()?);
                match voted.and_then(|()| settle(install, key, &own)) {
                    Ok(()) => return Ok(own),
                    Err(error) => complain(&error),
                }
                say!("{WAITING}");
            }
            Ok(status) if status.operation.successor.is_some() => {
                say!(
                    "The chat was recovered before this server had joined it. Its data folder is set aside, and it starts again."
                );
                service::stop(install)?;
                recover::rename(&install.data(), &copies::name_for_kept(install))?;
            }
            _ => {}
        }
        std::thread::sleep(LOOK);
    }
    Err(StartError::Other("roundtable recover has interrupted the setup".into()))
}
