//! What a message of the server is in IRC, for every client with the same capabilities.

mod revisions;

use std::sync::Arc;

use super::capabilities::Capabilities;
use super::further_lines::{FurtherLines, TEXT};
use super::line::{Line, REST_BYTES_MAX};
use super::modes::change_text;
use super::quotations::ping_after;
use super::quotes::Quotes;
use super::reply::{Reply, time_text};
use super::split::split;
use crate::domain::ids::{Name, partner};
use crate::protocol::content::{
    Away, Entrant, Kick, Leave, Mode, Position, ReadPosition, Rename, TopicChange, Users,
};
use crate::protocol::{Draft, Event, Message, Post, TextKind};

/// The tokens of the PINGs that stand for the notices ROOMS and PEOPLE.
pub(super) const ROOMS_CHANGED: &str = "ROOMS";
pub(super) const PEOPLE_CHANGED: &str = "PEOPLE";

/// Names for lines.
#[derive(Clone, Debug)]
pub(super) struct Names {
    /// This server.
    pub(super) server: String,
    /// The cluster. It takes the place of the host names of users, which nobody has to know.
    pub(super) network: String,
    /// How lines name earlier messages. All clients of the server share them.
    pub(super) quotes: Arc<Quotes>,
    pub(super) further: Arc<FurtherLines>,
    /// The address of the chat page, for links to messages with files.
    pub(super) page: String,
}

impl Names {
    /// The names of the server `server` in the cluster `network`.
    pub(super) fn new(server: &str, network: &str) -> Self {
        let mut names = Self {
            server: String::new(),
            network: network.into(),
            quotes: Arc::default(),
            further: Arc::default(),
            page: String::new(),
        };
        names.server = names.server_of(server);
        names
    }

    /// The name of the server `id`. Clients distinguish servers from users by a dot.
    pub(super) fn server_of(&self, id: &str) -> String {
        if id.contains('.') { id.into() } else { format!("{id}.{}", self.network) }
    }

    /// The source of the lines about `user`.
    pub(super) fn source(&self, user: &str) -> String {
        format!("{user}!{user}@{}", self.network)
    }

    /// Whether `line` is a message of `user` that is too long for its receivers. They get it with its [source](Self::source), and would cut it.
    pub(super) fn is_too_long_with_source(&self, user: &str, line: &Line) -> bool {
        if !matches!(line.command.as_str(), "PRIVMSG" | "NOTICE") {
            return false;
        }
        let source = 2 * user.len() + "!@".len() + self.network.len();
        let rest = line.command.len() + line.param(0).len() + line.param(1).len();
        ":   :".len() + source + rest > REST_BYTES_MAX
    }

    /// The lines about `msg`. None if the client is not told.
    pub(super) fn lines(&self, msg: &Message<Event>, capabilities: Capabilities) -> Vec<Reply> {
        match &msg.content {
            Event::Chat(said) => {
                let mut lines = self.stored_lines(msg, said, capabilities);
                lines.extend(ping_after(msg, said));
                lines
            }
            Event::Update(update) => self.update(msg, update, capabilities).unwrap_or_default(),
            Event::Delete if capabilities.has("draft/message-redaction") => {
                let Some(index) = msg.seq else { return Vec::new() };
                let start = format!(":{} REDACT {}", self.source(&msg.sender_id), channel(msg));
                let names =
                    [index.to_string()].into_iter().chain(self.further.names(index, capabilities));
                names
                    .map(|name| tagged(format!("{start} {name}"), msg, capabilities, false))
                    .collect()
            }
            Event::Typing(_) if capabilities.has("message-tags") => {
                let line = format!(":{} TAGMSG {}", self.source(&msg.sender_id), channel(msg));
                vec![Reply::new(line).tagged("+typing", "active")]
            }
            // The thread of the connection waits for a line. The client's PONG makes it ask what has changed.
            Event::RoomsChanged => vec![Reply::new(format_args!("PING :{ROOMS_CHANGED}"))],
            Event::PeopleChanged(_) if capabilities.has("setname") => {
                vec![Reply::new(format_args!("PING :{PEOPLE_CHANGED}"))]
            }
            event => {
                let text =
                    self.change(msg, capabilities).or_else(|| self.notice(msg, capabilities));
                text.map(|text| tagged(text, msg, capabilities, matches!(event, Event::Topic(_))))
                    .into_iter()
                    .collect()
            }
        }
    }

