#!/usr/bin/env python3
"""Builds the site with mdBook: the manual, the course, and the files of the repository to which they link.

usage: scripts/build-site.py FOLDER

The site has the layout of the repository, so it needs no address, and the Markdown needs no special links. It consists of three books.
The manual and the course each have a search. The third book surrounds them: it has the README, and shows each linked file as a page.
Its search is that of the manual.
"""

import json
import posixpath
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
BOOKS = {"docs": "The Roundtable manual", "course/book": "The Roundtable course"}
PICTURES = (".gif", ".png", ".svg")
LANGUAGES = {".rs": "rust", ".py": "python", ".js": "javascript", ".sh": "bash", ".yml": "yaml", ".yaml": "yaml", ".toml": "ini"}
# A block of code, a span of code, or the target of a relative link. The first two are matched only to skip them.
LINK = re.compile(r"^ *(`{3,}).*?^ *\1$|(`+)[^\n]*?\2|(?<=\]\()(?P<target>[^\s():#]+)(?P<anchor>#[^\s()]*)?(?=\))", re.DOTALL | re.MULTILINE)
STORY = re.compile(r"course/playground/(stories|challenges)/([\w-]+)\.txt")
DIAGRAM = re.compile(r"^```mermaid$.*?^```$", re.DOTALL | re.MULTILINE)
# `make site` replaces this page with the playground.
PLAYGROUND = "# The playground\n\nThis copy of the site was built without the playground. `make site` includes it.\n"
# Lines of code are longer than lines of prose.
WIDE = "<style>:root { --content-max-width: 1300px }</style>"
# The file by which this script recognises a folder that it may replace.
MARK = ".roundtable-site"
SETTINGS = """
[build]
use-default-preprocessors = false

[output.html]
smart-punctuation = false
no-section-label = true
print.enable = false
fold.enable = true
playground.runnable = false
"""
# The surrounding book needs mdBook's search field, but gets the manual's index.
NO_INDEX = 'search.chapter."".enable = false\n'
# mdBook builds only the pages that the contents list. This part of the contents is cut from the sidebar afterwards.
SOURCES = "Source files"


class Site:
    """The pages and pictures that are reachable from the README, by their paths in the site."""

    def __init__(self) -> None:
        # Ignored files, such as keys and `.env`, must not be published.
        listing = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=ROOT, text=True)
        self.files = {name for name in listing.split("\0") if (ROOT / name).is_file()}
        self.folders: dict[str, set[str]] = {}
        for name in self.files:
            while name:
                self.folders.setdefault(posixpath.dirname(name), set()).add(name)
                name = posixpath.dirname(name)
        self.contents: dict[str, bytes] = {"playground.md": PLAYGROUND.encode()}
        self.titles: dict[str, str] = {}
        self.pending = ["", *(name for name in self.files if book_of(name))]
        while self.pending:
            self.add(self.pending.pop())

    def path_of(self, name: str) -> str:
        """Where the site has the file or folder `name`."""
        if posixpath.basename(name) == "README.md":
            name = posixpath.dirname(name)
        if name in self.folders:
            name = posixpath.join(name, "index.md")
        elif not name.endswith(".md") and not is_copied(name):
            name += ".md"
        # GitHub Pages leaves out hidden files.
        return re.sub(r"(^|/)\.", r"\1dot-", name)

    def add(self, name: str) -> None:
        if posixpath.basename(name) == "README.md":
            name = posixpath.dirname(name)
        path = self.path_of(name)
        if path in self.contents:
            return
        if is_copied(name):
            self.contents[path] = (ROOT / name).read_bytes()
            return
        if name in self.folders:
            text = self.folder_page(name)
        elif name.endswith(".md"):
            text = self.markdown_page(name)
        else:
            text = source_page(name)
        self.contents[path] = text.encode()
        self.titles[path] = name

    def markdown_page(self, name: str) -> str:
        def relink(found: re.Match[str]) -> str:
            if not found["target"]:
                return found[0]
            # The handout's README becomes the README of a repository.
            folder = "" if name == "course/handout/README.md" else posixpath.dirname(name)
            return self.link(name, posixpath.normpath(posixpath.join(folder, found["target"]))) + (found["anchor"] or "")

        # mdBook does not draw Mermaid, so a page with a diagram has a picture of the same name.
        picture = f"![The diagram]({Path(name).stem}.svg)\n\n<details><summary>The diagram as text</summary>\n\n\\g<0>\n\n</details>"
        return LINK.sub(relink, DIAGRAM.sub(picture, (ROOT / name).read_text()))

    def folder_page(self, name: str) -> str:
        """The folder's README, and a list of its files."""
        readme = posixpath.join(name, "README.md")
        text = self.markdown_page(readme) if readme in self.files else f"# `{name}/`\n"
        if not name or name in BOOKS:
            return text
        entries = sorted(self.folders[name] - {readme})
        return text + "\n---\n\n" + "".join(f"* [`{posixpath.basename(entry)}`]({self.link(name, entry)})\n" for entry in entries)

    def link(self, page: str, target: str) -> str:
        """The relative link from `page` to `target`, which is added to the site."""
        anchor = ""
        if book_of(page) == "course/book" and (story := STORY.fullmatch(target)):
            path, anchor = "playground.html", f"#{'story' if story[1] == 'stories' else 'challenge'}={story[2]}"
        elif posixpath.basename(target) == "SUMMARY.md":
            path = posixpath.join(posixpath.dirname(target), "toc.html")
        elif target in self.files or target in self.folders:
            self.pending.append(target)
            path = self.path_of(target)
        else:
            sys.exit(f"{page} links to {target}, which does not exist")
        return posixpath.relpath(path, posixpath.dirname(self.path_of(page)) or ".") + anchor

    def summary(self) -> str:
        """The contents of the surrounding book: the other books, and then all files."""
        lines = ["# Contents\n", "- [Roundtable](index.md)", *(f"- [{title}]({book}/index.md)" for book, title in BOOKS.items())]
        lines += ["- [The playground](playground.md)", f"\n# {SOURCES}\n"]
        lines += [f"- [`{name}`]({path})" for path, name in sorted(self.titles.items()) if name and not book_of(path)]
        return "\n".join(lines) + "\n"


