//! The files of the pages, as they are served.
//!
//! The pages name their scripts and styles with the version of all files: `3f2a90c1/chat/bundle.js`. So a browser can keep these files and
//! ask for them only once, and never mixes files of two versions. The same files without the version are for the laboratory. The names
//! are relative, so that a proxy can serve the pages under any path.

use std::borrow::Cow;
use std::io::Write;
use std::sync::{Arc, LazyLock, OnceLock};

use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::Mutex;

use super::bundle::bundle;
use super::emoji;
use super::files::{self, Contents};
use super::guide;

static SERVED: LazyLock<Mutex<Served>> =
    LazyLock::new(|| Mutex::new(Served::new(by_path(files::current()))));

/// The version of the program, which the chat page compares with that of the servers.
const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// All files that are served.
struct Served {
    /// Their checksum.
    version: String,
    files: Vec<Arc<File>>,
}

/// A file of a page.
#[derive(Debug)]
pub(super) struct File {
    /// The path of its URL. A file directly below `/` is a template: it names its files with the version, and gets `$FACTS`, `$VERSION`,
    /// `$RELEASE`, the `$LANGUAGES` and the `$FILES` of the chat filled in.
    path: String,
    bytes: Cow<'static, [u8]>,
    /// Computed when first asked for. A template has one for each [`Facts::number`]. Other files use only the first.
    gzipped: [OnceLock<Option<Vec<u8>>>; 16],
}

/// What the chat page has to know before it connects.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Facts {
    /// Whether users without an account may chat.
    pub(super) takes_guests: bool,
    /// Whether the request came through a proxy.
    pub(super) is_proxied: bool,
    /// Whether the server has the page `certificate`.
    pub(super) offers_authority: bool,
    /// Whether the design has accounts.
    pub(super) has_accounts: bool,
}

/// All contents by the path of their URL: the `sources`, which tests import one by one, the bundles of the chat page, the emoji, and the user's guide.
fn by_path(sources: Contents) -> Contents {
    let parts = |ending| {
        let parts = sources.iter().filter(move |(name, _)| is_part(name) && name.ends_with(ending));
        parts.filter_map(|(name, bytes)| {
            Some((name.strip_prefix("chat/")?, str::from_utf8(bytes).ok()?))
        })
    };
    let styles: String = parts(".css").map(|(_, text)| text).collect();
    let mut all = Contents::from([
        ("/chat/bundle.js".into(), bundle(parts(".js")).into_bytes().into()),
        ("/chat/bundle.css".into(), styles.into_bytes().into()),
        // It is not below `/chat/`, so the service worker does not fetch it in advance.
        ("/emoji/table.txt".into(), emoji::TABLE.as_bytes().into()),
    ]);
    all.extend(guide::contents());
    all.extend(sources.into_iter().filter_map(|(name, bytes)| Some((path_of(&name)?, bytes))));
    all
}

/// The path of the URL of the source file `name`.
fn path_of(name: &str) -> Option<String> {
    match name.split_once('/')? {
        // This page has a handler of its own.
        ("certificate", _) => None,
        ("chat", "index.html") => Some("/".into()),
        (page, "index.html") => Some(format!("/{page}")),
        // A service worker controls only the pages below its own folder.
        ("chat", file @ ("service_worker.js" | "manifest.webmanifest")) => Some(format!("/{file}")),
        _ => Some(format!("/{name}")),
    }
}

/// Whether `path` is a script or a style sheet, and no worker.
fn is_part(path: &str) -> bool {
    matches!(path.rsplit_once('.'), Some((name, "js" | "css")) if !name.ends_with("worker"))
}

