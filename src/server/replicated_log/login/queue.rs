//! The queue of passwords to check, and the pauses after wrong ones.
//!
//! ```text
//!   10.0.0.7 ─┬─ alice        guess │ guess            round-robin over source addresses;
//!             └─ new names    x900 │ … │ x2 │ x1       in each, over accounts, with one turn for all new names;
//!   10.0.0.9 ─── bob          (his turn is next)       of each account, the latest first
//! ```
//!
//! Who is new goes to the end of the line, so nobody can pass others by coming again under another name or address.
//!
//! A check takes tens of milliseconds of processor time, so many clients, or one that guesses, can request more than a
//! server can do. Clients that request much wait behind those that request little. A login from another address waits
//! for one check per busy address, and a login to another account for one check per busy account.
//!
//! The latest login comes first. Under overload, most clients that have waited for long have already given up, while a
//! new login can still be answered in time.
//!
//! Wrong passwords cost their source a pause that grows: for the same name soon, for all names together later. Other
//! sources are not affected, so nobody can lock the owner of an account out from elsewhere. Where guests are allowed, a user who
//! has logged in from an address does not have to wait for others there who guess other names. Tokens and sessions that resume never wait.
//!
//! Leaves out: protection against attackers with very many addresses, and against one who guesses all the time from the
//! owner's own address, such as that of a proxy in front of the server: from there the owner needs a token.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use super::password::HashJob;
use crate::network::ConnId;
use crate::network::backoff::Backoff;
use crate::network::fairness::FairQueue;

/// The maximum number of waiting passwords. If it is reached, the address with the most loses one.
pub(super) const WAITING_MAX: usize = 4096;
/// The maximum per source address: a school or an office behind one router logs in at once.
pub(super) const OF_SOURCE_MAX: usize = 2048;
/// The maximum per source address and account: a person has few devices.
pub(super) const OF_ACCOUNT_MAX: usize = 16;

/// Wrong passwords for one name that cost no pause: people mistype.
const FREE_GUESSES: u32 = 3;
/// The same for all names together: a school or an office behind one router mistypes more often.
const FREE_OF_SOURCE: u32 = 50;
/// The pause after the next one; it doubles with each.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest pause.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// How long after its pause a wrong password counts, unless guessers are too many.
const GUESS_KEPT: Duration = Duration::from_secs(600);
/// The maximum number of (source, name) pairs remembered. Each costs its source a check, so only some dozens are added
/// per second.
const GUESSERS_MAX: usize = 10_000;

/// The waiting passwords, by source address and account. The empty name stands for all names without an account.
#[derive(Debug, Default)]
pub(crate) struct LoginQueue(FairQueue<IpAddr, FairQueue<String, VecDeque<HashJob>>>);

impl LoginQueue {
    /// The number of waiting passwords.
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    /// Adds `job`; `account` is empty if its name has no account. Returns false if too many of its kind are waiting.
    /// Also returns the connection whose job was dropped to make room.
    pub(crate) fn push(&mut self, account: &str, job: HashJob) -> (bool, Option<ConnId>) {
        let (account, of_source) = (account.to_string(), self.0.get(&job.source));
        let count = of_source.map_or(0, FairQueue::len);
        let of_account = of_source.and_then(|it| it.get(&account)).map_or(0, VecDeque::len);
        if !account.is_empty() && of_account >= OF_ACCOUNT_MAX || count >= OF_SOURCE_MAX {
            return (false, None);
        }
        let mut displaced = None;
        if self.len() >= WAITING_MAX {
            let busiest = self.0.lines().map(|(source, accounts)| (accounts.len(), *source)).max();
            let Some((_, busiest)) = busiest.filter(|(len, _)| *len > count + 1) else {
                return (false, None);
            };
            displaced = self.0.serve(Some(&busiest), |it| it.serve(None, VecDeque::pop_front));
        }
        self.0.change(job.source, |accounts| accounts.change(account, |jobs| jobs.push_back(job)));
        (true, displaced.map(|job| job.conn))
    }

    /// Takes the next job.
    pub(crate) fn pop(&mut self) -> Option<HashJob> {
        self.0.serve(None, |accounts| accounts.serve(None, VecDeque::pop_back))
    }

