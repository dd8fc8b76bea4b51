//! What makes a crowd a company: a history, ten conversations for each person, and an operator who changes accounts during the run.

use std::net::SocketAddr;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, Sender, bounded};
use roundtable::domain::ids::Name;
use roundtable::network::tls::ClientTls;
use roundtable::protocol::content::{AccessChange, AccountContent, NewLogin, NewToken, Role};
use serde_json::{Value, json};

use super::page::user_of;
use super::{Crowd, WAIT_MAX};
use crate::bench::dialect::Dialect;
use crate::bench::dialect::web_socket::token_of;
use crate::bench::links::Links;
use crate::bench::team::{account_request, operate};
use crate::bench::watch::{Halt, Watch};
use crate::local_cluster::ServerProcess;

/// The time between two changes: the pace of an admin who invites a department.
const CHANGE_EVERY: Duration = Duration::from_secs(4);
/// The most messages of the history that wait for their acknowledgement.
const UNANSWERED_MAX: usize = 200;
/// The private room that gains and loses members.
const BOARD: &str = "board";

/// The thread that changes accounts.
pub(super) struct Operator {
    stop: Sender<()>,
    /// Returns how many changes were made, and why the others have failed.
    thread: JoinHandle<(usize, Vec<String>)>,
}

impl Operator {
    /// Ends the thread, and returns a note with its counts.
    pub(super) fn finish(self) -> String {
        drop(self.stop);
        let (made, failures) = self.thread.join().unwrap_or_default();
        format!(
            "The operator made {made} changes of accounts. Changes that failed: {failures:?}.\n"
        )
    }
}

impl Crowd {
    /// Each person writes some earlier messages.
    pub(super) fn write_history(&mut self, watch: &mut Watch) -> Result<(), Halt> {
        watch.begin("people write their history")?;
        let (mut next, limit) =
            (0, WAIT_MAX * self.pages.len().div_ceil(super::LOGINS_PER_WAIT) as u64);
        let is_written = self.run_until(limit, watch, |crowd, _| {
            while crowd.ledger.unanswered_history < UNANSWERED_MAX
                && let Some(page) = crowd.pages.get_mut(next)
            {
                page.write_history(&mut crowd.ledger);
                next += 1;
            }
            crowd.ledger.unanswered_history == 0
        })?;
        if !is_written {
            return Err(Halt::failed(format!(
                "the history is incomplete: {:?}",
                self.ledger.setbacks
            )));
        }
        self.settle(watch)
    }

    /// From now on an account changes every few seconds.
    pub(super) fn start_operator(&self) -> Result<Operator, Halt> {
        let key = self.cluster.key().ok_or_else(|| Halt::failed("the cluster has no key"))?;
        let (tls, people) = (ClientTls::with_key(key)?, self.pages.len());
        let servers: Vec<SocketAddr> =
            self.cluster.servers().iter().map(ServerProcess::address).collect();
        let (stop, stopped) = bounded(0);
        let work = move || {
            let (mut made, mut failures) = (0, Vec::new());
            for number in 0.. {
                let links = Links::speaking(Dialect::Json, Some(tls.clone())).map_err(Halt::from);
                let (server, requests) = (servers[number % servers.len()], change(number, people));
                match links.and_then(|mut links| operate(&mut links, server, &requests)) {
                    Err(Halt::Failed(error)) => failures.push(error.to_string()),
                    _ => made += 1,
                }
                if stopped.recv_timeout(CHANGE_EVERY) != Err(RecvTimeoutError::Timeout) {
                    break;
                }
            }
            (made, failures)
        };
        Ok(Operator {
            stop,
            thread: std::thread::Builder::new().name("operator".into()).spawn(work)?,
        })
    }
}

/// The requests for the change with this `number`. Each round of eight concerns one newcomer, and one of the `people`.
fn change(number: usize, people: usize) -> Vec<Value> {
    let round = number / 8;
    let name = |text: String| -> Name { text.parse().expect("the names follow the grammar") };
    let colleague = name(user_of(fastrand::Rng::with_seed(round as u64).usize(..people)));
    let newcomer = name(format!("new{round}"));
    let token = |purpose: &str, lasts_ms| NewToken {
        id: token_of(&format!("{purpose} {round}")).id(),
        lasts_ms,
    };
    let access = |change| AccountContent::Access { room: name(BOARD.into()), change };
    let contents = match number % 8 {
        0 => vec![AccountContent::Add {
            name: newcomer,
            role: Role::Member,
            login: NewLogin::Invitation(token("link", None)),
        }],
        1 => {
            let naming = json!({"user": colleague, "display_name": format!("Colleague {round}")});
            return vec![json!({"type": "PERSON", "content": naming})];
        }
        2 => vec![access(AccessChange::Private), access(AccessChange::Invite(colleague))],
        3 => [token("expiring", Some(2000)), token("phone", None)]
            .map(|token| AccountContent::Token { name: colleague.clone(), token })
            .into(),
        4 => vec![AccountContent::Revoke {
            name: colleague,
            token: Some(token("phone", None).id.to_string()),
        }],
        5 => vec![AccountContent::Disable { name: newcomer, disabled: true }],
        6 => vec![access(AccessChange::Exclude(colleague))],
        _ => vec![AccountContent::Role { name: colleague, role: Role::Moderator }],
    };
    contents.iter().map(account_request).collect()
}
