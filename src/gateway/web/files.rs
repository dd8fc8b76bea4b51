//! The source files of the pages: the folders of `web/` as they are compiled into the program, or as a developer has just edited them.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use rust_embed::Embed;

use crate::system::languages::{FOLDER_VARIABLE, LanguageFiles, edited_folder};

/// The folders of `web/` that hold a page or the pages' translations. `build.rs` watches the same folders.
const PAGES: [&str; 4] = ["certificate", "chat", "cluster", "languages"];

#[derive(Embed)]
#[folder = "web/certificate"]
#[prefix = "certificate/"]
struct Certificate;

#[derive(Embed)]
#[folder = "web/chat"]
#[prefix = "chat/"]
struct Chat;

#[derive(Embed)]
#[folder = "web/cluster"]
#[prefix = "cluster/"]
struct Cluster;

/// Contents by name, such as `chat/main.js`.
pub(super) type Contents = BTreeMap<String, Cow<'static, [u8]>>;

/// The edited files if there are any, and otherwise the compiled ones.
pub(super) fn current() -> Contents {
    edited().unwrap_or_else(compiled)
}

/// The files in the folder of [`FOLDER_VARIABLE`], if that is set and can be read.
pub(super) fn edited() -> Option<Contents> {
    from_folder(&edited_folder()?)
        .inspect_err(|error| log::warn!("{FOLDER_VARIABLE}: {error}"))
        .ok()
}

fn compiled() -> Contents {
    fn files_of<Page: Embed>() -> impl Iterator<Item = (String, Cow<'static, [u8]>)> {
        let visible = Page::iter().filter(|name| !name.contains("/."));
        visible.filter_map(|name| Some((name.to_string(), Page::get(&name)?.data)))
    }
    let pages = files_of::<Certificate>().chain(files_of::<Chat>()).chain(files_of::<Cluster>());
    pages.chain(files_of::<LanguageFiles>()).collect()
}

/// `folder` is like `web/`, or like `web/chat/`. In the second case, the other pages are the compiled ones.
fn from_folder(folder: &Path) -> io::Result<Contents> {
    let mut contents = Contents::new();
    if folder.join("chat/index.html").exists() {
        for page in PAGES {
            contents.extend(read(&folder.join(page), page)?);
        }
    } else {
        contents.extend(compiled().into_iter().filter(|(name, _)| !name.starts_with("chat/")));
        contents.extend(read(folder, "chat")?);
    }
    Ok(contents)
}

/// The files below `folder`, except hidden ones. Their names begin with `prefix` and a slash.
fn read(folder: &Path, prefix: &str) -> io::Result<Contents> {
    let mut contents = Contents::new();
    for entry in folder.read_dir()? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if name.starts_with('.') {
            continue;
        }
        if path.is_dir() {
            contents.extend(read(&path, &format!("{prefix}/{name}"))?);
        } else {
            contents.insert(format!("{prefix}/{name}"), std::fs::read(path)?.into());
        }
    }
    Ok(contents)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_in_the_folder_of_the_page_is_compiled_in() {
        let web = Path::new(env!("CARGO_MANIFEST_DIR")).join("web");
        let names = |contents: Contents| contents.into_keys().collect::<Vec<_>>();
        for folder in [web.join("chat"), web] {
            assert_eq!(names(from_folder(&folder).unwrap()), names(compiled()));
        }
    }

    #[test]
    fn the_program_holds_the_files_itself_also_in_a_debug_build() {
        assert!(compiled().values().all(|bytes| matches!(bytes, Cow::Borrowed(_))));
        assert!(compiled().contains_key("chat/main.js"));
    }
}
