//! Where a machine keeps its key, settings and data.
//!
//! | | the package | `--dir` |
//! |---|---|---|
//! | key | `/etc/roundtable/cluster.key` | `cluster.key` |
//! | settings | `/etc/roundtable/local.env` | `settings.json` |
//! | data | `/var/lib/roundtable` | `data/` |

use std::collections::BTreeMap;
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write as _};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use clap::Parser as _;
use serde_json::Value;

use super::foreground::Foreground;
use super::loan::{self, Loan};
use super::machine::{MachineArgs, machine_name};
use super::{local, service};
use crate::cli::args::Command;
use crate::cli::environment::variable_of;
use crate::cli::output::{in_one_piece, say};
use crate::cli::server::authority_ranges;
use crate::cli::{compose, text_of, warn};
use crate::config;
use crate::config::key_file::given_key;
use crate::config::moved;
use crate::domain::{Key, NodeId};
use crate::error::StartError;
use crate::network::bind_listener;
use crate::network::tls::PublicCertificate;
use crate::protocol::content::ClusterStatus;
use crate::protocol::content::enrolment::{Setting, Shared};
use crate::storage::files::if_present;
use crate::system::text::read_text;

pub(super) const PACKAGE_FOLDER: &str = "/etc/roundtable";
const PACKAGE_DATA: &str = "/var/lib/roundtable";
/// The file in which `roundtable run` records the flags that it has applied.
pub(super) const RUN_FLAGS: &str = "run-flags.json";

/// See the module. Changes stay in memory until they are [saved](Self::save).
#[derive(Default)]
pub(super) struct Installation {
    pub(super) folder: PathBuf,
    pub(super) is_package: bool,
    /// Runs the server, if the command is `roundtable run`.
    pub(super) foreground: Option<Arc<Foreground>>,
    /// The settings as they were found: the lines of `local.env`, or the fields of `settings.json`.
    lines: Vec<String>,
    fields: BTreeMap<String, Value>,
    /// New values by flag. `None` removes a setting.
    changes: BTreeMap<String, Option<String>>,
    /// The texts of the files that new settings name.
    files: BTreeMap<PathBuf, String>,
    is_new: bool,
    /// Keeps a second `init` or `join` out.
    _lock: Option<File>,
    /// Set if `roundtable run` has lent the folder. It follows the lock, so that the folder is unlocked first.
    pub(super) loan: Option<Loan>,
}

pub(super) fn unusable(path: &Path) -> impl Fn(io::Error) -> StartError + use<> {
    let path = path.to_path_buf();
    move |error| StartError::Data {
        path: path.clone(),
        problem: "cannot be used".into(),
        source: Some(error),
    }
}

/// In a setup, another `--listen` alone would leave the occupied port in links and tokens.
fn with_advice_on_port(error: StartError) -> StartError {
    match error {
        StartError::Listen { address, source } if source.kind() == io::ErrorKind::AddrInUse => {
            StartError::Other(format!(
                "cannot listen on {address}: {source}; stop the program that uses it, or choose another port with --advertise HOST:PORT, which --listen follows by default"
            ))
        }
        other => other,
    }
}

fn assignment(flag: &str) -> String {
    variable_of(flag) + "="
}

