//! Runs `roundtable server`: from the settings to the end of the server.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crossbeam_channel::{Receiver, bounded};
use ipnet::IpNet;
use signal_hook::consts::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};

use super::on_signal;
use crate::config::outside::Started;
use crate::config::{ServerSettings, is_loopback, listed};
use crate::domain::{Address, RoomId};
use crate::error::StartError;
use crate::network::budget::Budget;
use crate::network::connection_manager::split_address;
use crate::network::listener::bind_listener;
use crate::network::tcp_connection::{ConnectionSettings, TlsSettings};
use crate::network::tls::{ClientTls, PublicCertificate, ServerTls};
use crate::network::tls::{PrivateCertificates, Site};
use crate::protocol::content::enrolment::Setting;
use crate::server::core::health_checks::HealthTiming;
use crate::server::server_node::recovery::LogOpening;
use crate::server::settings::{Admission, ClientLimits, NodeConfig, Timing, UNCOMMITTED_BYTES_MAX};
use crate::server::threads::ServerIo;
use crate::server::{Failover, ServerNode};
use crate::storage::refusers::Refusers;
use crate::storage::{DataFolder, LogOptions, Seal, discarded, original};
use crate::system::logging::{self, NodeLabel};
use crate::system::threads::Threads;
use crate::system::{limits, open_files};
use crate::trace::TraceFile;

/// Runs a server until ctrl-c, SIGTERM or SIGHUP. Returns why it could not start, or why it had to stop.
pub(super) fn run(config: ServerSettings) -> Result<(), StartError> {
    let label = NodeLabel::new(&config.id);
    logging::init(config.tuning.log, label.clone())?;
    for warning in &config.warnings {
        log::warn!("{warning}");
    }
    let rules = config.chat.rules();
    if rules.is_registration_open {
        log::warn!("--registration open: anyone who reaches this server can take a free name");
    }
    #[cfg(feature = "planted-faults")]
    if let Some(name) = &config.plant
        && !crate::server::planted::plant_everywhere(name)
    {
        return Err(StartError::Usage(format!("--plant {name:?} does not exist")));
    }
    let proxies = trusted_proxies(&config)?;
    let (outbound, mut shared) = (config.outbound.read()?, config.given.read()?);
    // The default depends on the design.
    shared.extend(rules.text("guests").map(|guests| ("guests".into(), Setting::Value(guests))));
    let started = Arc::new(Started::new(&config, &shared)?);
    if started.has_provider() && rules.takes_guests {
        log::warn!("--oidc-issuer with --guests yes: public rooms are open without a sign-on");
    }
    let room = open_files::raise_for_server(config.tuning.connections_max)?;
    let signals = Threads::new("signals");
    let stop = stop_on_signals(&signals)?;
    crate::network::http_client::stop_with(stop.clone());
    loop {
        let PreparedServer { mut node, outside, mut folder } =
            PreparedServer::new(&config, room, label.clone())?;
        let mut rules = rules.clone();
        rules.limits = node.core.config.limits;
        rules.install(&mut node.core);
        node.core.settings.outside = Some(started.clone());
        node.core.settings.outbound.clone_from(&outbound);
        node.core.cluster.original = original::read(&config.data());
        node.set_withdrawals(original::read_withdrawals(&config.data()).map_err(|error| {
            let problem = "cannot read withdrawals.json; restore again".into();
            StartError::Data { path: config.data(), problem, source: Some(error) }
        })?);
        node.core.settings.has_proxy = !proxies.is_empty();
        node.core.settings.shared.clone_from(&shared);
        match node.run_behind(outside, proxies.clone(), Some(&config.data()), &stop) {
            Err(StartError::OldCopy(reason)) => {
                log::error!(
                    "{reason}. This server keeps its data, and counts as wiped until it has caught up. To take \
                     the whole cluster back to a backup, use: roundtable restore"
                );
                folder.new_disk_id(false, &mut fastrand::Rng::new())?;
            }
            Err(StartError::Diverged(reason)) => {
                let (data, rng) = (config.data(), &mut fastrand::Rng::new());
                let aside = discarded::discard_log((&mut folder, &data), config.key.as_ref(), rng)?;
                log::error!(
                    "{reason}: this data folder was changed, or restored from a different copy. This server counts \
                     as wiped and fetches everything from the others; its old log is set aside in {}",
                    aside.display()
                );
            }
            ended => return ended,
        }
    }
}

/// A node with its I/O, ready to be started.
struct PreparedServer {
    node: ServerNode,
    outside: ServerIo,
    /// Keeps the data folder locked.
    folder: DataFolder,
}

