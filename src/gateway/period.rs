//! Finds where the messages before a time end in a room, for requests that name times.

use crate::domain::Index;
use crate::protocol::Message;
use crate::protocol::content::HistoryRequest;

/// The index from which on all messages count as posted at `ms` or later, if there are any. `page` asks the server for a page of history.
///
/// The history since `ms` also has earlier messages that a wrong clock has dated ahead. A message that it leaves out shows where those end.
pub(super) fn first_index_since<E>(
    ms: u64,
    mut page: impl FnMut(&HistoryRequest) -> Result<Vec<Message>, E>,
) -> Result<Option<Index>, E> {
    let mut after = None;
    loop {
        let later = page(&HistoryRequest { since: ms, after, ..HistoryRequest::default() })?;
        let later: Vec<Index> = later.iter().filter_map(|msg| msg.seq).collect();
        let Some(&first) = later.first() else { return Ok(None) };
        let all = page(&HistoryRequest { after: Some(first - 1), ..HistoryRequest::default() })?;
        // A message that has just arrived is only in the second page.
        let is_earlier = |msg: &&Message| {
            msg.timestamp < Some(ms) && msg.seq.is_some_and(|seq| !later.contains(&seq))
        };
        match all.iter().rfind(is_earlier) {
            Some(earlier) => after = earlier.seq,
            None => return Ok(Some(first)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wrong_timestamp_ends_no_period() {
        // The timestamp of each message, and the time that counts.
        let times = [(10, 10), (900, 20), (20, 20), (30, 30), (1, 40), (40, 40)];
        let page = |asked: &HistoryRequest| {
            let wanted = (1..).zip(times).filter(|(seq, (stamp, counted))| {
                Some(*seq) > asked.after && *stamp.max(counted) >= asked.since
            });
            let chat = Message::chat("ann", "");
            let of =
                |(seq, (ms, _))| Message { seq: Some(seq), timestamp: Some(ms), ..chat.clone() };
            Ok::<_, ()>(wanted.map(of).collect())
        };
        let found = [5, 15, 25, 35, 50].map(|ms| first_index_since(ms, page).unwrap());
        assert_eq!(found, [Some(1), Some(2), Some(4), Some(5), None]);
    }
}
