//! Formats events as lines of text.

use std::borrow::Cow;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};
use unicode_width::UnicodeWidthStr;

use super::markdown::{CODE, with_codes};
use crate::client::{Change, ClientEvent, Delivery};
use crate::domain::UserId;
use crate::domain::formatting::{
    BOLD, Colour, Format, ITALIC, STRUCK_OUT, UNDERLINE, pieces, unformatted, without_ansi,
};
use crate::domain::mentions::exact;
pub use crate::domain::plural::counted;
use crate::domain::visible::{visible, visible_lines};
use crate::protocol::content::{Away, Kick, Mode, ModeChange, Rename, Rule, TopicChange};
use crate::protocol::{Post, TextKind};

/// Whether the output has colours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// Text without colours.
    Plain,
    /// A terminal without `NO_COLOR`.
    Coloured,
}

impl Style {
    /// `text` in the colour of the code `ansi`, such as `2` for dim.
    pub fn paint(self, ansi: &str, text: &str) -> String {
        match self {
            Self::Plain => text.into(),
            Self::Coloured => format!("\x1b[{ansi}m{text}\x1b[0m"),
        }
    }
}

/// `text` on one line, safe to print, and without the formatting codes of IRC.
pub(super) fn plain(text: &str) -> String {
    visible(&exact::plain(&unformatted(text))).into_owned()
}

/// `text`, safe to print, with Markdown and the formatting of IRC as far as `style` has them. Further lines begin with a bar. `around` is
/// the terminal's code for the whole text, if it has one; that replaces the formatting of IRC.
pub(super) fn formatted(text: &str, style: Style, around: &str) -> String {
    let text = &*exact::plain(text);
    let text = if around.is_empty() { without_ansi(text) } else { unformatted(text) };
    // Without colours, the marks say more than the text would without them.
    let text = if style == Style::Plain { text } else { with_codes(&text).into() };
    let is_around = !around.is_empty() && style == Style::Coloured;
    let again = if is_around { format!("\x1b[{around}m") } else { String::new() };
    let painted = pieces(&text).map(|(format, piece)| {
        let (ansi, piece) = (ansi_of(format), visible_lines(piece));
        let paint = |line: &str| {
            if ansi.is_empty() { line.into() } else { style.paint(&ansi, line) + &again }
        };
        piece.split('\n').map(paint).collect::<Vec<_>>().join("\n      │ ")
    });
    painted.collect()
}

/// The terminal's code for `format`. It leaves out backgrounds, and colours such as black and white, which could hide a text.
fn ansi_of(format: Format) -> String {
    /// The colours of IRC from number 2 on.
    const COLOURS: [&str; 12] =
        ["34", "32", "91", "31", "35", "33", "93", "92", "36", "96", "94", "95"];
    let toggles = [(BOLD, "1"), (ITALIC, "3"), (UNDERLINE, "4"), (STRUCK_OUT, "9"), (CODE, "36")];
    let toggles = toggles.into_iter().filter(|(toggle, _)| format.has(*toggle));
    let colour = match format.foreground {
        Colour::Numbered(number @ 2..) => COLOURS.get(usize::from(number - 2)).copied(),
        _ => None,
    };
    toggles.map(|(_, ansi)| ansi).chain(colour).collect::<Vec<_>>().join(";")
}

/// What the sender of `post` does, or what it says.
pub(super) fn told(post: &Post) -> (Option<Cow<'_, str>>, &str) {
    // An invitation is shown as it is.
    let text = if post.kind() == TextKind::Invite {
        post.source().trim_matches('\u{1}')
    } else {
        post.text()
    };
    (post.action(), text)
}

/// `[room] name: text`.
pub(crate) fn delivery_line(delivery: &Delivery) -> String {
    let Delivery { room, sender, text, .. } = delivery;
    let (does, text) = told(text);
    if let Some(does) = does {
        return format!("[{}] * {} {}", visible(room), visible(sender), plain(&does));
    }
    format!("[{}] {}: {}", visible(room), visible(sender), plain(text))
}

/// The line for `delivery` on a terminal, with the `number` of the message, and the sender's `name`, which must be safe to print.
pub(super) fn message_line(
    delivery: &Delivery,
    number: Option<u64>,
    name: &str,
    mentions: bool,
    style: Style,
) -> String {
    let Delivery { text, history, .. } = delivery;
    let time = delivery.timestamp.map_or_default(|ms| format!("{} ", clock(&local(ms))));
    let time = time + &number.map_or_default(|number| format!("#{number} "));
    let (does, text) = told(text);
    let (mark, colon) = if does.is_some() { ("* ", "") } else { ("", ":") };
    let text = |around| formatted(does.as_deref().unwrap_or(text), style, around);
    if *history {
        return style.paint("2", &format!("{time}{mark}{name}{colon} {}", text("2")));
    }
    let name = style.paint("1", name);
    let head = format!("{}{mark}{name}{colon}", style.paint("2", &time));
    if mentions {
        return format!("\u{7}{head} {}", style.paint("1;33", &text("1;33")));
    }
    format!("{head} {}", text(""))
}

