//! The text of a message in a push or a mail: without markup, with display names, and in the reader's language.
//!
//! Pages and servers store some notices in English. `web/chat/messages/notices.js` translates the same ones for the page.

use crate::domain::UserId;
use crate::domain::formatting::unformatted;
use crate::domain::markup::plain::{Names, plain};
use crate::domain::mentions::exact::{END, SPACE};
use crate::protocol::content::notice::Notice;
use crate::protocol::content::quotation::{FORWARDED, Quoted};
use crate::protocol::content::reach::{Missed, Why};
use crate::protocol::{Post, TextKind};
use crate::server::chat_state::People;
use crate::system::languages::{Language, isolated};

/// Only this many bytes of a text are converted, because the node is locked meanwhile.
const READ_BYTES_MAX: usize = 4096;

impl Names for People {
    fn of_user(&self, user: &str) -> Option<&str> {
        let (name, account) = self.accounts().get_key_value(user)?;
        Some(if account.display_name.is_empty() { name } else { &account.display_name })
    }

    fn shown_at(&self, text: &str) -> Option<usize> {
        People::shown_at(self, text).map(|(name, _)| name.len())
    }
}

/// Words messages for one reader.
#[derive(Clone, Copy)]
pub(crate) struct Wording<'a> {
    pub(crate) people: &'a People,
    pub(crate) language: &'a Language,
}

impl Wording<'_> {
    /// The beginning of `said`.
    pub(crate) fn text_of(self, said: &Post) -> String {
        let language = self.language;
        let text = &said.text()[..said.text().floor_char_boundary(READ_BYTES_MAX)];
        let words = plain(&unformatted(text), self.people).replace(END, "").replace(SPACE, " ");

        if said.kind() == TextKind::Topic && words.is_empty() {
            language.translate("removed the topic", &[])
        } else if said.kind() == TextKind::Topic {
            language.translate("set the topic: {{topic}}", &[("topic", &words)])
        } else if text.is_empty() && said.kind() != TextKind::Action && said.has_tags() {
            match said.reaction() {
                Some(emoji) => language.translate("reacted: {{emoji}}", &[("emoji", emoji)]),
                None => language.translate("sent something that only some IRC clients show", &[]),
            }
        } else if text == FORWARDED {
            language.translate("(forwarded message)", &[])
        } else {
            let reminder =
                said.is_reminder().then_some(said.notice()).and_then(|notice| match notice {
                    Some(notice) => self.notice(notice, &words),
                    None => self.reminder(&words),
                });
            reminder.or_else(|| self.call(&words)).unwrap_or_else(|| self.with_authors(&words))
        }
    }

    /// One line for the messages that a message quotes, each quoted by the one before.
    pub(crate) fn summary_of(self, quoted: &[Quoted]) -> Option<String> {
        let parts = quoted.iter().map(|quoted| match quoted {
            Quoted::Shown { author, message, .. } => {
                let text = super::news::beginning_of(&self.text_of(&message.content));
                format!("{author}: {}", text.split_whitespace().collect::<Vec<_>>().join(" "))
            }
            Quoted::Hidden => self.language.translate("a message that you cannot read", &[]),
            Quoted::Gone => {
                self.language.translate("a message that was deleted, or is no longer stored", &[])
            }
        });
        parts.reduce(|outer, inner| format!("{outer} ↳ {inner}"))
    }

    fn call(self, words: &str) -> Option<String> {
        let link = words.strip_prefix("Join the call: ").filter(|link| is_link(link))?;
        Some(bare(link, self.language.translate("Join the call: {{link}}", &[("link", link)])))
    }

    /// `words` with the first line of each forwarded copy translated.
    fn with_authors(self, words: &str) -> String {
        let lines = words.split('\n').map(|line| {
            let said = line.trim_start_matches(['>', ' ']);
            let quotes = &line[..line.len() - said.len()];
            match said.strip_suffix(" wrote:") {
                Some(name) if quotes.contains('>') && self.is_person(name) => {
                    quotes.to_string()
                        + &self.language.translate("{{name}} wrote:", &[("name", name)])
                }
                _ => line.into(),
            }
        });
        lines.collect::<Vec<_>>().join("\n")
    }

    /// Whether the page calls somebody `name`. To a display name that several people have, it adds the user name.
    fn is_person(self, name: &str) -> bool {
        let name = name.rsplit_once(" (@").map_or(name, |(shown, _)| shown);
        self.people.has_account(name) || Names::shown_at(self.people, name) == Some(name.len())
    }

    /// The translation of a reminder without a [`Notice`], whose text the page or a server has written.
    fn reminder(self, words: &str) -> Option<String> {
        let language = self.language;
        if let Some(rest) = words.strip_prefix("The message from ") {
            let with_link = rest.rsplit_once(": ").filter(|(_, link)| is_link(link));
            let Some((name, link)) = with_link.filter(|(name, _)| self.is_person(name)) else {
                let sentence = language.translate("The message from {{name}}", &[("name", rest)]);
                return self.is_person(rest).then_some(sentence);
            };
            let values = [("name", name), ("link", link)];
            return Some(bare(
                link,
                language.translate("The message from {{name}}: {{link}}", &values),
            ));
        }
        if let Some(rest) = words.strip_prefix("Not sent to ") {
            let (head, _) = rest.split_once(".\n\n")?;
            // The title of the room may have a colon, too.
            let mut readings =
                head.match_indices(": ").map(|(at, _)| old_not_sent(&head[..at], &head[at + 2..]));
            return readings.find_map(|notice| self.notice(&notice, words));
        }
        let rest = words.strip_prefix("Your scheduled message was sent to ")?;
        let (room, lines) = rest.split_once(", but:\n")?;
        let missed = lines.lines().map(old_missed).collect::<Option<_>>()?;
        self.notice(&Notice::MissedMentions { room: room.into(), missed }, words)
    }

    /// The translation of a reminder with these `words`. A message that was not sent follows their first empty line.
    fn notice(self, notice: &Notice, words: &str) -> Option<String> {
        let language = self.language;
        let shown = |room: &str| {
            room.strip_prefix('@').map_or(room.into(), |user| format!("@{}", self.name_of(user)))
        };
        let head =
            match notice {
                Notice::NotSent { room, reason, values, .. } => {
                    let texts: Vec<_> = values
                        .values()
                        .map(|value| value.as_str().map_or_else(|| value.to_string(), String::from))
                        .collect();
                    let values: Vec<_> =
                        values.keys().zip(&texts).map(|(name, text)| (&**name, &**text)).collect();
                    let reason = language.fill(language.translation_of(reason)?, &values);
                    language.translate(
                        "Not sent to {{room}}: {{reason}}.",
                        &[("room", &shown(room)), ("reason", &reason)],
                    )
                }
                Notice::NotImported { room, .. } => language
                    .translate("Not sent to {{room}}: it was not imported.", &[("room", room)]),
                Notice::RecipientRemoved { .. } => language
                    .translate("Not sent to a former colleague: the account was removed.", &[]),
                Notice::MissedMentions { room, missed } => {
                    let head = language.translate(
                        "Your scheduled message was sent to {{room}}, but:",
                        &[("room", &shown(room))],
                    );
                    let lines = missed.iter().map(|missed| self.missed(missed));
                    return Some([vec![head], lines.collect::<Option<_>>()?].concat().join("\n• "));
                }
            };
        let end = notice
            .ends_repeat()
            .then(|| language.translate("The message will not be repeated.", &[]));
        let head = [head].into_iter().chain(end).collect::<Vec<_>>().join(" ");
        Some(format!("{head}\n\n{}", words.split_once("\n\n")?.1))
    }

    fn missed(self, Missed { mention, why, users }: &Missed) -> Option<String> {
        let is_alone = users.iter().eq([mention]);
        let names = match why {
            Why::Ambiguous => format!("@{}", users.join(" / @")),
            _ => users.iter().map(|user| self.name_of(user)).collect::<Vec<_>>().join(", "),
        };
        // The page has these sentences.
        let key = match (why, is_alone) {
            (Why::Unknown, _) => return None,
            (Why::Ambiguous, _) => "{{mention}} notifies nobody: choose {{names}}.",
            (Why::NoOtherMember, _) => "{{mention}} notifies nobody: you are its only member.",
            (Why::TooMany, true) => {
                "{{mention}} is not notified: the message mentions too many people."
            }
            (Why::TooMany, false) => {
                "{{mention}} does not notify {{names}}: the message mentions too many people."
            }
            (Why::NotInRoom, true) => "{{mention}} is not notified: not in the room.",
            (Why::NotInRoom, false) => "{{mention}} does not notify {{names}}: not in the room.",
            (Why::Disabled, true) => "{{mention}} is not notified: the account is disabled.",
            (Why::Disabled, false) => {
                "{{mention}} does not notify {{names}}: the account is disabled."
            }
        };
        let (sentence, mention) =
            (self.language.translation_of(key)?, format!("@{}", self.name_of(mention)));
        Some(self.language.fill(sentence, &[("mention", &mention), ("names", &names)]))
    }

    fn name_of(self, user: &str) -> String {
        self.people.of_user(user).unwrap_or(user).into()
    }
}