    /// Removes the job of the connection `conn` from the source `address`.
    pub(crate) fn forget(&mut self, address: IpAddr, conn: ConnId) {
        self.0.change(address, |accounts| {
            let its = accounts.lines().filter(|(_, jobs)| jobs.iter().any(|job| job.conn == conn));
            for account in its.map(|(account, _)| account.clone()).collect::<Vec<_>>() {
                accounts.change(account, |jobs| jobs.retain(|job| job.conn != conn));
            }
        });
    }
}

/// Wrong passwords, and who has logged in from where.
#[derive(Debug, Default)]
pub(crate) struct Guesses {
    /// The number of wrong passwords and the end of the pause, by source and name. The empty name stands for all names.
    wrong: BTreeMap<(IpAddr, String), (u32, Instant)>,
    /// The users that have logged in from a source.
    known: BTreeSet<(IpAddr, String)>,
}

impl Guesses {
    /// How long `source` must wait before its next password for `name` is checked.
    pub(crate) fn pause(&self, source: IpAddr, name: &str, now: Instant) -> Option<Duration> {
        let key = (source, name.to_string());
        let of_source =
            self.wrong.get(&(source, String::new())).filter(|_| !self.known.contains(&key));
        let until =
            self.wrong.get(&key).into_iter().chain(of_source).map(|(_, until)| *until).max()?;
        until.checked_duration_since(now).filter(|pause| !pause.is_zero())
    }

    /// A password was checked.
    pub(crate) fn note(&mut self, source: IpAddr, name: String, is_right: bool, now: Instant) {
        if is_right {
            let key = (source, name);
            self.wrong.remove(&key);
            if self.known.len() >= GUESSERS_MAX {
                self.known.pop_first();
            }
            self.known.insert(key);
            return;
        }
        // All users of this machine may come through one proxy.
        if !source.is_loopback() {
            self.note_wrong((source, String::new()), FREE_OF_SOURCE, now);
        }
        self.note_wrong((source, name), FREE_GUESSES, now);
    }

    /// Forgets who has logged in from where. An exception from the pause would show a stranger which names have an account.
    pub(crate) fn forget_users(&mut self) {
        self.known.clear();
    }

