//! The settings that differ between machines, and their defaults.

use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::path::PathBuf;
use std::sync::Arc;

use clap::Args;

use super::foreground::Foreground;
use super::{FOUNDERS, Installation};
use crate::cli::output::quoted;
use crate::cli::warn;
use crate::config::is_loopback;
use crate::domain::NodeId;
use crate::domain::input::address::{SERVER_PORT, TypedAddress};
use crate::domain::input::name;
use crate::error::StartError;
use crate::protocol::content::certificate::name_at;

pub(super) const HTTPS_PORT: u16 = 443;

#[derive(Args, Clone, Debug)]
pub(super) struct MachineArgs {
    /// Address at which people and other servers reach this machine [default: NAME:7001, or in a chat with a --domain, NAME.DOMAIN:443]
    #[arg(long, value_name = "HOST[:PORT]")]
    advertise: Option<String>,
    /// Keep the key, the settings and the data in this folder, and run without root and systemd [default: use the package]
    #[arg(long, value_name = "DIR")]
    pub(super) dir: Option<PathBuf>,
    /// Server id, unique in the cluster [default: the first part of the name in --advertise, or its IP address]
    #[arg(long, value_parser = name::server::<NodeId>)]
    id: Option<NodeId>,
    /// Address to listen on [default: all interfaces, with the port of --advertise]
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<String>,
    /// Certificate for browsers, with its chain (PEM) [default: one from the cluster's own certificate authority]
    #[arg(long, value_name = "FILE", requires = "tls_key")]
    tls_cert: Option<PathBuf>,
    /// Private key of --tls-cert (PEM)
    #[arg(long, value_name = "FILE", requires = "tls_cert")]
    tls_key: Option<PathBuf>,
    /// Set by `roundtable run`.
    #[arg(skip)]
    pub(super) foreground: Option<Arc<Foreground>>,
}

impl MachineArgs {
    /// These options in a chat with a `domain`, where a new machine has a name below that, and the port of HTTPS.
    pub(super) fn under(&self, domain: Option<&str>, install: &Installation) -> Self {
        domain.map_or_else(|| self.clone(), |domain| self.at_port(domain, HTTPS_PORT, install))
    }

    /// The same with another `port`.
    pub(super) fn at_port(&self, domain: &str, port: u16, install: &Installation) -> Self {
        let machine = self.id.as_ref().map_or_else(machine_name, NodeId::to_string);
        let label = machine.split('.').next().unwrap_or_default().to_lowercase();
        let of_id = install.get("id").map(|id| format!("{id}.{domain}:{port}").to_lowercase());
        let follows_id =
            self.id.is_some() && !install.has_data() && install.get("advertise") == of_id;
        let typed = self
            .advertise
            .clone()
            .or_else(|| (install.is_new() || follows_id).then(|| format!("{label}.{domain}")));
        let with_port = |it: String| {
            TypedAddress::parse(&it).and_then(|it| it.with_port(Some(port))).unwrap_or(it)
        };
        Self { advertise: typed.map(with_port), ..self.clone() }
    }

    /// These options for a `install` whose chat changes from the `former` domain to `domain`. A public name of the operator's choice stays.
    pub(super) fn moved(
        &self,
        install: &Installation,
        former: Option<&str>,
        domain: &str,
    ) -> Result<Self, StartError> {
        let (id, name) = (install.id()?, install.get("advertise").and_then(|it| name_at(&it)));
        let below = |domain| format!("{id}.{domain}").to_lowercase();
        let port = former.map_or(HTTPS_PORT, |_| self.port(install));
        let follows = former != Some(domain) && name == former.map(below);
        let advertise =
            self.advertise.clone().or(follows.then(|| format!("{}:{port}", below(domain))));
        Ok(Self { advertise, id: Some(id), ..self.clone() })
    }

    /// These options for a member that moves. The member keeps its id, and its port unless the new address has one.
    pub(super) fn of_member(&self, install: &Installation) -> Result<Self, StartError> {
        let unmoved = Self { advertise: None, listen: None, ..self.clone() };
        unmoved.must_be_at_home(install)?;
        let complete = |typed: &String| {
            TypedAddress::parse(typed)
                .and_then(|address| address.with_port(Some(unmoved.port(install))))
                .map_err(|problem| StartError::Usage(format!("--advertise {typed:?} {problem}")))
        };
        let advertise = self.advertise.as_ref().map(complete).transpose()?;
        Ok(Self { advertise, id: Some(install.id()?), ..self.clone() })
    }

    /// The port at which people reach the machine.
    pub(super) fn port(&self, install: &Installation) -> u16 {
        let address = self.advertise.clone().or_else(|| install.get("advertise"));
        address.and_then(|it| TypedAddress::parse(&it).ok()?.port).unwrap_or(SERVER_PORT)
    }

    /// The flags that override the results of [`place_at`], in their order.
    fn typed(&self) -> [Option<&str>; 3] {
        [None, self.id.as_ref().map(NodeId::as_str), self.listen.as_deref()]
    }

    /// Changes the address of `install`. What followed from the old address follows from the new one.
    pub(super) fn correct(&self, install: &mut Installation) -> Result<(), StartError> {
        let Some(old) = install.get("advertise") else { return Ok(()) };
        let new = place_at(self.advertise.as_ref().unwrap_or(&old))?;
        let [(_, address), _, _] = &new;
        if *address != old && self.listen.is_none() && listen_follows(install, &old, address) {
            install.set("listen", address);
        }
        for (((flag, old), (_, new)), typed) in
            place_at(&old)?.into_iter().zip(new).zip(self.typed())
        {
            if typed.is_some() || install.get(flag) == Some(old) {
                install.set(flag, typed.unwrap_or(&new));
            }
        }
        if install.changes("listen") { install.check() } else { Ok(()) }
    }

