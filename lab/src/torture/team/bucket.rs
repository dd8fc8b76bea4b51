//! SeaweedFS on loopback, without telemetry, with the bucket `chat`.

use std::fs::{self, File};
use std::io::Write as _;
use std::net::SocketAddr;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use serde_json::json;
use tempfile::TempDir;

use super::relay::Relay;
use super::{http_client, pause};
use crate::model::driver::{CANNOT_RUN, Checked, Finding};
use crate::testkit::process::free_address;

const START_LIMIT: Duration = Duration::from_secs(120);
const FLAGS: &str = "server -ip=127.0.0.1 -ip.bind=127.0.0.1 -s3.ip.bind=127.0.0.1 -master.telemetry=false -s3.port.iceberg=0 \
    -dir=. -s3 -s3.config=s3.json -master.volumeSizeLimitMB=64 -volume.max=30 -filer.localSocket=filer.sock -s3.localSocket=s3.sock";

/// How the servers of one history reach their store.
pub(crate) struct Store {
    pub(super) flags: Vec<String>,
    pub(super) relay: Option<Relay>,
}

impl Store {
    pub(crate) fn with_flags(mut flags: Vec<String>) -> Self {
        // So that a stall costs little time.
        flags.push("--http-timeout-ms=1000".into());
        Self { flags, relay: None }
    }
}

#[derive(Debug)]
pub(crate) struct Bucket {
    address: SocketAddr,
    process: Child,
    folder: TempDir,
}

impl Bucket {
    pub(crate) fn start(stop: &Receiver<()>) -> Checked<Self> {
        let (folder, address) = (tempfile::tempdir()?, free_address()?);
        let (master, filer) = (free_address()?, free_address()?);
        let identity = json!({"name": "chat", "credentials": [{"accessKey": "chat", "secretKey": "made-up"}], "actions": ["Admin"]});
        fs::write(folder.path().join("s3.json"), json!({"identities": [identity]}).to_string())?;
        let mut command = Command::new("weed");
        command.args(FLAGS.split(' ')).current_dir(&folder).env("HOME", folder.path());
        for (part, own) in
            [("master", master), ("volume", free_address()?), ("filer", filer), ("s3", address)]
        {
            command.arg(format!("-{part}.port={}", own.port()));
            command.arg(format!("-{part}.port.grpc={}", free_address()?.port()));
        }
        let log = folder.path().join("log");
        let started =
            command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(File::create(&log)?).spawn();
        let process = started.map_err(|error| {
            Finding::new(CANNOT_RUN, format!("weed: {error}; install SeaweedFS"))
        })?;
        let mut bucket = Self { address, process, folder };
        File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(bucket.credentials())?
            .write_all(b"chat\nmade-up\n")?;
        let (http, end) = (http_client(), Instant::now() + START_LIMIT);
        // The first object makes the bucket. A new master holds back volumes for some seconds, and a write would time out meanwhile.
        while http.get(format!("http://{address}/")).call().is_err()
            || !http
                .put(format!("http://{filer}/buckets/chat/first"))
                .send("x")
                .is_ok_and(|it| it.status().is_success())
            || !http
                .get(format!("http://{master}/vol/grow?collection=chat&count=1"))
                .call()
                .is_ok_and(|it| it.status().is_success())
        {
            if Instant::now() > end || bucket.process.try_wait()?.is_some() {
                let output = fs::read_to_string(&log)?;
                return Err(Finding::new(
                    CANNOT_RUN,
                    format!("weed does not start: {}", output.lines().last().unwrap_or_default()),
                ));
            }
            pause(stop, 200)?;
        }
        Ok(bucket)
    }

    pub(crate) fn behind_relay(&self) -> Checked<Store> {
        let relay = Relay::start(self.address)?;
        let flags = vec![
            format!("--s3-endpoint=http://{}", relay.address),
            format!("--s3-credentials={}", self.credentials().display()),
        ];
        Ok(Store { relay: Some(relay), ..Store::with_flags(flags) })
    }

    fn credentials(&self) -> PathBuf {
        self.folder.path().join("s3.txt")
    }
}

impl Drop for Bucket {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
