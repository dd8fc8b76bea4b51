//! The sessions that the requests with one token share at this server.
//!
//! A session stays in the replicated state for a day, and an account has few at a time. So a request borrows a *seat*, whose number gives
//! the secret of its session. Its connection keeps the seat, and stays logged in, until another request needs it.

use std::collections::BTreeMap;
use std::time::Instant;

use parking_lot::{Condvar, FairMutex, Mutex};

use crate::domain::TokenId;
use crate::network::ConnId;

/// The seats of a token. With five servers, an account still has sessions left for its events.
const SEATS: u8 = 8;
/// A body up to this size waits for no other one. Parsed, it takes at most 1 MiB.
const SMALL_BODY_BYTES: usize = 8 * 1024;

/// A token, and a number below [`SEATS`].
pub(super) type Seat = (TokenId, u8);

/// The seats of all tokens.
#[derive(Debug, Default)]
pub(crate) struct Seats {
    state: Mutex<State>,
    changed: Condvar,
    /// Held while a large body is parsed. No other lock is taken meanwhile.
    parser: FairMutex<()>,
}

#[derive(Debug, Default)]
struct State {
    /// The connection that has each seat, and whether it is in a request.
    kept: BTreeMap<Seat, (ConnId, bool)>,
    /// The requests that want a seat, in the order of their arrival.
    queue: Vec<(TokenId, ConnId)>,
}

impl State {
    /// The best seat for `conn`, if it is its turn: its own, a free one, or one that is idle.
    fn choose(&self, token: TokenId, conn: ConnId) -> Option<Seat> {
        self.queue.iter().find(|(its, _)| *its == token).filter(|(_, first)| *first == conn)?;
        let costs = (0..SEATS).filter_map(|number| match self.kept.get(&(token, number)) {
            Some((_, true)) => None,
            Some((keeper, false)) => Some((if *keeper == conn { 0 } else { 2 }, number)),
            None => Some((1, number)),
        });
        costs.min().map(|(_, number)| (token, number))
    }
}

impl Seats {
    /// Takes a seat for a request of `conn`. Waits at most until `deadline`.
    pub(super) fn take(&self, token: TokenId, conn: ConnId, deadline: Instant) -> Option<Seat> {
        let mut state = self.state.lock();
        state.queue.push((token, conn));
        let mut seat = state.choose(token, conn);
        while seat.is_none() && !self.changed.wait_until(&mut state, deadline).timed_out() {
            seat = state.choose(token, conn);
        }
        state.queue.retain(|(_, waiting)| *waiting != conn);
        state.kept.extend(seat.map(|seat| (seat, (conn, true))));
        self.changed.notify_all();
        seat
    }

    /// Runs `parse`, which must not block, for one large body at a time. That takes many times the body's size, and there may be many tokens.
    pub(super) fn parse<T>(&self, body: &[u8], parse: impl FnOnce(&[u8]) -> T) -> T {
        let _turn = (body.len() > SMALL_BODY_BYTES).then(|| self.parser.lock());
        parse(body)
    }

    /// The request at `seat` is over.
    pub(super) fn rest(&self, seat: Seat) {
        self.state.lock().kept.entry(seat).and_modify(|(_, is_busy)| *is_busy = false);
        self.changed.notify_all();
    }

    /// `conn` no longer keeps `seat`, at which it has no request.
    pub(super) fn leave(&self, seat: Seat, conn: ConnId) {
        let mut state = self.state.lock();
        if state.kept.get(&seat) == Some(&(conn, false)) {
            state.kept.remove(&seat);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::domain::Token;

    #[test]
    fn a_request_gets_its_own_seat_then_a_free_one_then_an_idle_one() {
        let (seats, token) = (Seats::default(), Token::new([1; 16]).id());
        let take = |conn| seats.take(token, ConnId(conn), Instant::now()).map(|(_, number)| number);
        assert_eq!((take(100), take(101)), (Some(0), Some(1)));
        (0..2).for_each(|number| seats.rest((token, number)));
        assert_eq!(take(101), Some(1));
        let others: Vec<_> = (0..SEATS.into()).map(take).collect();
        assert_eq!(others, [Some(2), Some(3), Some(4), Some(5), Some(6), Some(7), Some(0), None]);
        seats.leave((token, 0), ConnId(100));
        assert_eq!(take(102), None, "the former keeper frees nothing");
    }
}