/// The notice of an old reminder that names this `room` and this English `reason`.
fn old_not_sent(room: &str, reason: &str) -> Notice {
    let ends_repeat = false;
    match (room, reason) {
        ("a former colleague", "the account was removed") => {
            Notice::RecipientRemoved { ends_repeat }
        }
        (_, "it was not imported") => Notice::NotImported { room: room.into(), ends_repeat },
        _ => Notice::NotSent {
            room: room.into(),
            reason: reason.into(),
            values: [].into(),
            ends_repeat,
        },
    }
}

/// The mention that a `line` of an old reminder reports.
fn old_missed(line: &str) -> Option<Missed> {
    let (subject, cause) = line.strip_prefix("• @")?.rsplit_once(": ")?;
    let why = match cause {
        "you are its only member" => Why::NoOtherMember,
        "the message mentions too many people" => Why::TooMany,
        "not in the room" => Why::NotInRoom,
        "the account is disabled" => Why::Disabled,
        _ => cause.starts_with("choose @").then_some(Why::Ambiguous)?,
    };
    let (mention, users) = if let Some(mention) = subject.strip_suffix(" notifies nobody") {
        (mention, cause.trim_start_matches("choose @").split(" or @"))
    } else {
        let alone = subject.strip_suffix(" is not notified").map(|mention| (mention, mention));
        let (mention, names) = alone.or_else(|| subject.split_once(" does not notify "))?;
        (mention, names.split(", "))
    };
    Some(Missed { mention: mention.into(), why, users: users.map(UserId::from).collect() })
}

fn is_link(text: &str) -> bool {
    text.starts_with("http") && !text.contains(char::is_whitespace)
}

/// `sentence` without the marks of direction around `link`, which a mail program would take for a part of the link.
fn bare(link: &str, sentence: String) -> String {
    sentence.replace(&isolated(link), link)
}
