//! The files of the pages. They are compiled into the program.
//!
//! The pages name their scripts and styles with the version of all files: `3f2a90c1/chat/bundle.js`. So a browser can keep these files and
//! ask for them only once, and never mixes files of two versions. The same files without the version are for the laboratory. The names
//! are relative, so that a proxy can serve the pages under any path.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::Path;
use std::sync::{Arc, LazyLock, OnceLock};

use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::Mutex;

use super::bundle::bundle;
use super::chat_files::CHAT_FILES;
use super::emoji;

/// Names a folder from which a debug build reads the chat page each time that it is opened, so that a change needs no compiler.
const FOLDER_VARIABLE: &str = "ROUNDTABLE_PAGE_FOLDER";

static SERVED: LazyLock<Mutex<Served>> = LazyLock::new(|| {
    Mutex::new(Served::new(with_the_rest(from_folder().unwrap_or_else(compiled))))
});

/// The version of the program, which the chat page compares with that of the servers.
const RELEASE: &str = env!("CARGO_PKG_VERSION");

/// Contents by name.
type Contents = BTreeMap<String, Cow<'static, [u8]>>;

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
    /// `$RELEASE` and the `$FILES` of the chat filled in.
    path: String,
    bytes: Cow<'static, [u8]>,
    /// Computed when first asked for. A template has one for each [`Facts::number`]. Other files use only the first.
    gzipped: [OnceLock<Option<Vec<u8>>>; 8],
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
        ($path, include_bytes!(concat!("../../../web", $path)))
    };
}

/// The files of the page of the cluster, by path.
const CLUSTER_FILES: &[(&str, &[u8])] = &[
    ("/cluster", include_bytes!("../../../web/cluster/index.html")),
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

fn compiled() -> Contents {
    CHAT_FILES.iter().map(|&(name, bytes)| (name.into(), bytes.into())).collect()
}

/// The files of the chat page in the folder of [`FOLDER_VARIABLE`].
fn from_folder() -> Option<Contents> {
    let folder = std::env::var_os(FOLDER_VARIABLE).filter(|_| cfg!(debug_assertions))?;
    read(folder.as_ref(), "").inspect_err(|error| log::warn!("{FOLDER_VARIABLE}: {error}")).ok()
}

/// The files below `folder`, except hidden ones. Their names begin with `prefix`.
fn read(folder: &Path, prefix: &str) -> io::Result<Contents> {
    let mut contents = Contents::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if name.starts_with('.') {
            continue;
        }
        if path.is_dir() {
            contents.extend(read(&path, &format!("{prefix}{name}/"))?);
        } else {
            contents.insert(format!("{prefix}{name}"), std::fs::read(path)?.into());
        }
    }
    Ok(contents)
}

/// All contents by path: those of the `chat` page, which tests import one by one, its bundles, and the others.
fn with_the_rest(chat: Contents) -> Contents {
    let parts = |ending| {
        let parts = chat.iter().filter(move |(name, _)| is_part(name) && name.ends_with(ending));
        parts.filter_map(|(name, bytes)| Some((name.as_str(), str::from_utf8(bytes).ok()?)))
    };
    let styles: String = parts(".css").map(|(_, text)| text).collect();
    let mut all = Contents::from([
        ("/chat/bundle.js".into(), bundle(parts(".js")).into_bytes().into()),
        ("/chat/bundle.css".into(), styles.into_bytes().into()),
        // It is not below `/chat/`, so the service worker does not fetch it in advance.
        ("/emoji/table.txt".into(), emoji::TABLE.as_bytes().into()),
    ]);
    all.extend(CLUSTER_FILES.iter().map(|&(path, bytes)| (path.into(), bytes.into())));
    all.extend(chat.into_iter().map(|(name, bytes)| match name.as_str() {
        "index.html" => ("/".into(), bytes),
        // A service worker controls only the pages below its own folder.
        "service_worker.js" | "manifest.webmanifest" => (format!("/{name}"), bytes),
        _ => (format!("/chat/{name}"), bytes),
    }));
    all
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
        let files = contents.into_iter().map(|(path, bytes)| {
            let mut file = File { path, bytes, gzipped: Default::default() };
            if file.is_template() {
                let text = String::from_utf8_lossy(&file.bytes)
                    .replace("\"/chat/", &format!("\"{version}/chat/"))
                    .replace("\"/cluster/", &format!("\"{version}/cluster/"))
                    .replace("$VERSION", &version)
                    .replace("$RELEASE", RELEASE)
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
    let fresh = (path == "/").then(from_folder).flatten().map(with_the_rest).map(Served::new);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_in_the_folder_of_the_page_is_compiled_in() {
        let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("web/chat");
        let names = |contents: Contents| contents.into_keys().collect::<Vec<_>>();
        assert_eq!(names(read(&folder, "").unwrap()), names(compiled()), "see chat_files.rs");
    }
}
