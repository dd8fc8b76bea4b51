//! Finds servers, by `--connect`, in this machine's installation or by discovery, and connects a client.

use std::fmt::Display;
use std::io::{self, IsTerminal};
use std::ops::ControlFlow;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crossbeam_channel::unbounded;
use parking_lot::Mutex;

use super::args::{ClientOptions, ConnectArgs};
use super::output::say;
use super::window::NOTICES;
use super::{complain, password, warn};
use crate::client::address_login::user_of_address;
use crate::client::discovery::discover;
pub(super) use crate::client::servers::Servers;
pub(super) use crate::client::status_query::NO_ROOM;
use crate::client::{ChatClient, ClientSettings, Operator, fetch_status_of_room};
use crate::config;
use crate::domain::ClusterName;
use crate::domain::SecretText;
use crate::domain::email::Email;
use crate::domain::input::name::{is_converted, readable};
use crate::error::StartError;
use crate::network::UDPHandler;
use crate::protocol::content::{ClusterStatus, Release};
use crate::system::threads::Threads;

/// Why a client does not send its password to a server that it found by discovery.
const NAMED_ONLY: &str = "a password is sent only to a server that you name";

/// How long a command waits to learn the servers' version.
const VERSION_WAIT: Duration = Duration::from_secs(2);

/// Options that name no server or no key, with their completion from the installation. A command looks for its servers several
/// times, and must get the same ones.
static INSTALLED: Mutex<Option<(ConnectArgs, ConnectArgs)>> = Mutex::new(None);

/// `args` with the addresses and the key of this machine's installation, if [`Servers::locate`] has used that.
pub(super) fn installed(args: &ConnectArgs) -> Option<ConnectArgs> {
    let (typed, completed) = INSTALLED.lock().clone()?;
    (typed == *args).then_some(completed)
}

/// The key that was given, or else that of the installation which the command uses.
pub(super) fn operator_key(args: &ConnectArgs) -> Result<Option<crate::domain::Key>, StartError> {
    match args.key()? {
        None if Servers::locate(args).is_ok() => installed(args).as_ref().unwrap_or(args).key(),
        given => Ok(given),
    }
}

/// Warns if all live servers run a later release than this command.
pub(super) fn warn_if_older(status: &ClusterStatus) {
    let own = env!("CARGO_PKG_VERSION");
    if let Some(servers) = &status.operation.oldest_version
        && Release::of(servers) > Release::of(own)
    {
        warn(&format!(
            "this command has version {own}, and the servers run {servers}; upgrade roundtable on this computer"
        ));
    }
}

impl Servers {
    /// [`locate`](Self::locate) for an operator's command. The first call also compares the versions.
    pub(super) fn find(args: &ConnectArgs) -> Result<Self, StartError> {
        static IS_COMPARED: AtomicBool = AtomicBool::new(false);
        let servers = Self::locate(args)?;
        if !IS_COMPARED.swap(true, Ordering::Relaxed) {
            servers.fastest_status().inspect(warn_if_older);
        }
        Ok(servers)
    }

    /// Asks all servers at once, so that a dead one does not delay the command.
    fn fastest_status(&self) -> Option<ClusterStatus> {
        let (threads, (sender, statuses)) = (Threads::new("version"), unbounded());
        for address in &self.addresses {
            let (address, tls, sender) = (address.clone(), self.tls.clone(), sender.clone());
            // Without a thread, only the warning is missing.
            let _ = threads.spawn("asks", move || {
                if let Ok(status) = fetch_status_of_room(&address, NO_ROOM, tls.as_ref()) {
                    let _ = sender.send(status);
                }
            });
        }
        drop(sender);
        statuses.recv_timeout(VERSION_WAIT).ok()
    }

