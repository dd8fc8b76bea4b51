"""Runs a folder or a file of a release's own tests, and fails unless exactly the tests in expected.toml fail.

usage: python3 release_suite.py [IGNORED ...] tests/api

The working directory is the release's source, and PROGRAM is the program under test. Start this file by its path, because
the package `tests` must be that of the release.
"""

import sys
import tomllib
import unittest
from pathlib import Path

import expected


def name_of(test, folder):
    """A failed subtest has a name of its own, so that it does not excuse the rest of its test."""
    return f"{folder}/{test.id()}"


def main(path):
    folder, module = (str(Path(path).parent), Path(path).stem) if path.endswith(".py") else (path, "")
    release = tomllib.loads(Path("Cargo.toml").read_text())["package"]["version"]
    sys.path[0] = str(Path.cwd())
    result = unittest.TextTestRunner(verbosity=2).run(unittest.defaultTestLoader.discover(folder, f"{module or 'test*'}.py"))
    failed = {name_of(test, folder): "  fails; see above" for test, _ in result.failures + result.errors}
    skipped = {name_of(test, folder) for test, _ in result.skipped}
    # A file may have only tests that need another target.
    assert result.testsRun > len(skipped) or module, f"no test of {folder} has run"
    excused = {name for name in expected.listed(release, "tests") if name.startswith(f"{folder}/{module}." if module else f"{folder}/")} - skipped
    excused |= expected.listed(release, "racing_tests") & failed.keys()
    complaints = expected.complaints(failed, excused)
    print(*complaints, f"{path} of {release}: {result.testsRun} tests, {len(skipped)} skipped, {len(complaints)} unexpected results", sep="\n")
    return bool(complaints)


if __name__ == "__main__":
    sys.exit(main(sys.argv[-1]))