    /// The lines about `msg` for the client that has sent it. That client knows what it has replied to, and expects only its own line back.
    pub(super) fn echo(&self, msg: &Message<Event>, capabilities: Capabilities) -> Vec<Reply> {
        let Event::Chat(said) = &msg.content else { return self.lines(msg, capabilities) };
        let mut lines = self.content_lines(msg, said, capabilities);
        lines.extend(ping_after(msg, said));
        lines
    }

    /// The lines of the stored CHAT `msg`, which has `said` this, without its quotation.
    pub(super) fn stored_lines<C>(
        &self,
        msg: &Message<C>,
        said: &Post,
        capabilities: Capabilities,
    ) -> Vec<Reply> {
        let mut lines = self.content_lines(msg, said, capabilities);
        lines.extend(self.replied_to(msg, said, capabilities));
        lines
    }

    /// The text of the stored CHAT `msg`, and the link to its files.
    fn content_lines<C>(
        &self,
        msg: &Message<C>,
        said: &Post,
        capabilities: Capabilities,
    ) -> Vec<Reply> {
        let mut lines = self.chat(msg, said, capabilities, true);
        lines.extend(self.link(msg, said, capabilities));
        if let (Some(index), [_, further @ ..]) = (msg.seq, &mut lines[..]) {
            self.further.name((index, TEXT), further, capabilities);
        }
        lines
    }

    /// The line about a change of a room or its members.
    fn change(&self, msg: &Message<Event>, capabilities: Capabilities) -> Option<String> {
        let (source, room) = (self.source(&msg.sender_id), channel(msg));
        Some(match &msg.content {
            Event::JoinRoom(entrant) if capabilities.has("extended-join") => {
                let Entrant { logged_in, real_name } = entrant.clone().unwrap_or_default();
                let account =
                    if logged_in { msg.sender_id.to_ascii_lowercase() } else { "*".into() };
                let real_name =
                    if real_name.is_empty() { msg.sender_id.as_str() } else { &real_name };
                format!(":{source} JOIN {room} {account} :{real_name}")
            }
            Event::JoinRoom(_) => format!(":{source} JOIN {room}"),
            Event::LeaveRoom(leave) => match leave.clone().unwrap_or_default() {
                Leave { reason, quits: true } => format!(":{source} QUIT :{reason}"),
                Leave { reason, .. } if reason.is_empty() => format!(":{source} PART {room}"),
                Leave { reason, .. } => format!(":{source} PART {room} :{reason}"),
            },
            Event::Topic(TopicChange { text }) => {
                format!(":{source} TOPIC {room} :{text}")
            }
            Event::Mode(Mode { change }) => {
                let text = Some(change_text(change)).filter(|text| !text.is_empty())?;
                format!(":{source} MODE {room} {text}")
            }
            Event::Kick(Kick { user, reason }) => {
                let reason = if reason.is_empty() { msg.sender_id.as_str() } else { reason };
                format!(":{source} KICK {room} {user} :{reason}")
            }
            _ => return None,
        })
    }

    /// The line about a user or the connection.
    fn notice(&self, msg: &Message<Event>, capabilities: Capabilities) -> Option<String> {
        let (server, source) = (&self.server, self.source(&msg.sender_id));
        Some(match &msg.content {
            Event::Away(Away { text }) if capabilities.has("away-notify") => {
                if text.is_empty() {
                    format!(":{source} AWAY")
                } else {
                    format!(":{source} AWAY :{text}")
                }
            }
            Event::Rename(Rename { name }) => {
                format!(":{source} NICK {name}")
            }
            Event::Read(ReadPosition { until, .. }) if capabilities.has("draft/read-marker") => {
                format!(":{server} MARKREAD {} timestamp={}", channel(msg), time_text(*until))
            }
            Event::Users(Users { users, changed, .. }) => match users.first() {
                Some(user) if *changed => {
                    let is_told = capabilities.has("setname");
                    return is_told
                        .then(|| format!(":{source} SETNAME :{}", user.profile.real_name));
                }
                Some(_) => format!(":{server} 730 * :{source}"),
                None => format!(":{server} 731 * :{}", msg.sender_id),
            },
            Event::Heartbeat => format!("PING {server}"),
            Event::Error(error) => format!("ERROR :{}", error.reason),
            _ => return None,
        })
    }

