//! What is in no log, and may be lost: who is typing or online, and how the links are. It crosses one link, and is not passed on by gossip.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::leader::Context;
use super::link::Packet;
use super::mesh::Mesh;
use super::{LogEngine, as_leader};
use crate::domain::UserId;
use crate::protocol::content::Typing;
use crate::protocol::content::sites::LinkStatus;
use crate::protocol::{Message, PeerMessage};
use crate::server::chat_state::sites::directory::Class;
use crate::server::core::Core;
use crate::server::replicated_log::upkeep::is_due;
use crate::server::step::Step;

/// How often a hint is repeated. It expires after twice that time.
const REPEAT: Duration = Duration::from_secs(10);

/// What the leader has sent last.
#[derive(Debug, Default)]
pub(super) struct Hints {
    online: BTreeSet<UserId>,
    repeat_at: Option<Instant>,
}

impl Hints {
    /// Tells the other sites who is online, and the followers the `report`.
    pub(super) fn beat(&mut self, report: Vec<LinkStatus>, mesh: &Mesh, cx: &mut Context) {
        let repeats = is_due(&mut self.repeat_at, REPEAT, cx.step.now);
        if repeats || report != cx.engine.services.sites.report {
            pass_on(Packet::Report(report), cx);
        }
        let connected = cx.core.presence.all().filter(|(_, it)| it.away_since.is_none());
        let online: BTreeSet<UserId> = connected.map(|(_, it)| it.user.clone()).collect();
        if repeats || online != self.online {
            for link in mesh.links.values().filter(|it| it.has_space(cx.step)) {
                link.send(Packet::Online(cx.own().clone(), online.clone()), cx.step);
            }
            self.online = online;
        }
    }
}

/// Gives a hint to all servers of this site.
pub(super) fn pass_on(packet: Packet, cx: &mut Context) {
    let msg = match packet {
        Packet::Typing { user, room_id, thread } => {
            let Ok(root) = cx.storage().stamps().index_of(&room_id, thread) else { return };
            let notice = Message::new(user, Typing { thread: (thread > 0).then_some(root) })
                .in_room(room_id);
            cx.engine.show_typing(cx.core, &notice, cx.step);
            notice.map(PeerMessage::Typing)
        }
        packet => {
            hear(cx.engine, cx.core, &packet, cx.step);
            packet.into_message()
        }
    };
    cx.step.cm.broadcast_to_all(&msg);
}

/// Leader: passes the `notice` of a user who types here on to the other sites.
pub(crate) fn pass_typing_on(
    engine: &mut LogEngine,
    core: &mut Core,
    notice: &Message<Typing>,
    step: &Step,
) {
    as_leader(engine, core, step, |leader, cx| send_typing(notice, &leader.mesh, cx));
}

/// Takes a hint that the leader has heard from other sites.
pub(crate) fn hear(engine: &mut LogEngine, core: &mut Core, packet: &Packet, step: &Step) {
    match packet {
        Packet::Report(report) => engine.services.sites.report.clone_from(report),
        Packet::Online(site, users) => {
            core.presence.elsewhere.note(site.clone(), users.clone(), step.now + 2 * REPEAT);
        }
        _ => {}
    }
}

fn send_typing(notice: &Message<Typing>, mesh: &Mesh, cx: &Context) -> Option<()> {
    let (user, thread, room) =
        (&notice.sender_id, notice.content.thread, Class::Rows.of(&notice.room_id));
    let thread = cx.storage().stamps().stamp_at(&room.name, thread.unwrap_or(0)).ok()?;
    let links = mesh
        .links
        .iter()
        .filter(|(site, it)| cx.directory().is_held_by(&room, site) && it.has_space(cx.step));
    for (_, link) in links.filter(|_| !cx.storage().sites.is_elsewhere(user)) {
        link.send(
            Packet::Typing { user: user.into(), room_id: room.name.as_str().into(), thread },
            cx.step,
        );
    }
    Some(())
}
