//! What is in no log, and may be lost: who is typing or online, and how the links are. It crosses one link, and is not passed on by gossip.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use super::leader::Context;
use super::link::{Envelope, Packet};
use super::mesh::Mesh;
use super::{LogEngine, as_leader};
use crate::domain::content::Typing;
use crate::domain::content::sites::LinkStatus;
use crate::domain::{Kind, Message};
use crate::server::chat_state::sites::directory::Class;
use crate::server::core::Core;
use crate::server::replicated_log::upkeep::is_due;
use crate::server::step::Step;

/// How often a hint is repeated. It expires after twice that time.
const REPEAT: Duration = Duration::from_secs(10);

/// What the leader has sent last.
#[derive(Debug, Default)]
pub(super) struct Hints {
    online: BTreeSet<String>,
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
        let online: BTreeSet<String> = connected.map(|(_, it)| it.user.clone()).collect();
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
            let notice = Message::of(Kind::Typing, user)
                .in_room(room_id)
                .with_content(&Typing { thread: (thread > 0).then_some(root) });
            cx.engine.show_typing(cx.core, &notice, cx.step);
            notice
        }
        packet => {
            let msg = packet.into_message();
            hear(cx.engine, cx.core, ("", &msg), cx.step);
            msg
        }
    };
    cx.step.cm.broadcast_to_all(&msg);
}

/// Takes the hint in `msg`, which comes from this site: a TYPING of `user`, or a SITE of the leader.
pub(crate) fn hear(
    engine: &mut LogEngine,
    core: &mut Core,
    (user, msg): (&str, &Message),
    step: &Step,
) {
    if msg.kind() == Kind::Typing {
        as_leader(engine, core, step, |leader, cx| send_typing(user, msg, &leader.mesh, cx));
        return;
    }
    match msg.content.parse().map(|it: Envelope| it.packet) {
        Ok(Packet::Report(report)) => engine.services.sites.report = report,
        Ok(Packet::Online(site, users)) => {
            core.presence.elsewhere.note(site, users, step.now + 2 * REPEAT);
        }
        _ => {}
    }
}

fn send_typing(user: &str, msg: &Message, mesh: &Mesh, cx: &Context) -> Option<()> {
    let (Typing { thread }, room) = (msg.content.parse().ok()?, Class::Rows.of(&msg.room_id));
    let thread = cx.storage().stamps().stamp_at(&room.name, thread.unwrap_or(0)).ok()?;
    let links = mesh
        .links
        .iter()
        .filter(|(site, it)| cx.directory().is_held_by(&room, site) && it.has_space(cx.step));
    for (_, link) in links.filter(|_| !cx.storage().sites.is_elsewhere(user)) {
        link.send(
            Packet::Typing { user: user.into(), room_id: room.name.clone(), thread },
            cx.step,
        );
    }
    Some(())
}