    /// What the sender of `msg` has `said`: as many lines as the text needs. Only a stored one `is_named`.
    pub(super) fn chat<C>(
        &self,
        msg: &Message<C>,
        said: &Post,
        capabilities: Capabilities,
        is_named: bool,
    ) -> Vec<Reply> {
        let (source, target) = (self.source(&msg.sender_id), channel(msg));

        let has_tags = capabilities.has("message-tags");
        let command = match said.kind() {
            TextKind::Invite if is_invitation(msg, said.text()) => "INVITE",
            TextKind::Words | TextKind::Action | TextKind::Invite => "PRIVMSG",
            TextKind::Notice => "NOTICE",
            TextKind::Topic => "TOPIC",
        };
        let start = format!(":{source} {command} {target} :");
        let lines = match said.kind() {
            TextKind::Topic => vec![start + said.text()],
            TextKind::Action if said.text().is_empty() => {
                vec![start + Draft::action("").post().source()]
            }
            _ if said.text().is_empty() && said.has_tags() => {
                has_tags.then(|| format!(":{source} TAGMSG {target}")).into_iter().collect()
            }
            kind => {
                let room = REST_BYTES_MAX.saturating_sub(start.len());
                let parts = split(said.text(), kind == TextKind::Action, room);
                parts.iter().map(|part| [&*start, part].concat()).collect()
            }
        };
        // Only the first line has the name of the message, because clients keep one line of each name. It has the tags of the sender, too.
        let mut lines = lines.into_iter();
        let first = lines.next().map(|line| {
            let tags = said.client_tags().filter(|_| has_tags);
            let line = tagged(line, msg, capabilities, is_named);
            tags.fold(line, |line, (name, value)| line.tagged(name, value))
        });
        first.into_iter().chain(lines.map(|line| tagged(line, msg, capabilities, false))).collect()
    }
}

/// `line` with the time of `msg`, and with its name if it `is_named`.
fn tagged<C>(line: String, msg: &Message<C>, capabilities: Capabilities, is_named: bool) -> Reply {
    let mut line = Reply::new(line);
    if let Some(ms) = msg.timestamp.filter(|_| capabilities.has("server-time")) {
        line = line.tagged("time", time_text(ms));
    }
    if is_named && capabilities.has("message-tags") {
        line = line.tagged("msgid", message_name(msg));
    }
    line
}

/// The name of a message for IRC clients: its index in the log, or in the design `ring` its id.
pub(super) fn message_name<C>(msg: &Message<C>) -> String {
    match (&msg.seq, &msg.position) {
        (Some(seq), _) | (None, Some(Position::Sequence(seq))) => seq.to_string(),
        _ => msg.message_id.replace([';', ' ', '\\'], "-"),
    }
}

/// Whether `msg` invites one user to one channel. Some clients follow an invitation.
fn is_invitation<C>(msg: &Message<C>, text: &str) -> bool {
    partner(&msg.room_id, &msg.sender_id).is_some()
        && text.strip_prefix('#').is_some_and(Name::is_valid)
}

/// The channel of the room of `msg`, or the user who receives this private message.
fn channel<C>(msg: &Message<C>) -> String {
    // An imported conversation may have messages of a bot. Clients show those under their sender, whichever user they name.
    match partner(&msg.room_id, &msg.sender_id).or_else(|| Some(msg.room_id.partners()?.0)) {
        Some(partner) => partner.into(),
        None => format!("#{}", msg.room_id),
    }
}

#[cfg(test)]
mod tests {
    use super::super::split::{LINES_MAX, REST};
    use super::*;
    use crate::network::translator::notice_in;

    fn lines(json: &str, capabilities: &str) -> Vec<String> {
        let names = Names::new("n1", "test");
        let capabilities = Capabilities::default().after(capabilities).unwrap();
        let lines = names.lines(&notice_in(json.as_bytes()).unwrap(), capabilities);
        lines.iter().map(|line| String::from_utf8(line.to_line()).unwrap()).collect()
    }

