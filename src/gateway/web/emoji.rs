//! The table of emoji for the chat page, which reads it in `chat/text/emoji.js`.

use std::sync::LazyLock;

use emojis::{Emoji, Group};

/// A line for each emoji, and an empty line after each group. The page adds skin tones itself.
pub(super) static TABLE: LazyLock<String> = LazyLock::new(|| {
    Group::iter().flat_map(|group| group.emojis().map(line).chain(["\n".into()])).collect()
});

/// The emoji, its shortcodes and its name, between tabs. Most names only repeat the first shortcode, and are left out.
fn line(emoji: &'static Emoji) -> String {
    let names = crate::gateway::slack_text::names_of(emoji);
    let codes = names.join(" ");
    if names.first().is_some_and(|code| code.replace('_', " ") == emoji.name()) {
        format!("{emoji}\t{codes}\n")
    } else {
        format!("{emoji}\t{codes}\t{}\n", emoji.name())
    }
}
