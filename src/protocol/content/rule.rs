//! The rules of a room, which its moderators set with MODE.

use serde::{Deserialize, Serialize};

use crate::domain::ids::Name;

/// The longest text in a rule, in bytes.
pub(crate) const RULE_BYTES_MAX: usize = 100;

/// A rule of a room. Without any, every user may join and write.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Rule {
    /// Only [invited](Self::Invited) users may join.
    InviteOnly,
    /// Only moderators, and users with a [voice](Self::Voice), may write.
    Moderated,
    /// Only members are told about the room.
    Secret,
    /// The text that users need to join. Others see it as an empty text.
    Key(String),
    /// The most users that may be in the room.
    Limit(u64),
    /// Users whose names match may neither join nor write. `*` stands for any text, and `?` for any character.
    Ban(String),
    /// Users whose names match are not [banned](Self::Ban).
    BanException(String),
    /// Users whose names match may join without an invitation.
    InviteException(String),
    /// The user may write although the room is moderated.
    Voice(Name),
    /// The user may join although the room is full, or only for invited users. This ends when the user is removed from
    /// the room or [banned](Self::Ban), and the oldest invitation makes room for another rule.
    Invited(Name),
}

impl Rule {
    /// The user to whom the rule gives a right.
    pub fn user(&self) -> Option<&Name> {
        match self {
            Self::Voice(user) | Self::Invited(user) => Some(user),
            _ => None,
        }
    }

    /// Whether the rule concerns some users only. A room can have many of these.
    pub(crate) fn is_personal(&self) -> bool {
        // Not a list of the others: a new kind of rule must not make every STATUS long.
        !matches!(
            self,
            Self::InviteOnly | Self::Moderated | Self::Secret | Self::Key(_) | Self::Limit(_)
        )
    }

    /// Whether a room can have only one rule of this kind.
    fn is_single(&self) -> bool {
        matches!(self, Self::Key(_) | Self::Limit(_))
    }

    /// Whether setting one of the two rules replaces the other one.
    pub(crate) fn replaces(&self, other: &Self) -> bool {
        let is_same_kind = std::mem::discriminant(self) == std::mem::discriminant(other);
        self == other || (is_same_kind && self.is_single())
    }

    /// What is wrong with the rule, if anything.
    pub fn fault(&self) -> Option<&'static str> {
        let text = match self {
            Self::Limit(0) => return Some("a limit is at least 1"),
            Self::Key(text)
            | Self::Ban(text)
            | Self::BanException(text)
            | Self::InviteException(text) => text,
            _ => return None,
        };
        let is_separator = |c: char| c.is_control() || [' ', ',', ':'].contains(&c);
        if text.is_empty() || text.len() > RULE_BYTES_MAX {
            Some("a key or a mask has 1 to 100 bytes")
        } else if text.contains(is_separator) {
            Some("a key or a mask has no spaces, commas and colons")
        } else {
            None
        }
    }
}

/// Whether `name` matches `mask`, in which `*` stands for any text and `?` for any character.
pub(crate) fn matches_mask(mask: &str, name: &str) -> bool {
    let (mask, name) = (mask.as_bytes(), name.as_bytes());
    // Where the last `*` is, and how much of the name it takes.
    let (mut at, mut seen, mut star) = (0, 0, None);
    while seen < name.len() {
        match mask.get(at) {
            Some(b'*') => {
                star = Some((at, seen));
                at += 1;
            }
            Some(byte) if *byte == b'?' || *byte == name[seen] => (at, seen) = (at + 1, seen + 1),
            _ => match &mut star {
                Some((star, taken)) => {
                    *taken += 1;
                    (at, seen) = (*star + 1, *taken);
                }
                None => return false,
            },
        }
    }
    mask[at..].iter().all(|byte| *byte == b'*')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mask_has_stars_and_question_marks() {
        for (mask, name) in
            [("*", ""), ("a*c", "abbc"), ("*b*c*", "abxcb"), ("a?c", "abc"), ("", "")]
        {
            assert!(matches_mask(mask, name), "{mask} {name}");
        }
        for (mask, name) in [("", "a"), ("a*c", "abcb"), ("a?c", "ac"), ("*d", "abc"), ("a", "")] {
            assert!(!matches_mask(mask, name), "{mask} {name}");
        }
    }

    #[test]
    fn a_room_has_one_key_and_many_bans() {
        let (key, ban) = (|text: &str| Rule::Key(text.into()), |text: &str| Rule::Ban(text.into()));
        assert!(key("a").replaces(&key("b")) && !ban("a").replaces(&ban("b")));
        assert!(ban("a").replaces(&ban("a")) && !key("a").replaces(&ban("a")));
        assert!(
            key("").fault().is_some()
                && key("a b").fault().is_some()
                && key("ab").fault().is_none()
        );
    }
}
