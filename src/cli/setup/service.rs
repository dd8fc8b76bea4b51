//! Starts the server of a [`Installation`]: as the package's service, as a process that outlives this one, or in the foreground.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::installation::unusable;
use super::{Installation, LOOK};
use crate::config::stores::Place;
use crate::error::StartError;
use crate::storage::files;

/// The name of the package's unit, user and group.
const NAME: &str = "roundtable";
/// The folder to which the unit may back up.
pub(super) const BACKUPS: &str = "/var/backups/roundtable";
/// The folder for additions to the unit.
const DROP_INS: &str = "/etc/systemd/system/roundtable.service.d";

fn run(command: &mut Command) -> Result<(), StartError> {
    let problem = match command.stdin(Stdio::null()).output() {
        Ok(done) if done.status.success() => return Ok(()),
        Ok(done) => String::from_utf8_lossy(&done.stderr).trim().into(),
        Err(error) => error.to_string(),
    };
    Err(StartError::Other(format!("{} has failed: {problem}", command.get_program().display())))
}

/// `value` as the files of systemd need it.
pub(super) fn quoted(value: &str) -> String {
    format!("\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Lets the service read the secret file at `path`.
pub(super) fn let_read(install: &Installation, path: &Path) -> Result<(), StartError> {
    if install.is_package {
        run(Command::new("chgrp").arg(NAME).arg(path))?;
        fs::set_permissions(path, fs::Permissions::from_mode(0o640)).map_err(unusable(path))?;
    }
    Ok(())
}

/// Creates a folder of the service. One that has contents keeps its owner.
fn create_folder(path: &Path) -> Result<(), StartError> {
    if fs::read_dir(path)
        .is_ok_and(|mut it| it.any(|it| it.is_ok_and(|it| it.file_name() != "lost+found")))
    {
        return Ok(());
    }
    run(Command::new("install").args(["-d", "-m", "700", "-o", NAME, "-g", NAME]).arg(path))
}

/// Makes sure that what root restores into `folder` belongs to the service.
pub(super) fn prepare_data(install: &Installation, folder: &Path) -> Result<(), StartError> {
    if install.is_package { create_folder(folder) } else { Ok(()) }
}

/// Starts the server unless it runs, and waits until it `answers`.
pub(super) fn start(install: &Installation, answers: impl Fn() -> bool) -> Result<(), StartError> {
    if install.is_package {
        return start_unit(install);
    }
    if let Some(server) = &install.foreground {
        return server.start(install, answers);
    }
    if let Some(loan) = &install.loan {
        return loan.start(install, answers);
    }
    if answers() {
        return Ok(());
    }
    let log_path = install.folder.join("server.log");
    let failed = unusable(&log_path);
    let spawn = || {
        let log = files::options().append(true).create(true).open(&log_path)?;
        let mut command = Command::new(std::env::current_exe()?);
        // They would override the settings.
        for (name, _) in
            std::env::vars_os().filter(|it| it.0.to_string_lossy().starts_with("ROUNDTABLE_"))
        {
            command.env_remove(name);
        }
        command
            .args(["server", "--config"])
            .arg(install.settings_file())
            .current_dir(&install.folder);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).process_group(0).spawn()
    };
    let known = fs::metadata(&log_path).map_or(0, |it| it.len() as usize);
    let mut server = spawn().map_err(&failed)?;
    let (pid_path, pid) = (install.folder.join("server.pid"), server.id());
    let note_pid = || fs::write(&pid_path, format!("{pid}\n")).map_err(unusable(&pid_path));
    // A later command must be able to stop the server, also if this one is killed while it waits.
    if running_pid(install).is_none() {
        note_pid()?;
    }
    while !answers() {
        if server.try_wait().map_err(&failed)?.is_some() {
            let log = fs::read_to_string(&log_path).unwrap_or_default();
            let problem =
                format!("the server has ended: {}", cause_in(log.get(known..).unwrap_or(&log)));
            return Err(StartError::Data { path: log_path, problem, source: None });
        }
        std::thread::sleep(LOOK);
    }
    note_pid()
}

/// The process in `server.pid`, if that is the server of `install`. After a reboot, another program may have its number.
pub(super) fn running_pid(install: &Installation) -> Option<Pid> {
    let pid = fs::read_to_string(install.folder.join("server.pid")).ok()?;
    let ending = format!("server\0--config\0{}\0", install.settings_file().display());
    let command = fs::read(format!("/proc/{}/cmdline", pid.trim())).ok()?;
    Pid::from_raw(pid.trim().parse().ok().filter(|_| command.ends_with(ending.as_bytes()))?)
}

/// Why a server has ended, from the `log` of its last start. A wrong setting takes several lines.
fn cause_in(log: &str) -> String {
    let lines: Vec<&str> = log.lines().map(str::trim).filter(|it| !it.is_empty()).collect();
    let first =
        lines.iter().rposition(|it| it.starts_with("roundtable: ") && !it.contains(": warning: "));
    let cause = lines[first.unwrap_or(lines.len().saturating_sub(1))..].iter();
    let cause =
        cause.take_while(|it| !it.starts_with("Usage:") && !it.starts_with("For more information"));
    cause.map(|it| it.trim_start_matches("roundtable: ")).collect::<Vec<_>>().join("; ")
}

/// Stops the server, if it runs. One that `init` or `join` has not started is an error.
pub(super) fn stop(install: &Installation) -> Result<(), StartError> {
    if install.is_package {
        return run(Command::new("systemctl").args(["stop", NAME]));
    }
    if let Some(Err(error)) = install.foreground.as_ref().map(|server| server.stop()) {
        crate::cli::warn(&error.to_string());
    }
    let runs = || running_pid(install).is_some();
    if let Some(pid) = running_pid(install) {
        kill_process(pid, Signal::TERM).map_err(|it| unusable(&install.folder)(it.into()))?;
        super::patiently(|| {
            if runs() { Err(super::not_yet("the server does not stop".into())) } else { Ok(()) }
        })?;
    }
    if std::net::TcpStream::connect(install.local_address()).is_ok() {
        return Err(StartError::Other(
            "this command must restart the server, which was started by hand; stop it, and repeat this command".into(),
        ));
    }
    Ok(())
}

fn start_unit(install: &Installation) -> Result<(), StartError> {
    if let Err(error) = create_folder(BACKUPS.as_ref()) {
        crate::cli::warn(&error.to_string());
    }
    // The unit may write only there, and to its data folder.
    if let Some(Ok(Place::Folder(path))) = install.get("backup-to").map(|it| Place::parse(&it)) {
        create_folder(&path)?;
        let path = quoted(&format!("-{}", path.display()).replace('%', "%%"));
        let write = |()| {
            fs::write(
                format!("{DROP_INS}/backups.conf"),
                format!("[Service]\nReadWritePaths={path}\n"),
            )
        };
        fs::create_dir_all(DROP_INS).and_then(write).map_err(unusable(DROP_INS.as_ref()))?;
    }
    run(Command::new("systemctl").args(["enable", "--now", NAME]))
}
