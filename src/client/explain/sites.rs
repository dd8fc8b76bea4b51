//! Findings about the other sites of the chat.

use super::{Condition, NamedFinding};
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::sites::{LinkState, LinkStatus, Standing};

/// A link whose lag is longer than this needs attention, in milliseconds.
const LAG_MS_MAX: u64 = 10_000;

pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let best = said.iter().max_by_key(|it| it.leader.as_ref() == Some(&it.node));
    let Some(sites) = best.and_then(|it| it.operation.sites.as_ref()) else { return Vec::new() };
    let standing = format!("The site {}: {}.", sites.name, sites.standing.meaning());
    let links = sites.links.iter().filter_map(|link| of_link(link, link.site == sites.first));
    match sites.standing {
        Standing::Linked => links.collect(),
        Standing::CatchingUp => {
            links.chain([Condition::SiteCatchesUp.note(standing, "This ends by itself.")]).collect()
        }
        Standing::Restored => {
            vec![Condition::SiteRestored.trouble(
                standing,
                "First stop the other cluster with this site's name, if it still runs. Then run: roundtable site resume",
            )]
        }
        Standing::Removed => vec![Condition::SiteRemoved.trouble(
            standing,
            "Stop its servers. If it was given up with --lost, first export what only it has.",
        )],
    }
}

fn of_link(
    LinkStatus { site, state, lag_ms, behind, outbox, through, .. }: &LinkStatus,
    is_first: bool,
) -> Option<NamedFinding> {
    let (seconds, names) =
        (lag_ms / 1000, if is_first { " No account or room can be made." } else { "" });
    Some(match state {
        LinkState::Idle => return None,
        LinkState::Down => Condition::SiteUnreachable.trouble(
            format!(
                "The site {site} has been unreachable for {seconds} s, with {outbox} in the outbox. Messages to its rooms wait.{names} \
                 Deletions and withdrawn rights reach it when it returns."
            ),
            format!(
                "Check its servers and the network. If both sites have new addresses, name one of its servers: roundtable site resume --to HOST:PORT. Only if its disks and its backups are lost: roundtable site remove {site} --lost"
            ),
        ),
        _ if let Some(third) = through => Condition::SiteLinkIndirect.trouble(
            format!(
                "The line to the site {site} is broken. Messages go through the site {third}, and files may wait."
            ),
            "Check the network between the two sites.",
        ),
        _ if *lag_ms > LAG_MS_MAX => Condition::SiteLags.note(
            format!(
                "The link to the site {site} lags by {seconds} s, with {behind} to copy and {outbox} in the outbox."
            ),
            "That is usual during a first copy, or for a large file. Otherwise check the network.",
        ),
        _ => Condition::SiteLinked.fine(format!(
            "The link to the site {site} is {state}, with a lag of {lag_ms} ms."
        )),
    })
}