/// Whether `text` contains `name` as a word, in upper or lower case.
pub(crate) fn is_mention(text: &str, name: &str) -> bool {
    let (text, name) = (unformatted(text).to_lowercase(), name.to_lowercase());
    let is_part = |c: Option<char>| c.is_some_and(|c| c.is_alphanumeric() || c == '_' || c == '-');
    !name.is_empty()
        && text.match_indices(&name).any(|(start, found)| {
            let (before, after) = (&text[..start], &text[start + found.len()..]);
            !is_part(before.chars().next_back()) && !is_part(after.chars().next())
        })
}

/// The time `timestamp_ms`, in milliseconds since 1970, in the user's time zone.
pub fn local(timestamp_ms: u64) -> ZonedDateTime {
    let ms = i64::try_from(timestamp_ms).unwrap_or(i64::MAX);
    Timestamp::from_millisecond(ms).unwrap_or(Timestamp::MAX).to_zoned_datetime(TimeZone::system())
}

/// `14:05`.
fn clock(time: &ZonedDateTime) -> String {
    format!("{:02}:{:02}", time.hour(), time.minute())
}

/// `--- Tuesday, 22 December 2026 ---`.
pub fn day(date: Date) -> String {
    date.strftime("--- %A, %-d %B %Y ---").to_string()
}

/// A line that describes `event`. `None` if the event has no line of its own.
pub(crate) fn event_line(event: &ClientEvent) -> Option<String> {
    let text = match event {
        ClientEvent::Connected { server } => format!("connected to {server}"),
        ClientEvent::Disconnected { reason } => {
            format!("disconnected: {reason}; looking for a server")
        }
        ClientEvent::Moved { server, reason, .. } => format!("moved to {server}: {reason}"),
        ClientEvent::Reconnected { server, rooms, resent } => {
            let rooms = if rooms.is_empty() { "no room".into() } else { rooms.join(", ") };
            let resent = match resent {
                0 => String::new(),
                n => format!(", {} resent", counted(*n as u64, "message")),
            };
            format!("reconnected to {server}, in {rooms}{resent}")
        }
        ClientEvent::Ended { reason } => format!("the session is over: {reason}"),
        ClientEvent::Joined { room, members, .. } => {
            format!("you joined {room}, {}", counted(u64::from(*members), "member"))
        }
        ClientEvent::Gap { room, missing } => format!(
            "{room}: no running server has all messages that you saw before ({missing}); they may return with their \
             server"
        ),
        ClientEvent::HistoryStarts { room, until, missed, .. } => {
            let missed = if *missed { "; you missed some of them" } else { "" };
            let until = local(*until).strftime("%Y-%m-%d %H:%M");
            let room = if room.is_empty() { "private" } else { room };
            format!("{room}: messages up to {until} are no longer stored{missed}")
        }
        ClientEvent::History { room, count } => {
            format!("the last {} of {room}:", counted(u64::from(*count), "message"))
        }
        ClientEvent::Since { room, count: 0, .. } => format!("no messages in {room} since then"),
        ClientEvent::Since { room, count, more } => {
            let more = if *more { ", and more" } else { "" };
            format!("{} of {room} since then{more}:", counted(*count as u64, "message"))
        }
        ClientEvent::Deleted { room, name, .. } => {
            format!("a message of {name} in {room} was deleted")
        }
        ClientEvent::Left { room } => format!("you left {room}"),
        ClientEvent::MemberJoined { room, name } => format!("{name} joined {room}"),
        ClientEvent::MemberLeft { room, name } => format!("{name} left {room}"),
        ClientEvent::Managed => "done".into(),
        ClientEvent::Topic { room, topic } => {
            format!("the topic of {room} is: {} (set by {})", topic.text, topic.by)
        }
        ClientEvent::Changed { room, name, change } => change_text(room, name, change)?,
        ClientEvent::Refused { code, reason, .. } => format!("refused: {reason} ({code})"),
        ClientEvent::Restricted(names) => format!("restricted guests: {}", names.join(", ")),
        ClientEvent::Members { room, names, .. } if names.is_empty() => {
            format!("nobody is in {room}")
        }
        ClientEvent::Members { room, names, notes, more } => {
            let with_note = |name: &UserId| match notes.get(name) {
                Some(note) => format!("{name} ({note})"),
                None => name.into(),
            };
            let names: Vec<String> = names.iter().map(with_note).collect();
            let more = if *more > 0 { format!(" and {more} more") } else { String::new() };
            format!("in {room}: {}{more}", names.join(", "))
        }
        ClientEvent::Rooms(rooms) if rooms.is_empty() => {
            "there are no rooms yet; create one with /join ROOM".into()
        }
        _ => return None,
    };
    Some(format!("* {}", plain(&text)))
}

