//! Measures the search index: `cargo run --release --example search [MESSAGES]`.
//!
//! It indexes made-up messages of about 100 bytes in 50 rooms, in a temporary folder, and asks for the first page of many queries. Words and
//! rooms are drawn by Zipf's law: the nth is drawn 1/n times as often as the first. The times include the marks, and leave out the server's
//! store and network.

#![expect(clippy::disallowed_methods, reason = "a benchmark reads the clock")]

use std::error::Error;
use std::time::{Duration, Instant};

use fastrand::Rng;
use roundtable::domain::{Message, MessageType};
use roundtable::search::Query;
use roundtable::search::index::{Loaded, Part, Writer};

const ROOMS: usize = 50;
const WORDS: usize = 100_000;
/// The messages in one transaction, as in a server that builds its index.
const BATCH: usize = 5_000;
/// The queries of each kind.
const QUERIES: usize = 100;

/// The most frequent words of English, in order.
const COMMON: &str = "the to and a of i is in it you that for this on we be with have not but are can if was so at as do will \
    what just or from there my they all about when one would now then out up like get no should think time some more how here thanks";
/// Letters, about as often as in English.
const CONSONANTS: &[u8] = b"ttttnnnsssrrrhhllddccmmpfgwbvk";
const VOWELS: &[u8] = b"eeeeaaaoooiiiu";

type MakeQuery<'a> = &'a dyn Fn(&mut Rng) -> String;

/// Draws numbers below a limit by Zipf's law.
struct Zipf(Vec<f64>);

impl Zipf {
    fn new(count: usize) -> Self {
        let sums = (1..=count).scan(0.0, |sum, rank| {
            *sum += 1.0 / rank as f64;
            Some(*sum)
        });
        Self(sums.collect())
    }

    fn draw(&self, rng: &mut Rng) -> usize {
        let point = rng.f64() * self.0[self.0.len() - 1];
        self.0.partition_point(|sum| *sum < point)
    }
}

/// The words, the most frequent first. Rare ones are longer.
fn vocabulary(rng: &mut Rng) -> Vec<String> {
    let mut words: Vec<String> = COMMON.split_whitespace().map(String::from).collect();
    while words.len() < WORDS {
        let length = words.len().ilog10() as usize + rng.usize(2..7);
        let letters = [CONSONANTS, VOWELS].into_iter().cycle().skip(rng.usize(..5) / 4);
        let letters = letters.take(length).map(|from| char::from(from[rng.usize(..from.len())]));
        words.push(letters.collect());
    }
    words
}

/// The message at the index `seq`, from 1, of `said`: rooms and texts.
fn message(said: &[(usize, String)], seq: u64) -> Message {
    let (room, text) = &said[seq as usize - 1];
    let chat = Message::new(MessageType::Chat, format!("user{}", seq % 200));
    Message { content: text.as_str().into(), seq: Some(seq), ..chat.in_room(format!("room{room}")) }
}

/// Indexes one room after the other, as a server does.
fn build(writer: &mut Writer, said: &[(usize, String)]) -> Result<(), Box<dyn Error>> {
    for room in 0..ROOMS {
        let own: Vec<u64> = (1..).zip(said).filter(|(_, it)| it.0 == room).map(|it| it.0).collect();
        for batch in own.chunks(BATCH) {
            let messages = batch.iter().map(|seq| (*seq, message(said, *seq))).collect();
            writer.write(
                &[Part { room_id: format!("room{room}"), messages, ..Part::default() }],
                0,
            )?;
        }
    }
    Ok(())
}

fn main() -> Result<(), Box<dyn Error>> {
    let count: usize = std::env::args().nth(1).map_or(Ok(1_000_000), |count| count.parse())?;
    let (count, mut rng) = (count.max(1), Rng::with_seed(1));
    let (words, by_word, by_room) = (vocabulary(&mut rng), Zipf::new(WORDS), Zipf::new(ROOMS));
    let say = |_| {
        let text = (0..rng.usize(3..30)).map(|_| words[by_word.draw(&mut rng)].as_str());
        let text = text.collect::<Vec<_>>().join(" ");
        (by_room.draw(&mut rng), text)
    };
    let said: Vec<(usize, String)> = (0..count).map(say).collect();

    let folder = tempfile::tempdir()?;
    let (path, begin) = (folder.path().join("search"), Instant::now());
    let mut writer = Writer::open(&path, "disk")?;
    build(&mut writer, &said)?;
    let time = begin.elapsed();
    let sizes = std::fs::read_dir(&path)?.map(|file| Ok(file?.metadata()?.len()));
    let disk = sizes.sum::<std::io::Result<u64>>()? / count as u64;
    let text = said.iter().map(|(_, text)| text.len()).sum::<usize>() / count;
    println!(
        "{count} messages of {text} bytes: indexed in {time:.1?}, {disk} bytes of disk each\n"
    );

    let common = |rng: &mut Rng| words[rng.usize(..100)].clone();
    let long = |rng: &mut Rng| words[rng.usize(100..WORDS)].clone();
    let kinds: [(&str, MakeQuery); 7] = [
        ("rare word", &|rng| words[rng.usize(10_000..WORDS)].clone()),
        ("common word", &common),
        ("first two letters", &|rng| long(rng)[..2].into()),
        ("first four letters", &|rng| long(rng)[..4].into()),
        ("phrase of two words", &|rng| {
            let words: Vec<&str> = said[rng.usize(..count)].1.split(' ').take(2).collect();
            format!("\"{}\"", words.join(" "))
        }),
        ("two common words", &|rng| format!("{} {}", common(rng), common(rng))),
        ("common word in a quiet room", &|rng| format!("{} in:room{}", common(rng), ROOMS - 1)),
    ];
    let mut reader = writer.reader()?;
    println!("| query | median | 95 % |\n|---|---|---|");
    for (kind, make) in kinds {
        let mut times: Vec<Duration> = Vec::new();
        for _ in 0..QUERIES {
            let (text, begin) = (make(&mut rng), Instant::now());
            let load = |_: &str, seq| Loaded::Message(message(&said, seq).into());
            reader.search(&Query::parse(&text, "user0", 0)?, 0..u64::MAX, || false, load)?;
            times.push(begin.elapsed());
        }
        times.sort_unstable();
        let ms = |percent: usize| times[QUERIES * percent / 100].as_secs_f64() * 1000.0;
        println!("| {kind} | {:.1} ms | {:.1} ms |", ms(50), ms(95));
    }
    Ok(())
}
