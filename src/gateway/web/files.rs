//! The files of the pages. They are compiled into the program.
//!
//! The pages name their scripts and styles with the version of all files: `3f2a90c1/chat/bundle.js`. So a browser can keep these files and
//! ask for them only once, and never mixes files of two versions. The same files without the version are for the laboratory. The names
//! are relative, so that a proxy can serve the pages under any path.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::Write;
use std::sync::{LazyLock, OnceLock};

use flate2::Compression;
use flate2::write::GzEncoder;

use super::bundle::bundle;
use super::emoji;

/// The version of all files: a checksum.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let mut sum = crc32fast::Hasher::new();
    all().for_each(|file| sum.update(file.bytes));
    format!("{:08x}", sum.finalize())
});

/// It is not below `/chat/`, so the service worker does not fetch it in advance.
static EMOJI: LazyLock<File> =
    LazyLock::new(|| File { path: "/emoji/table.txt", bytes: emoji::TABLE.as_bytes() });

/// The modules of the chat page, as the page loads them. Tests import single ones.
static BUNDLE: LazyLock<File> = LazyLock::new(|| {
    let modules = FILES
        .iter()
        .filter_map(|file| Some((file.module_name()?, str::from_utf8(file.bytes).ok()?)));
    File { path: "/chat/bundle.js", bytes: bundle(modules).leak().as_bytes() }
});

/// The results of [`File::gzipped`], by path. Each is computed when it is first asked for.
static GZIPPED: LazyLock<BTreeMap<&str, Gzipped>> =
    LazyLock::new(|| all().map(|file| (file.path, Gzipped::default())).collect());

/// A template has one result for each [`Facts::number`]. Other files use only the first.
type Gzipped = [OnceLock<Option<Vec<u8>>>; 8];

/// A file of a page.
#[derive(Debug)]
pub(super) struct File {
    /// The path of its URL. A file directly below `/` is a template: see [`File::bytes`].
    path: &'static str,
    bytes: &'static [u8],
}

/// What the chat page has to know before it connects.
#[derive(Clone, Copy, Debug)]
pub(super) struct Facts {
    /// Whether users without an account may chat.
    pub(super) takes_guests: bool,
    /// Whether the request came through a proxy.
    pub(super) is_proxied: bool,
    /// Whether the server has the page `certificate`.
    pub(super) offers_authority: bool,
}

/// A file whose path in this folder is also the path of its URL.
macro_rules! file {
    ($path:literal) => {
        File { path: $path, bytes: include_bytes!(concat!(".", $path)) }
    };
}

/// All files that are served, except [`EMOJI`] and [`BUNDLE`].
const FILES: &[File] = &[
    File { path: "/", bytes: include_bytes!("chat/index.html") },
    File { path: "/manifest.webmanifest", bytes: include_bytes!("chat/manifest.webmanifest") },
    // A service worker controls only the pages below its own folder.
    File { path: "/service_worker.js", bytes: include_bytes!("chat/service_worker.js") },
    file!("/chat/chat.css"),
    file!("/chat/threads.css"),
    file!("/chat/icon.png"),
    file!("/chat/icon.svg"),
    file!("/chat/parts.css"),
    file!("/chat/account.js"),
    file!("/chat/admin.js"),
    file!("/chat/admin_people.js"),
    file!("/chat/admin_rooms.js"),
    file!("/chat/admin_webhooks.js"),
    file!("/chat/device.js"),
    file!("/chat/dialog.js"),
    file!("/chat/emoji.js"),
    file!("/chat/markdown.js"),
    file!("/chat/picker.js"),
    file!("/chat/suggestions.js"),
    file!("/chat/answers.js"),
    file!("/chat/attention.js"),
    file!("/chat/chooser.js"),
    file!("/chat/clock.js"),
    file!("/chat/clock_worker.js"),
    file!("/chat/commands.js"),
    file!("/chat/composer.js"),
    file!("/chat/connection.js"),
    file!("/chat/detours.js"),
    file!("/chat/dial.js"),
    file!("/chat/directory.js"),
    file!("/chat/dom.js"),
    file!("/chat/entrance.js"),
    file!("/chat/errands.js"),
    file!("/chat/events.js"),
    file!("/chat/excerpt.js"),
    file!("/chat/file_view.js"),
    file!("/chat/finder.js"),
    file!("/chat/file_store.js"),
    file!("/chat/location_tags.js"),
    file!("/chat/pending_files.js"),
    file!("/chat/picture_formats.js"),
    file!("/chat/pictures.js"),
    file!("/chat/uploads.js"),
    file!("/chat/greeting.js"),
    file!("/chat/inbox.js"),
    file!("/chat/irc_styles.js"),
    file!("/chat/jump.js"),
    file!("/chat/links.js"),
    file!("/chat/main.js"),
    file!("/chat/members.js"),
    file!("/chat/memory.js"),
    file!("/chat/message_tools.js"),
    file!("/chat/message_view.js"),
    file!("/chat/messaging.js"),
    file!("/chat/navigation.js"),
    file!("/chat/notice.js"),
    file!("/chat/offline.js"),
    file!("/chat/outage.js"),
    file!("/chat/panels.js"),
    file!("/chat/people.js"),
    file!("/chat/push.js"),
    file!("/chat/questions.js"),
    file!("/chat/reach.js"),
    file!("/chat/reading.js"),
    file!("/chat/refresher.js"),
    file!("/chat/requests.js"),
    file!("/chat/resumption.js"),
    file!("/chat/room_menu.js"),
    file!("/chat/rooms.js"),
    file!("/chat/roster.js"),
    file!("/chat/search.js"),
    file!("/chat/session.js"),
    file!("/chat/session_state.js"),
    file!("/chat/silence.js"),
    file!("/chat/slots.js"),
    file!("/chat/snippet.js"),
    file!("/chat/state.js"),
    file!("/chat/text.js"),
    file!("/chat/theme.js"),
    file!("/chat/thread_panel.js"),
    file!("/chat/timeline.js"),
    file!("/chat/times.js"),
    file!("/chat/typing.js"),
    file!("/chat/view.js"),
    file!("/chat/welcome.js"),
    File { path: "/cluster", bytes: include_bytes!("cluster/index.html") },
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

fn all() -> impl Iterator<Item = &'static File> {
    FILES.iter().chain([&*EMOJI, &*BUNDLE])
}