    /// Gives the new `install` the settings of this machine.
    pub(super) fn describe(&self, install: &mut Installation) -> Result<(), StartError> {
        let defaults = place_at(&self.advertise.clone().unwrap_or_else(machine_name))?;
        for ((flag, value), typed) in defaults.into_iter().zip(self.typed()) {
            install.set(flag, typed.unwrap_or(&value));
        }
        for (flag, value) in [
            ("design", "raft"),
            ("guests", "no"),
            ("no-discovery", "yes"),
            ("bootstrap-expect", FOUNDERS),
        ] {
            install.set(flag, value);
        }
        if install.get("local-backups").is_none() {
            let own = install.folder.join("backups");
            let folder = if install.is_package { super::service::BACKUPS.as_ref() } else { &*own };
            install.set("local-backups", &folder.to_string_lossy());
        }
        for (flag, path) in self.new_certificate(install).collect::<Vec<_>>() {
            install.set(flag, &path);
        }
        Ok(())
    }

    /// Warns if `--listen` came without `--advertise`, whose default does not lead there. The operator may forward the port.
    pub(super) fn warn_of_dead_address(&self, install: &Installation) {
        let listen = self.listen.as_ref().filter(|_| self.advertise.is_none() && install.is_new());
        let Some((listen, advertised)) = listen.zip(install.get("advertise")) else { return };
        let Ok(TypedAddress { port: Some(port), .. }) = TypedAddress::parse(listen) else { return };
        let fitting = if is_loopback(listen) && !is_loopback(&advertised) {
            listen.clone()
        } else if port == self.port(install) {
            return;
        } else {
            format!("{}:{port}", machine_name())
        };
        warn(&format!(
            "the link and the tokens lead to {advertised}, but the server listens on {listen}; unless you forward that address, repeat init with --move --advertise {}",
            quoted(&fitting)
        ));
    }

    /// The files of a certificate that `install` does not have yet, by flag.
    pub(super) fn new_certificate(
        &self,
        install: &Installation,
    ) -> impl Iterator<Item = (&'static str, String)> {
        let typed = [("tls-cert", &self.tls_cert), ("tls-key", &self.tls_key)].into_iter();
        let full = |path: &Option<PathBuf>| {
            Some(std::path::absolute(path.as_ref()?).ok()?.display().to_string())
        };
        let paths = typed.filter_map(move |(flag, path)| Some((flag, full(path)?)));
        paths.filter(|(flag, path)| install.get(flag).as_ref() != Some(path))
    }

    /// Refuses another id or address than that of `install`. A slip there would cut a voter off.
    pub(super) fn must_be_at_home(&self, install: &Installation) -> Result<(), StartError> {
        let whole = |it: &str| {
            TypedAddress::parse(it).ok().map(|it| (it.host, it.port.unwrap_or(SERVER_PORT)))
        };
        let id = install.id()?;
        if self.id.as_ref().is_some_and(|typed| *typed != id) {
            return Err(StartError::Usage(format!(
                "this machine is set up as {id}, and keeps that --id; nothing was changed"
            )));
        }
        for (flag, typed) in [("advertise", &self.advertise), ("listen", &self.listen)] {
            let own = install.get(flag).unwrap_or_default();
            if typed.as_ref().is_some_and(|typed| whole(typed) != whole(&own)) {
                return Err(StartError::Usage(format!(
                    "this machine is set up with --{flag} {own:?}; nothing was changed. To change that in {}, run roundtable init with --move and the new --advertise",
                    install.settings_file().display()
                )));
            }
        }
        Ok(())
    }
}

/// Whether `install` listens on the one IP address that it gives up when it moves from `old` to the IP address `new`.
fn listen_follows(install: &Installation, old: &str, new: &str) -> bool {
    let ip_in = |address: &str| address.parse::<SocketAddr>().ok().map(|address| address.ip());
    let Some(listens) = install.get("listen").and_then(|listen| ip_in(&listen)) else {
        return false;
    };
    let is_gone = || UdpSocket::bind((listens, 0)).is_err();
    ip_in(new).is_some() && !listens.is_unspecified() && (ip_in(old) == Some(listens) || is_gone())
}

/// The settings that follow from the `typed` address.
fn place_at(typed: &str) -> Result<[(&'static str, String); 3], StartError> {
    let wrong = |problem| StartError::Usage(format!("--advertise {typed:?} {problem}"));
    let TypedAddress { host, port, .. } = TypedAddress::parse(typed).map_err(wrong)?;
    let port = port.unwrap_or(SERVER_PORT);
    let address = format!("{host}:{port}");
    let id = match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => format!("ip-{}", ip.to_string().replace(['.', ':'], "-")),
        Err(_) => host.split('.').next().unwrap_or_default().into(),
    };
    let all = if host.starts_with('[') { "[::]" } else { "0.0.0.0" };
    let listen = if is_loopback(&address) { address.clone() } else { format!("{all}:{port}") };
    Ok([("advertise", address), ("id", id), ("listen", listen)])
}

pub(super) fn machine_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