impl PreparedServer {
    /// Binds the port, opens the data folder and recovers the log.
    #[expect(clippy::disallowed_methods, reason = "a start draws chance and reads the clock")]
    fn new(
        config: &ServerSettings,
        room: open_files::Connections,
        label: NodeLabel,
    ) -> Result<Self, StartError> {
        let (mut rng, tuning) = (fastrand::Rng::new(), &config.tuning);
        let listener = bind_listener(&config.listen)?;
        let irc_listener =
            config.listen_irc.map(|address| bind_listener(&address.to_string())).transpose()?;
        let port = listener.local_addr().map_or(config.listen_at.port(), |address| address.port());
        let design = config.design;
        let mut folder =
            DataFolder::open(&config.data(), &config.id, &config.cluster, design.name(), &mut rng)?;
        let address = config.advertised(port);
        log::info!(
            "{} of cluster {}, design {design}, at {address}, data in {}",
            folder.incarnation(),
            config.cluster,
            config.data().display()
        );
        let make_node = |folder: &DataFolder| {
            let mut node =
                ServerNode::new(node_config(config, folder, &address), std::time::Instant::now());
            node.time_sync.servers.clone_from(&config.ntp);
            node.time_sync.clock_error_ms = config.clock_error_ms;
            let health = HealthTiming {
                health_check_interval: Duration::from_millis(tuning.health_check_interval_ms),
                health_check_timeout: Duration::from_millis(tuning.health_check_timeout_ms),
            };
            node.failover = config.design.checks_health().then(|| Failover::new(health));
            node
        };
        let (segment_bytes, seal) =
            (tuning.segment_bytes, Seal::new(config.key.as_ref(), &config.id));
        let options = LogOptions { segment_bytes, seal, ..LogOptions::default() };
        let has_one_order = config.design.has_one_order();
        let can_repair = config.bootstrap_expect.unwrap_or(1 + config.peers.len()) > 1;
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let wall_ms = u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX);
        let how = LogOpening { options, repair: config.repair, can_repair, has_one_order, wall_ms };
        let (log, node) = how.open(&mut folder, &mut rng, make_node)?;
        let trace = config.trace.as_deref();
        let trace = trace.map(|path| TraceFile::open(path, tuning.trace_bytes_max)).transpose()?;
        let outside = ServerIo {
            listener,
            irc_listener,
            log,
            refusers: Refusers::in_folder(&config.data()),
            connections: connections(config, room, port)?,
            discovery_port: (!config.no_discovery).then_some(config.discovery_port),
            chosen_address: config.chosen_address(port),
            web_hosts: web_hosts(config, port),
            is_private: is_private(config),
            label,
            trace,
        };
        Ok(Self { node, outside, folder })
    }
}

/// What the algorithms of the server need to know.
fn node_config(config: &ServerSettings, folder: &DataFolder, address: &Address) -> NodeConfig {
    let (tuning, rules) = (&config.tuning, config.chat.rules());
    let mut timing = Timing::default();
    timing.detector.heartbeat_interval = Duration::from_millis(tuning.heartbeat_interval_ms);
    timing.detector.server_timeout = Duration::from_millis(tuning.server_timeout_ms);
    NodeConfig {
        server_id: config.id.clone(),
        incarnation: folder.incarnation().clone(),
        disk_id: folder.disk_id().into(),
        address: address.clone(),
        cluster: config.cluster.clone(),
        key: config.key.clone(),
        design: config.design,
        election: config.election.unwrap_or_default(),
        peers: config.peers.clone(),
        rooms: config.rooms.iter().map(RoomId::from).collect(),
        discovery: !config.no_discovery,
        admission: if rules.takes_guests { Admission::Everyone } else { Admission::Accounts },
        timing,
        bootstrap_expect: config.bootstrap_expect,
        recover: config.recover,
        ack: config.ack,
        compact_after: tuning.compact_after,
        retain: rules.retain,
        retain_rooms: rules.retain_rooms,
        erase_within: rules.erase_within,
        log_tail_bytes: tuning.log_tail_bytes,
        uncommitted_bytes_max: UNCOMMITTED_BYTES_MAX,
        limits: ClientLimits {
            history_memory_max: tuning.history_memory_max.unwrap_or_else(|| limits::memory() / 2),
            ..rules.limits
        },
        seed: fastrand::Rng::new().get_seed(),
    }
}

/// One address may have this many clients by default, however few the server takes: a school has one address.
const PER_ADDRESS_LEAST: usize = 1000;

/// The settings of the server's connections, of which there is `room` for some.
fn connections(
    config: &ServerSettings,
    room: open_files::Connections,
    port: u16,
) -> Result<ConnectionSettings, StartError> {
    let mut connections = ConnectionSettings::new(config.id.as_str());
    connections.frame_bytes_max = config.tuning.frame_bytes_max;
    connections.client_queue_bytes_max = config.tuning.client_queue_bytes;
    (connections.connections_max, connections.clients_max) = (room.most, room.clients);
    let per_address = (room.clients / 4).max(PER_ADDRESS_LEAST);
    connections.clients_per_address_max =
        config.tuning.connections_per_address.or(Some(per_address));
    connections.budget = Budget::new(config.tuning.buffer_bytes_max);
    connections.tls = tls(config, port)?;
    Ok(connections)
}

