"""Lets irctest, a test suite for IRC servers, start a Roundtable server for each test.

    git clone https://github.com/progval/irctest && cd irctest && pip install -r requirements.txt pytest-xdist argon2-cffi
    PYTHONPATH=.../scripts/irctest ROUNDTABLE_BIN=.../target/release/roundtable pytest -n 6 --controller roundtable_controller \
        -m "not implementation-specific and not deprecated and not strict and not services" irctest/server_tests

For the tests of accounts, write "and services" in place of "and not services".

With ROUNDTABLE_SERVERS=3 each test gets a cluster of three, and each of its connections another server.
"""
import json, os, pathlib, socket, subprocess, sys
from typing import Optional, Set, Type
from irctest.basecontrollers import BaseServerController, DirectoryBasedController
from irctest.runner import NotImplementedByController
from irctest.specifications import Capabilities, OptionalBehaviors
from roundtable_cluster import options

# Argon2id hashes are slow to make, and the suite uses few passwords.
_HASHES = {}


def argon2id(password: str) -> str:
    from argon2 import PasswordHasher
    if password not in _HASHES:
        _HASHES[password] = PasswordHasher(time_cost=2, memory_cost=19456, parallelism=1).hash(password)
    return _HASHES[password]


class RoundtableController(BaseServerController, DirectoryBasedController):
    software_name = "Roundtable"
    supported_sasl_mechanisms: Set[str] = {"PLAIN"}
    supports_sts = False
    _port_wait_interval = 0.01
    capabilities = frozenset()
    optional_behaviors = frozenset()

    def get_hostname_and_port(self) -> tuple[str, int]:
        # The suite chooses 0.0.0.0, where a server without a key does not listen.
        return "127.0.0.1", super().get_hostname_and_port()[1]

    def run(self, hostname: str, port: int, *, password: Optional[str], ssl: bool,
            run_services: bool, faketime: Optional[str],
            websocket_hostname: Optional[str], websocket_port: Optional[int]) -> None:
        assert self.proc is None
        if ssl:
            raise NotImplementedByController("TLS")
        if faketime:
            raise NotImplementedByController("faketime")
        self.hostname, self.port = hostname, port
        self.create_config()
        assert self.directory
        cmd = [os.environ.get("ROUNDTABLE_BIN", "roundtable"), "server", "--design", "raft", "--no-discovery", "--cluster", "testnet"]
        count = int(os.environ.get("ROUNDTABLE_SERVERS", "1"))
        if count > 1:
            cmd = [sys.executable, pathlib.Path(__file__).with_name("roundtable_cluster.py"), hostname, str(port), str(count), str(self.directory)] + cmd
        else:
            cmd += options("My.Little.Server", f"{hostname}:{port}", f"{hostname}:{port}", self.directory)
        if websocket_port:
            cmd += ["--listen-irc", f"{websocket_hostname}:{websocket_port}"]
        cmd += ["--guests", "no" if password else "yes"]
        self.proc = self.execute(cmd)
        if password:
            self._add_account("foo", password)

    def wait_for_services(self) -> None:
        pass

    def registerUser(self, case, username: str, password: Optional[str] = None) -> None:
        self._add_account(username.lower(), password or "sesame")

    def _add_account(self, name: str, password: str) -> None:
        self.wait_for_port()
        change = {"kind": "add", "name": name, "role": "member", "login": {"verifier": argon2id(password)}}
        with socket.create_connection((self.hostname, self.port), timeout=10) as conn:
            conn.sendall(json.dumps({"message_id": "a", "type": "ACCOUNT", "content": change}).encode() + b"\n")
            for line in conn.makefile():
                answer = json.loads(line)
                if answer.get("message_id") == "a":
                    assert answer["type"] != "ERROR", line
                    return


def get_irctest_controller_class() -> Type[RoundtableController]:
    return RoundtableController
