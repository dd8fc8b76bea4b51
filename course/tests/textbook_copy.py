"""A copy of textbook/ outside the repository is a complete project. `make textbook-copy-test` runs this."""

import os
import re
import shutil
import signal
import subprocess
import tempfile
import tomllib
import unittest
from pathlib import Path

from tests.harness.servers import free_port, until

ROOT = Path(__file__).resolve().parents[2]
# The build folder outlasts the copy, so that a second run compiles no dependency.
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target") / "textbook-copy"
ENV = {**os.environ, "CARGO_TARGET_DIR": str(TARGET), "CARGO_PROFILE_DEV_DEBUG": "false", "MAKEFLAGS": "", "RUST_LOG": "info"}


def versions(folder):
    packages = tomllib.loads((folder / "Cargo.lock").read_text())["package"]
    return {(package["name"], package["version"]) for package in packages}


class Copy(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        # The files get new times, so that cargo does not reuse programs that contain the path of an earlier copy.
        cls.copy = shutil.copytree(ROOT / "textbook", cls.folder / "chat", ignore=shutil.ignore_patterns("target"), copy_function=shutil.copy)
        # This only pins the version, so that a new release of Rust cannot fail the test.
        shutil.copy(ROOT / "rust-toolchain.toml", cls.copy)
        subprocess.run(["cargo", "build", "--quiet"], cwd=cls.copy, env=ENV, check=True)

    def setUp(self):
        # With port 0, a node takes any free port.
        self.variables = ["PORT1=0", "PORT2=0", "PORT3=0", f"OPTIONS=--discovery-port {min(free_port(), 65000)}"]
        self.screen = self.folder / self.id()

    def start(self, target):
        with self.screen.open("a") as screen:
            make = subprocess.Popen(["make", target, *self.variables], cwd=self.copy, env=ENV, stdin=subprocess.DEVNULL, stdout=screen, stderr=screen)
        self.addCleanup(make.wait)
        self.addCleanup(make.terminate)

    def sees(self, pattern, count=1):
        until(f"the nodes print {pattern}", lambda: len(re.findall(pattern, self.screen.read_text())) >= count)
        return re.findall(pattern, self.screen.read_text())[0]

    def make(self, *words, typed=""):
        return subprocess.check_output(["make", *words], cwd=self.copy, env=ENV, input=typed, text=True)

    def test_make_lists_the_targets(self):
        self.assertEqual(re.findall(r"(?m)^make (\w+)", self.make()), ["cluster", "node1", "client", "test"])

    def test_it_is_one_crate(self):
        self.assertEqual(list(self.copy.rglob("Cargo.toml")), [self.copy / "Cargo.toml"])

    def test_its_tests_pass(self):
        subprocess.run(["make", "test"], cwd=self.copy, env=ENV, check=True)

    def test_it_passes_rustfmt_and_clippy(self):
        subprocess.run(["cargo", "fmt", "--check"], cwd=self.copy, env=ENV, check=True)
        subprocess.run(["cargo", "clippy", "--quiet", "--all-targets", "--", "-D", "warnings"], cwd=self.copy, env=ENV, check=True)

    def test_the_program_uses_all_its_code(self):
        # The compiler takes all that a library exports for used. In a program, only what `main` can reach is used.
        program = shutil.copytree(self.copy, self.folder / "program", copy_function=shutil.copy)
        modules = re.findall(r"(?m)^pub (mod \w+;)", (program / "src/lib.rs").read_text())
        (program / "src/lib.rs").unlink()
        (program / "src/main.rs").write_text("\n".join(["#![forbid(dead_code)]", *modules, "fn main() { cli::main(); }"]))
        subprocess.run(["cargo", "check", "--quiet"], cwd=program, env=ENV, check=True)

    def test_the_algorithms_have_no_clock_thread_or_socket(self):
        algorithms = ["causal_multicast_handler", "election_module", "failure_detector", "metadata_store"]
        for file in [*(self.copy / "src/domain").iterdir(), *(self.copy / f"src/server/{name}.rs" for name in algorithms)]:
            code = re.sub(r"//.*", "", file.read_text().split("#[cfg(test)]")[0])
            self.assertNotRegex(code, r"::now\b|\.elapsed\(|\bthreads?::|\bnet::|Mutex|HashMap|HashSet", file.name)

    def test_it_has_the_licence_the_format_and_the_versions_of_the_repository(self):
        for file in ("LICENSE", "rustfmt.toml"):
            self.assertEqual((self.copy / file).read_text(), (ROOT / file).read_text())
        # The build has brought the copy's lock file up to date.
        self.assertEqual(versions(ROOT / "textbook"), versions(self.copy) & versions(ROOT), "run `make textbook-lock`")

    def test_it_names_no_file_that_it_lacks(self):
        files = [path for path in self.copy.rglob("*") if path.is_file()]
        for file in files:
            for name in re.findall(r"\w[\w/-]*\.(?:md|rs|svg|toml|sh)\b", file.read_text()):
                self.assertTrue(any(path.match(name) for path in files), f"{file.name} names {name}")

    def test_three_single_nodes_elect_a_leader(self):
        for target in ("node1", "node2", "node3"):
            self.start(target)
        self.sees("n3 leads n1 n2 n3", count=3)

    def test_the_cluster_outlives_its_leader(self):
        self.start("cluster")
        self.sees("n3 leads n1 n2 n3", count=3)
        self.assertIn("O'Brien: Lunch?", self.make("client", "NAME=O'Brien", *self.variables, typed="Lunch?\n"))
        os.kill(int(self.sees(r"kill -9 (\d+)")), signal.SIGKILL)
        self.sees(r"n3 \| \(ended\)")
        self.assertIn("bob: Yes!", self.make("client", "NAME=bob", *self.variables, typed="Yes!\n"))
