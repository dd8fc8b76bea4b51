//! Requests to several servers: in turn until one answers, or to all in parallel.

use std::collections::BTreeMap;
use std::io;
use std::time::{Duration, Instant};

use crossbeam_channel::unbounded;

use super::status_query::{QueryError, ask, fetch_status};
use crate::client::explain::{NoStatus, ServerAnswer, still_to_ask};
use crate::network::host_names::pass_over;
use crate::network::tls::{ClientTls, OtherCluster};
use crate::protocol::Request;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::settings::{SettingsAnswer, SettingsRequest};
use crate::system::threads::Threads;

/// How long all answers together may take. The limit for each server is shorter.
const ANSWERS_LIMIT: Duration = Duration::from_secs(10);
/// The pause before a request is repeated.
pub(crate) const ASK_EVERY: Duration = Duration::from_millis(50);
/// For how long a server may make no progress. An election takes less.
pub(crate) const PATIENCE: Duration = Duration::from_secs(15);

/// Servers of one cluster.
#[derive(Clone)]
pub(crate) struct Servers {
    pub(crate) addresses: Vec<String>,
    pub(crate) tls: Option<ClientTls>,
}

impl Servers {
    /// Asks the servers in turn, until one answers or refuses for good. If none does, the error is the first refusal.
    /// A name with several IP addresses counts as that many servers.
    pub(crate) fn ask<T>(
        &self,
        mut ask: impl FnMut(&str, Option<&ClientTls>) -> Result<T, QueryError>,
    ) -> Result<T, QueryError> {
        let (mut refused, mut failures) = (None, Vec::new());
        for address in &self.addresses {
            let mut tried = Vec::new();
            loop {
                match ask(address, self.tls.as_ref()) {
                    Err(QueryError::Refused(refusal)) if refusal.retryable => {
                        refused.get_or_insert(refusal);
                    }
                    Err(QueryError::Io(error)) => failures.push(format!("{address}: {error}")),
                    other => return other,
                }
                if !pass_over(address, &mut tried) {
                    break;
                }
            }
        }
        Err(refused.map_or_else(
            || io::Error::other(format!("no server answers ({})", failures.join("; "))).into(),
            QueryError::Refused,
        ))
    }

    /// The status of the first server that answers.
    pub(crate) fn status(&self) -> Result<ClusterStatus, QueryError> {
        self.ask(|address, tls| fetch_status(address, "", tls))
    }

    /// Asks the server number `at`, or else any, until it has an answer.
    #[expect(clippy::disallowed_methods, reason = "it waits for the servers")]
    pub(crate) fn ask_settings(
        &self,
        at: Option<usize>,
        request: &SettingsRequest,
    ) -> Result<SettingsAnswer, QueryError> {
        let question = Request::Settings(request.clone()).with_id("settings");
        let mut heard = Instant::now();
        loop {
            let answer = match at {
                Some(at) => ask(&self.addresses[at], &question, self.tls.as_ref()),
                None => self.ask(|address, tls| ask(address, &question, tls)),
            };
            match answer {
                Ok(SettingsAnswer::Working) => heard = Instant::now(),
                Err(QueryError::Refused(refusal)) if !refusal.retryable => {
                    return Err(QueryError::Refused(refusal));
                }
                Err(_) if heard.elapsed() < PATIENCE => {}
                done => return done,
            }
            std::thread::sleep(ASK_EVERY);
        }
    }
}

/// Asks the servers at `addresses`, and then the further servers that they name.
pub(crate) fn ask_everyone(addresses: Vec<String>, tls: Option<&ClientTls>) -> Vec<ServerAnswer> {
    let mut answers = ask_in_parallel(addresses, tls);
    let more = still_to_ask(&answers);
    answers.extend(ask_in_parallel(more, tls));
    answers
}

/// The members that no server in `answers` has met since its start, and that run with another key.
pub(crate) fn unmet_with_other_key(
    answers: &[ServerAnswer],
    tls: Option<&ClientTls>,
) -> Vec<ServerAnswer> {
    let said = answers.iter().filter_map(|answer| answer.status.as_ref().ok());
    let unmet = said.flat_map(|status| &status.operation.unmet_members).map(ToString::to_string);
    let unasked = unmet.filter(|address| answers.iter().all(|answer| answer.address != *address));
    let mut found = ask_in_parallel(unasked.collect(), tls);
    found.retain(ServerAnswer::has_other_key);
    found
}

fn ask_in_parallel(addresses: Vec<String>, tls: Option<&ClientTls>) -> Vec<ServerAnswer> {
    let threads = Threads::new("explain");
    let (tell, told) = unbounded();
    let mut answers = BTreeMap::new();
    for address in addresses {
        answers.insert(address.clone(), Err("it does not answer in time".into()));
        let (tell, tls) = (tell.clone(), tls.cloned());
        let body = move || {
            let status =
                fetch_status(&address, "", tls.as_ref()).map_err(|error| NoStatus {
                has_other_key: matches!(&error, QueryError::Io(cause) if OtherCluster::is_cause_of(cause)),
                reason: error.to_string(),
            });
            let _ = tell.send((address, status));
        };
        // A server for which the system has no thread counts as late.
        let _ = threads.spawn("asks", body);
    }
    drop(tell);
    while let Ok((address, status)) = told.recv_timeout(ANSWERS_LIMIT) {
        answers.insert(address, status);
    }
    answers.into_iter().map(|(address, status)| ServerAnswer { address, status }).collect()
}
