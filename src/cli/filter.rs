//! The client in a pipe: input lines are messages, output lines are deliveries, and everything else goes to standard error.
//!
//! ```text
//!   standard input ──▶ sender thread ──▶ ChatClient ──▶ events ──▶ this thread ──▶ standard output
//! ```
//!
//! The client exits when the input has ended, the room is joined, its history is printed, and every message is
//! acknowledged. With `--expect` or `--linger-ms` it continues to print messages of other users.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: waiting has deadlines")]

use std::io::{self, BufRead, BufReader, BufWriter, ErrorKind, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, Sender, at, bounded, never, select};

use super::args::{ClientOptions, Format};
use super::connect::join_restored_rooms;
use super::lines::{Line, read_all, read_line};
use super::output::json_line;
use super::render::{counted, delivery_line, event_line};
use super::{Outcome, interrupted};
use crate::client::{ChatClient, ClientEvent, Delivery, SendError};
use crate::domain::visible::visible;
use crate::error::StartError;
use crate::system::text::as_utf8;
use crate::system::threads::Threads;

/// The most unacknowledged messages that are listed.
const NAMED_MAX: usize = 20;
/// How long joining the room may take with `--wait-ms 0`.
const JOIN_LIMIT: Duration = Duration::from_secs(30);

/// How much of the input is one message.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Unit {
    Line,
    Whole,
}

/// Connects standard input and output to a room until the input ends or a signal arrives.
pub(crate) fn pipe(client: Arc<ChatClient>, options: ClientOptions) -> Result<Outcome, StartError> {
    let unit = if options.one_message { Unit::Whole } else { Unit::Line };
    let threads = Threads::new("cli");
    let interrupted = interrupted()?;
    let input = BufReader::new(io::stdin());
    let output = BufWriter::new(io::stdout());
    drive(client, options, (input, unit), output, io::stderr(), &threads, interrupted)
}

/// A report of the thread that reads the input.
#[derive(Debug)]
enum Input {
    /// A line was not sent, for this reason.
    Skipped(String),
    /// The input has ended. This many lines were sent.
    Done(u64),
}