impl Installation {
    /// That in `dir`, or else that of the package. Refuses data whose key or settings are missing.
    pub(super) fn open(dir: Option<&Path>) -> Result<Self, StartError> {
        let package = Path::new(PACKAGE_FOLDER);
        if dir.is_none()
            && !(package.join("server.env").exists() && rustix::process::geteuid().is_root())
        {
            return Err(StartError::Usage("install the package and run this as root, or name a folder for the chat: --dir DIR".into()));
        }
        let folder = dir.unwrap_or(package);
        let failed = unusable(folder);
        DirBuilder::new().recursive(true).mode(0o700).create(folder).map_err(&failed)?;
        let lock = File::open(folder).map_err(&failed)?;
        if matches!(lock.try_lock(), Err(fs::TryLockError::WouldBlock)) {
            let remedy = if folder.join(RUN_FLAGS).exists() || loan::was_offered(folder) {
                "; stop its container, or roundtable run, first"
            } else {
                ""
            };
            return Err(failed(io::Error::other(format!(
                "another process is working in it{remedy}"
            ))));
        }
        let folder = folder.canonicalize().map_err(failed)?;
        let mut install = Self {
            folder,
            is_package: dir.is_none(),
            is_new: true,
            _lock: Some(lock),
            ..Self::default()
        };
        install.read().map_err(unusable(&install.settings_file()))?;
        install.follow_move()?;
        if install.has_data() && (install.is_new || install.key()?.is_none()) {
            let problem = format!(
                "has data, but {} lacks its key or settings; put them back, or move the data away",
                install.folder.display()
            );
            return Err(StartError::Data { path: install.data(), problem, source: None });
        }
        if install.is_new && !install.is_package {
            install.set("data", &install.data().to_string_lossy());
            install.set("key-file", &install.key_file().to_string_lossy());
        }
        Ok(install)
    }

    /// Reads the installation in `dir`, or else that of the package, without locking or creating anything. `None` if it is not set up.
    pub(super) fn inspect(dir: Option<&Path>) -> Result<Option<Self>, StartError> {
        let folder = dir.unwrap_or(Path::new(PACKAGE_FOLDER)).into();
        let mut install =
            Self { folder, is_package: dir.is_none(), is_new: true, ..Self::default() };
        install.read().map_err(unusable(&install.settings_file()))?;
        Ok((!install.is_new).then_some(install))
    }

    /// [Opens](Self::open) the installation that `machine` names.
    pub(super) fn of_machine(machine: &MachineArgs) -> Result<Self, StartError> {
        machine.dir.as_deref().map_or(Ok(()), local::must_not_repeat_folder)?;
        Ok(Self { foreground: machine.foreground.clone(), ..Self::open(machine.dir.as_deref())? })
    }

    /// Whether `roundtable run` starts this machine's server.
    pub(super) fn belongs_to_run(&self) -> bool {
        self.foreground.is_some() || compose::is_used() || self.folder.join(RUN_FLAGS).exists()
    }

    /// Whether `roundtable run` has set this machine up with `--founders`.
    pub(super) fn has_founders(&self) -> bool {
        let flags = fs::read(self.folder.join(RUN_FLAGS)).unwrap_or_default();
        serde_json::from_slice::<Value>(&flags).is_ok_and(|flags| flags.get("founders").is_some())
    }

    /// Runs the last steps of a setup. A server in the foreground shares the output, and its log must not interrupt links and tokens.
    pub(super) fn summarise<T>(&self, steps: impl FnOnce() -> T) -> T {
        if self.foreground.is_some() { in_one_piece(steps) } else { steps() }
    }

    /// [Opens](Self::open) the installation for `init` or `join`.
    pub(super) fn for_setup(machine: &MachineArgs) -> Result<Self, StartError> {
        let install = Self::of_machine(machine)?;
        if install.has_data() {
            say!("This machine is set up already.");
        } else if !install.is_new {
            say!("This machine has the settings of an earlier setup, but no data.");
        } else if let Some(outer) = machine.dir.as_deref().and_then(local::enclosing_chat) {
            warn(&format!(
                "{} is inside the folder of another server, {}",
                install.folder.display(),
                outer.display()
            ));
        }
        Ok(install)
    }

    fn read(&mut self) -> io::Result<()> {
        let file = self.settings_file();
        let Some(text) = if_present(read_text(&file, config::FILE_BYTES_MAX))? else {
            return Ok(());
        };
        if self.is_package {
            self.lines = text.lines().map(String::from).collect();
        } else {
            self.fields = config::fields_of(&file).map_err(io::Error::other)?;
        }
        // An operator may have prepared other settings.
        self.is_new = self.found("id").or_else(|| self.found("peers")).is_none();
        Ok(())
    }

