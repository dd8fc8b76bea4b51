//! How users get in: with TLS if the cluster has a key, and with a password.

use std::sync::LazyLock;
use std::time::Duration;

use crate::local_cluster::LocalCluster;
use crate::sim::checker::Violation;
use crate::sim::history::{Act, History};
use roundtable::client::ClientSettings;
use roundtable::domain::SecretText;
use roundtable::error::StartError;
use roundtable::network::tls::{Authority, ClientTls, Trust};
use roundtable::protocol::content::{AccountContent, NewLogin, Role};
use roundtable::server::Design;
use roundtable::server::replicated_log::login::password::{HashMemory, Random, verifier_of};

/// The password of all accounts.
const PASSWORD: &str = "not a secret";
/// Its hash, which is slow to compute.
static VERIFIER: LazyLock<String> =
    LazyLock::new(|| verifier_of(PASSWORD, &Random::default(), &mut HashMemory::default()));
/// How long the cluster may take to create an account. It may have to elect a leader first.
const ACCOUNT_LIMIT: Duration = Duration::from_secs(40);

/// The flags with which servers of `design` refuse guests, if they can.
pub(super) fn flags(design: Design, has_key: bool) -> Vec<String> {
    if design == Design::Ring && !has_key { Vec::new() } else { vec!["--guests=no".into()] }
}

/// Creates the account of `user` at the server `place`, if `design` has accounts. Returns the settings of the user's client.
pub(super) fn admit(
    cluster: &mut LocalCluster,
    design: Design,
    user: &str,
    place: usize,
) -> Result<ClientSettings, StartError> {
    let failed = |why: String| StartError::Other(format!("cannot admit {user}: {why}"));
    let mut settings = ClientSettings::new(user);
    settings.cluster = cluster.name().into();
    let tls = |key| ClientTls::new(Trust::Cluster(Authority::new(key)?.fingerprint()));
    settings.tls = cluster.key().map(tls).transpose().map_err(|error| failed(error.to_string()))?;
    if design == Design::Ring {
        settings.password = cluster.key().map(|key| SecretText::new(key.shared_password()));
        return Ok(settings);
    }
    settings.password = Some(SecretText::new(PASSWORD));
    let login = NewLogin::Verifier(VERIFIER.clone().into());
    let name = user.parse().map_err(|_| failed("this is not a name".into()))?;
    let add = AccountContent::Add { name, role: Role::Member, login };
    let mut why = String::new();
    // The same request may be repeated: it succeeds if the account exists with this password.
    let added = cluster.wait_until(ACCOUNT_LIMIT, |cluster| {
        cluster.servers()[place].ask_accounts(&add).map_err(|error| why = error.to_string()).ok()
    });
    added.map(|_| settings).ok_or_else(|| failed(why))
}

/// Checks that no session was ended because of its login. No password changes during a run.
pub(super) fn check_logins(history: &History) -> Result<(), Violation> {
    for session in history.sessions.iter().chain(&history.readers) {
        for (_, act) in &session.acts {
            if let Act::Ended { reason } = act
                && reason.contains("password")
            {
                let detail = format!("the login of {} ended: {reason}", session.user);
                return Err(Violation::new("logged out", detail, &[]));
            }
        }
    }
    Ok(())
}
