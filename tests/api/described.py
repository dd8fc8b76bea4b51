"""Lets schemathesis look for answers of three real servers that contradict their description. Arguments are passed on to it."""

import subprocess
import sys
import tempfile
from pathlib import Path

from bots import Bot
from servers import Cluster

with tempfile.TemporaryDirectory() as folder:
    cluster = Cluster(Path(folder), ["127.0.0.1"] * 3, "--rooms", "ci")
    try:
        bot = Bot(cluster.wait(), "ci")
        bot.ask(cluster.servers[0], "POST", "rooms/ci/files?name=build.log", b"build 42 passed")
        config = ["--config-file", Path(__file__).resolve().with_name("schemathesis.toml")]
        run = ["run", f"{cluster.url(1)}api/v1/openapi.json", "--header", f"Authorization: Bearer {bot.token}", *sys.argv[1:]]
        status = subprocess.run(["schemathesis", *config, *run], cwd=folder, check=False).returncode
        assert all(server.process.poll() is None for server in cluster.servers), "a server has ended"
    finally:
        cluster.close()
sys.exit(status)
