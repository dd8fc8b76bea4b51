//! What the operator does with the program of the previous release: the upgrade, its trial, and the way back.
//!
//! While the upgrade is on trial, that program restores and serves each backup, and verifies the folders each day.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Instant;
use std::{env, fs, io};

use super::{Operator, WAIT_LIMIT, pause, spawn};
use crate::model::driver::{CANNOT_RUN, Checked, Finding};
use crate::model::upgrade::ReleaseStep;
use crate::sim::time::DAY_MS;
use crate::testkit::process::Server;

type Contents = BTreeMap<PathBuf, Vec<u8>>;

/// Adds each file in and below `folder` to `contents`.
fn read_all(folder: &Path, contents: &mut Contents) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            read_all(&path, contents)?;
        } else {
            contents.insert(path.clone(), fs::read(path)?);
        }
    }
    Ok(())
}

/// Fails unless `refusal`, which is what `command` has said when it failed, blames the version.
fn must_blame_version(command: &str, refusal: Option<String>) -> Checked {
    match refusal {
        Some(said) if said.contains("version") => Ok(()),
        Some(said) => Err(Finding::new(format!("the previous {command} names no version"), said)),
        None => {
            Err(Finding::new(format!("the previous {command} accepts new data"), "it succeeds"))
        }
    }
}

impl Operator {
    pub(in crate::torture::team) fn has_previous_release(&self) -> bool {
        self.previous.is_some()
    }

    pub(super) fn take_release_step(&mut self, step: ReleaseStep) -> Checked {
        let previous = self.previous.clone().ok_or_else(|| {
            Finding::new(CANNOT_RUN, "this story needs --upgrade-from and a program")
        })?;
        let own = env::current_exe()?;
        if step == ReleaseStep::TryToGoBack {
            self.operate(&["backups", "now"])?;
        }
        self.cluster.servers.iter_mut().for_each(Server::kill);
        self.use_program(previous);
        match step {
            ReleaseStep::Upgrade => {}
            ReleaseStep::NextDay => {
                self.verify_folders()?;
                self.days += 1;
            }
            ReleaseStep::GoBack => return self.verify_folders().and_then(|()| self.restart()),
            ReleaseStep::TryToGoBack => self.expect_refusals()?,
        }
        self.use_program(own);
        let flag = self.clock_flag();
        for server in &mut self.cluster.servers {
            server.args.retain(|arg| !arg.starts_with("--clock-error-ms"));
            server.args.extend(flag.clone());
        }
        self.restart()?;
        self.operate(&["confirm-time", "--yes"])
    }

    /// Sets a server's clock to the present day of the trial.
    pub(super) fn clock_flag(&self) -> Option<String> {
        (self.days > 0).then(|| format!("--clock-error-ms={}", self.days * DAY_MS))
    }

    /// For the next start of each server, and for all commands.
    fn use_program(&mut self, program: PathBuf) {
        self.cluster.servers.iter_mut().for_each(|server| server.program.clone_from(&program));
        self.cluster.program = program;
    }

    /// The stopped servers' folders and their last backup have rules that the cluster's program lacks.
    fn expect_refusals(&mut self) -> Checked {
        let before = self.contents()?;
        let refusal = |outcome: Checked<String>| outcome.err().map(|finding| finding.detail);
        let target = self.folder.path().join("refused");
        let restore = ["restore", &self.cluster.backups, &target.to_string_lossy()];
        must_blame_version("restore", refusal(self.run_with_files(&restore)))?;
        for server in &self.cluster.servers {
            let verify = ["verify", &server.data.to_string_lossy()];
            must_blame_version("verify", refusal(self.run(&verify)))?;
        }
        for server in &mut self.cluster.servers {
            spawn(server, &[])?;
            let end = Instant::now() + WAIT_LIMIT;
            while !server.has_ended() && Instant::now() < end {
                pause(&self.stop, 50)?;
            }
            let has_failed = server.has_ended() && server.wait().is_some_and(|end| !end.success());
            let said = server.log().lines().last().map(String::from);
            must_blame_version("server", said.filter(|_| has_failed))?;
        }
        let after = self.contents()?;
        match before.keys().chain(after.keys()).find(|path| before.get(*path) != after.get(*path)) {
            Some(path) => Err(Finding::new("the previous release changes a file", path.display())),
            None => Ok(()),
        }
    }

    /// All bytes of the servers' folders and of the backups.
    fn contents(&self) -> io::Result<Contents> {
        let folders = self.cluster.servers.iter().map(|server| server.data.as_path());
        let mut contents = Contents::new();
        for folder in folders.chain([Path::new(&self.cluster.backups)]) {
            read_all(folder, &mut contents)?;
        }
        Ok(contents)
    }
}
