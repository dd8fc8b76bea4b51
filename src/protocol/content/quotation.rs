//! A quotation is a [`Reference`] to a message, which the servers store beside the text of the quoting message.
//!
//! ```text
//!   the writer sends    ␁TAGS +roundtable/quote=board/1790000000000/812/5d0c5d0c5d0c5d0c␁Approved
//!   all readers get     ␁TAGS +roundtable/quote␁Approved
//! ```
//!
//! Each reader then asks with QUOTATION, and gets what its own rights allow.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::Update;
use crate::domain::checked::NUMBER_MAX;
use crate::domain::ids::{Name, partners};
use crate::domain::{Index, RoomId, UserId};
use crate::protocol::{Message, Post, Request};

/// The text of a forwarded message without a comment, for clients that show no quotations.
pub(crate) const FORWARDED: &str = "(forwarded message)";

/// Names one message at every site, and after a restore. The default names no message.
///
/// The time and the stamp only say where to look. The fingerprint decides, so a number that is used again never leads to another message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(type = "string"))]
#[serde(try_from = "String", into = "String")]
pub(crate) struct Reference {
    pub(crate) room_id: RoomId,
    /// The time of the message at the site where it was quoted, in milliseconds since 1970.
    pub(crate) ms: u64,
    /// The number of the message at all sites, or 0.
    pub(crate) stamp: u64,
    /// A hash of the message's session and id.
    pub(crate) fingerprint: u64,
}

impl fmt::Display for Reference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { room_id, ms, stamp, fingerprint } = self;
        write!(f, "{room_id}/{ms}/{stamp}/{fingerprint:016x}")
    }
}

impl FromStr for Reference {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let number = |digits: &str| digits.parse().ok().filter(|number| *number <= NUMBER_MAX);
        let is_room = |id: &&str| id.is_empty() || Name::is_valid(id) || partners(id).is_some();
        let mut parts = text.splitn(4, '/');
        let mut parse = || {
            Some(Self {
                room_id: parts.next().filter(is_room)?.into(),
                ms: number(parts.next()?)?,
                stamp: number(parts.next()?)?,
                fingerprint: u64::from_str_radix(parts.next()?, 16).ok()?,
            })
        };
        parse().ok_or("the quotation has no valid reference; get one with QUOTATION")
    }
}

impl TryFrom<String> for Reference {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<Reference> for String {
    fn from(reference: Reference) -> Self {
        reference.to_string()
    }
}

/// QUOTATION from a client. It has exactly one of the first three fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct QuotationRequest {
    /// The index of a message in the room of the request, which the client wants to quote.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) message: Option<Index>,
    /// The index of a message in the room of the request, whose quotation the client wants to show.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) quoted_by: Option<Index>,
    /// The reference in a draft or a timer.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reference: Option<Reference>,
    /// The room or conversation in which the client wants to post the quotation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) readers_of: Option<RoomId>,
}

impl QuotationRequest {
    /// Asks what the message at `index` of `room_id` quotes.
    pub(crate) fn quoted_by(room_id: &str, index: Index) -> Message<Request> {
        let asked = Self { quoted_by: Some(index), ..Self::default() };
        Request::Quotation(asked).in_room(room_id)
    }
}

/// QUOTATION, the answer.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(default)]
pub(crate) struct Quotation {
    /// The quoted message, then the message which that one quotes, and so on.
    pub(crate) quoted: Vec<Quoted>,
    /// The reference to the first message, if that is shown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) reference: Option<Reference>,
    /// Whether some readers of [`QuotationRequest::readers_of`] may not read the first message.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) has_outsiders: bool,
}

/// What one reader gets of a quoted message.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "state", rename_all = "snake_case")]
pub(crate) enum Quoted {
    Shown {
        message: QuotedMessage,
        details: Box<Update>,
        /// The display name of the sender, or else the user name.
        author: String,
        /// The beginning of the text, on one line.
        excerpt: String,
    },
    /// The reader has no access, and does not learn whether the message still exists.
    Hidden,
    Gone,
}

/// The fields of a CHAT that a quotation needs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub(crate) struct QuotedMessage {
    pub(crate) room_id: RoomId,
    pub(crate) seq: Index,
    pub(crate) sender_id: UserId,
    pub(crate) timestamp: u64,
    pub(crate) content: Post,
}

impl Quotation {
    /// One line, such as `Anna Berg: May I pay invoice 20?`. `None` if nothing is quoted.
    pub(crate) fn summary(&self) -> Option<String> {
        let parts = self.quoted.iter().map(|quoted| match quoted {
            Quoted::Shown { author, excerpt, .. } => format!("{author}: {excerpt}"),
            Quoted::Hidden => "a message that you cannot read".into(),
            Quoted::Gone => "a message that was deleted, or is no longer stored".into(),
        });
        parts.reduce(|outer, inner| format!("{outer} ↳ {inner}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Post;
    use crate::protocol::content::Release;

    #[test]
    fn readers_get_no_reference_however_many_were_sent() {
        let sent = Post::from(
            "\u{1}TAGS +roundtable/quote=a+b/5/7/ff;+reply=3;+roundtable/quote=c\u{1}ok",
        );
        let release = Release(0, 8);
        let (shown, extras) = (sent.for_readers(release).into_owned(), sent.extras(release));
        assert_eq!(shown.source(), "\u{1}TAGS +reply=3;+roundtable/quote\u{1}ok");
        assert_eq!(extras.quote.as_ref().unwrap().to_string(), "a+b/5/7/00000000000000ff");
        let again = shown.clone().with_extras(&extras);
        assert_eq!(
            (again.for_readers(release).into_owned(), again.extras(release)),
            (shown, extras)
        );
        assert_eq!(Post::from("+roundtable/quote=a/5/7/ff").quote(), None);
    }

    #[test]
    fn a_reference_is_read_whole_or_refused() {
        for text in ["", "a/1/2", "a/1/2/3/4", "a;b/1/2/3", "a+b;c/1/2/3", "a/-1/2/3", "a/1/2/x"] {
            assert!(text.parse::<Reference>().is_err(), "{text}");
        }
        assert_eq!(Reference::default().to_string().parse(), Ok(Reference::default()));
    }
}