    /// Corrects the paths of a folder that was moved or copied.
    fn follow_move(&mut self) -> Result<(), StartError> {
        let former = self.found("key-file").and_then(|it| moved::former_folder(&self.folder, &it));
        let former = former.filter(|it| moved::is_gone(it) || it.join("settings.json").exists());
        let Some(former) = former.filter(|_| !self.is_package) else { return Ok(()) };
        if !moved::is_gone(&former) && std::net::TcpStream::connect(self.local_address()).is_ok() {
            let problem = format!(
                "is a copy of {}, whose server runs; stop that, and copy it again",
                former.display()
            );
            return Err(StartError::Data { path: self.folder.clone(), problem, source: None });
        }
        say!("This folder was at {}. The paths in its settings follow it.", former.display());
        for (name, value) in self.fields.clone() {
            if let Some(path) = moved::follow(&value, &former, &self.folder) {
                self.set(&name.replace('_', "-"), &path);
            }
        }
        Ok(())
    }

    pub(super) fn is_new(&self) -> bool {
        self.is_new
    }

    pub(super) fn settings_file(&self) -> PathBuf {
        self.folder.join(if self.is_package { "local.env" } else { "settings.json" })
    }

    /// The file in which the operator changes this machine's settings.
    pub(super) fn edited_file(&self) -> PathBuf {
        if compose::is_used() { ".env".into() } else { self.settings_file() }
    }

    pub(super) fn key_file(&self) -> PathBuf {
        self.get("key-file")
            .map_or_else(|| self.folder.join("cluster.key"), |it| self.folder.join(it))
    }

    pub(super) fn key(&self) -> Result<Option<Key>, StartError> {
        if self.key_file().exists() { given_key(Some(&self.key_file())) } else { Ok(None) }
    }

    pub(super) fn data(&self) -> PathBuf {
        self.folder.join(self.get("data").as_deref().unwrap_or(if self.is_package {
            PACKAGE_DATA
        } else {
            "data"
        }))
    }

    pub(super) fn has_data(&self) -> bool {
        ["node.json", "log"].iter().any(|it| self.data().join(it).exists())
    }

    pub(super) fn id(&self) -> Result<NodeId, StartError> {
        let id = self.get("id").unwrap_or_else(|| machine_name().split('.').take(1).collect());
        crate::domain::input::name::server(&id)
            .map_err(|fault| StartError::Usage(format!("--id: {fault}")))
    }

    /// Where this machine reaches its server.
    pub(super) fn local_address(&self) -> String {
        let listen = self.get("listen").unwrap_or_else(|| "0.0.0.0:7001".into());
        match listen.rsplit_once(':') {
            Some(("0.0.0.0", port)) => format!("127.0.0.1:{port}"),
            Some(("[::]", port)) => format!("[::1]:{port}"),
            _ => listen,
        }
    }

    pub(super) fn of_another_chat(&self) -> StartError {
        let problem = "is the key of another chat; nothing was changed".into();
        StartError::Data { path: self.key_file(), problem, source: None }
    }

    fn found(&self, flag: &str) -> Option<String> {
        let line = self.lines.iter().rev().find_map(|it| it.trim().strip_prefix(&assignment(flag)));
        let field = self.fields.get(&flag.replace('-', "_")).filter(|it| !it.is_null());
        let field = field.map(|it| it.as_str().map_or_else(|| it.to_string(), String::from));
        line.map(|it| it.trim_matches(['"', '\'']).into()).or(field)
    }

    pub(super) fn get(&self, flag: &str) -> Option<String> {
        self.changes.get(flag).cloned().unwrap_or_else(|| self.found(flag))
    }

    pub(super) fn set(&mut self, flag: &str, value: &str) {
        if self.get(flag).as_deref() != Some(value) {
            self.changes.insert(flag.into(), Some(value.into()));
        }
    }

    /// Whether `flag` has another value than was found.
    pub(super) fn changes(&self, flag: &str) -> bool {
        self.get(flag) != self.found(flag)
    }

    pub(super) fn unset(&mut self, flag: &str) {
        if self.get(flag).is_some() {
            self.changes.insert(flag.into(), None);
        }
    }

    pub(super) fn peers(&self) -> Vec<String> {
        let known = self.get("peers").unwrap_or_default();
        serde_json::from_str(&known)
            .unwrap_or_else(|_| known.split_terminator(',').map(String::from).collect())
    }