def book_of(path: str) -> str:
    """The folder of the manual or the course if `path` is in it, and otherwise the empty text."""
    return next((book for book in BOOKS if path.startswith(book + "/")), "")


def is_copied(name: str) -> bool:
    """Whether the site has the file as it is: a picture, or a book's attachment. Other files are shown as pages."""
    is_attachment = bool(book_of(name)) and not name.endswith(".md") and (ROOT / name).is_file()
    return is_attachment or name.endswith(PICTURES)


def source_page(name: str) -> str:
    try:
        code = (ROOT / name).read_text()
    except UnicodeDecodeError:
        return f"# `{name}`\n\nThis file is no text. The repository has it.\n"
    fence = "`" * max([3, *(len(run) + 1 for run in re.findall("`+", code))])
    return f"# `{name}`\n\n{fence}{LANGUAGES.get(Path(name).suffix, 'text')}\n{code.rstrip()}\n{fence}\n\n{WIDE}\n"


def build(title: str, contents: dict[str, bytes], folder: Path, settings: str = "") -> None:
    """Runs mdBook on `contents`, and replaces `folder` with the result."""
    with tempfile.TemporaryDirectory() as work:
        for path, content in contents.items():
            file = Path(work, "src", path)
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
        Path(work, "book.toml").write_text(f"[book]\ntitle = {json.dumps(title)}\n{SETTINGS}{settings}")
        subprocess.run(["mdbook", "build", "--dest-dir", folder, work], check=True)


def hide_sources(folder: Path) -> None:
    """Takes the source files out of the sidebar, and out of the arrows to the next and the previous page."""
    for file in [folder / "toc.html", *folder.glob("toc-*.js")]:
        contents, count = re.subn(rf'<li[^<>]*><li class="part-title">{SOURCES}<.*</ol>', "</ol>", file.read_text())
        if count != 1:
            sys.exit(f"{file} has an unknown form; the site needs mdBook 0.5.2")
        file.write_text(contents)
    for file in folder.rglob("*.html"):
        file.write_text(re.sub(r'<nav class="nav-(wide-)?wrapper".*?</nav>', "", file.read_text(), flags=re.DOTALL))


def share_search(folder: Path) -> None:
    """Adds the ranking to the manual's index, and gives that index to the surrounding book."""
    [index], [outer_index] = (folder / "docs").glob("searchindex-*.js"), folder.glob("searchindex-*.js")
    script = index.read_text() + "\n" + (ROOT / "scripts/site-ranking.js").read_text()
    index.write_text(script)
    outer_index.write_text(script + 'window.search.doc_urls = window.search.doc_urls.map((url) => "docs/" + url);\n')


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if not shutil.which("mdbook"):
        sys.exit("The site needs mdBook: cargo install --locked mdbook@0.5.2")
    folder = Path(sys.argv[1]).resolve()
    if folder.exists() and any(folder.iterdir()) and not (folder / MARK).exists():
        sys.exit(f"{folder} holds other files; name a new folder")
    site = Site()
    outside = {path: content for path, content in site.contents.items() if not book_of(path)}
    # The two books replace these start pages.
    outside |= {f"{book}/index.md": b"" for book in BOOKS} | {"SUMMARY.md": site.summary().encode()}
    try:
        build("Roundtable", outside, folder, NO_INDEX)
        hide_sources(folder)
        for book, title in BOOKS.items():
            inside = {path.removeprefix(book + "/"): content for path, content in site.contents.items() if book_of(path) == book}
            build(title, inside, folder / book)
        share_search(folder)
    finally:
        folder.mkdir(parents=True, exist_ok=True)
        (folder / MARK).touch()


if __name__ == "__main__":
    main()