/// Describes a change that `name` made. `None` if it needs no line.
fn change_text(room: &str, name: &str, change: &Change) -> Option<String> {
    Some(match change {
        Change::Topic(TopicChange { text }) if text.is_empty() => {
            format!("{name} removed the topic of {room}")
        }
        Change::Topic(TopicChange { text }) => format!("{name} set the topic of {room}: {text}"),
        Change::Mode(Mode { change }) => match change {
            ModeChange::Moderator(user) => format!("{name} made {user} a moderator of {room}"),
            ModeChange::Member(user) => format!("{user} is no longer a moderator of {room}"),
            ModeChange::OpenTopic => format!("every member of {room} may set the topic now"),
            ModeChange::FixedTopic => format!("only moderators of {room} may set the topic now"),
            ModeChange::Rule(rule) => format!("{name} set a rule of {room}: {}", rule_text(rule)),
            ModeChange::NoRule(rule) => {
                format!("{name} removed a rule of {room}: {}", rule_text(rule))
            }
        },
        Change::Kick(Kick { user, reason }) if reason.is_empty() => {
            format!("{name} removed {user} from {room}")
        }
        Change::Kick(Kick { user, reason }) => {
            format!("{name} removed {user} from {room}: {reason}")
        }
        Change::Away(Away { text }) if text.is_empty() => format!("{name} is back"),
        Change::Away(Away { text }) => format!("{name} is away: {text}"),
        Change::Rename(Rename { name: new }) => format!("{name} is called {new} now"),
        Change::Read(_) => return None,
    })
}

fn rule_text(rule: &Rule) -> String {
    match rule {
        Rule::InviteOnly => "only invited users may join".into(),
        Rule::Moderated => "only users with a voice may write".into(),
        Rule::Secret => "only members are told about it".into(),
        Rule::Key(_) => "users need a key to join".into(),
        Rule::Limit(most) => format!("at most {most} members"),
        Rule::Ban(mask) => format!("{mask} is banned"),
        Rule::BanException(mask) => format!("{mask} is never banned"),
        Rule::InviteException(mask) => format!("{mask} needs no invitation"),
        Rule::Voice(user) => format!("{user} has a voice"),
        Rule::Invited(user) => format!("{user} is invited"),
    }
}

