"""Lets schemathesis look for answers of three real servers that contradict their description. Arguments are passed on to it."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import Cluster

with tempfile.TemporaryDirectory() as folder:
    cluster = Cluster(Path(folder), ["127.0.0.1"] * 3, "--rooms", "ci")
    try:
        bot = Bot(cluster.wait(), "ci")
        bot.ask(cluster.servers[0], "POST", "rooms/ci/files?name=build.log", b"build 42 passed")
        config = ["--config-file", Path(__file__).resolve().with_name("schemathesis.toml")]
        run = ["run", f"{cluster.url(1)}api/v1/openapi.json", "--header", f"Authorization: Bearer {bot.token}", *sys.argv[1:]]
        finds_hooks = {**os.environ, "PYTHONPATH": str(Path(__file__).resolve().parent), "PYTHONDONTWRITEBYTECODE": "1"}
        status = subprocess.run(["schemathesis", *config, *run], cwd=folder, env=finds_hooks, check=False).returncode
        assert all(server.process.poll() is None for server in cluster.servers), "a server has ended"
    finally:
        cluster.close()
sys.exit(status)
