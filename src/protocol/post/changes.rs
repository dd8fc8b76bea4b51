//! Changes one part of a post. The results are stored, so all versions must write the same sources.

use std::borrow::Cow;

use serde::Serialize;

use super::Post;
use super::syntax::{
    FILES, NOTICE, PANEL, PREVIEW, Pieces, QUOTE, REPLIES, is_quote_tag, value_in,
};
use crate::domain::Index;
use crate::protocol::content::Release;
use crate::protocol::content::controls::Panel;
use crate::protocol::content::extras::Extras;
use crate::protocol::content::link_preview::LinkPreview;
use crate::protocol::content::quotation::Reference;

impl Post {
    /// The post with another `text`, and the same kind and tags.
    #[must_use]
    pub(crate) fn with_text(&self, text: &str) -> Self {
        Pieces { text, ..self.pieces() }.into()
    }

    /// The same, unless `text` would be read as another kind or as tags.
    pub(crate) fn edited(&self, text: &str) -> Option<Self> {
        Some(self.with_text(text)).filter(|new| new.pieces() == Pieces { text, ..self.pieces() })
    }

    #[must_use]
    pub(crate) fn with_panel(self, panel: Option<&Panel>) -> Self {
        self.with_json(PANEL, panel)
    }

    #[must_use]
    pub(crate) fn with_link_preview(self, preview: Option<&LinkPreview>) -> Self {
        self.with_json(PREVIEW, preview)
    }

    #[must_use]
    pub(crate) fn without_notice(self) -> Self {
        self.with_json(NOTICE, None::<&()>)
    }

    /// Makes `value` the only one of the tag `name`.
    fn with_json(self, name: &str, value: Option<&impl Serialize>) -> Self {
        let pieces = self.pieces();
        if value.is_none() && pieces.value_of(name).is_none() {
            return self;
        }
        let json = value.map(|value| serde_json::to_string(value).expect("it has string keys"));
        let tag = json.map(|json| format!("{name}={}", json.replace(';', "\\u003b")));
        let others = pieces.all_tags().filter(|tag| value_in(tag, name).is_none());
        let mut tags = others.chain(tag.as_deref()).collect::<Vec<_>>().join(";");
        // Tags within the text were never checked, so they must not become those of the message.
        if tags.is_empty() && Pieces::of(pieces.text).text != pieces.text {
            tags = name.into();
        }
        Pieces { tags: &tags, ..pieces }.into()
    }

    #[must_use]
    pub(crate) fn with_quote(self, reference: Option<&Reference>) -> Self {
        match reference {
            Some(reference) => self.with_quote_tag(&format!("{QUOTE}={reference}")),
            None => self,
        }
    }

    fn with_quote_tag(&self, quote_tag: &str) -> Self {
        let others = self.pieces().all_tags().filter(|tag| !tag.is_empty() && !is_quote_tag(tag));
        Pieces { tags: &others.chain([quote_tag]).collect::<Vec<_>>().join(";"), ..self.pieces() }
            .into()
    }

    /// The post with other numbers for the message that it answers and for its `files`. Each site has its own numbers.
    #[must_use]
    pub(crate) fn renumbered(&self, target: Index, files: &[Index]) -> Self {
        let numbers: Vec<String> = files.iter().map(Index::to_string).collect();
        // An upload that has expired must not leave a message without its file.
        let mut numbers = Some(if numbers.is_empty() { "0".into() } else { numbers.join(",") });
        let tags = self.pieces().all_tags().filter_map(|tag| match tag.split_once('=') {
            Some((name, _)) if REPLIES.contains(&name) => Some(format!("{name}={target}")),
            Some((FILES, _)) if !self.files().is_empty() => {
                numbers.take().map(|numbers| format!("{FILES}={numbers}"))
            }
            _ => Some(tag.into()),
        });
        Pieces { tags: &tags.collect::<Vec<_>>().join(";"), ..self.pieces() }.into()
    }

    /// What the servers store beside the text under the rules of `release`.
    pub(crate) fn extras(&self, release: Release) -> Extras {
        let extras = Extras {
            quote: self.quote().map(|quote| quote.cloned().unwrap_or_default().into()),
            panel: self.panel().and_then(Result::ok).map(|panel| panel.clone().into()),
            link_preview: self
                .link_preview()
                .and_then(Result::ok)
                .map(|preview| preview.clone().into()),
            ..Extras::default()
        };
        extras.known_to(release)
    }

    /// The post as its readers get it: without its [`extras`](Self::extras).
    pub(crate) fn for_readers(&self, release: Release) -> Cow<'_, Self> {
        let mut shown = Cow::Borrowed(self);
        if !self.has_tags() {
            return shown;
        }
        let Extras { quote, panel, link_preview, .. } = self.extras(release);
        if quote.is_some() {
            shown = Cow::Owned(shown.with_quote_tag(QUOTE));
        }
        if panel.is_some() {
            shown = Cow::Owned(shown.into_owned().with_panel(None));
        }
        if link_preview.is_some() {
            shown = Cow::Owned(shown.into_owned().with_link_preview(None));
        }
        shown
    }

    /// The reverse of [`for_readers`](Self::for_readers).
    #[must_use]
    pub(crate) fn with_extras(self, Extras { quote, panel, link_preview, .. }: &Extras) -> Self {
        let post = self.with_quote(quote.as_deref());
        let post = if panel.is_some() { post.with_panel(panel.as_deref()) } else { post };
        if link_preview.is_some() { post.with_link_preview(link_preview.as_deref()) } else { post }
    }
}