/// Formats rows as a table. Each column is as wide as its widest cell.
pub(super) fn columns(rows: &[impl AsRef<[String]>]) -> String {
    let rows = rows.iter().map(|row| row.as_ref().iter().map(|cell| plain(cell)).collect());
    let rows: Vec<Vec<String>> = rows.collect();
    let width =
        |column: usize| rows.iter().map(|row| row[column].width()).max().unwrap_or_default();
    let widths: Vec<usize> = (0..rows.first().map_or(0, Vec::len)).map(width).collect();
    let mut text = String::new();
    for row in &rows {
        // `{:<width$}` counts characters, but some characters take two columns.
        let pad =
            |(cell, width): (&String, &usize)| cell.clone() + &" ".repeat(width - cell.width());
        let cells: Vec<String> = row.iter().zip(&widths).map(pad).collect();
        text += cells.join("  ").trim_end();
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    fn delivery_for_terminal(delivery: &Delivery, reader: &str, style: Style) -> String {
        let mentions = is_mention(delivery.text.source(), reader);
        message_line(delivery, None, &visible(&delivery.sender), mentions, style)
    }

    fn delivery(text: &str, history: bool) -> Delivery {
        Delivery {
            message_id: "b-1".into(),
            room: "lobby".into(),
            sender: "bob".into(),
            text: text.into(),
            timestamp: Some(51_900_000),
            position: None,
            history,
            own: false,
        }
    }

    #[test]
    fn a_delivery_is_room_name_and_text() {
        assert_eq!(delivery_line(&delivery("hi: there", false)), "[lobby] bob: hi: there");
    }

    #[test]
    fn a_strangers_escape_codes_do_not_reach_the_terminal() {
        let mut evil = delivery("\x1b]0;owned\x07 \u{9b}31m \u{202e}gnp", false);
        evil.sender = "bob\r\x1b[2K* alice".into();
        for line in [delivery_line(&evil), delivery_for_terminal(&evil, "alice", Style::Plain)] {
            assert!(!line.contains(char::is_control), "{line:?}");
            assert!(!line.contains('\u{202e}'), "{line:?}");
        }
        let name = "x\x1b[31m\x1b[2J".to_string();
        let joined = ClientEvent::MemberJoined { room: "lobby".into(), name };
        assert_eq!(event_line(&joined).unwrap(), r"* x\u{1b}[2J joined lobby");
    }

    #[test]
    fn the_formatting_of_irc_is_shown_or_left_out() {
        let said = delivery("\x0303build\x0f \x02ok\nnow\x02: \x03047\x03 \x031,1hidden", false);
        assert_eq!(delivery_line(&said), r"[lobby] bob: build ok\nnow: 7 hidden");
        let shown = |style| delivery_for_terminal(&said, "alice", style);
        assert!(shown(Style::Plain).ends_with(" bob: build ok\n      │ now: 7 hidden"));
        let coloured = ": \x1b[32mbuild\x1b[0m \x1b[1mok\x1b[0m\n      │ \x1b[1mnow\x1b[0m: \x1b[91m7\x1b[0m hidden";
        assert!(shown(Style::Coloured).ends_with(coloured), "{:?}", shown(Style::Coloured));
        assert!(is_mention("\x0304alice\x03: look", "alice"));
        let change = Change::Topic(TopicChange { text: "\x02tea\x02 at \x03035".into() });
        let changed = ClientEvent::Changed { room: "a".into(), name: "bob".into(), change };
        assert_eq!(event_line(&changed).unwrap(), "* bob set the topic of a: tea at 5");
    }

    #[test]
    fn what_somebody_does_has_no_colon() {
        let waves = delivery("\u{1}ACTION waves\u{1}", false);
        assert_eq!(delivery_line(&waves), "[lobby] * bob waves");
        let line = delivery_for_terminal(&waves, "alice", Style::Plain);
        assert!(line.ends_with(" * bob waves"), "{line}");
    }

    #[test]
    fn a_terminal_shows_the_time_and_dims_the_past() {
        let time = clock(&local(51_900_000));
        let shown =
            |text, history, style| delivery_for_terminal(&delivery(text, history), "alice", style);
        assert_eq!(shown("hi", false, Style::Plain), format!("{time} bob: hi"));
        assert_eq!(shown("hi", true, Style::Coloured), format!("\x1b[2m{time} bob: hi\x1b[0m"));
        assert_eq!(
            shown("a\n14:25 bob: b\u{1b}", false, Style::Plain),
            format!("{time} bob: a\n      │ 14:25 bob: b\\u{{1b}}")
        );
    }

    #[test]
    fn columns_line_up_behind_wide_characters() {
        let rows = [["漢字", "a"], ["room", "b"], ["x", ""]].map(|row| row.map(String::from));
        assert_eq!(columns(&rows), "漢字  a\nroom  b\nx\n");
    }

    #[test]
    fn a_name_is_mentioned_as_a_word() {
        for text in ["Alice?", "ask alice", "@alice: hi", "(alice)"] {
            assert!(is_mention(text, "alice"), "{text}");
        }
        for text in ["malice", "alice2", "alice-b is here", "al ice", ""] {
            assert!(!is_mention(text, "alice"), "{text}");
        }
    }

    #[test]
    fn times_are_those_of_the_users_clock() {
        let time: ZonedDateTime = "2026-12-22T09:05:59+01:00[+01:00]".parse().unwrap();
        assert_eq!(clock(&time), "09:05");
        assert_eq!(day(time.date()), "--- Tuesday, 22 December 2026 ---");
    }

    #[test]
    fn notices_are_sentences() {
        let rooms = vec!["a".to_string(), "b".to_string()];
        let members = |names: &[&str]| ClientEvent::Members {
            room: "a".into(),
            names: names.iter().map(|name| UserId::from(*name)).collect(),
            notes: [("eve".into(), "away: lunch".to_string())].into(),
            more: 0,
        };
        let table = [
            (
                ClientEvent::Reconnected { server: "h:1".into(), rooms, resent: 1 },
                "* reconnected to h:1, in a, b, 1 message resent",
            ),
            (
                ClientEvent::Moved {
                    server: "h:2".into(),
                    reason: "h:1 is stopping".into(),
                    rooms: vec!["a".into()],
                    resent: 1,
                },
                "* moved to h:2: h:1 is stopping",
            ),
            (
                ClientEvent::Joined { room: "a".into(), members: 2, history: 0 },
                "* you joined a, 2 members",
            ),
            (members(&[]), "* nobody is in a"),
            (members(&["bob", "eve"]), "* in a: bob, eve (away: lunch)"),
        ];
        for (event, text) in table {
            assert_eq!(event_line(&event).as_deref(), Some(text));
        }
        assert_eq!(event_line(&ClientEvent::Acked { message_id: "x".into() }), None);
    }
}