    fn note_wrong(&mut self, key: (IpAddr, String), free: u32, now: Instant) {
        if self.wrong.len() >= GUESSERS_MAX {
            self.wrong.retain(|_, (_, until)| now < *until);
        }
        if self.wrong.len() >= GUESSERS_MAX {
            self.wrong.pop_last();
        }
        let (count, until) = self.wrong.entry(key).or_insert((0, now));
        *count = if now < *until + GUESS_KEPT { count.saturating_add(1) } else { 1 };
        let doublings = count.checked_sub(free + 1);
        let pause = doublings.map(|count| Backoff::new(PAUSE_MIN, PAUSE_MAX).after(count));
        *until = now + pause.unwrap_or_default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::server::replicated_log::login::password::Proof;
    use crate::testing::start;

    fn address(last: u8) -> IpAddr {
        [10, 0, 0, last].into()
    }

    fn job(source: u8, conn: u64) -> HashJob {
        let (name, password) = ("name".to_string(), "p".into());
        let (conn, source) = (ConnId(conn), address(source));
        HashJob {
            conn,
            attempt: 1,
            source,
            name,
            password,
            new_password: None,
            verifier: None,
            proof: Proof::default(),
        }
    }

    fn order(queue: &mut LoginQueue) -> Vec<u64> {
        std::iter::from_fn(|| queue.pop().map(|job| job.conn.0)).collect()
    }

    #[test]
    fn each_address_and_in_it_each_account_has_its_turn_and_the_latest_is_first() {
        let mut queue = LoginQueue::default();
        for conn in 1..=4 {
            assert_eq!(queue.push("", job(1, conn)), (true, None));
        }
        queue.push("alice", job(1, 11));
        queue.push("bob", job(2, 21));
        queue.push("bob", job(2, 22));
        assert_eq!(order(&mut queue), [4, 22, 11, 21, 3, 2, 1]);
        assert_eq!((queue.len(), queue.0.lines().count()), (0, 0));
    }

    #[test]
    fn nobody_passes_others_by_coming_again_under_another_name_or_address() {
        for by_name in [true, false] {
            let mut queue = LoginQueue::default();
            let flood = |queue: &mut LoginQueue, n: u8| {
                let (source, name) =
                    if by_name { (1, format!("a{n:03}")) } else { (n, "a".into()) };
                queue.push(&name, job(source, u64::from(n)));
            };
            (2..10).for_each(|n| flood(&mut queue, n));
            queue.push("bob", job(if by_name { 1 } else { 200 }, 1000));
            let served = (10..100).position(|n| {
                flood(&mut queue, n);
                queue.pop().is_some_and(|job| job.conn == ConnId(1000))
            });
            assert_eq!(served, Some(8), "after those who waited already");
        }
    }

    #[test]
    fn who_waits_is_limited_and_the_busiest_address_makes_way() {
        let mut queue = LoginQueue::default();
        let taken = |queue: &mut LoginQueue, account: &str, source, count: usize| {
            (0..count as u64).filter(|n| queue.push(account, job(source, *n)).0).count()
        };
        assert_eq!(taken(&mut queue, "alice", 1, 100), OF_ACCOUNT_MAX);
        assert_eq!(taken(&mut queue, "alice", 2, 1), 1, "a stranger takes no room of the owner's");
        assert_eq!(taken(&mut queue, "", 1, 5000), OF_SOURCE_MAX - OF_ACCOUNT_MAX);
        assert_eq!(taken(&mut queue, "", 3, 5000), OF_SOURCE_MAX - 1, "none of them has more");
        assert_eq!(queue.len(), WAITING_MAX, "it is full");
        let (is_taken, displaced) = queue.push("bob", job(4, 7));
        assert!(is_taken && displaced.is_some() && queue.len() == WAITING_MAX);
        queue.forget(address(4), ConnId(7));
        assert!(queue.len() == WAITING_MAX - 1 && queue.0.get(&address(4)).is_none());
        assert_eq!(order(&mut queue).len(), WAITING_MAX - 1);
    }

    #[test]
    fn pauses_grow_for_who_guesses_and_for_nobody_else() {
        let (mut guesses, mut now) = (Guesses::default(), start());
        let mut pauses = Vec::new();
        for _ in 0..12 {
            guesses.note(address(1), "alice".into(), false, now);
            let pause = guesses.pause(address(1), "alice", now).unwrap_or_default();
            pauses.push(pause.as_secs());
            now += pause;
        }
        assert_eq!(pauses, [0, 0, 0, 1, 2, 4, 8, 16, 32, 60, 60, 60]);
        assert_eq!(guesses.pause(address(1), "alice", now), None, "over");
        guesses.note(address(1), "alice".into(), false, now);
        assert!(guesses.pause(address(1), "alice", now).is_some());
        assert_eq!(guesses.pause(address(2), "alice", now), None, "the owner, from elsewhere");
        assert_eq!(guesses.pause(address(1), "bob", now), None);
        guesses.note(address(1), "alice".into(), true, now);
        assert_eq!(guesses.pause(address(1), "alice", now), None, "it was right");
    }

    #[test]
    fn guessers_are_forgotten_when_they_are_many() {
        let (mut guesses, now) = (Guesses::default(), start());
        for n in 0..2 * GUESSERS_MAX {
            guesses.note(address(1), n.to_string(), false, now);
        }
        assert!(guesses.wrong.len() <= GUESSERS_MAX);
    }

    #[test]
    fn who_tries_many_names_has_to_pause_and_users_who_logged_in_there_before_do_not() {
        let (mut guesses, now) = (Guesses::default(), start());
        guesses.note(address(1), "alice".into(), true, now);
        for n in 0..=FREE_OF_SOURCE {
            assert_eq!(guesses.pause(address(1), "bob", now), None, "{n} wrong names");
            guesses.note(address(1), format!("name{n}"), false, now);
        }
        assert_eq!(guesses.pause(address(1), "bob", now), Some(PAUSE_MIN));
        assert_eq!(guesses.pause(address(1), "alice", now), None);
        assert_eq!(guesses.pause(address(2), "bob", now), None);
    }
}
