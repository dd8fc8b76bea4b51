//! Lets `join` put aside a data folder whose chat was replaced. It asks first, and deletes nothing.

use super::{Installation, copies, recover, service};
use crate::cli::consequences::{Consent, Plan};
use crate::cli::output::{quoted, say};
use crate::domain::Key;
use crate::error::StartError;
use crate::protocol::content::ClusterStatus;
use crate::server::replicated_log::offline::Replay;
use crate::storage::backup::read_without_blocks;

/// Does nothing unless `chat` has taken over from the chat in the data folder of `install`.
pub(super) fn put_aside(
    install: &mut Installation,
    key: &Key,
    chat: &ClusterStatus,
    yes: bool,
) -> Result<(), StartError> {
    let (data, kept) = (install.data(), copies::name_for_kept(install));
    let folder = read_without_blocks::<Replay>(&data, Some(key)).ok();
    let is_replaced = |old: &_| {
        chat.operation.ancestry.turn_against(*old) > 0 && chat.operation.successor.is_none()
    };
    let Some(old) = folder.and_then(|folder| folder.cluster()).filter(is_replaced) else {
        return Ok(());
    };
    recover::must_be_movable(install)?;
    let mut plan = Plan::default();
    plan.lose(format!(
"{} has the chat {old}, from which the token's chat has taken over. To join, this command stops this machine's server, and renames that folder to {}. It deletes nothing.",
        data.display(),
        kept.display()
    ));
    plan.confirm(Consent { yes, ..Consent::default() })?;
    service::stop(install)?;
    recover::rename(&data, &kept)?;
    // The other old machines must not lead the empty server back to the old chat.
    install.unset("peers");
    install.unset("recover");
    say!(
        "The old data folder may have messages that the chat lacks. Delete it once you have read them with: roundtable export {} --all --html --key-file {}",
        quoted(&kept.to_string_lossy()),
        quoted(&install.key_file().to_string_lossy())
    );
    Ok(())
}
