//! Writes a new post.

use super::Post;
use super::syntax::{
    CALL, FILES, IN_ROOM, NOTICE, Pieces, QUOTE, REMINDER, REPLIES, TextKind, poll_tag,
};
use crate::domain::Index;
use crate::protocol::content::notice::Notice;
use crate::protocol::content::poll::Poll;

/// With a longer notice, IRC clients would get none of the message's tags. The reminder then has only its text.
const NOTICE_BYTES_MAX: usize = 3500;

/// A post that is being written. Its tags are in the order of the calls.
#[derive(Clone, Debug)]
#[must_use]
pub(crate) struct Draft<'a> {
    tags: Vec<String>,
    kind: TextKind,
    text: &'a str,
}

impl<'a> Draft<'a> {
    pub(crate) fn new(kind: TextKind, text: &'a str) -> Self {
        Self { tags: Vec::new(), kind, text }
    }

    pub(crate) fn words(text: &'a str) -> Self {
        Self::new(TextKind::Words, text)
    }

    /// What the sender does.
    pub(crate) fn action(text: &'a str) -> Self {
        Self::new(TextKind::Action, text)
    }

    fn with(mut self, tag: Option<impl Into<String>>) -> Self {
        self.tags.extend(tag.map(Into::into));
        self
    }

    /// Adds the `tags` of an IRC client's line, as it has sent them.
    pub(crate) fn with_irc_tags(self, tags: &str) -> Self {
        self.with(Some(tags).filter(|tags| !tags.is_empty()))
    }

    /// Makes it a reply to the message at `index`. Its room shows it too, if it is `also_in_room`.
    pub(crate) fn replying_to(self, index: Index, also_in_room: bool) -> Self {
        self.with(Some(format!("{}={index}", REPLIES[0]))).with(also_in_room.then_some(IN_ROOM))
    }

    pub(crate) fn with_files(self, files: &[Index]) -> Self {
        let numbers = files.iter().map(Index::to_string).collect::<Vec<_>>().join(",");
        self.with((!files.is_empty()).then(|| format!("{FILES}={numbers}")))
    }

    /// Marks it as quoting, as its readers get it.
    pub(crate) fn quoting_if(self, is_quoting: bool) -> Self {
        self.with(is_quoting.then_some(QUOTE))
    }

    pub(crate) fn with_poll(self, poll: Option<Poll>) -> Self {
        self.with(poll.map(poll_tag))
    }

    /// Marks it as the invitation to a call.
    pub(crate) fn calling(self) -> Self {
        self.with(Some(CALL))
    }

    /// Marks it as a reminder. A `notice` is JSON without spaces and semicolons, in which each backslash is doubled, as IRC requires.
    pub(crate) fn reminding(self, notice: Option<&Notice>) -> Self {
        let json = notice.and_then(|notice| serde_json::to_string(notice).ok());
        let value = json
            .map(|json| json.replace(' ', "\\u0020").replace(';', "\\u003b").replace('\\', "\\\\"));
        let value = value.filter(|value| value.len() <= NOTICE_BYTES_MAX);
        self.with(Some(REMINDER)).with(value.map(|value| format!("{NOTICE}={value}")))
    }

    pub(crate) fn post(self) -> Post {
        Pieces { tags: &self.tags.join(";"), kind: self.kind, text: self.text }.into()
    }
}
