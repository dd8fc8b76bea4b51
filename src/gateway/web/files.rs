//! The files of the pages. They are compiled into the program.
//!
//! The pages name their scripts and styles with the version of all files: `/3f2a90c1/chat/main.js`. So a browser can keep these files and
//! ask for them only once, and never mixes files of two versions. The same files without the version are for the laboratory.

use std::sync::LazyLock;

/// The version of all files: a checksum.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let mut sum = crc32fast::Hasher::new();
    FILES.iter().for_each(|file| sum.update(file.text.as_bytes()));
    format!("/{:08x}", sum.finalize())
});

/// A file of a page.
#[derive(Debug)]
pub(super) struct File {
    /// The path of its URL.
    path: &'static str,
    text: &'static str,
}

/// A file whose path in this folder is also the path of its URL.
macro_rules! file {
    ($path:literal) => {
        File { path: $path, text: include_str!(concat!(".", $path)) }
    };
}

/// All files that are served.
const FILES: &[File] = &[
    File { path: "/", text: include_str!("chat/index.html") },
    file!("/chat/chat.css"),
    file!("/chat/icon.svg"),
    file!("/chat/attention.js"),
    file!("/chat/commands.js"),
    file!("/chat/composer.js"),
    file!("/chat/connection.js"),
    file!("/chat/dom.js"),
    file!("/chat/finder.js"),
    file!("/chat/main.js"),
    file!("/chat/memory.js"),
    file!("/chat/panels.js"),
    file!("/chat/rooms.js"),
    file!("/chat/session.js"),
    file!("/chat/session_state.js"),
    file!("/chat/silence.js"),
    file!("/chat/text.js"),
    file!("/chat/timeline.js"),
    file!("/chat/welcome.js"),
    File { path: "/cluster", text: include_str!("cluster/index.html") },
    file!("/cluster/cluster.css"),
    file!("/cluster/colours.css"),
    file!("/cluster/diagram.js"),
    file!("/cluster/dom.js"),
    file!("/cluster/logs.js"),
    file!("/cluster/main.js"),
    file!("/cluster/map.js"),
    file!("/cluster/marks.js"),
    file!("/cluster/rooms.js"),
    file!("/cluster/situation.js"),
    file!("/cluster/story.js"),
    file!("/cluster/streams.js"),
];

/// The file at `path`, and whether `path` has its version, so that it never changes.
pub(super) fn find(path: &str) -> Option<(&'static File, bool)> {
    let versioned = path.strip_prefix(VERSION.as_str());
    let path = versioned.unwrap_or(path);
    FILES.iter().find(|file| file.path == path).map(|file| (file, versioned.is_some()))
}

impl File {
    /// The text. A page names its files with the version.
    pub(super) fn text(&self) -> String {
        if self.path.contains('.') {
            return self.text.into();
        }
        let version = VERSION.as_str();
        let named = |folder: &str| (format!("\"{folder}"), format!("\"{version}{folder}"));
        let [chat, cluster] = ["/chat/", "/cluster/"].map(named);
        self.text.replace(&chat.0, &chat.1).replace(&cluster.0, &cluster.1)
    }

    /// The media type, by the ending of the path.
    pub(super) fn media_type(&self) -> &'static str {
        match self.path.rsplit_once('.') {
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "svg")) => "image/svg+xml",
            _ => "text/html; charset=utf-8",
        }
    }
}