/// The file at `path`, and whether `path` has its version, so that it never changes.
pub(super) fn find(path: &str) -> Option<(&'static File, bool)> {
    let versioned = path.strip_prefix('/').and_then(|path| path.strip_prefix(VERSION.as_str()));
    let path = versioned.unwrap_or(path);
    let file = all().find(|file| file.path == path)?;
    Some((file, versioned.is_some() && !file.is_template()))
}

impl File {
    fn is_template(&self) -> bool {
        self.path.rfind('/') == Some(0)
    }

    /// Its name, if it is a module of the chat page.
    fn module_name(&self) -> Option<&'static str> {
        let is_module = self.media_type().starts_with("text/javascript") && self.is_part_of_page();
        self.path.strip_prefix("/chat/").filter(|_| is_module)
    }

    /// The content. A template names its files with the version, and gets `$FACTS`, `$VERSION` and the `$FILES` of the chat filled in.
    pub(super) fn bytes(&self, facts: Facts) -> Cow<'static, [u8]> {
        if !self.is_template() {
            return self.bytes.into();
        }
        let version = VERSION.as_str();
        // The page opens without the large icon.
        let of_chat = FILES
            .iter()
            .filter(|file| file.module_name().is_none())
            .chain([&*BUNDLE])
            .filter(|file| file.path.starts_with("/chat/") && file.media_type() != "image/png");
        let of_chat: Vec<String> = of_chat.map(|file| format!("{version}{}", file.path)).collect();
        let text = String::from_utf8_lossy(self.bytes)
            .replace("\"/chat/", &format!("\"{version}/chat/"))
            .replace("\"/cluster/", &format!("\"{version}/cluster/"))
            .replace("$FACTS", &facts.attributes())
            .replace("$VERSION", version)
            .replace("$FILES", &of_chat.join(" "));
        text.into_bytes().into()
    }

    /// The content in the format gzip, if that is shorter. A script then has no comments, which are a quarter of its weight.
    pub(super) fn gzipped(&self, facts: Facts) -> Option<&'static [u8]> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
            let bytes = self.bytes(facts);
            let bytes = if self.media_type().starts_with("text/javascript") {
                without_comments(&bytes).into()
            } else {
                bytes
            };
            encoder.write_all(&bytes).ok()?;
            encoder.finish().ok().filter(|short| short.len() < bytes.len())
        };
        let number = if self.is_template() { facts.number() } else { 0 };
        GZIPPED.get(self.path)?[number].get_or_init(compress).as_deref()
    }

    /// Whether it is a script or a style sheet to which the policies of its page apply. A worker has its own.
    pub(super) fn is_part_of_page(&self) -> bool {
        let parts = self.path.rsplit_once('.');
        matches!(parts, Some((name, "js" | "css")) if !name.ends_with("worker"))
    }

    /// The media type, by the ending of the path.
    pub(super) fn media_type(&self) -> &'static str {
        match self.path.rsplit_once('.') {
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "txt")) => "text/plain; charset=utf-8",
            Some((_, "png")) => "image/png",
            Some((_, "svg")) => "image/svg+xml",
            Some((_, "webmanifest")) => "application/manifest+json",
            _ => "text/html; charset=utf-8",
        }
    }
}

/// `script` without the comments that have their lines to themselves. The numbers of the lines stay.
fn without_comments(script: &[u8]) -> Vec<u8> {
    let (mut code, mut is_open) = (Vec::new(), false);
    for line in script.split_inclusive(|byte| *byte == b'\n') {
        let text = line.trim_ascii();
        let is_whole =
            text.starts_with(b"//") || text.starts_with(b"/** ") && text.ends_with(b"*/");
        let is_comment = is_whole || is_open || text == b"/**";
        is_open = is_comment && !is_whole && text != b"*/";
        code.extend_from_slice(if is_comment { b"\n" } else { line });
    }
    code
}

impl Facts {
    /// A different number below 8 for each combination.
    fn number(self) -> usize {
        usize::from(self.takes_guests)
            + 2 * usize::from(self.is_proxied)
            + 4 * usize::from(self.offers_authority)
    }

    /// The facts as attributes of an HTML element.
    fn attributes(self) -> String {
        let [guests, proxy, authority] =
            [self.takes_guests, self.is_proxied, self.offers_authority]
                .map(|is_so| if is_so { "yes" } else { "no" });
        format!(r#"data-guests="{guests}" data-proxy="{proxy}" data-authority="{authority}""#)
    }
}