    /// The servers from `--connect`, or else those of this machine's installation, or else of discovery.
    /// With a key, they must prove that they have it, too.
    pub(super) fn locate(args: &ConnectArgs) -> Result<Self, StartError> {
        if installed(args).is_none()
            && let Some(completed) = super::setup::with_named_installation(args)?
        {
            *INSTALLED.lock() = Some((args.clone(), completed));
        }
        let args = &installed(args).unwrap_or_else(|| args.clone());
        let (mut addresses, tls) = (args.addresses()?, args.tls()?);
        if !addresses.is_empty() {
            return Ok(Self { addresses, tls });
        }
        let no_installation = match super::setup::with_installation(args) {
            Ok(completed) => {
                *INSTALLED.lock() = Some((args.clone(), completed.clone()));
                return Self::locate(&completed);
            }
            // This user may not read it, and has not said that another chat is meant.
            Err(error @ StartError::Data { .. }) => return Err(error),
            Err(error) => error,
        };
        if tls.is_some() && !may_log_in(args)? {
            // Any host may answer, with a public certificate for its own name.
            return Err(StartError::Usage(
                "--tls public needs the name of a server: --connect HOST:PORT".into(),
            ));
        }
        let no_socket = |error| StartError::Other(format!("cannot open a UDP socket: {error}"));
        let udp = UDPHandler::bind(0).map_err(no_socket)?;
        let (key, port) = (args.key()?, args.discovery_port);
        discover(&udp, &args.cluster, key.as_ref(), port, |servers| {
            addresses = servers.iter().map(|server| server.address.to_string()).collect();
            if addresses.is_empty() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        if addresses.is_empty() {
            return Err(StartError::Other(format!(
                "no server of the cluster {:?} answers on UDP port {port}; start one, or name one with --connect HOST:PORT. On this machine, {no_installation}",
                args.cluster.as_str()
            )));
        }
        Ok(Self { addresses, tls })
    }
}

/// The operator of one command. With `--cluster`, it changes no other cluster that has the same key.
pub(super) fn operator(args: &ConnectArgs) -> Operator {
    Operator::of(named_cluster(args))
}

/// The cluster in `--cluster`, unless that is the default.
pub(super) fn named_cluster(args: &ConnectArgs) -> Option<ClusterName> {
    Some(args.cluster.clone()).filter(|name| name.as_str() != config::CLUSTER)
}

/// The message for `error`, with which a command of `operator` ends. `list` is the command that shows what has changed.
pub(super) fn failure(error: &impl Display, operator: &Operator, list: &str) -> StartError {
    StartError::Other(if operator.is_in_doubt() {
        format!("{error}; the change may have been made: see roundtable {list} in half a minute")
    } else {
        error.to_string()
    })
}

/// Whether credentials may be sent to the servers that [`Servers::find`] returns: any host can reply to discovery, but only those of the
/// cluster have its key or fingerprint. A guest needs no address, since the secret of a new session is worthless elsewhere.
fn may_log_in(args: &ConnectArgs) -> Result<bool, StartError> {
    let is_pinned = args.tls.is_some_and(|trust| trust.is_of_cluster());
    Ok(is_pinned
        || installed(args).is_some()
        || !args.addresses()?.is_empty()
        || args.key()?.is_some())
}

/// A connected client that has not joined a room yet. At a terminal it asks the user for a password if one is needed.
pub(super) fn client(args: &ClientOptions, is_terminal: bool) -> Result<ChatClient, StartError> {
    let connected = |password, new_password| connected(args, password, new_password, is_terminal);
    let mut given = password::given(args.password_file.as_deref())?;
    if args.change_password {
        if !is_terminal {
            return Err(StartError::Usage("--change-password needs a terminal".into()));
        }
        let old = given.map_or_else(|| password::asked(&args.name), Ok)?;
        let new = Some(SecretText::new(password::chosen(&args.name, None)?));
        return connected(Some(old), new).inspect(|_| say!("* your password is changed"));
    }
    let typed = args.typed_name.trim();
    let shown_name = if is_converted(typed, &args.name) { typed } else { &args.name };
    let may_ask = given.is_none() && io::stdin().is_terminal();
    let answer = match connected(given.clone(), None) {
        Err(StartError::PasswordNeeded(reason)) if !may_log_in(&args.connect)? => {
            Err(StartError::Other(format!("{reason}; {NAMED_ONLY}: add --connect HOST:PORT")))
        }
        Err(StartError::PasswordNeeded(reason)) if may_ask => {
            complain(&reason);
            given = Some(password::asked(shown_name)?);
            connected(given.clone(), None)
        }
        other => other,
    };
    match answer {
        // The password was an invitation.
        Err(StartError::NewPasswordNeeded(reason)) if io::stdin().is_terminal() => {
            complain(&reason);
            let chosen = password::chosen(&args.name, None)?;
            connected(given, Some(SecretText::new(chosen)))
        }
        other => other,
    }
}

fn connected(
    args: &ClientOptions,
    password: Option<SecretText>,
    new_password: Option<SecretText>,
    is_terminal: bool,
) -> Result<ChatClient, StartError> {
    let servers = Servers::locate(&args.connect)?;
    if password.is_some() && !may_log_in(&args.connect)? {
        let found = servers.addresses.join(",");
        let problem = format!("{NAMED_ONLY}: if you trust {found}, add --connect {found}");
        return Err(StartError::Usage(problem));
    }
    let by_address = match (Email::parse(&args.typed_name), &password) {
        (Ok(email), Some(password)) => {
            servers.ask(|server, tls| user_of_address(server, tls, &email, password))?
        }
        _ => None,
    };
    let Servers { addresses, tls } = servers;
    let settings = ClientSettings {
        username: by_address.unwrap_or_else(|| args.name.to_string()),
        cluster: args.connect.cluster.to_string(),
        frame_bytes_max: args.frame_bytes_max,
        password: password.clone(),
        new_password: new_password.clone(),
        tls,
        insecure: args.insecure,
    };
    let client = ChatClient::open(settings, args.outbox.as_deref())?;
    if is_terminal {
        client.subscribe(&NOTICES);
    }
    match (client.start_any(&addresses), with_proposed_name(args)) {
        (Err(_), Some(args)) if client.had_wrong_password() => {
            drop(client);
            connected(&args, password, new_password, is_terminal)
        }
        (started, _) => started.map(|()| client),
    }
}

/// If `--name` is a real name: `args` with the user name that the page proposes for it. Its first meaning is a name of version 0.1.
fn with_proposed_name(args: &ClientOptions) -> Option<ClientOptions> {
    let typed = &args.typed_name;
    (is_converted(typed, &args.name) && Email::parse(typed).is_err()).then(|| {
        let name = readable(&[typed]);
        ClientOptions { typed_name: name.to_string(), name, ..args.clone() }
    })
}

/// Joins the rooms that the messages of the outbox still wait for.
pub(super) fn join_restored_rooms(client: &ChatClient) {
    for room in client.restored_rooms() {
        client.join_room_with_history(&room, Some(0));
    }
}