/// [`pipe`] with its environment as arguments, for tests.
pub(crate) fn drive(
    client: Arc<ChatClient>,
    options: ClientOptions,
    (input, unit): (impl BufRead + Send + 'static, Unit),
    output: impl Write,
    notes: impl Write,
    threads: &Threads,
    interrupted: Receiver<()>,
) -> Result<Outcome, StartError> {
    let restored = client.unacknowledged().len() as u64;
    client.join_room_with_history(&options.room, options.history);
    join_restored_rooms(&client);
    let (report, inputs) = bounded(1);
    let (sender, room, bytes_max) =
        (Arc::clone(&client), options.room.clone(), options.frame_bytes_max);
    let send = move || send_input(&sender, &room, input, unit, bytes_max, &report);
    let failed = |error| StartError::Other(format!("cannot start a thread: {error}"));
    threads.spawn("sender", send).map_err(failed)?;
    let mut filter = Filter {
        client: &client,
        options,
        output,
        notes,
        joined: false,
        history_left: 0,
        sent: None,
        restored,
        settled: 0,
        printed: 0,
        failed: false,
        quiet_since: Instant::now(),
    };
    let outcome = filter.run(&inputs, &interrupted);
    client.stop();
    match outcome {
        // The reader of standard output has closed the pipe, because it needs no more.
        Err(error) if error.kind() == ErrorKind::BrokenPipe => Ok(Outcome::Done),
        Err(error) => Err(StartError::Other(format!("cannot write to standard output: {error}"))),
        Ok(outcome) => Ok(outcome),
    }
}

/// Sends each `unit` of `input` to `room`.
fn send_input(
    client: &ChatClient,
    room: &str,
    input: impl BufRead,
    unit: Unit,
    bytes_max: usize,
    report: &Sender<Input>,
) {
    let unreadable = |error: io::Error| {
        let _ = report.send(Input::Skipped(format!("cannot read the input: {error}")));
    };
    let mut input = as_utf8(input).map_err(unreadable).unwrap_or_else(|()| Box::new(io::empty()));
    let mut sent = 0;
    for number in 1_u64.. {
        let line = match unit {
            Unit::Line => read_line(&mut input, bytes_max),
            Unit::Whole if number == 1 => read_all(&mut input, bytes_max),
            Unit::Whole => break,
        };
        let skipped = match line {
            Ok(Line::Text(text)) => match client.send_message(&text, room) {
                Ok(_) => {
                    sent += 1;
                    continue;
                }
                // An event reports this.
                Err(SendError::Ended { .. }) => return,
                Err(error) => error.to_string(),
            },
            Ok(Line::TooLong) => format!("it has more than {bytes_max} bytes; send it in parts"),
            Ok(Line::NotText) => "it is not UTF-8".into(),
            Ok(Line::End) => break,
            Err(error) => {
                unreadable(error);
                break;
            }
        };
        let what = match unit {
            Unit::Line => format!("line {number}"),
            Unit::Whole => "the input".into(),
        };
        if report.send(Input::Skipped(format!("{what} was not sent: {skipped}"))).is_err() {
            return;
        }
    }
    let _ = report.send(Input::Done(sent));
}

struct Filter<'a, O, N> {
    client: &'a ChatClient,
    options: ClientOptions,
    output: O,
    notes: N,
    joined: bool,
    /// The number of history messages still to come.
    history_left: u32,
    /// The number of messages that were sent, once the input has ended.
    sent: Option<u64>,
    /// The number of messages that the outbox had at the start.
    restored: u64,
    /// The number of messages that were acknowledged or refused.
    settled: u64,
    printed: u64,
    failed: bool,
    /// When the input ended, or when the last message was answered if that was later.
    quiet_since: Instant,
}

