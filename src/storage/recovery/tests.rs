//! Tests of the recovery after crashes and damage.

use super::*;
use crate::storage::file_log::tests::{
    chat, chats, contents, fill, filled, names, reopen, segment_path, small,
};
use crate::storage::{FileLog, LogOptions, Storage};

fn refusal(folder: &Path) -> (String, u64, String) {
    match reopen(folder, OnDamage::Refuse).map(|_| ()).unwrap_err() {
        StartError::DamagedLog { path, line, reason } => {
            (path.file_name().unwrap().to_str().unwrap().into(), line, reason)
        }
        other => panic!("{other}"),
    }
}

/// The names of the files that repairs set aside.
fn aside(folder: &Path) -> Vec<String> {
    names(folder).into_iter().filter(|name| name.contains(".damaged-")).collect()
}

#[test]
fn everything_that_was_appended_is_there_after_a_restart_in_order() {
    let folder = tempfile::tempdir().unwrap();
    for life in 0..4 {
        let options = LogOptions { segment_bytes: 5000, batch_bytes: 700, ..small() };
        fill(folder.path(), options, &chats(life * 100..(life + 1) * 100));
    }
    assert!(segment::list(folder.path()).unwrap().len() > 5);
    assert_eq!(contents(folder.path()), chats(0..400));
}

#[test]
fn segments_keep_to_their_size_unless_one_batch_exceeds_it() {
    let folder = filled();
    for number in segment::list(folder.path()).unwrap() {
        assert!(fs::metadata(segment_path(folder.path(), number)).unwrap().len() <= 500);
    }
    let mut long = chat(11);
    long.content = "x".repeat(1000).as_str().into();
    fill(folder.path(), small(), &[long.clone(), chat(12)]);
    assert_eq!(segment::list(folder.path()).unwrap(), [1, 2, 3, 4, 5]);
    assert_eq!(contents(folder.path())[10..], [long, chat(12)]);
}

