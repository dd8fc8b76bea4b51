//! Findings about the identity provider and `--passwords`.

use std::collections::BTreeMap;

use super::{Condition, NamedFinding, Weight, names};
use crate::protocol::content::ClusterStatus;

/// The last sign-ons that a server has refused, newest first.
pub(super) fn refusals(status: &ClusterStatus) -> impl Iterator<Item = NamedFinding> {
    status.sign_on.iter().flat_map(|it| it.refusals.iter().rev()).map(|it| {
        let kind = if it.is_jwt { "JWT" } else { "sign-on" };
        let which = if it.count == 1 {
            format!("a {kind}")
        } else {
            format!("{} {kind}s, the last", it.count)
        };
        let minutes = status.clock_ms.unwrap_or_default().saturating_sub(it.at_ms) / 60_000;
        let when = if minutes == 0 { "just now".into() } else { format!("{minutes} min ago") };
        let what = format!("{} refused {which} {when}: {}. {}", status.node, it.reason, it.found);
        NamedFinding {
            condition: Condition::SignOnRefused,
            weight: Weight::Note,
            what: what.trim_end().into(),
            remedy: None,
        }
    })
}

pub(super) fn findings(said: &[&ClusterStatus]) -> Vec<NamedFinding> {
    let mut problems = BTreeMap::<_, Vec<_>>::new();
    for status in said {
        if let Some(problem) = status.sign_on.as_ref().and_then(|it| it.problem.as_ref()) {
            problems.entry(problem).or_default().push(&status.node);
        }
    }
    let failing = problems.into_iter().map(|(problem, nodes)| {
        Condition::SignOnFailing.trouble(
            format!("Nobody can sign on at {}: {problem}.", names(nodes)),
            "Check the provider and that setting. People who are logged in can go on.",
        )
    });
    let rules = |it: &ClusterStatus| it.sign_on.clone().map(|it| (it.passwords, it.issuer));
    let differing = said.windows(2).find(|pair| rules(pair[0]) != rules(pair[1])).map(|pair| {
        Condition::SettingsDiffer.trouble(
            format!(
                "{} and {} differ in --passwords or --oidc-issuer.",
                pair[0].node, pair[1].node
            ),
            "A client can choose its server, so give all the same values: roundtable settings set passwords=VALUE oidc-issuer=URL",
        )
    });
    failing.chain(differing).collect()
}