/// With a key the server accepts TLS, and uses it for the servers that it dials.
fn tls(config: &ServerSettings, port: u16) -> Result<TlsSettings, StartError> {
    let Some(key) = &config.key else { return Ok(TlsSettings::default()) };
    let failed = |error| StartError::Other(format!("cannot create a certificate: {error}"));
    let mut hosts = web_hosts(config, port);
    hosts.extend([config.advertised(port).to_string(), "localhost".into(), "127.0.0.1".into()]);
    let host = |name: &String| split_address(name).map_or(name.clone(), |(host, _)| host.into());
    let hosts: Vec<String> = hosts.iter().map(host).collect();
    let accepts = ServerTls::new(key, config.id.as_str(), &hosts, config.insecure);
    let mut accepts = accepts.map_err(failed)?;
    {
        // Not the machine's name or `--peers`: they differ between the servers, which must all offer the same authority.
        let mut hosts = config.web_host.clone();
        hosts.push(host(&config.advertised(port).to_string()));
        let private =
            PrivateCertificates::new(key, config.id.as_str(), &hosts, authority_ranges(config)?);
        accepts = accepts.with_private(private.map_err(failed)?);
    }
    if let (Some(chain), Some(private_key)) = (&config.tls_cert, &config.tls_key) {
        let unusable = |error| StartError::Usage(format!("--tls-cert and --tls-key: {error}"));
        let certificate = PublicCertificate::open(chain, private_key).map_err(unusable)?;
        accepts = accepts.with_public(certificate);
    }
    Ok(TlsSettings {
        accepts: Some(accepts.into()),
        dials: Some(ClientTls::with_key(key).map_err(failed)?),
    })
}

pub(super) fn authority_ranges(config: &ServerSettings) -> Result<Vec<Site>, StartError> {
    let parse = |text: &String| {
        Site::range(text).ok_or_else(|| StartError::Usage(format!(
            "--authority-for {text:?} is no domain or network, such as chat.example.org or 10.0.0.0/24"
        )))
    };
    listed(&config.authority_for).iter().map(parse).collect()
}

fn trusted_proxies(config: &ServerSettings) -> Result<Vec<IpNet>, StartError> {
    let parse = |text: &String| {
        let address = text.trim_matches(['[', ']']).parse::<IpAddr>();
        address.map(|ip| ip.to_canonical().into()).or_else(|_| text.parse()).map_err(|_| StartError::Usage(format!(
            "--trusted-proxy {text:?} is no address or network, such as 127.0.0.1 or 10.0.0.0/24"
        )))
    };
    listed(&config.trusted_proxy).iter().map(parse).collect()
}

/// How people name the servers in a browser: as they said, as in `--peers`, and as the machine calls itself.
fn web_hosts(config: &ServerSettings, port: u16) -> Vec<String> {
    let machine = rustix::system::uname().nodename().to_string_lossy().into_owned();
    let addresses = config.peers.iter().cloned().chain([format!("{machine}:{port}")]);
    // Anything can be the name of a machine.
    let addresses = addresses.filter(|address| address.parse::<Address>().is_ok());
    config.web_host.iter().cloned().chain(addresses).collect()
}

/// Whether only users of this machine can read what is said: the server listens on loopback, has no key, and no name in a browser by which a
/// proxy makes it public.
fn is_private(config: &ServerSettings) -> bool {
    config.listen_at.ip().is_loopback()
        && config.listen_irc.is_none_or(|address| address.ip().is_loopback())
        && config.key.is_none()
        && config.web_host.iter().all(|name| is_loopback(&format!("{name}:0")))
}

/// A channel that is disconnected on ctrl-c, SIGTERM or SIGHUP. A second ctrl-c or SIGTERM ends the process at once. A
/// second SIGHUP does not, since a terminal that closes often sends two.
fn stop_on_signals(threads: &Threads) -> Result<Receiver<()>, StartError> {
    let failed = |error| StartError::Other(format!("cannot listen for signals: {error}"));
    let again = Arc::new(AtomicBool::new(false));
    for signal in [SIGINT, SIGTERM] {
        let second = Arc::clone(&again);
        signal_hook::flag::register_conditional_shutdown(signal, 130, second).map_err(failed)?;
        signal_hook::flag::register(signal, Arc::clone(&again)).map_err(failed)?;
    }
    // Without a handler, SIGXFSZ would end the process when a file exceeds the size limit. With one, the write returns an error.
    signal_hook::flag::register(SIGXFSZ, Arc::default()).map_err(failed)?;
    let ends = [SIGINT, SIGTERM, SIGHUP];
    let ends = if ignores_hangup() { &ends[..2] } else { &ends[..] };
    let (give, stop) = bounded::<()>(0);
    on_signal(threads, ends, move |signal| {
        let name = signal_hook::low_level::signal_name(signal).unwrap_or("a signal");
        log::info!("{name}: stopping");
        drop(give);
    })?;
    Ok(stop)
}

/// Whether this process ignores SIGHUP, because `nohup` or a supervisor started it to survive its terminal.
fn ignores_hangup() -> bool {
    // `std` cannot query how a signal is handled. On systems without this file, SIGHUP stops the server.
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    ignored.is_some_and(|mask| mask >> (SIGHUP - 1) & 1 == 1)
}
