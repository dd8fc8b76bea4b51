//! `roundtable member`: lists the members of the cluster, and adds or removes a server.
//!
//! A change is requested once. Then the command polls the list of members until the change is done. It waits while the
//! reason is temporary, such as an election or another change that is not committed.

#![expect(clippy::disallowed_methods, reason = "the shell reads the clock: waiting has a deadline")]

use std::fmt::Write as _;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::args::{Format, MemberArgs, MemberCommand};
use super::connect::{Servers, failure, operator};
use super::output::{json_line, show};
use super::render::columns;
use super::status::names;
use super::{Outcome, complain, warn};
use crate::client::{Operator, QueryError, fetch_status};
use crate::domain::NodeId;
use crate::domain::visible::visible_lines;
use crate::error::StartError;
use crate::protocol::Cause;
use crate::protocol::content::{MemberContent, MemberList, MemberRole, MemberStatus};

/// How often the command polls.
const LOOK: Duration = Duration::from_millis(200);

/// How long `add` waits for a server that may be starting.
const START_TIME: Duration = Duration::from_secs(8);

/// Executes `command`.
pub fn run(command: MemberCommand, args: &MemberArgs) -> Result<Outcome, StartError> {
    let request = match command {
        MemberCommand::Add { id, address } => MemberContent::Add { id, address },
        MemberCommand::Remove { id } => MemberContent::Remove { id },
        MemberCommand::List => MemberContent::List,
    };
    let mut servers = Servers::find(&args.connect)?;
    let deadline = Instant::now() + Duration::from_millis(args.wait_ms);
    let mut waiting = Waiting { deadline, told: String::new() };
    let started_by = deadline.min(Instant::now() + START_TIME);
    let mut operator = operator(&args.connect);
    if let MemberContent::Remove { id } = &request {
        while let Some(member) = needs_files_of(id, &mut servers, &mut operator) {
            waiting
                .wait_for(&format!("{id} stays a member until {member} has copied its files"))?;
        }
    }
    let mut list = loop {
        let waited = match ask(&mut servers, &mut operator, &request) {
            Ok(list) => break list,
            Err(QueryError::Refused(refusal)) if refusal.retryable => {
                waiting.wait_for(&refusal.reason)
            }
            Err(QueryError::Refused(refusal))
                if refusal.cause == Cause::NotConnected && Instant::now() < started_by =>
            {
                sleep(LOOK);
                Ok(())
            }
            Err(error) => Err(error.into()),
        };
        waited.map_err(|error| failure(&error, &operator, "member list"))?;
    };
    while args.wait_ms > 0 && !is_done(&request, &list) {
        waiting.wait_for(&awaited(&request, &list))?;
        // If no server answers at the moment, the next one may.
        list = ask(&mut servers, &mut operator, &MemberContent::List).unwrap_or(list);
    }
    print(&request, &list, args.format);
    if let MemberContent::Remove { id } = &request {
        warn_of_missing_files(id, &list, &servers);
    }
    Ok(Outcome::Done)
}

/// A member that lacks more files than the server `leaving`, and so may still get some from it. `None` if `leaving` does not answer.
fn needs_files_of(
    leaving: &NodeId,
    servers: &mut Servers,
    operator: &mut Operator,
) -> Option<NodeId> {
    let list = ask(servers, operator, &MemberContent::List).ok()?;
    let missing = |member: &MemberStatus| {
        let address = member.address.as_deref().filter(|_| member.connected)?;
        Some(fetch_status(address, "", servers.tls.as_ref()).ok()?.missing_files)
    };
    let of_leaving = missing(list.get(leaving)?)?;
    let mut others = list.members.iter().filter(|member| member.id != *leaving);
    others.find(|member| missing(member) > Some(of_leaving)).map(|member| member.id.clone())
}

/// A `removed` server that did not answer may have the last copy of a file that the members lack.
fn warn_of_missing_files(removed: &NodeId, list: &MemberList, servers: &Servers) {
    let members = list.members.iter().filter(|it| it.connected && it.id != *removed);
    let said = members
        .filter_map(|it| fetch_status(it.address.as_deref()?, "", servers.tls.as_ref()).ok());
    for status in said.filter(|status| status.missing_files > 0) {
        warn(&format!(
            "{} lacks files; keep {removed} running until roundtable explain no longer says so",
            status.node
        ));
    }
}

/// Asks for the members or a change, and learns further addresses: the server that was asked first may be the one to remove.
fn ask(
    servers: &mut Servers,
    operator: &mut Operator,
    request: &MemberContent,
) -> Result<MemberList, QueryError> {
    let list = servers.ask(|address, tls| operator.members(address, request, tls))?;
    for address in list.members.iter().filter_map(|member| member.address.as_deref()) {
        if !servers.addresses.iter().any(|known| known == address) {
            servers.addresses.push(address.into());
        }
    }
    Ok(list)
}

/// How long the command may still wait, and what it printed last.
struct Waiting {
    deadline: Instant,
    told: String,
}

impl Waiting {
    /// Waits briefly for `what`, which is printed once. Fails when the deadline has passed.
    fn wait_for(&mut self, what: &str) -> Result<(), StartError> {
        if Instant::now() >= self.deadline {
            return Err(StartError::Other(what.into()));
        }
        if self.told != what {
            complain(&format_args!("waiting: {what}"));
            self.told = what.into();
        }
        sleep(LOOK);
        Ok(())
    }
}

