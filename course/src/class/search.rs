//! Finds the files of one task in an upload, or says why it cannot.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};

use super::program::{RECORD, Record};
use super::upload::{Files, Upload};
use super::{Grade, Outcome, PROJECTS, SUBMISSION_BYTES_MAX, Step, archive, names};
use crate::given::Given;
use crate::lab::Lab;
use crate::tree;

/// One place that has the work.
pub(super) struct Found {
    /// Its path in the upload.
    pub(super) place: PathBuf,
    /// The top of the handout around it. `None` if it was handed in without the handout's folders.
    pub(super) top: Option<PathBuf>,
    /// By their paths in the handout.
    pub(super) files: Files,
    is_changed: bool,
}

/// One result for each file of the lab.
pub(super) fn lab(upload: &Upload, lab: &Lab, given: &Given) -> Step<Vec<Found>> {
    let marker = format!("// LAB {}:", lab.name);
    let find = |file: &PathBuf| {
        let found = upload.files.iter().filter_map(|(path, on_disk)| {
            let top = top_of(path, file);
            let has_name = file.ends_with(original_name(path));
            // The graders have files of the same names.
            let is_loose = || {
                let has_marker = || {
                    has_extension(path, "rs")
                        && text_of(on_disk)
                            .lines()
                            .any(|line| line.trim_start().starts_with(&marker))
                };
                has_name && !path.iter().any(|part| part == "src")
                    || (has_name || lab.files.len() == 1) && has_marker()
            };
            (top.is_some() || is_loose()).then(|| Found {
                place: path.clone(),
                top,
                files: [(file.clone(), on_disk.clone())].into(),
                is_changed: given.is_changed(file, on_disk),
            })
        });
        choose(upload, found.collect(), &format!("file {}", file.display()))
    };
    let found = lab.files.iter().map(find).collect::<Step<Vec<_>>>()?;
    if !found.iter().any(|found| found.is_changed) {
        return Err(not_begun(upload, &found[0].place));
    }
    Ok(found)
}

pub(super) fn project(upload: &Upload, name: &str, given: &Given) -> Step<Found> {
    let own = Path::new("projects").join(name);
    let mut folders = BTreeSet::new();
    for (path, on_disk) in &upload.files {
        let in_handout = path.ancestors().skip(1).find(|folder| folder.ends_with(&own));
        folders.extend(
            in_handout.or_else(|| path.parent().filter(|_| shows_project(path, on_disk, name))),
        );
    }
    let found = folders.into_iter().map(|folder| {
        let top = top_of(folder, &own);
        let files = match &top {
            Some(top) => below(upload, top)
                .filter(|(path, _)| tree::is_source(path) || *path == RECORD)
                .map(|(path, on_disk)| (path.into(), on_disk.clone()))
                .collect(),
            None => loose_project(upload, folder, name),
        };
        let is_recorded =
            Record::read(&files).is_ok_and(|record| record.programs.contains_key(name));
        let is_changed = |(path, on_disk): (&PathBuf, &PathBuf)| {
            path.starts_with(&own) && given.is_changed(path, on_disk)
        };
        Found {
            place: folder.into(),
            top,
            is_changed: is_recorded || files.iter().any(is_changed),
            files,
        }
    });
    let found = choose(upload, found.collect(), &format!("folder {}", own.display()))?;
    if found.is_changed { Ok(found) } else { Err(not_begun(upload, &found.place)) }
}

/// Whether a file outside of the handout's folders shows that its folder is the project `name`.
fn shows_project(path: &Path, on_disk: &Path, name: &str) -> bool {
    let file = original_name(path);
    let folder = path.parent().map_or_default(original_name);
    let is_in_namesake =
        Path::new(&folder).file_prefix().is_some_and(|stem| stem.eq_ignore_ascii_case(name));
    file == format!("{name}.py")
        || is_in_namesake && (file == "run.sh" || has_extension(path, "py"))
        || file == "Cargo.toml"
            && text_of(on_disk).lines().any(|line| line.trim() == format!("name = \"{name}\""))
}

