//! Generates the load: clients that send messages with a window or at a fixed rate. Records what happens to each message.
//!
//! ```text
//!   window   a sender says the next message when an earlier one is finished    how much is possible?
//!   rate     message k is said at k / rate, come what may                       how long does it take?
//!
//!   begin ─ warm-up ─ from ═══ measured ═══ until ─ the rest comes in ─ end
//! ```
//!
//! With a fixed rate, the time of a message starts when it *should* have been sent. If the servers or this program stop for 100 ms, the
//! hundred messages of that time count as late.
//!
//! Clients are in groups. A group normally has one room. If it has several, its members are in all of them on the same connections, and its
//! senders use them in turn ([`delivery_log`]).
//!
//! Each member knows the next number of each sender. A skipped number is a lost message, and a repeated one was delivered twice. Messages
//! also count as lost if none arrives for [`DRAIN_LIMIT_NS`].

use std::time::Duration;

use hdrhistogram::Histogram;

use super::dialect::Dialect;
use super::gauge::{Gauge, Spent, thread_cpu};
use super::links::Links;
use super::speech::Template;
use super::watch::{Halt, PATIENCE, Watch};

mod delivery_log;

use delivery_log::Book;

/// Missing messages count as lost after this time without any message, in nanoseconds.
const DRAIN_LIMIT_NS: u64 = 10_000_000_000;
/// The longest warm-up. A short measurement has a warm-up of a fifth of its length.
const WARM_UP_MAX: Duration = Duration::from_secs(1);
/// With a fixed rate, the greatest number of unfinished messages per sender: servers remember 1,024 ids per session.
const UNFINISHED_MAX: u32 = 512;
/// With a fixed rate, the shortest time between two looks at the clock.
const TICK_MIN: Duration = Duration::from_micros(50);

/// When a sender sends the next message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pace {
    /// When it has fewer unfinished messages than this.
    Window(u32),
    /// At this many messages per second, over all senders in turn.
    Rate(u32),
}

/// When a message is finished, and which events are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finish {
    /// When all members of its room have received it; each delivery counts.
    Shown,
    /// When it is acknowledged; each acknowledgement counts.
    Acknowledged,
}

/// The settings of a load.
#[derive(Clone, Copy, Debug)]
pub(super) struct Plan {
    /// The number of rooms.
    pub(super) rooms: usize,
    /// The number of groups. Group `g` is in the rooms `g`, `g + groups`, … Equal to the number of rooms unless groups have several.
    pub(super) groups: usize,
    /// The members per group, and so per room.
    pub(super) members: usize,
    /// How many of these send messages.
    pub(super) senders: usize,
    /// The pace of each sender.
    pub(super) pace: Pace,
    /// The events that are counted.
    pub(super) finish: Finish,
    /// Whether the servers acknowledge messages.
    pub(super) acknowledged: bool,
    /// The length of each text.
    pub(super) text_bytes: usize,
    /// The length of the measurement.
    pub(super) lasts: Duration,
    /// An earlier end: after this many messages, including the warm-up.
    pub(super) messages_max: Option<u64>,
}

impl Plan {
    /// The number of rooms of each group.
    fn turns(&self) -> u32 {
        (self.rooms / self.groups) as u32
    }
}

/// The results of a load.
#[derive(Debug)]
pub(super) struct Outcome {
    /// The measured time.
    pub(super) seconds: f64,
    /// Deliveries or acknowledgements in this time.
    pub(super) count: u64,
    /// The time from sending to each of them, in nanoseconds.
    pub(super) times: Histogram<u64>,
    /// Bytes received in this time.
    pub(super) bytes: u64,
    /// Messages that a member never received, summed over the members.
    pub(super) lost: u64,
    /// Messages that were delivered, or acknowledged, twice.
    pub(super) twice: u64,
    /// Messages that were never acknowledged.
    pub(super) unanswered: u64,
    /// CPU of this thread, in cores.
    pub(super) own_cores: f64,
    /// CPU seconds of this thread.
    pub(super) own_cpu: f64,
    /// The greatest delay between the planned and the actual sending of a message, in nanoseconds; 0 with a window.
    pub(super) late_max: u64,
    /// The resources that the servers used during the measurement.
    pub(super) spent: Spent,
    /// The servers' memory at the end.
    pub(super) resident_kib: Option<u64>,
    /// How many messages were sent, including the warm-up.
    pub(super) said: u64,
    /// The length of a sent frame, in bytes.
    pub(super) said_bytes: usize,
}

