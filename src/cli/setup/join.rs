//! `roundtable join`: redeems a token for the key and the settings, and makes this machine's server a voter.

use clap::Args;

use super::{Installation, MachineArgs, changes, places, reach, site, superseded, trust, voters};
use super::{conclude, patiently, settle, start};
use crate::cli::Outcome;
use crate::cli::connect::Servers;
use crate::cli::join_token::{JoinToken, no_tls, random_token};
use crate::cli::output::say;
use crate::client::fetch_status;
use crate::domain::ids::Name;
use crate::domain::input::name;
use crate::domain::{ClusterId, Key, NodeId};
use crate::error::StartError;
use crate::network::tls::ClientTls;
use crate::protocol::content::enrolment::Shared;
use crate::protocol::content::{ClusterStatus, Liveness, ServerStatus};
use crate::storage::verify;

/// The options of `roundtable join`.
#[derive(Args, Clone, Debug)]
pub(crate) struct JoinArgs {
    /// The join token that `roundtable init` or `roundtable invite --server` has printed
    #[arg(env = "ROUNDTABLE_JOIN_TOKEN", hide_env_values = true)]
    pub(super) token: String,
    /// Do not ask before a data folder from before a restore or a recovery is put aside
    #[arg(long, short)]
    pub(super) yes: bool,
    #[command(flatten)]
    pub(super) options: JoinOptions,
    #[command(flatten)]
    pub(super) machine: MachineArgs,
}

// What a machine joins as. A doc comment would become the description of each command.
#[derive(Args, Clone, Debug)]
pub(super) struct JoinOptions {
    /// Begin a new site of the chat with this name, instead of joining the token's cluster
    #[arg(long, value_name = "NAME", value_parser = name::new_user)]
    pub(super) site: Option<Name>,
    /// Replace the dead server with this id, and remove it from the cluster
    #[arg(long, value_name = "ID", value_parser = name::server::<NodeId>, conflicts_with = "site")]
    pub(super) replace: Option<NodeId>,
}

pub(in crate::cli) fn join(args: &JoinArgs) -> Result<Outcome, StartError> {
    let token: JoinToken = args.token.parse().map_err(|it: &str| StartError::Usage(it.into()))?;
    let mut install = Installation::for_setup(&args.machine)?;
    let (known, others) = (install.key()?, token.servers()?);
    if known.as_ref().is_some_and(|key| !token.is_of(key)) {
        return Err(install.of_another_chat());
    }
    let status = others.ask(|address, tls| fetch_status(address, "", tls))?;
    if let Some(name) = &args.options.site {
        site::check(name, &status, install.is_new())?;
    }
    // Under `run`, nobody could answer.
    let may_ask = args.options.site.is_none() && install.foreground.is_none();
    let acme = status.operation.acme.as_ref().filter(|_| args.options.site.is_none());
    let machine = args.machine.under(acme.map(|it| &*it.domain), &install);
    // All that can be checked without the key comes before the token is used up.
    let known = known.filter(|_| !install.is_new());
    if let Some(key) = known.as_ref().filter(|_| install.has_data() && may_ask) {
        superseded::put_aside(&mut install, key, &status, args.yes)?;
    }
    if known.is_none() {
        machine.describe(&mut install)?;
        install.check()?;
    } else if !install.has_data() {
        machine.correct(&mut install)?;
    }
    let id = install.id()?;
    // A machine with the id of the dead one takes its place anyway.
    let replaced = args.options.replace.as_ref().filter(|old| **old != id);
    if let Some(old) = replaced {
        voters::may_replace(&others, old, known.is_some())?;
    }
    let runs = |it: &ServerStatus| it.id == id && it.state != Liveness::Dead;
    if args.options.site.is_none()
        && (known.is_none() || install.changes("id"))
        && status.servers.iter().any(runs)
    {
        let problem = format!("a server with the id {id} runs already; choose another --id");
        return Err(StartError::Usage(problem));
    }
    let key = if let Some(key) = known {
        key
    } else {
        let attempt = random_token()?;
        let (key, shared) = patiently(|| token.redeem(&others, &id, &attempt))?;
        install.adopt(if args.options.site.is_some() { site::settings(shared) } else { shared })?;
        key
    };
    changes::apply_to_machine(&mut install, &machine, Shared::new())?;
    if let Some(name) = &args.options.site {
        return site::begin(name, install, &key, (others, &status));
    }
    let others = Servers { tls: Some(ClientTls::with_key(&key).map_err(no_tls)?), ..others };
    enter(install, &key, (&others, &status), replaced)
}

/// Starts the server of `install`, and makes it a voter among the `others`, one of which has the `status`.
fn enter(
    mut install: Installation,
    key: &Key,
    (others, status): (&Servers, &ClusterStatus),
    replaced: Option<&NodeId>,
) -> Result<Outcome, StartError> {
    if install.has_data() {
        // Before the start: servers of the former chat would find each other, and take messages. The start reports any damage.
        let stored = verify::<()>(&install.data(), Some(key)).ok();
        must_be_of(&install, stored.and_then(|it| it.0.cluster_id), status)?;
    } else {
        let mut status = status.clone();
        status.servers.retain(|it| Some(&it.id) != replaced);
        install.set_peers(&status);
        // With the key, a repeat needs no new token.
        install.save(key)?;
        reach::check(&install, others, &status, reach::NOT_JOINED)?;
    }
    let authority = trust::fingerprint(others);
    if let Some(old) = replaced {
        voters::remove(others, old)?;
    }
    let own = start(&install, key)?;
    let running = patiently(|| own.ask(|address, tls| fetch_status(address, "", tls)))?;
    must_be_of(&install, running.cluster_id, status)?;
    voters::become_voter(others, &install.id()?)?;
    settle(&mut install, key, &own)?;
    install.summarise(|| {
        let trusted = trust::extend(&install, &own, status);
        trust::report_change(authority, &own);
        if voters::tell(&own)? < 3 {
            say!("Join a third machine. For a new token: roundtable invite --server");
        }
        let outcome = conclude(&install, &own);
        places::confirm(&install, &own).and(trusted).map(|()| outcome)
    })
}

/// Fails if the data of `install`, which has the id `own`, does not belong to `cluster`.
fn must_be_of(
    install: &Installation,
    own: Option<ClusterId>,
    cluster: &ClusterStatus,
) -> Result<(), StartError> {
    if own.zip(cluster.cluster_id).is_some_and(|(own, other)| own != other) {
        let problem = match cluster.operation.ancestry.trial_of().filter(|id| Some(*id) == own) {
            Some(original) => format!(
                "is from before a restore: it has the chat {original}, and the token is from a rehearsal of that chat; if the rehearsal is to replace it, stop this server, run roundtable backups take-over {original} at the rehearsal, and join again"
            ),
            None => "is from before a restore, or of a rehearsal; stop the server, move this folder away, and join again".into(),
        };
        return Err(StartError::Data { path: install.data(), problem, source: None });
    }
    Ok(())
}
