//! The words of all messages, each once. A search finds the [similar](crate::search::similar) words here, and then their messages.
//!
//! ```text
//!   vocabulary   a word, and a bit for each span that has it    7: wartungsvertrag, 0b101
//!   keys         FTS5: what the word is found by                7: +wartungsvertrag =wartungsvertr … vert ertr rtra trag
//! ```
//!
//! Words repeat, so this is much smaller than the same keys for each message.

use rusqlite::{Connection, params};

use crate::search::phrase::Alternatives;
use crate::search::similar::{Typed, is_comparable, keys_of};

pub(super) const TABLES: &str = "
    CREATE TABLE vocabulary (id INTEGER PRIMARY KEY, word TEXT NOT NULL UNIQUE, spans INTEGER NOT NULL);
    CREATE VIRTUAL TABLE keys USING fts5(
        row, content='', contentless_delete=1, detail=none, tokenize=\"ascii tokenchars '=+'\");";

/// Notes the `words` that can have similar ones, each with the bits of its spans.
pub(super) fn add<'a>(
    db: &Connection,
    words: impl Iterator<Item = (&'a str, u64)>,
) -> rusqlite::Result<()> {
    let mut known = db.prepare("SELECT id, spans FROM vocabulary WHERE word = ?")?;
    let mut widen = db.prepare("UPDATE vocabulary SET spans = ? WHERE id = ?")?;
    let mut add_word = db.prepare("INSERT INTO vocabulary (word, spans) VALUES (?, ?)")?;
    let mut new = Vec::new();
    for (word, spans) in words.filter(|(word, _)| is_comparable(word)) {
        let found =
            known.query_map([word], |row| <(i64, u64)>::try_from(row))?.next().transpose()?;
        match found {
            Some((_, had)) if had | spans == had => {}
            Some((id, had)) => _ = widen.execute(params![had | spans, id])?,
            None => new.push((add_word.insert(params![word, spans])?, word)),
        }
    }
    let mut add_keys = db.prepare("INSERT INTO keys (rowid, row) VALUES (?, ?)")?;
    new.into_iter()
        .try_for_each(|(id, word)| add_keys.execute(params![id, keys_of(word)]).map(drop))
}

/// Deletes the words that no message has any more. The table `words` must be merged, so that it has forgotten them.
pub(super) fn erase_unused(db: &Connection) -> rusqlite::Result<()> {
    db.execute_batch(
        "CREATE VIRTUAL TABLE temp.terms USING fts5vocab(main, words, row);
         CREATE TABLE temp.unused AS SELECT id FROM vocabulary WHERE word NOT IN (
             SELECT substr(term, instr(term, '_') + 1) FROM temp.terms WHERE term NOT GLOB '*_*[0-9]*');
         BEGIN;
         DELETE FROM keys WHERE rowid IN temp.unused;
         DELETE FROM vocabulary WHERE id IN temp.unused;
         COMMIT;
         INSERT INTO keys (keys) VALUES ('optimize');",
    )
}

/// Up to `most` words that are similar to `word`, and `are_wanted`: its other forms and spellings, and then the words with it as a part.
/// Of too many, those count that came into use last.
pub(super) fn similar_to(
    db: &Connection,
    word: &str,
    most: usize,
    are_wanted: impl Fn(&str) -> bool,
) -> rusqlite::Result<Alternatives> {
    let mut similar = Alternatives::new();
    let Some(typed) = Typed::of(word) else { return Ok(similar) };
    let mut select = db.prepare(
        "SELECT word, spans FROM keys CROSS JOIN vocabulary ON id = keys.rowid WHERE keys MATCH ? ORDER BY keys.rowid DESC",
    )?;
    let parts = typed.parts_condition().map(|condition| (condition, false));
    for (condition, is_certain) in [(typed.forms_condition(), true)].into_iter().chain(parts) {
        for found in select.query_map([condition], |row| <(String, u64)>::try_from(row))? {
            let (other, spans) = found?;
            if similar.len() >= most {
                break;
            }
            if are_wanted(&other) && (is_certain || typed.is_part_of(&other)) {
                similar.insert(other, spans);
            }
        }
    }
    Ok(similar)
}