impl Outcome {
    /// Fails unless each message was delivered and acknowledged exactly once.
    pub(super) fn checked(self) -> Result<Self, Halt> {
        match (self.lost, self.twice, self.unanswered) {
            (0, 0, 0) => Ok(self),
            (lost, twice, unanswered) => Err(Halt::failed(format!(
                "{lost} messages were lost, {twice} delivered twice, {unanswered} not acknowledged"
            ))),
        }
    }
}

/// Runs `plan` with the clients of `links`, which are in their rooms already. They are ordered by group; the first members of each group
/// are the senders.
pub(super) fn run(
    links: &mut Links,
    room_names: &[String],
    plan: Plan,
    gauge: &Gauge,
    watch: &mut Watch,
) -> Result<Outcome, Halt> {
    let mut talk = Talk::new(room_names, plan, links.dialect(), links.now());
    if let Pace::Rate(rate) = plan.pace {
        links.tick((Duration::from_secs(1) / rate.max(1)).max(TICK_MIN))?;
    }
    talk.go_on_until(talk.book.from, "warming up", links, watch)?;
    gauge.ask();
    let (own_before, bytes_before) = (thread_cpu(), links.bytes_read());
    talk.go_on_until(talk.book.until, "", links, watch)?;
    talk.book.until = talk.book.until.min(links.now().max(talk.book.from + 1));
    let own_cpu = thread_cpu() - own_before;
    let bytes = links.bytes_read() - bytes_before;
    let before = gauge.take();
    gauge.ask();
    talk.drain(links, watch)?;
    let after = gauge.take();
    let seconds = (talk.book.until - talk.book.from) as f64 / 1e9;
    let spent = before.zip(after).map(|(before, after)| after.since(&before));
    let (lost, unanswered) = talk.book.missing(&talk.said);
    Ok(Outcome {
        seconds,
        count: talk.book.count,
        bytes,
        lost: talk.book.lost + lost,
        twice: talk.book.twice,
        unanswered,
        said: talk.said_in_all,
        own_cores: own_cpu / seconds,
        own_cpu,
        late_max: talk.late_max,
        spent: spent.unwrap_or_default(),
        resident_kib: after.and_then(|after| after.resident_kib),
        said_bytes: talk.templates.first().map_or(0, Template::frame_bytes),
        times: talk.book.times,
    })
}

struct Talk {
    book: Book,
    /// By voice.
    templates: Vec<Template>,
    /// By sender: how many messages it has sent.
    said: Vec<u32>,
    /// The total of all senders.
    said_in_all: u64,
    begin: u64,
    late_max: u64,
}

impl Talk {
    fn new(room_names: &[String], plan: Plan, dialect: Dialect, begin: u64) -> Self {
        let template = |voice: usize| {
            dialect.template(&room_names[voice / plan.senders], voice, plan.text_bytes)
        };
        Self {
            book: Book::new(plan, begin),
            templates: (0..plan.rooms * plan.senders).map(template).collect(),
            said: vec![0; plan.groups * plan.senders],
            said_in_all: 0,
            begin,
            late_max: 0,
        }
    }

    /// The index of `talker`'s connection.
    fn place(&self, talker: usize) -> usize {
        let plan = &self.book.plan;
        talker / plan.senders * plan.members + talker % plan.senders
    }

    /// Whether the maximum number of messages was sent.
    fn is_over(&self) -> bool {
        self.book.plan.messages_max.is_some_and(|most| self.said_in_all >= most)
    }

