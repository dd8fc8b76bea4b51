//! A page of the manual, read as a hosting site reads it.

use std::fs;
use std::path::{Path, PathBuf};

use pulldown_cmark::{BrokenLink, CodeBlockKind, Event, Options, Parser, Tag};

pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap()
}

pub(crate) fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// All files below `folder`, by their paths in the repository.
pub(crate) fn files(folder: impl AsRef<Path>) -> Vec<PathBuf> {
    let entries = root().join(folder).read_dir().unwrap().map(|entry| entry.unwrap().path());
    let paths = entries.map(|path| path.strip_prefix(root()).unwrap().to_path_buf());
    paths
        .flat_map(|path| if root().join(&path).is_dir() { files(path) } else { vec![path] })
        .collect()
}

/// The folders of the manual and of the course.
pub(crate) const BOOKS: [&str; 2] = ["docs", "course/book"];

/// The pages of both books, and those that lead there.
pub(crate) fn manual() -> Vec<Page> {
    let others = [
        "README.md",
        "CHANGELOG.md",
        "CONTRIBUTING.md",
        "SECURITY.md",
        "deploy/README.md",
        "tests/README.md",
        "textbook/README.md",
        "textbook/class-diagram.md",
        "textbook/reading.md",
        "web/README.md",
    ];
    let others = others.map(PathBuf::from);
    let paths = BOOKS.into_iter().flat_map(files).chain(others).filter(|path| is_markdown(path));
    paths.map(|path| Page::new(&path, &read(&path))).collect()
}

pub(crate) fn is_markdown(path: &Path) -> bool {
    path.extension().is_some_and(|ending| ending == "md")
}

/// Fails with all `faults`, one a line, if there are any.
pub(crate) fn assert_none(faults: impl IntoIterator<Item = String>) {
    let faults: Vec<String> = faults.into_iter().collect();
    assert!(faults.is_empty(), "\n{}\n", faults.join("\n"));
}

#[derive(Debug, Default)]
pub(crate) struct Page {
    /// Its path in the repository.
    pub(crate) path: PathBuf,
    pub(crate) text: String,
    /// The level and the text of each heading.
    pub(crate) headings: Vec<(usize, String)>,
    /// Links and pictures.
    pub(crate) links: Vec<Link>,
    pub(crate) blocks: Vec<Block>,
}

#[derive(Debug)]
pub(crate) struct Link {
    /// The text, with backticks around code.
    pub(crate) text: String,
    /// Empty for a link that only rustdoc could follow.
    pub(crate) target: String,
}

#[derive(Debug)]
pub(crate) struct Block {
    pub(crate) language: String,
    pub(crate) code: String,
    /// The file that it quotes: the text before it ends with a link to that file, and a colon.
    pub(crate) source: Option<String>,
}

impl Page {
    pub(crate) fn new(path: impl AsRef<Path>, text: &str) -> Self {
        let mut page = Self { path: path.as_ref().into(), text: text.into(), ..Self::default() };
        let unresolved =
            |link: BrokenLink| link.reference.starts_with('`').then(|| ("".into(), "".into()));
        let parser =
            Parser::new_with_broken_link_callback(text, Options::ENABLE_TABLES, Some(unresolved));
        // The text so far, and the open elements with the start of their text in it.
        let (mut seen, mut open) = (String::new(), Vec::new());
        for (event, range) in parser.into_offset_iter() {
            match event {
                Event::Text(words) => seen.push_str(&words),
                Event::Code(code) => seen.extend(["`", &code, "`"]),
                Event::Start(tag) => open.push((tag, seen.len())),
                Event::End(_) => {
                    let (tag, start) = open.pop().unwrap();
                    page.add(tag, seen[start..].into(), &text[..range.start]);
                }
                _ => {}
            }
        }
        page
    }

    /// Notes the element `tag` with its `text`. `before` is the Markdown before it.
    fn add(&mut self, tag: Tag, text: String, before: &str) {
        match tag {
            Tag::Heading { level, .. } => self.headings.push((level as usize, text)),
            Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. } => {
                self.links.push(Link { text, target: dest_url.into_string() });
            }
            Tag::CodeBlock(CodeBlockKind::Fenced(language)) => {
                let last = self.links.last().map(|link| link.target.clone());
                let source = last.filter(|target| {
                    let is_file = !target.contains([':', '#']) && !is_markdown(target.as_ref());
                    is_file && before.trim_end().ends_with(&format!("]({target}):"))
                });
                self.blocks.push(Block { language: language.into_string(), code: text, source });
            }
            _ => {}
        }
    }

    /// The path in the repository to which the relative link `target` leads.
    pub(crate) fn follow(&self, target: &str) -> PathBuf {
        let mut path = self.path.clone();
        if !target.is_empty() {
            path.pop();
        }
        for part in target.split_terminator('/') {
            if part != ".." || !path.pop() {
                path.push(part);
            }
        }
        path
    }
}