    #[test]
    fn only_the_beginning_of_a_long_text_is_searched_for_lines() {
        let text = format!("a{}b", "\\r".repeat(100_000));
        let json =
            format!(r#"{{"type":"CHAT","sender_id":"bob","room_id":"a","content":"{text}"}}"#);
        let told = ["a", REST].map(|text| format!(":bob!bob@test PRIVMSG #a :{text}\r"));
        assert_eq!(lines(&json, ""), told);
    }

    #[test]
    fn notices_of_the_server_become_commands() {
        let table = [
            (r#""type":"JOIN_ROOM""#, ":bob!bob@test JOIN #lobby\r"),
            (r#""type":"LEAVE_ROOM""#, ":bob!bob@test PART #lobby\r"),
            (r#""type":"LEAVE_ROOM","content":{"quits":true}"#, ":bob!bob@test QUIT :\r"),
            (r#""type":"TOPIC","content":{"text":"tea"}"#, ":bob!bob@test TOPIC #lobby :tea\r"),
            (
                r#""type":"MODE","content":{"change":{"moderator":"eve"}}"#,
                ":bob!bob@test MODE #lobby +o eve\r",
            ),
            (r#""type":"KICK","content":{"user":"eve"}"#, ":bob!bob@test KICK #lobby eve :bob\r"),
            (r#""type":"RENAME","content":{"name":"rob"}"#, ":bob!bob@test NICK rob\r"),
            (r#""type":"CHAT","content":"hi""#, ":bob!bob@test PRIVMSG #lobby :hi\r"),
            (
                r#""type":"CHAT","content":"\u0001NOTICE hi\u0001""#,
                ":bob!bob@test NOTICE #lobby :hi\r",
            ),
        ];
        for (fields, line) in table {
            let json = format!(r#"{{"sender_id":"bob","room_id":"lobby",{fields}}}"#);
            assert_eq!(lines(&json, ""), [line]);
        }
    }

    #[test]
    fn a_private_message_names_its_receiver() {
        let json = r#"{"type":"CHAT","sender_id":"bob","room_id":"alice+bob","content":"a\nb","seq":7,"timestamp":0}"#;
        assert_eq!(
            lines(json, ""),
            [":bob!bob@test PRIVMSG alice :a\r", ":bob!bob@test PRIVMSG alice :b\r"]
        );
        let tagged = lines(json, "server-time message-tags");
        assert!(
            tagged[0].starts_with("@time=1970-01-01T00:00:00.000Z;msgid=7 :bob!"),
            "{tagged:?}"
        );
    }

    #[test]
    fn a_message_of_very_many_lines_is_cut_and_says_so() {
        let json = |count| {
            let text = "a\\n".repeat(count);
            format!(r#"{{"type":"CHAT","sender_id":"bob","room_id":"lobby","content":"{text}"}}"#)
        };
        assert_eq!(lines(&json(LINES_MAX), "").len(), LINES_MAX);
        let cut = lines(&json(LINES_MAX + 1), "");
        assert_eq!(cut.len(), LINES_MAX + 1);
        assert_eq!(cut[LINES_MAX], format!(":bob!bob@test PRIVMSG #lobby :{REST}\r"));
    }

    #[test]
    fn the_tags_of_a_sender_do_not_multiply() {
        let text = format!(r"\u0001TAGS {}\u0001{}", "+;".repeat(2000), "a\\n".repeat(LINES_MAX));
        let json =
            format!(r#"{{"type":"CHAT","sender_id":"bob","room_id":"lobby","content":"{text}"}}"#);
        assert_eq!(lines(&json, "message-tags").concat().matches('+').count(), 32);
    }

    #[test]
    fn a_line_has_512_bytes_with_its_source() {
        let lengths = |fields: &str, bytes| {
            let fields = fields.replace('…', &"x".repeat(bytes));
            let json = format!(r#"{{"sender_id":"bob","room_id":"a",{fields}}}"#);
            lines(&json, "").iter().map(|line| line.len() + "\n".len()).collect::<Vec<_>>()
        };
        let (chat, start) = (r#""type":"CHAT","content":"…""#, ":bob!bob@test PRIVMSG #a :".len());
        assert_eq!(lengths(chat, 510 - start), [512]);
        assert_eq!(lengths(chat, 511 - start), [512, start + 3]);
        assert_eq!(lengths(r#""type":"TOPIC","content":{"text":"…"}"#, 1000), [512]);
        assert_eq!(lengths(r#""type":"LEAVE_ROOM","content":{"reason":"…"}"#, 500), [512]);
    }
}