    fn go_on_until(
        &mut self,
        end: u64,
        step: &str,
        links: &mut Links,
        watch: &mut Watch,
    ) -> Result<(), Halt> {
        let began = links.now();
        loop {
            let now = links.now();
            if now >= end || self.is_over() {
                return Ok(());
            }
            match self.book.plan.pace {
                Pace::Window(window) => self.fill_windows(window, links),
                Pace::Rate(rate) => self.say_what_is_due(rate, links),
            }
            self.listen(Duration::from_nanos(end - now).min(PATIENCE), links)?;
            let of_time = (now - began) as f64 / (end - began).max(1) as f64;
            let most = self.book.plan.messages_max;
            let done = most.map_or(of_time, |most| self.said_in_all as f64 / most.max(1) as f64);
            watch.go_on(done, || self.progress(step, now))?;
        }
    }

    fn progress(&self, step: &str, now: u64) -> String {
        if !step.is_empty() {
            return step.into();
        }
        let seconds = now.saturating_sub(self.book.from) as f64 / 1e9;
        let what = match self.book.plan.finish {
            Finish::Shown => "deliveries",
            Finish::Acknowledged => "acknowledged",
        };
        format!("{:.0} {what} a second", self.book.count as f64 / seconds.max(0.001))
    }

    fn listen(&mut self, limit: Duration, links: &mut Links) -> Result<(), Halt> {
        links.wait(limit, |place, now, heard| self.book.hear(place, now, heard))?;
        self.book.failure.take().map_or(Ok(()), |failure| Err(Halt::failed(failure)))
    }

    fn fill_windows(&mut self, window: u32, links: &mut Links) {
        for talker in 0..self.said.len() {
            let place = self.place(talker);
            if self.may_say(talker, window) && !links.is_blocked(place) {
                let now = links.now();
                while self.may_say(talker, window) {
                    self.say(talker, now, links);
                }
                links.flush(place);
            }
        }
    }

    /// Whether `talker` may send: it has fewer than `window` unfinished messages, and not too many of them in the room of its next message.
    fn may_say(&self, talker: usize, window: u32) -> bool {
        let said = self.said[talker];
        said - self.book.finished[talker] < window
            && !self.book.is_full(talker, said)
            && !self.is_over()
    }

    /// With a fixed rate: when the next message is due, if there is one.
    fn next_due(&self, rate: u32) -> Option<u64> {
        let number = u128::from(self.said_in_all);
        let due = self.begin + (number * 1_000_000_000 / u128::from(rate.max(1))) as u64;
        (due < self.book.until).then_some(due)
    }

    fn say_what_is_due(&mut self, rate: u32, links: &mut Links) {
        while let Some(due) = self.next_due(rate) {
            let now = links.now();
            let talker = (self.said_in_all % self.said.len() as u64) as usize;
            // If too many messages are unfinished, the sender waits for the server; the messages of that time are late.
            if due > now || !self.may_say(talker, UNFINISHED_MAX) {
                return;
            }
            self.late_max = self.late_max.max(now - due);
            self.say(talker, due, links);
            links.flush(self.place(talker));
        }
    }

    fn say(&mut self, talker: usize, at: u64, links: &mut Links) {
        let id = self.said[talker];
        let (voice, number) = self.book.voice_of(talker, id);
        self.book.note_said(voice, number, at);
        self.said[talker] += 1;
        self.said_in_all += 1;
        let place = self.place(talker);
        let dialect = links.dialect();
        links.say(place, |out| dialect.say(&self.templates[voice], id, number, out));
        if !dialect.echoes() {
            self.book.shown(place, None, voice, number);
        }
    }

    /// Waits until all messages have arrived, or until no more arrive.
    fn drain(&mut self, links: &mut Links, watch: &mut Watch) -> Result<(), Halt> {
        self.book.heard_at = links.now();
        loop {
            let mut unsaid = false;
            if let Pace::Rate(rate) = self.book.plan.pace {
                self.say_what_is_due(rate, links);
                unsaid = self.next_due(rate).is_some();
            }
            let complete = !unsaid && self.book.missing(&self.said) == (0, 0);
            if complete || links.now().saturating_sub(self.book.heard_at) >= DRAIN_LIMIT_NS {
                return Ok(());
            }
            self.listen(PATIENCE, links)?;
            watch.go_on(1.0, || "waiting for the remaining acknowledgements".into())?;
        }
    }
}

#[cfg(test)]
mod tests;
