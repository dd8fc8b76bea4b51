//! What is attached to a message beside its text: a quotation, controls, the preview of a link, and what only the servers attach.
//!
//! ```text
//!   the writer sends    ␁TAGS +roundtable/quote=…;+roundtable/panel=…;+roundtable/preview=…␁text
//!   the servers store   the text without these values, and Extras
//! ```
//!
//! The store, the sites, the import and the export pass one [`Extras`] along. Each flattens it into its own JSON object.

use serde::{Deserialize, Serialize};

use super::Release;
use super::controls::Panel;
use super::link_preview::LinkPreview;
use super::quotation::Reference;
use crate::domain::Index;

const QUOTE_SINCE: Release = Release(0, 7);
const PANEL_SINCE: Release = Release(0, 7);
const PREVIEW_SINCE: Release = Release(0, 8);
const CLOSING_SINCE: Release = Release(0, 10);
const READERS_SINCE: Release = Release(0, 10);

/// Who reads a room from now on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub(crate) enum NewReaders {
    Everybody,
    Members,
}

/// See the module.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Extras {
    /// The message that it quotes. No UPDATE has this field, because a reference names a room.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quote: Option<Box<Reference>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) panel: Option<Box<Panel>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) link_preview: Option<Box<LinkPreview>>,
    /// Whether it is a poll that takes no more votes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_closed: bool,
    /// For the message with which the servers say that its room has become public or private.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) readers: Option<NewReaders>,
}

impl Extras {
    /// Without those that the rules of `release` do not know. An older server drops them, and all servers must have the same state.
    pub(crate) fn known_to(self, release: Release) -> Self {
        Self {
            quote: self.quote.filter(|_| release >= QUOTE_SINCE),
            panel: self.panel.filter(|_| release >= PANEL_SINCE),
            link_preview: self.link_preview.filter(|_| release >= PREVIEW_SINCE),
            is_closed: self.is_closed && release >= CLOSING_SINCE,
            readers: self.readers.filter(|_| release >= READERS_SINCE),
        }
    }

    /// Without those that exceed a limit.
    pub(crate) fn valid(self) -> Self {
        Self {
            panel: self.panel.filter(|panel| panel.check().is_ok()),
            link_preview: self.link_preview.filter(|preview| preview.check().is_ok()),
            ..self
        }
    }

    /// The size of their texts.
    pub(crate) fn bytes(&self) -> usize {
        let Self { panel, link_preview, .. } = self;
        panel.as_deref().map_or(0, Panel::bytes)
            + link_preview.as_deref().map_or(0, LinkPreview::bytes)
    }

    /// The file that belongs to an extra. Each site has its own number for it.
    pub(crate) fn picture(&self) -> Option<Index> {
        self.link_preview.as_ref()?.picture
    }

    pub(crate) fn with_picture(mut self, picture: Option<Index>) -> Self {
        self.link_preview.iter_mut().for_each(|preview| preview.picture = picture);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Post;

    /// As version 0.8 writes these fields.
    const STORED: &str = r#"{"quote":"lobby/5/0/00000000000000ab","panel":{"controls":[{"id":"ship","label":"Yes","line":1}]},"link_preview":{"url":"https://a.example/","title":"A","picture":33}}"#;

    #[test]
    fn extras_keep_their_stored_form() {
        let extras: Extras = serde_json::from_str(STORED).unwrap();
        assert_eq!(serde_json::to_string(&extras).unwrap(), STORED);
        assert_eq!(serde_json::to_string(&Extras::default()).unwrap(), "{}");
    }

    #[test]
    fn each_release_detaches_the_extras_that_it_knows() {
        let extras: Extras = serde_json::from_str(STORED).unwrap();
        let sent = Post::from("see").with_extras(&extras);
        assert_eq!(sent.extras(Release(0, 6)), Extras::default());
        assert_eq!(*sent.for_readers(Release(0, 6)), sent);
        for release in [Release(0, 7), Release(0, 8)] {
            let (shown, detached) = (sent.for_readers(release).into_owned(), sent.extras(release));
            assert_eq!(detached, extras.clone().known_to(release));
            assert_eq!(shown.source().contains("a.example"), release == Release(0, 7));
            assert_eq!(shown.with_extras(&detached).extras(release), detached);
        }
    }
}