#[test]
fn indices_continue_after_what_was_recovered() {
    let folder = filled();
    let (log, _) = reopen(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(log.synced(), 10);
    assert_eq!(log.append(&chat(11)), 11);
}

#[test]
fn a_person_can_read_every_line() {
    let folder = filled();
    let mut lines = 0;
    for number in segment::list(folder.path()).unwrap() {
        for line in fs::read_to_string(segment_path(folder.path(), number)).unwrap().lines() {
            lines += 1;
            let value: serde_json::Value = serde_json::from_str(line).unwrap();
            assert_eq!(value["type"], "CHAT");
            assert_eq!(value["message_id"], format!("a-{lines}"));
            assert_eq!(value["content"], "hello");
        }
    }
    assert_eq!(lines, 10);
}

#[test]
fn a_torn_tail_of_any_length_is_cut_off_and_the_log_goes_on() {
    let folder = filled();
    let tail = segment_path(folder.path(), 3);
    let whole = fs::read(&tail).unwrap();
    let last_line = whole[..whole.len() - 1].iter().rposition(|byte| *byte == b'\n').unwrap() + 1;
    for length in last_line + 1..whole.len() {
        fs::write(&tail, &whole[..length]).unwrap();
        assert_eq!(contents(folder.path()), chats(1..=9));
        assert_eq!(fs::read(&tail).unwrap(), whole[..last_line]);
    }
    fill(folder.path(), small(), &[chat(77)]);
    assert_eq!(contents(folder.path()).last(), Some(&chat(77)));
}

#[test]
fn an_empty_last_segment_is_what_a_crash_during_rotation_leaves() {
    let folder = filled();
    fs::write(segment_path(folder.path(), 4), "").unwrap();
    assert_eq!(contents(folder.path()), chats(1..=10));
}

/// Changes a digit in line `line` of segment `number`.
fn damage(folder: &Path, number: u64, line: usize) {
    let path = segment_path(folder, number);
    let text = fs::read_to_string(&path).unwrap();
    let mut lines: Vec<String> = text.lines().map(str::to_string).collect();
    lines[line - 1] = lines[line - 1].replace("hello", "hallo");
    fs::write(&path, lines.join("\n") + "\n").unwrap();
}

#[test]
fn a_damaged_line_is_refused_by_file_and_line_wherever_it_stands() {
    for (number, line) in [(1, 1), (2, 2), (3, 1), (3, 2)] {
        let folder = filled();
        damage(folder.path(), number, line);
        let (file, at, reason) = refusal(folder.path());
        assert_eq!((file, at), (segment::file_name(number), line as u64));
        assert!(reason.contains("checksum"), "{reason}");
    }
}

#[test]
fn an_unfinished_line_before_the_last_segment_is_damage() {
    let folder = filled();
    let path = segment_path(folder.path(), 1);
    let text = fs::read(&path).unwrap();
    fs::write(&path, &text[..text.len() - 5]).unwrap();
    let (file, line, reason) = refusal(folder.path());
    assert_eq!((file.as_str(), line), ("00000001.jsonl", 4));
    assert!(reason.contains("later segment"), "{reason}");
    assert_eq!(fs::read(&path).unwrap(), text[..text.len() - 5], "a refusal changes nothing");
}

#[test]
fn a_missing_segment_is_damage() {
    let folder = filled();
    fs::remove_file(segment_path(folder.path(), 2)).unwrap();
    assert_eq!(refusal(folder.path()), ("00000002.jsonl".into(), 1, "the file is missing".into()));
    let (_, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!(read, chats(1..=4));
    assert_eq!(aside(folder.path()), ["00000003.jsonl.damaged-1"]);
    assert_eq!(contents(folder.path()), chats(1..=4));
}

#[test]
fn a_repair_keeps_what_stands_before_the_damage_and_sets_the_rest_aside() {
    let folder = filled();
    damage(folder.path(), 2, 2);
    let before: Vec<_> =
        [2, 3].map(|number| fs::read(segment_path(folder.path(), number)).unwrap()).into();
    let (log, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!(read, chats(1..=5));
    let names = ["00000002.jsonl.damaged-1", "00000003.jsonl.damaged-1"];
    assert_eq!(aside(folder.path()), names);
    assert_eq!(names.map(|name| fs::read(folder.path().join(name)).unwrap()).to_vec(), before);

    log.append(&chat(50));
    log.close();
    log.run_writer(|_| ()).unwrap();
    assert_eq!(contents(folder.path()), chats([1, 2, 3, 4, 5, 50]));
}

#[test]
fn a_second_repair_overwrites_nothing() {
    let folder = filled();
    for _ in 0..2 {
        damage(folder.path(), 1, 2);
        reopen(folder.path(), OnDamage::SetAside).unwrap();
        fill(folder.path(), small(), &chats(20..30));
    }
    for name in ["00000001.jsonl.damaged-1", "00000001.jsonl.damaged-2"] {
        assert!(folder.path().join(name).exists(), "{name}");
    }
}

#[test]
fn a_repair_that_crashed_is_asked_for_again() {
    // The intermediate states of a repair of line 2 in segment 1, up to its last step.
    let crashes: [fn(&Path); 4] = [
        |folder| drop(segment::link_aside(&segment_path(folder, 3)).unwrap()),
        |folder| fs::remove_file(segment_path(folder, 3)).unwrap(),
        |folder| {
            fs::remove_file(segment_path(folder, 3)).unwrap();
            fs::remove_file(segment_path(folder, 2)).unwrap();
        },
        |folder| {
            fs::write(folder.join("00000001.repaired"), "{").unwrap();
            segment::link_aside(&segment_path(folder, 1)).unwrap();
        },
    ];
    for crash in crashes {
        let folder = filled();
        damage(folder.path(), 1, 2);
        crash(folder.path());
        assert_eq!(refusal(folder.path()).1, 2);
        reopen(folder.path(), OnDamage::SetAside).unwrap();
        assert_eq!(contents(folder.path()), chats([1]));
    }
}

#[test]
fn a_repair_of_a_sound_log_changes_nothing() {
    let folder = filled();
    let before = names(folder.path());
    let (_, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!((read, names(folder.path())), (chats(1..=10), before));
}

#[test]
fn a_folder_that_cannot_be_made_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("file");
    fs::write(&file, "").unwrap();
    let error = reopen(&file.join("log"), OnDamage::Refuse).map(|_| ()).unwrap_err().to_string();
    assert!(error.starts_with(&file.display().to_string()), "{error}");
}

#[test]
fn a_log_that_was_said_to_begin_later_does() {
    let folder = filled();
    fs::remove_file(segment_path(folder.path(), 1)).unwrap();
    assert_eq!(refusal(folder.path()).0, "00000001.jsonl", "nobody said so");
    fs::write(folder.path().join(segment::first_name(2)), "").unwrap();
    let (log, read) = reopen(folder.path(), OnDamage::Refuse).unwrap();
    assert_eq!(read, chats(5..=10));
    assert_eq!(log.append(&chat(11)), 7, "what is found is numbered anew");
    log.close();
    log.run_writer(|_| ()).unwrap();
    assert_eq!(contents(folder.path()), chats(5..=11));
}

/// Creates the empty file which marks segment `number` as the first one of the log.
fn say_first(folder: &Path, number: u64) {
    fs::write(folder.join(segment::first_name(number)), "").unwrap();
}

#[test]
fn what_a_crash_left_of_the_forgotten_goes_with_the_next_that_is() {
    let folder = filled();
    fs::remove_file(segment_path(folder.path(), 2)).unwrap();
    say_first(folder.path(), 3);
    assert_eq!(contents(folder.path()), chats(9..=10));
    assert_eq!(segment::list(folder.path()).unwrap(), [1, 3], "a start removes nothing");
    fill(folder.path(), small(), &chats(11..=20));
    let (log, _) = reopen(folder.path(), OnDamage::Refuse).unwrap();
    log.forget_before(u64::MAX);
    log.close();
    log.run_writer(|_| ()).unwrap();
    let firsts = segment::list_firsts(folder.path()).unwrap();
    assert_eq!((firsts.len(), segment::list(folder.path()).unwrap()), (1, firsts));
}

#[test]
fn a_stray_file_that_names_a_beginning_loses_nothing() {
    for begins in [&[0][..], &[1], &[2], &[3], &[2, 3]] {
        let folder = filled();
        begins.iter().for_each(|number| say_first(folder.path(), *number));
        assert_eq!(contents(folder.path()), chats(1..=10), "{begins:?}");
        fill(folder.path(), small(), &chats(11..=20));
        assert_eq!(contents(folder.path()), chats(1..=20), "{begins:?}");
    }
    let folder = filled();
    say_first(folder.path(), 9);
    let (file, _, reason) = refusal(folder.path());
    assert_eq!(file, "00000004.jsonl");
    assert!(reason.contains("missing, but 00000009.first shows"), "{reason}");
    reopen(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!(contents(folder.path()), chats(1..=10));
}

#[test]
fn a_log_that_never_forgets_begins_with_segment_1_whatever_a_file_says() {
    let open = |folder: &Path| {
        let (options, mut read) = (LogOptions { forgets: false, ..small() }, Vec::new());
        let take = |message| read.push(message);
        FileLog::open(folder, options, OnDamage::Refuse, take).map(|_| read)
    };
    let folder = filled();
    for number in [2, 9] {
        say_first(folder.path(), number);
        assert_eq!(open(folder.path()).unwrap(), chats(1..=10));
    }
    fs::remove_file(segment_path(folder.path(), 1)).unwrap();
    let refusal = open(folder.path()).unwrap_err().to_string();
    assert!(refusal.contains("00000001.jsonl line 1 is damaged: the file is missing"), "{refusal}");
}

#[test]
fn the_first_segment_cannot_be_lost_unseen() {
    for (left, kept) in [(1, 8), (2, 0)] {
        let folder = filled();
        say_first(folder.path(), 3);
        for number in (1..left).chain([3]) {
            fs::remove_file(segment_path(folder.path(), number)).unwrap();
        }
        let (file, _, reason) = refusal(folder.path());
        assert_eq!(file, "00000003.jsonl");
        assert!(reason.starts_with("the file is missing"), "{reason}");
        let (log, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
        assert_eq!(read, chats(1..=kept));
        assert_eq!(aside(folder.path()).len(), usize::from(kept == 0), "the rest is not removed");
        log.append(&chat(11));
        log.close();
        log.run_writer(|_| ()).unwrap();
        assert_eq!(contents(folder.path()), chats((1..=kept).chain([11])));
    }
}

#[test]
fn an_unfinished_line_where_there_was_a_whole_one_is_damage() {
    let folder = filled();
    fs::remove_file(segment_path(folder.path(), 3)).unwrap();
    let path = segment_path(folder.path(), 2);
    let text = fs::read(&path).unwrap();
    fs::write(&path, &text[..text.len() - 5]).unwrap();
    let (file, line, reason) = refusal(folder.path());
    assert_eq!((file.as_str(), line), ("00000002.jsonl", 4));
    assert!(reason.contains("its end is missing"), "{reason}");
    assert_eq!(fs::read(&path).unwrap(), text[..text.len() - 5], "nothing is cut off");
}

#[test]
fn a_segment_that_lost_its_end_between_two_lines_is_noticed_and_can_be_repaired() {
    for (number, kept) in [(1, 0), (1, 3), (2, 0), (2, 1)] {
        let folder = filled();
        let path = segment_path(folder.path(), number);
        let text = fs::read_to_string(&path).unwrap();
        let lines: String = text.split_inclusive('\n').take(kept).collect();
        fs::write(&path, lines).unwrap();
        let (file, line, reason) = refusal(folder.path());
        assert_eq!((file, line), (segment::file_name(number), kept as u64 + 1));
        assert!(reason.contains("its end is missing"), "{reason}");
        let (_, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
        assert_eq!(read, chats(1..=(number - 1) * 4 + kept as u64));
        // The log is valid from now on, also when it has grown again.
        fill(folder.path(), small(), &chats(20..=30));
        assert_eq!(contents(folder.path()).last(), Some(&chat(30)));
    }
}

#[test]
fn an_old_log_that_says_no_lengths_is_read_but_for_empty_segments() {
    let folder = filled();
    for (number, bytes) in segment::list_lengths(folder.path()).unwrap() {
        fs::remove_file(folder.path().join(segment::length_name(number, bytes))).unwrap();
    }
    assert_eq!(contents(folder.path()), chats(1..=10));
    fs::write(segment_path(folder.path(), 2), "").unwrap();
    assert!(refusal(folder.path()).2.contains("its end is missing"));
}

#[test]
fn a_file_whose_number_leaves_no_room_for_the_next_one_is_not_of_the_log() {
    let folder = filled();
    for name in [
        segment::first_name(u64::MAX),
        segment::file_name(u64::MAX),
        segment::length_name(1, u64::MAX),
        segment::length_name(u64::MAX, 1),
    ] {
        fs::write(folder.path().join(name), "").unwrap();
    }
    fill(folder.path(), small(), &chats(11..=20));
    assert_eq!(contents(folder.path()), chats(1..=20));
}

#[test]
fn a_line_without_an_end_is_damage_and_is_not_read_into_memory() {
    let folder = filled();
    let last = fs::OpenOptions::new().write(true).open(segment_path(folder.path(), 3)).unwrap();
    // On most file systems this needs no space.
    last.set_len(1 << 40).unwrap();
    let (file, line, reason) = refusal(folder.path());
    assert_eq!((file.as_str(), line), ("00000003.jsonl", 3));
    assert_eq!(reason, "it is longer than any record");
    let (_, read) = reopen(folder.path(), OnDamage::SetAside).unwrap();
    assert_eq!(read, chats(1..=10));
}