    /// Adds the other servers in `status` to the peers. So the server finds its cluster even with an empty data folder.
    pub(super) fn set_peers(&mut self, status: &ClusterStatus) {
        let mut peers = self.peers();
        let Ok(own) = self.id() else { return };
        let others = status.servers.iter().filter(|server| server.id != own);
        // Unmet members have no ids, so another server's list may contain this server.
        let unmet = status.operation.unmet_members.iter().filter(|_| status.node == own);
        for address in others.map(|server| &server.address).chain(unmet) {
            if !peers.iter().any(|peer| *peer == **address) {
                peers.push(address.to_string());
                self.set("peers", &peers.join(","));
            }
        }
    }

    /// Takes over the settings that all servers share.
    pub(super) fn adopt(&mut self, shared: Shared) -> Result<(), StartError> {
        for (flag, setting) in shared {
            match setting {
                _ if !flag.bytes().all(|c| c.is_ascii_alphanumeric() || c == b'-') => {
                    return Err(StartError::Other(format!("{flag:?} is no setting")));
                }
                Setting::Value(value) => self.set(&flag, &value),
                Setting::File(text) => {
                    let path = self.folder.join(&flag);
                    self.set(&flag, &path.to_string_lossy());
                    self.files.insert(path, text);
                }
            }
        }
        Ok(())
    }

    /// Refuses new settings with which the server would not start.
    pub(super) fn check(&self) -> Result<(), StartError> {
        let needed = ["listen", "tls-cert", "tls-key"];
        let flags =
            self.changes.keys().map(String::as_str).filter(|it| {
                !["no-discovery", "id", "design"].contains(it) && !needed.contains(it)
            });
        let flags =
            flags.chain(needed).filter_map(|flag| Some(format!("--{flag}={}", self.get(flag)?)));
        let flags = flags.chain([format!("--id={}", self.id()?), "--design=raft".into()]);
        let parsed = Command::try_parse_from(
            ["roundtable".into(), "server".into()].into_iter().chain(flags),
        );
        if let Command::Server(mut settings) =
            parsed.map_err(|it| StartError::Usage(text_of(&it)))?
        {
            settings.check()?;
            authority_ranges(&settings)?;
            if self.is_new || self.changes.contains_key("listen") {
                bind_listener(&settings.listen).map_err(with_advice_on_port)?;
            }
            if let (Some(chain), Some(key)) = (&settings.tls_cert, &settings.tls_key) {
                PublicCertificate::open(chain, key)
                    .map_err(|it| StartError::Usage(format!("--tls-cert and --tls-key: {it}")))?;
            }
        }
        Ok(())
    }

    /// Writes the `key` if there is none, and what has changed. The settings come last, because they mark the machine as set up.
    pub(super) fn save(&self, key: &Key) -> Result<(), StartError> {
        if !self.key_file().exists() {
            write(&self.key_file(), &(key.reveal() + "\n"))?;
        }
        for (path, text) in &self.files {
            if fs::read_to_string(path).ok().as_ref() != Some(text) {
                write(path, text)?;
            }
            service::let_read(self, path)?;
        }
        if self.changes.is_empty() {
            return Ok(());
        }
        let (mut lines, mut fields) = (self.lines.clone(), self.fields.clone());
        for (flag, value) in &self.changes {
            lines.retain(|it| !it.trim().starts_with(&assignment(flag)));
            fields.remove(&flag.replace('-', "_"));
            if let Some(value) = value {
                lines.push(assignment(flag) + &service::quoted(value));
                fields.insert(flag.replace('-', "_"), value.clone().into());
            }
        }
        let text = if self.is_package {
            lines.join("\n")
        } else {
            format!("{:#}", Value::from_iter(fields))
        };
        write(&self.settings_file(), &(text + "\n"))
    }
}

/// Writes a file that only its owner can read, whole or not at all.
pub(super) fn write(path: &Path, text: &str) -> Result<(), StartError> {
    let write = || {
        let folder = path.parent().unwrap_or(path);
        let mut file = tempfile::NamedTempFile::new_in(folder)?;
        file.write_all(text.as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        File::open(folder)?.sync_all()
    };
    write().map_err(unusable(path))
}
