//! Two chats that differ only in what the searcher cannot read give the same pages.

use std::cell::Cell;

use fastrand::Rng;

use super::candidates::Thresholds;
use super::tests::{Indexed, scope};
use super::*;
use crate::protocol::content::SearchPage;
use crate::search::Query;

const WORDS: &str = "Vertrag Verträge Vertraege Mietvertrag Kaufvertrag Kaufverträge annulée annulee annuler note notes not news new \
    the is and der ist nicht la est les tea teas teapot c++ c SocketTimeout timeouts отчёт отчеты что الشركة شركات";
/// So low that a few messages make a search take each of its ways.
const LOW: Thresholds = Thresholds { frequent: 2, few: 2, many_similar: 2, similar_at_once: 3 };

/// May read only the room `odd`, and counts the candidates there that use the time of the search.
struct Outsider<'a> {
    index: &'a Indexed,
    charged: Cell<usize>,
}

impl Caller for Outsider<'_> {
    fn load(&self, room_id: &str, seq: Index) -> Loaded {
        if room_id != "odd" {
            return Loaded::Closed;
        }
        self.charged.set(self.charged.get() + 1);
        if self.charged.get() > 2 * READABLE {
            return Loaded::TooLate;
        }
        Loaded::Message(self.index.messages[&seq].clone().into(), String::new())
    }

    fn readable_after(&self, room_id: &str) -> Index {
        if room_id == "odd" { 0 } else { Index::MAX }
    }

    fn pause(&self) -> bool {
        true
    }
}

/// The number of readable messages. The exact and the similar search each load one at most once.
const READABLE: usize = 40;

fn text(rng: &mut Rng, most: usize) -> String {
    let words: Vec<&str> = WORDS.split_whitespace().collect();
    let word = |rng: &mut Rng| match rng.u8(..8) {
        0 => format!("{}{}xvertrag", rng.lowercase(), rng.lowercase()),
        _ => words[rng.usize(..words.len())].into(),
    };
    (0..rng.usize(1..=most)).map(|_| word(rng)).collect::<Vec<_>>().join(" ")
}

fn all_pages(
    index: &Indexed,
    thresholds: Thresholds,
    query: &Query,
    first: Scope,
) -> Vec<SearchPage> {
    let mut reader = index.writer.reader().unwrap();
    reader.thresholds = thresholds;
    let (mut pages, mut scope) = (Vec::new(), first);
    loop {
        let page =
            reader.search(query, &scope, &Outsider { index, charged: Cell::new(0) }).unwrap();
        scope.before = page.next;
        pages.push(page);
        if scope.before.is_none() {
            return pages;
        }
    }
}

#[test]
fn no_hidden_message_changes_a_page() {
    let mut similar_hits = 0;
    for seed in 0..10 {
        let mut rng = Rng::with_seed(seed);
        let at = |number: usize| number as Index * (SPAN / 16);
        let readable: Vec<_> =
            (0..READABLE).map(|number| (at(number) + 1, text(&mut rng, 7))).collect();
        let hidden = (0..400)
            .map(|number| (at(number / 10) + 2 + number as Index % 10 * 2, text(&mut rng, 12)));
        let crowded = Indexed::at(readable.iter().cloned().chain(hidden));
        let alone = Indexed::at(readable);
        for _ in 0..25 {
            let text = text(&mut rng, 2).replace(' ', [" ", " ", "-"][rng.usize(..3)]);
            let query = Query::parse(&text, "alice", 0).unwrap();
            let first = Scope {
                similar_for: Some(["", "de", "en"][rng.usize(..3)].into()),
                ..scope([Order::Index, Order::Time][rng.usize(..2)], None)
            };
            let wanted = all_pages(&alone, Thresholds::USUAL, &query, first.clone());
            assert!(wanted.iter().all(|page| !page.incomplete), "seed {seed}: {text}");
            similar_hits += wanted.iter().map(|page| page.similar.len()).sum::<usize>();
            for index in [&alone, &crowded] {
                assert_eq!(
                    all_pages(index, LOW, &query, first.clone()),
                    wanted,
                    "seed {seed}: {text}"
                );
            }
        }
    }
    assert!(similar_hits > 200, "only {similar_hits} similar hits were compared");
}
