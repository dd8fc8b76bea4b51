//! A correct run, and wrong results that the matching check must find.

use super::super::super::drafts::{Details, Reaction};
use super::*;

/// What a run leaves to the checker.
struct Run {
    drafts: Drafts,
    reader: Screen,
    user: Screen,
}

fn thumb() -> Change {
    Change::React { by: "bob".into(), emoji: "👍".into() }
}

fn no_thumb() -> Change {
    Change::Unreact { by: "bob".into(), emoji: "👍".into() }
}

impl Run {
    /// The draft `a` at index 1 is edited at the time 10, gets a reaction, and has the reply `b` at index 2.
    fn correct() -> Self {
        let a = Draft {
            fate: Fate::Acked,
            index: Some(1),
            answers: None,
            requested: vec![(Change::Edit, Answer::Acked(10)), (thumb(), Answer::Acked(20))],
            applied: [(3, Change::Edit), (4, thumb())].into(),
            served: [(0, 9), (1, 30)].into(),
        };
        let b =
            Draft { fate: Fate::Acked, index: Some(2), answers: Some((1, 1)), ..Draft::default() };
        let reactions = vec![Reaction { emoji: "👍".into(), by: vec!["bob".into()] }];
        let root = Details { edited_ms: Some(10), reactions, replies: 1, ..Details::default() };
        let reply = Details { thread: Some(1), ..Details::default() };
        let mut screen = Screen::default();
        screen.first = Some(1);
        screen.shown.insert(1, Shown { id: "a".into(), version: 1, details: root });
        screen.shown.insert(2, Shown { id: "b".into(), version: 0, details: reply });
        let drafts = [("a".into(), a), ("b".into(), b)].into();
        Self { drafts, reader: screen.clone(), user: screen }
    }

    fn root(&mut self) -> &mut Draft {
        self.drafts.get_mut("a").unwrap()
    }

    /// Changes the draft at `index` on both screens.
    fn all_see(&mut self, index: Index, change: fn(&mut Shown)) {
        for screen in [&mut self.reader, &mut self.user] {
            change(screen.shown.get_mut(&index).unwrap());
        }
    }
}

type Spoil = fn(&mut Run);

fn broken(spoil: Spoil) -> Option<&'static str> {
    let mut run = Run::correct();
    spoil(&mut run);
    let checked = check(&run.drafts, &[("reader", &run.reader)], &[("user", &run.user)], 0);
    checked.err().map(|violation| violation.invariant)
}

#[test]
fn each_wrong_result_is_named() {
    let table: &[(&str, Spoil)] = &[
        ("former text", |run| _ = run.root().served.insert(0, 11)),
        ("changed twice", |run| _ = run.root().applied.insert(5, Change::Edit)),
        ("changed twice", |run| _ = run.root().applied.insert(5, no_thumb())),
        ("screens", |run| run.user.shown.get_mut(&1).unwrap().version = 0),
        ("screens", |run| run.user.shown.get_mut(&1).unwrap().details.reactions.clear()),
        ("screens", |run| _ = run.user.shown.remove(&2)),
        ("screens", |run| _ = run.reader.shown.remove(&2)),
        ("change lost", |run| run.root().requested.push((Change::Edit, Answer::Acked(40)))),
        ("change lost", |run| run.root().requested.push((no_thumb(), Answer::Acked(40)))),
        ("change lost", |run| run.root().requested[1].1 = Answer::Refused("no".into())),
        ("change lost", |run| run.root().fate = Fate::Deleted),
        ("change lost", |run| run.root().index = None),
        ("change lost", |run| run.all_see(1, |it| it.details.edited_ms = None)),
        ("change lost", |run| run.all_see(1, |it| it.details.reactions.clear())),
        ("change lost", |run| run.all_see(1, |it| it.details.reactions[0].by.push("bob".into()))),
        ("change lost", |run| run.all_see(1, |it| it.details.reactions[0].by.push("eve".into()))),
        ("thread", |run| run.all_see(1, |it| it.details.replies = 2)),
        ("thread", |run| run.drafts.get_mut("b").unwrap().answers = None),
    ];
    for (row, (invariant, spoil)) in table.iter().enumerate() {
        assert_eq!(broken(*spoil), Some(*invariant), "row {row}");
    }
}

#[test]
fn requests_without_an_answer_and_discarded_drafts_may_have_any_result() {
    assert_eq!(broken(|_| ()), None);
    assert_eq!(broken(|run| run.root().requested.push((Change::Edit, Answer::Open))), None);
    assert_eq!(broken(|run| run.root().requested.push((no_thumb(), Answer::Open))), None);
    let applied = |run: &mut Run| {
        run.root().requested.push((no_thumb(), Answer::Open));
        run.all_see(1, |it| it.details.reactions.clear());
    };
    assert_eq!(broken(applied), None);
    let discarded = |run: &mut Run| {
        run.reader.starts = 1;
        run.reader.shown.remove(&1);
    };
    assert_eq!(broken(discarded), None);
}
