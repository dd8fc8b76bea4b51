//! The names that Moodle and Canvas give to what they put into a download.
//!
//! | system | name |
//! |---|---|
//! | Moodle, in folders | `Ana Díaz_4711_assignsubmission_file/submission.zip` |
//! | Moodle, without folders | `Ana Díaz_4711_assignsubmission_file_submission.zip` |
//! | Canvas | `diazana_4711_98765_submission.zip`, or `diazana_LATE_4711_98765_submission-1.zip` |
//! | Canvas, the group "Team_1" | `team_1_4711_98765_submission.zip` |
//! | Canvas, anonymous | `anon_x7Kq2_98765_submission.zip` |
//! | Canvas, a text or a link | `diazana_4711_text.html`, or `diazana_4711_link.html` |

/// The student to whom an entry at the top of a download belongs, and the name under which that
/// student uploaded it. The latter is empty for a folder. `None` if neither system has named it.
pub(super) fn parse(name: &str, is_folder: bool) -> Option<(String, &str)> {
    moodle(name, is_folder).or_else(|| canvas(name).filter(|_| !is_folder))
}

/// A student has a folder for each kind of submission, such as `file` and `onlinetext`.
fn moodle(name: &str, is_folder: bool) -> Option<(String, &str)> {
    let (student, rest) = name.split_once("_assignsubmission_")?;
    let (kind, upload) = rest.split_once('_').unwrap_or((rest, ""));
    if is_folder && upload.is_empty() {
        // Some versions end the folder's name with an underscore.
        return Some((format!("{student}_assignsubmission_file{}", &rest[kind.len()..]), ""));
    }
    (!upload.is_empty()).then(|| (format!("{student}_assignsubmission_file"), upload))
}

fn canvas(name: &str) -> Option<(String, &str)> {
    let is_number = |word: &str| !word.is_empty() && word.bytes().all(|byte| byte.is_ascii_digit());
    let words: Vec<_> = name.split('_').collect();
    let is_anonymous = |index: usize| matches!(words[..index], ["anon"] | ["LATE", "anon"]);
    let is_id = |index: usize| {
        let next = words.get(index + 1).copied().unwrap_or_default();
        let has_upload = is_number(next) && index + 2 < words.len();
        (has_upload || ["text.html", "link.html"].contains(&next))
            && (is_number(words[index]) || is_anonymous(index))
    };
    let first = (1..words.len()).find(|&index| is_id(index))?;
    // Of three numbers, either the first ends a group's name, or the last begins the file's name.
    // A short one is taken for the group's. In both cases the file is found without a number.
    let last = first + usize::from(is_id(first + 1));
    let is_short = |index: usize| is_number(words[index]) && words[index].len() <= 2;
    let id = if last > first && is_short(first) && !is_short(last + 1) { last } else { first };
    let student: Vec<_> = words[..=id].iter().copied().filter(|word| *word != "LATE").collect();
    let before_upload = if is_number(words[last + 1]) { last + 2 } else { last + 1 };
    let upload = name.splitn(before_upload + 1, '_').last().filter(|upload| !upload.is_empty())?;
    Some((student.join("_"), upload))
}

/// `name` without the number that Canvas or a browser adds to a second file of one name:
/// `raft-1.py` and `raft (1).py` are `raft.py`.
pub(super) fn original(name: &str) -> String {
    let (stem, extension) = name.split_at(name.rfind('.').unwrap_or(name.len()));
    let without = |open: &str, close: &str| {
        let (start, number) = stem.strip_suffix(close)?.rsplit_once(open)?;
        number.parse::<u16>().ok().map(|_| start.trim_end())
    };
    format!("{}{extension}", without("-", "").or_else(|| without("(", ")")).unwrap_or(stem))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_layout_gives_the_student_and_the_upload() {
        let ana = "Ana Díaz_4711_assignsubmission_file";
        for (name, is_folder, student, upload) in [
            (ana, true, ana, ""),
            ("Ana Díaz_4711_assignsubmission_onlinetext", true, ana, ""),
            ("A_1_assignsubmission_file_", true, "A_1_assignsubmission_file_", ""),
            ("Ana Díaz_4711_assignsubmission_file_my_work.zip", false, ana, "my_work.zip"),
            ("diazana_4711_98765_lab_1_2_a.zip", false, "diazana_4711", "lab_1_2_a.zip"),
            ("diazana_LATE_4711_98765_raft-1.py", false, "diazana_4711", "raft-1.py"),
            ("de_vries_jan_12_34_raft.py", false, "de_vries_jan_12", "raft.py"),
            ("team_1_4711_98765_raft.py", false, "team_1_4711", "raft.py"),
            ("team_1_LATE_4711_98765_raft.py", false, "team_1_4711", "raft.py"),
            ("team_1_4711_text.html", false, "team_1_4711", "text.html"),
            ("team_2027_4711_98765_raft.py", false, "team_2027", "raft.py"),
            ("diazana_4711_98765_1234567_raft.py", false, "diazana_4711", "raft.py"),
            ("diazana_12_34_1_raft.py", false, "diazana_12", "raft.py"),
            ("LATE_anon_x7Kq2_98765_a.zip", false, "anon_x7Kq2", "a.zip"),
            ("diazana_4711_text.html", false, "diazana_4711", "text.html"),
        ] {
            assert_eq!(parse(name, is_folder), Some((student.into(), upload)), "{name}");
        }
        for (name, is_folder) in
            [("alice.zip", false), ("a_1_2_b", true), ("a_1_2_", false), ("", false)]
        {
            assert_eq!(parse(name, is_folder), None, "{name}");
        }
    }

    #[test]
    fn only_the_number_of_a_second_upload_is_removed() {
        for name in ["raft.py", "raft-1.py", "raft (12).py", "raft(2).py"] {
            assert_eq!(original(name), "raft.py");
        }
        for name in ["raft-old.py", "raft2.py", "Makefile", ""] {
            assert_eq!(original(name), name);
        }
    }
}
