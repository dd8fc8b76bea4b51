use super::*;
use crate::protocol::RecordType;
use crate::protocol::content::{FileKind, FileListing, Upload};
use crate::search::Query;

const ROOMS: [&str; 3] = ["open", "late", "closed"];
const NAMES: [(&str, FileKind); 3] =
    [("a.pdf", FileKind::Pdf), ("b.zip", FileKind::Zip), ("c.txt", FileKind::Other)];

/// May read all of `open`, `late` after the index 30, and nothing of `closed`.
struct Member(BTreeMap<Index, Message>);

impl Caller for Member {
    fn load(&self, room_id: &str, seq: Index) -> Loaded {
        assert!(seq > self.readable_after(room_id));
        Loaded::Message(self.0[&seq].clone().into(), String::new())
    }

    fn readable_after(&self, room_id: &str) -> Index {
        match room_id {
            "open" => 0,
            "late" => 30,
            _ => Index::MAX,
        }
    }

    fn pause(&self) -> bool {
        true
    }
}

/// Each message has two files.
fn files_of(seq: Index) -> [(SharedFile, FileKind); 2] {
    [0, 1].map(|place| {
        let (name, kind) = NAMES[(seq / 3 + place) as usize % NAMES.len()];
        let upload = Upload { name: name.into(), ..Upload::default() };
        (SharedFile { file: seq * 10 + place, upload, media: None }, kind)
    })
}

#[test]
fn a_list_has_and_counts_exactly_the_readable_files_that_remain() {
    let folder = tempfile::tempdir().unwrap();
    let mut writer = Writer::open(&folder.path().join("search"), "disk").unwrap();
    let mut member = Member(BTreeMap::new());
    for seq in 1..=60 {
        let (room_id, sender) = (ROOMS[seq as usize % 3], ["ann", "o'neil"][seq as usize % 2]);
        let chat = Message::of(RecordType::Chat, sender).in_room(room_id);
        let msg = Message { seq: Some(seq), timestamp: Some(seq * 1000), ..chat };
        let files = [(seq, files_of(seq).map(|(file, _)| file).into())].into();
        let messages = vec![(seq, msg.clone())];
        writer
            .write(&[Part { room_id: room_id.into(), messages, files, ..Part::default() }], 0)
            .unwrap();
        member.0.insert(seq, msg);
    }
    let deletion = Part { room_id: "open".into(), deleted: vec![42], ..Part::default() };
    writer.write(&[deletion], 0).unwrap();
    member.0.remove(&42);

    let mut random = fastrand::Rng::with_seed(7);
    for _ in 0..200 {
        let mut query = Query::parse("", "alice", 0).unwrap();
        query.rooms.extend(random.bool().then(|| random.choice(ROOMS).unwrap().into()));
        query.senders.extend(random.bool().then(|| "o'neil".into()));
        let asked = FileListing {
            kinds: random.bool().then(|| vec![FileKind::Pdf, random.choice(NAMES).unwrap().1]),
            times: random.bool().then(|| (random.u64(..40_000), random.u64(20_000..70_000))),
            skip: random.u64(..10),
            count: random.u64(1..10),
        };
        let allows = |list: &[String], name: &str| list.is_empty() || list.contains(&name.into());
        let messages = member.0.iter().filter(|(seq, msg)| {
            **seq > member.readable_after(&msg.room_id)
                && allows(&query.rooms, &msg.room_id)
                && allows(&query.senders, &msg.sender_id)
                && asked.times.is_none_or(|(first, last)| (first..=last).contains(&(**seq * 1000)))
        });
        let files = messages.rev().flat_map(|(seq, _)| files_of(*seq));
        let files = files.filter(|(_, kind)| asked.kinds.iter().all(|kinds| kinds.contains(kind)));
        let all: Vec<_> = files.map(|(file, _)| file.file).collect();
        let expected = all.iter().skip(asked.skip as usize).take(asked.count as usize);

        let page = writer.reader().unwrap().list_files(&query, &asked, &member).unwrap();
        let listed = page.files.unwrap();
        assert_eq!(listed.total, all.len() as u64, "{query:?} {asked:?}");
        assert_eq!(listed.numbers, expected.copied().collect::<Vec<_>>(), "{query:?} {asked:?}");
        let has_message = |file: &Index| page.messages.iter().any(|msg| msg.seq == Some(file / 10));
        assert!(listed.numbers.iter().all(has_message));
    }
}