impl<O: Write, N: Write> Filter<'_, O, N> {
    fn run(&mut self, inputs: &Receiver<Input>, interrupted: &Receiver<()>) -> io::Result<Outcome> {
        let mut inputs = inputs.clone();
        loop {
            let deadline = self.deadline();
            let too_late = deadline.map_or_else(never, at);
            select! {
                recv(self.client.events()) -> event => {
                    let Ok(event) = event else { return Ok(Outcome::Failed) };
                    if self.take_in_all(event)? {
                        self.name_unacknowledged();
                        return Ok(Outcome::Failed);
                    }
                }
                recv(inputs) -> input => match input {
                    Ok(Input::Skipped(reason)) => self.fail(&reason),
                    Ok(Input::Done(sent)) => {
                        self.sent = Some(self.restored + sent);
                        self.quiet_since = Instant::now();
                    }
                    // The session is over, and an event will report it.
                    Err(_) => inputs = never(),
                },
                recv(self.client.panics()) -> report => {
                    self.fail(&report.unwrap_or_default());
                    return Ok(Outcome::Failed);
                }
                recv(interrupted) -> _ => {
                    self.name_unacknowledged();
                    return Ok(self.outcome());
                }
                recv(too_late) -> _ => return Ok(self.give_up()),
            }
            if self.is_settled() && self.is_enough() {
                return Ok(self.outcome());
            }
        }
    }

    /// Whether the room is joined, its history printed, all input sent, and, unless `--wait-ms` is 0, acknowledged.
    fn is_settled(&self) -> bool {
        let waits = self.options.wait_ms > 0;
        let is_acknowledged = self.sent.is_some_and(|sent| !waits || self.settled >= sent);
        self.joined && self.history_left == 0 && is_acknowledged
    }

    /// Whether to exit without waiting for more messages of other users.
    fn is_enough(&self) -> bool {
        match self.options.expect {
            Some(expect) => self.printed >= expect,
            None => self.options.linger().is_none(),
        }
    }

    /// When to give up, if there is a limit.
    fn deadline(&self) -> Option<Instant> {
        self.sent?;
        let linger = self.options.linger().filter(|_| self.is_settled());
        let wait = match self.options.wait_ms {
            0 if !self.is_settled() => JOIN_LIMIT,
            ms => Duration::from_millis(ms),
        };
        Some(self.quiet_since + linger.unwrap_or(wait))
    }

    fn give_up(&mut self) -> Outcome {
        if self.is_settled() {
            if let Some(expect) = self.options.expect {
                let printed = counted(self.printed, "message");
                self.fail(&format!("only {printed} arrived, expected {expect}"));
            }
        } else {
            if !self.joined {
                self.fail(&format!("cannot join {:?} in time", self.options.room));
            }
            self.name_unacknowledged();
        }
        self.outcome()
    }

    fn outcome(&self) -> Outcome {
        if self.failed { Outcome::Failed } else { Outcome::Done }
    }

    /// Handles `event` and all queued ones, then flushes the output. Returns whether the session is over.
    fn take_in_all(&mut self, event: ClientEvent) -> io::Result<bool> {
        let mut over = false;
        for event in std::iter::once(event).chain(self.client.events().try_iter()) {
            over |= matches!(event, ClientEvent::Ended { .. });
            self.take_in(event)?;
        }
        self.output.flush()?;
        Ok(over)
    }

    fn take_in(&mut self, event: ClientEvent) -> io::Result<()> {
        match &event {
            ClientEvent::Delivered(delivery) => return self.print(delivery),
            ClientEvent::Acked { .. } => self.settle(),
            ClientEvent::Refused { message_id, code, reason, .. } => {
                self.fail(&format!("{message_id} was refused: {reason} ({code})"));
                if ChatClient::is_message_id(message_id) {
                    self.settle();
                } else if !self.joined {
                    // The client can do nothing without its room.
                    (self.joined, self.sent) = (true, Some(0));
                }
            }
            ClientEvent::Joined { room, history, .. } if *room == *self.options.room => {
                (self.joined, self.history_left) = (true, *history);
            }
            // After a reconnect, the rest of the history arrives as new messages.
            ClientEvent::Moved { .. } | ClientEvent::Reconnected { .. } => self.history_left = 0,
            ClientEvent::Ended { .. } => self.failed = true,
            _ => {}
        }
        if let Some(text) =
            event_line(&event).filter(|_| !matches!(event, ClientEvent::Refused { .. }))
        {
            self.note(&text);
        }
        Ok(())
    }

    fn settle(&mut self) {
        self.settled += 1;
        self.quiet_since = Instant::now();
    }

    fn print(&mut self, delivery: &Delivery) -> io::Result<()> {
        self.printed += 1;
        self.history_left = self.history_left.saturating_sub(u32::from(delivery.history));
        let line = match self.options.format {
            Format::Text => delivery_line(delivery) + "\n",
            Format::Json => json_line(delivery),
        };
        self.output.write_all(line.as_bytes())
    }

    /// Prints a failure on standard error. The exit code will report it too.
    fn fail(&mut self, problem: &str) {
        self.failed = true;
        self.note(&format!("roundtable: {}", visible(problem)));
    }

    fn note(&mut self, text: &str) {
        // If standard error is closed, the message is lost.
        let _ = writeln!(self.notes, "{text}");
    }

    fn name_unacknowledged(&mut self) {
        let left = self.client.unacknowledged();
        for chat in left.iter().take(NAMED_MAX) {
            let text: String = chat.text.source().chars().take(60).collect();
            self.fail(&format!("not acknowledged: {} {text:?}", chat.message_id));
        }
        if let Some(more) = left.len().checked_sub(NAMED_MAX).filter(|more| *more > 0) {
            self.fail(&format!("not acknowledged: {more} more"));
        }
    }
}

#[cfg(test)]
mod tests;
