//! The important events of a run. If many servers do the same at once, they are combined into one.

use std::collections::BTreeSet;

use super::{Drawer, Moment, Stretch, milliseconds};
use roundtable::domain::ids::natural_cmp;
use roundtable::domain::visible::visible;
use roundtable::trace::event::{Kind, TraceEvent};

/// Servers that do the same within this time are combined, if nothing else happened in between.
const CROWD_US: u64 = 1_000_000;
/// At most this many servers are named.
const NAMES_MAX: usize = 4;

impl Drawer<'_> {
    /// Adds an important event, if `event` is one.
    pub(super) fn tell(&mut self, event: &TraceEvent, time_us: u64, process: usize) {
        let name = &event.node;
        let was = self.diagram.processes[process].stretches.last();
        let led = was.is_some_and(|stretch| stretch.state == "LEADER");
        let as_leader = if led { ", the leader," } else { "" };
        let (what, text) = match event.kind {
            Kind::Crash => ("crash", format!("{name}{as_leader} {}", ended(&event.say))),
            Kind::Stop => ("stop", format!("{name}{as_leader} stops")),
            Kind::Pause => ("pause", format!("{name}{as_leader} {}", event.say)),
            Kind::Wake => ("pause", format!("{name} {}", event.say)),
            Kind::Start => ("start", format!("{name} {}", event.say)),
            Kind::Lost => ("lost", format!("{} events of {name} are missing", event.lost)),
            Kind::Cut | Kind::Heal => return self.tell_cut(event, time_us, process),
            Kind::State if event.state == "ELECTION_IN_PROGRESS" && was_not(was, &event.state) => {
                ("election", format!("{name} campaigns for leadership"))
            }
            Kind::State if event.state == "LEADER" && was_not(was, &event.state) => {
                let since = self.leaderless.take().map_or_else(String::new, |(at, who)| {
                    format!(", {} after {who}", milliseconds(time_us.saturating_sub(at)))
                });
                ("leader", format!("{name} leads in term {}{since}", event.term))
            }
            _ => return,
        };
        if led && matches!(event.kind, Kind::Crash | Kind::Stop | Kind::Pause) {
            let how = match event.kind {
                Kind::Crash => "crashed",
                Kind::Stop => "stopped",
                _ => "was paused",
            };
            self.leaderless = Some((time_us, format!("{name} {how}")));
        }
        if matches!(what, "start" | "election") && self.join_crowd(name, time_us, what) {
            return;
        }
        let text = visible(&text).into();
        self.diagram.moments.push(Moment { time_us, process, what, text });
    }

    /// Combines servers that start, or campaign, into one event: `n1, n2 and n3 start`.
    fn join_crowd(&mut self, name: &str, time_us: u64, what: &str) -> bool {
        let last = self.diagram.moments.last_mut();
        let last = last
            .filter(|last| last.what == what && time_us.saturating_sub(last.time_us) < CROWD_US);
        let Some(last) = last else {
            self.crowd = BTreeSet::from([name.to_string()]);
            return false;
        };
        self.crowd.insert(name.to_string());
        if self.crowd.len() > 1 {
            let verb = if what == "start" { "start" } else { "campaign for leadership" };
            last.text = format!("{} {verb}", several(&self.crowd));
        }
        true
    }

    /// Combines simultaneous cuts into one event.
    fn tell_cut(&mut self, event: &TraceEvent, time_us: u64, process: usize) {
        let way = format!("{} → {}", event.node, event.peers.join(" "));
        let verb = if event.kind == Kind::Cut { "cut" } else { "healed" };
        if let Some(moment) = self.cuts.and_then(|at| self.diagram.moments.get_mut(at))
            && moment.time_us == time_us
            && moment.text.starts_with(verb)
        {
            if moment.text.len() < 80 {
                moment.text = format!("{}, {way}", moment.text);
            } else if !moment.text.ends_with('…') {
                moment.text.push_str(", …");
            }
            return;
        }
        self.cuts = Some(self.diagram.moments.len());
        let text = format!("{verb}: {way}");
        self.diagram.moments.push(Moment { time_us, process, what: "cut", text });
    }
}

fn was_not(stretch: Option<&Stretch>, state: &str) -> bool {
    stretch.is_none_or(|stretch| stretch.state != state)
}

/// Describes the end of an incarnation, after the server's name. The event itself says how the end is known.
fn ended(say: &str) -> String {
    if say.starts_with("crashes") {
        return say.into();
    }
    format!("is {}", say.split(':').next().unwrap_or_default())
}

/// Lists a few names, or their number if there are many.
fn several(names: &BTreeSet<String>) -> String {
    if names.len() > NAMES_MAX {
        return format!("{} servers", names.len());
    }
    let mut names: Vec<&str> = names.iter().map(String::as_str).collect();
    names.sort_by(|a, b| natural_cmp(a, b));
    let last = names.pop().unwrap_or_default();
    format!("{} and {last}", names.join(", "))
}
