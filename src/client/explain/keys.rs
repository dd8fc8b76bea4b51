//! Findings about servers that run with another cluster key, as after a change of the key that a machine has missed. Such a server is not lost.

use super::{Condition, NamedFinding, ServerAnswer};
use crate::protocol::content::ClusterStatus;

const REMEDY: &str = "If the cluster key was changed, finish that on the machines that still have the old key: stop the server, run \
    roundtable key seal DATA --key-file NEW --old-key-file OLD, replace its cluster.key, and start it. If this computer has the wrong key, \
    give --key-file. If another chat runs at that address, stop it.";

/// The `verdict`, with a remedy that takes no server for lost that only has another key.
pub(super) fn instead_of_recovery(
    mut verdict: NamedFinding,
    answers: &[ServerAnswer],
) -> NamedFinding {
    use Condition::{NoMajority, NoServerAnswers, NotFounded};
    if matches!(verdict.condition, NoMajority | NoServerAnswers | NotFounded)
        && answers.iter().any(ServerAnswer::has_other_key)
    {
        verdict.remedy =
            Some(format!("Servers run, but with another key, so nothing is lost. {REMEDY}"));
    }
    verdict
}

pub(super) fn findings(answers: &[ServerAnswer], said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let finding = |ServerAnswer { address, .. }: &ServerAnswer| {
        let mut known = said.iter().flat_map(|status| &status.servers);
        let id = known.find(|server| *server.address == **address).map(|server| &server.id);
        let is_member = id.is_some()
            || said
                .iter()
                .flat_map(|status| &status.operation.unmet_members)
                .any(|unmet| **unmet == **address);
        let name =
            id.map_or_else(|| format!("The server at {address}"), |id| format!("{id} ({address})"));
        let what = format!(
            "{name} runs, but has another cluster key than {}.",
            super::names(said.iter().map(|status| &status.node))
        );
        if is_member {
            Condition::OtherKey.trouble(what, REMEDY)
        } else {
            Condition::OtherKey.note(what, REMEDY)
        }
    };
    answers.iter().filter(|answer| answer.has_other_key()).map(finding).collect()
}