/// Whether the requested change is committed.
fn is_done(request: &MemberContent, list: &MemberList) -> bool {
    list.settled
        && match request {
            MemberContent::Add { id, .. } => {
                list.get(id).is_some_and(|member| member.role == MemberRole::Voter)
            }
            MemberContent::Remove { id } => list.get(id).is_none(),
            _ => true,
        }
}

/// What the command waits for. The text stays the same while the reason does, so that it is printed only once.
fn awaited(request: &MemberContent, list: &MemberList) -> String {
    match request {
        MemberContent::Add { id, .. } => match list.get(id) {
            Some(member) if !member.connected => format!(
                "{id} is a learner, but not connected; restart it, or remove it: member remove {id}"
            ),
            _ => format!("{id} is a learner; it becomes a voter when it has caught up"),
        },
        _ => "the change is not committed yet; member list shows when it is".into(),
    }
}

fn print(request: &MemberContent, list: &MemberList, format: Format) {
    let text = match (format, request) {
        (Format::Json, _) => json_line(list),
        (Format::Text, MemberContent::Add { id, .. }) if is_done(request, list) => {
            format!("{id} is a voter; the voters are {}\n", names(&voters(list)))
        }
        (Format::Text, MemberContent::Remove { id }) if is_done(request, list) => {
            format!("{id} is no longer a member; the voters are {}\n", names(&voters(list)))
        }
        (Format::Text, _) => table(list),
    };
    // Escaped, because the ids of servers come from another server.
    show!("{}", visible_lines(&text));
}

fn voters(list: &MemberList) -> Vec<NodeId> {
    let votes = |role| matches!(role, MemberRole::Voter | MemberRole::Wiped);
    let voters = list.members.iter().filter(|member| votes(member.role));
    voters.map(|member| member.id.clone()).collect()
}

/// The members as a table, with notes on anything unusual.
pub fn table(list: &MemberList) -> String {
    let mut rows = vec![["MEMBER", "ADDRESS", "ROLE", "CONNECTED", "BEHIND"].map(String::from)];
    for member in &list.members {
        let is_leader = list.leader.as_ref() == Some(&member.id);
        let leads = if is_leader { ", leader" } else { "" };
        rows.push([
            member.id.to_string(),
            member.address.as_deref().unwrap_or("-").into(),
            format!("{}{leads}", member.role),
            if member.connected { "yes" } else { "no" }.into(),
            member.behind.map_or_else(|| "-".into(), |entries| entries.to_string()),
        ]);
    }
    let mut text = columns(&rows);
    if !list.settled {
        text.push_str("The latest change is not committed yet.\n");
    }
    if list.leader.is_none() {
        let _ = writeln!(text, "No leader is known: this is the list of {}.", list.node);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::content::MemberStatus;

    fn list(roles: &[(&str, MemberRole)]) -> MemberList {
        let member = |(id, role): &(&str, MemberRole)| MemberStatus {
            id: (*id).into(),
            address: Some(format!("127.0.0.1:700{}", &id[1..]).into()),
            role: *role,
            connected: true,
            behind: Some(0),
        };
        MemberList {
            node: "n1".into(),
            leader: Some("n1".into()),
            term: 2,
            settled: true,
            members: roles.iter().map(member).collect(),
        }
    }

    #[test]
    fn members_are_an_aligned_table() {
        let mut list = list(&[("n1", MemberRole::Voter), ("n2", MemberRole::Wiped)]);
        list.members.push(MemberStatus {
            id: "n10".into(),
            address: None,
            role: MemberRole::Joining,
            connected: false,
            behind: None,
        });
        list.members[1].behind = Some(12_000);
        list.settled = false;
        let expected = "\
MEMBER  ADDRESS         ROLE                    CONNECTED  BEHIND
n1      127.0.0.1:7001  voter, leader           yes        0
n2      127.0.0.1:7002  wiped                   yes        12000
n10     -               learner, becomes voter  no         -
The latest change is not committed yet.
";
        assert_eq!(table(&list), expected);
        (list.leader, list.settled) = (None, true);
        assert!(table(&list).ends_with("\nNo leader is known: this is the list of n1.\n"));
    }

    #[test]
    fn a_change_is_done_when_it_is_committed() {
        let add = MemberContent::Add { id: "n4".into(), address: None };
        let remove = MemberContent::Remove { id: "n4".into() };
        let table = [
            (None, false, true),
            (Some(MemberRole::Learner), false, false),
            (Some(MemberRole::Joining), false, false),
            (Some(MemberRole::Voter), true, false),
            (Some(MemberRole::Wiped), false, false),
        ];
        for (role, added, removed) in table {
            let others = [("n1", MemberRole::Voter)];
            let n4 = role.map(|role| ("n4", role));
            let list = list(&others.into_iter().chain(n4).collect::<Vec<_>>());
            assert_eq!(
                (is_done(&add, &list), is_done(&remove, &list)),
                (added, removed),
                "{role:?}"
            );
            let open = MemberList { settled: false, ..list };
            assert!(!is_done(&add, &open) && !is_done(&remove, &open), "{role:?}");
        }
    }
}