impl Served {
    fn new(contents: Contents) -> Self {
        let mut sum = crc32fast::Hasher::new();
        sum.update(RELEASE.as_bytes());
        for bytes in contents.values() {
            sum.update(bytes);
        }
        let version = format!("{:08x}", sum.finalize());
        // The page opens without the large icon.
        let of_chat: Vec<String> = (contents.keys())
            .filter(|path| path.starts_with("/chat/") && *path != "/chat/icon.png")
            .filter(|path| path.starts_with("/chat/bundle.") || !is_part(path))
            .map(|path| format!("{version}{path}"))
            .collect();
        let languages = (contents.keys())
            .filter_map(|path| path.strip_prefix("/languages/")?.strip_suffix(".json"))
            .collect::<Vec<&str>>()
            .join(" ");
        let files = contents.into_iter().map(|(path, bytes)| {
            let mut file = File { path, bytes, gzipped: Default::default() };
            if file.is_template() {
                let text = String::from_utf8_lossy(&file.bytes)
                    .replace("\"/chat/", &format!("\"{version}/chat/"))
                    .replace("\"/cluster/", &format!("\"{version}/cluster/"))
                    .replace("$VERSION", &version)
                    .replace("$RELEASE", RELEASE)
                    .replace("$LANGUAGES", &languages)
                    .replace("$FILES", &of_chat.join(" "));
                file.bytes = text.into_bytes().into();
            }
            Arc::new(file)
        });
        Self { files: files.collect(), version }
    }
}

/// The file at `path`, and whether `path` has its version, so that it never changes.
pub(super) fn find(path: &str) -> Option<(Arc<File>, bool)> {
    let is_page = matches!(path, "/" | "/cluster");
    let fresh = is_page.then(files::edited).flatten().map(by_path).map(Served::new);
    let mut served = SERVED.lock();
    if let Some(fresh) = fresh.filter(|fresh| fresh.version != served.version) {
        *served = fresh;
    }
    let versioned = path.strip_prefix('/').and_then(|path| path.strip_prefix(&served.version));
    let path = versioned.unwrap_or(path);
    let file = served.files.iter().find(|file| file.path == path)?;
    Some((Arc::clone(file), versioned.is_some() && !file.is_template()))
}

impl File {
    fn is_template(&self) -> bool {
        self.path.rfind('/') == Some(0)
    }

    /// The content.
    pub(super) fn bytes(&self, facts: Facts) -> Cow<'_, [u8]> {
        if !self.is_template() {
            return Cow::Borrowed(&self.bytes);
        }
        String::from_utf8_lossy(&self.bytes)
            .replace("$FACTS", &facts.attributes())
            .into_bytes()
            .into()
    }

    /// The content in the format gzip, if that is shorter. A script or a style sheet then has no comments,
    /// which are a quarter of a script's weight.
    pub(super) fn gzipped(&self, facts: Facts) -> Option<&[u8]> {
        let compress = || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
            let bytes = self.bytes(facts);
            let is_code = matches!(self.path.rsplit_once('.'), Some((_, "js" | "css")));
            let bytes = if is_code { without_comments(&bytes).into() } else { bytes };
            encoder.write_all(&bytes).ok()?;
            encoder.finish().ok().filter(|short| short.len() < bytes.len())
        };
        let number = if self.is_template() { facts.number() } else { 0 };
        self.gzipped[number].get_or_init(compress).as_deref()
    }

    /// Whether it is a script or a style sheet to which the policies of its page apply. A worker has its own.
    pub(super) fn is_part_of_page(&self) -> bool {
        is_part(&self.path)
    }

    /// The media type, by the ending of the path.
    pub(super) fn media_type(&self) -> &'static str {
        match self.path.rsplit_once('.') {
            Some((_, "js")) => "text/javascript; charset=utf-8",
            Some((_, "css")) => "text/css; charset=utf-8",
            Some((_, "txt")) => "text/plain; charset=utf-8",
            Some((_, "json")) => "application/json",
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
        let is_whole = text.starts_with(b"//") || text.starts_with(b"/*") && text.ends_with(b"*/");
        let is_comment = is_whole || is_open || text == b"/**";
        is_open = is_comment && !is_whole && text != b"*/";
        code.extend_from_slice(if is_comment { b"\n" } else { line });
    }
    code
}

impl Facts {
    /// A different number below 16 for each combination.
    fn number(self) -> usize {
        usize::from(self.takes_guests)
            + 2 * usize::from(self.is_proxied)
            + 4 * usize::from(self.offers_authority)
            + 8 * usize::from(self.has_accounts)
    }

    /// The facts as attributes of an HTML element.
    fn attributes(self) -> String {
        let [guests, proxy, authority, accounts] =
            [self.takes_guests, self.is_proxied, self.offers_authority, self.has_accounts]
                .map(|is_so| if is_so { "yes" } else { "no" });
        format!(
            r#"data-guests="{guests}" data-proxy="{proxy}" data-authority="{authority}" data-accounts="{accounts}""#
        )
    }
}