/// The files of `folder` as those of the project `name`, without the numbers of repeated uploads.
fn loose_project(upload: &Upload, folder: &Path, name: &str) -> Files {
    let mut files = Files::new();
    let is_of_other_project =
        |file: &str| PROJECTS.iter().any(|other| *other != name && file == format!("{other}.py"));
    for (path, on_disk) in below(upload, folder) {
        let (own, original) = (Path::new("projects").join(name), original_name(path));
        let is_renamed = path.iter().count() == 1
            && !upload.files.contains_key(&folder.join(&original))
            && !files.contains_key(&own.join(&original));
        if !is_of_other_project(&original) {
            files.insert(
                own.join(if is_renamed { original.as_ref() } else { path }),
                on_disk.clone(),
            );
        }
    }
    files
}

/// The one place that is meant. `wanted` names what was looked for.
fn choose(upload: &Upload, mut found: Vec<Found>, wanted: &str) -> Step<Found> {
    if found.iter().any(|found| found.is_changed) {
        found.retain(|found| found.is_changed);
    } else {
        // The student's own copy is named, and not a backup inside it.
        found.sort_by_key(|found| (found.top.is_none(), found.place.iter().count()));
        found.truncate(1);
    }
    // A student's copy of the handout may hold old archives and backups. At the top of a submission
    // it is the documented layout, and further down it outranks only archives and loose files.
    let tops: Vec<_> = found.iter().filter_map(|found| found.top.clone()).collect();
    let is_leftover = |path: &Path, own_top: Option<&PathBuf>| {
        tops.iter().filter(|top| Some(*top) != own_top).any(|top| {
            let Ok(rest) = path.strip_prefix(top) else { return false };
            top.as_os_str().is_empty() || own_top.is_none() || is_in_archive(rest)
        })
    };
    found.retain(|found| !is_leftover(&found.place, found.top.as_ref()));
    if let Some((path, why)) = upload.refused.iter().find(|(path, _)| !is_leftover(path, None)) {
        let text = format!("{} cannot be read: {why}. {}", path.display(), upload.summary());
        let may_be_meant = found.iter().any(|found| found.is_changed);
        return Err(Grade::ungraded(
            if may_be_meant { Outcome::Unclear } else { Outcome::Unreadable },
            &text,
        ));
    }
    let mut versions = BTreeMap::new();
    for found in found {
        versions.entry(super::marker::hash_of(&found.files)?).or_insert(found);
    }
    let mut places: Vec<_> = versions.values().map(|found| shown(&found.place)).collect();
    places.sort();
    match versions.into_values().next() {
        Some(found) if places.len() == 1 => Ok(found),
        Some(_) => Err(Grade::ungraded(
            Outcome::Unclear,
            &format!("There are different versions: {}.", places.join(", ")),
        )),
        None => Err(Grade::ungraded(
            Outcome::Missing,
            &format!("There is no {wanted}. {}", upload.summary()),
        )),
    }
}

fn not_begun(upload: &Upload, place: &Path) -> Grade {
    let text = format!("{} is as it was handed out.\n{}", shown(place), upload.summary());
    Grade::ungraded(Outcome::Missing, &text)
}

pub(super) fn shown(place: &Path) -> String {
    if place.as_os_str().is_empty() { "the top folder".into() } else { place.display().to_string() }
}

/// What comes before `end` in `path`.
fn top_of(path: &Path, end: &Path) -> Option<PathBuf> {
    path.ancestors().nth(end.iter().count()).filter(|_| path.ends_with(end)).map(PathBuf::from)
}

/// The files in `folder`, relative to it, without the contents of its archives.
fn below<'a>(
    upload: &'a Upload,
    folder: &'a Path,
) -> impl Iterator<Item = (&'a Path, &'a PathBuf)> {
    let files = upload
        .files
        .iter()
        .filter_map(move |(path, on_disk)| Some((path.strip_prefix(folder).ok()?, on_disk)));
    files.filter(|(path, _)| path.parent().is_some_and(|folder| !is_in_archive(folder)))
}

fn is_in_archive(path: &Path) -> bool {
    path.iter().any(|part| archive::is_archive(part.as_ref()))
}

fn original_name(path: &Path) -> String {
    names::original(&path.file_name().unwrap_or_default().to_string_lossy())
}

pub(super) fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension() == Some(OsStr::new(extension))
}

/// Empty for a file that cannot be read, or is too large to be graded.
pub(super) fn text_of(file: &Path) -> String {
    let is_small = file.metadata().is_ok_and(|file| file.len() <= SUBMISSION_BYTES_MAX);
    let bytes = if is_small { fs::read(file).unwrap_or_default() } else { Vec::new() };
    String::from_utf8_lossy(&bytes).into_owned()
}
