//! Finds the files in an export of Slack by their ids. Slack's own exports only link to files, and each tool that adds them has its own
//! folders: `__uploads/ID/NAME`, `ROOM/attachments/ID-NAME`, `attachments/ID-NAME` and others.

/// The shortest ids that Slack gives to files.
const ID_BYTES_LEAST: usize = 9;

/// Whether `text` looks like the id of a file, and not like a word such as `FAQ`.
fn is_id(text: &str) -> bool {
    text.starts_with('F')
        && text.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit())
        && (text.len() >= ID_BYTES_LEAST || text.bytes().any(|byte| byte.is_ascii_digit()))
}

/// Whether `name` has the form `2024-03-01.json`.
fn is_day(name: &str) -> bool {
    let date = name.strip_suffix(".json").filter(|date| date.len() == "2024-03-01".len());
    date.is_some_and(|date| date.bytes().all(|byte| byte.is_ascii_digit() || byte == b'-'))
}

/// The id and the name of the file that the entry `path` holds. The id is the name of its folder, or begins its own name.
pub(super) fn file_in(path: &str) -> Option<(&str, &str)> {
    if let Some((_, rest)) = path.split_once("__uploads/")
        && let Some(found) = rest.split_once('/')
    {
        return Some(found);
    }
    let mut parts = path.rsplit('/');
    let (name, folder) = (parts.next()?, parts.next().unwrap_or_default());
    let start = name.split(['-', '_', '.', ' ']).next()?;
    match () {
        () if is_id(folder) => Some((folder, name)),
        () if is_id(start) => {
            Some((start, name[start.len()..].strip_prefix(['-', '_', ' ']).unwrap_or(name)))
        }
        // A channel may be called "attachments".
        () => name.split_once('-').filter(|_| folder == "attachments" && !is_day(name)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_found_by_its_id_and_a_day_is_no_file() {
        for folder in ["", "help/attachments/", "attachments/", "teams/a/files/", "a/b/c/"] {
            for name in ["F01-a-b.json", "F01_a-b.json", "F01/a-b.json", "__uploads/F01/a-b.json"] {
                assert_eq!(file_in(&format!("{folder}{name}")), Some(("F01", "a-b.json")));
            }
        }
        assert_eq!(file_in("F01/F2-car.png"), Some(("F01", "F2-car.png")));
        assert_eq!(file_in("files/F01.png"), Some(("F01", "F01.png")));
        for other in
            ["attachments/2024-03-01.json", "help/2024-03-01.json", "FAQ.txt", "FAQ/1.json"]
        {
            assert_eq!(file_in(other), None, "{other}");
        }
    }
}
