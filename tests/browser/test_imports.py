"""The direction of the page's imports. These tests need no browser."""

import posixpath
import re
import unittest

from tests.harness.servers import ROOT

PAGE = ROOT / "web/chat"
CORE = ("model/", "session/")
# A script of text/ that builds elements imports widgets/dom.js, and so leads to a view.
ALLOWED = (*CORE, "text/")
COMMENT = re.compile(r"/\*\*.*?\*/", re.DOTALL)
IMPORT = re.compile(r"""\b(?:from|import)\s*\(?\s*["'`](\.[^"'`]+)["'`]""")


def imports_of(name, text):
    """The scripts that `name` loads, at its start or later. A type in a comment loads nothing."""
    return [posixpath.normpath(posixpath.join(posixpath.dirname(name), path)) for path in IMPORT.findall(COMMENT.sub("", text))]


def ways_to_views(scripts):
    """Each chain of imports that leads from the model or the session to a view. `scripts` has the texts by name."""
    chains = [[name] for name in sorted(scripts) if name.startswith(CORE)]
    reached, ways = {name for name, in chains}, []
    while chains:
        chain = chains.pop(0)
        for name in imports_of(chain[-1], scripts[chain[-1]]):
            if not name.startswith(ALLOWED):
                ways.append(" -> ".join([*chain, name]))
            elif name not in reached:
                reached.add(name)
                chains.append([*chain, name])
    return ways


class Imports(unittest.TestCase):
    def test_the_model_and_the_session_import_no_view(self):
        scripts = {path.relative_to(PAGE).as_posix(): path.read_text() for path in PAGE.rglob("*.js")}
        self.assertIn("model/news.js", imports_of("model/events.js", scripts["model/events.js"]))
        self.assertEqual(ways_to_views(scripts), [], "publish an event of model/news.js instead")

    def test_indirect_and_late_imports_count_and_types_do_not(self):
        scripts = {
            "model/direct.js": 'import { warn } from "../shell/notice.js";',
            "model/indirect.js": 'import * as words from "../text/words.js";',
            "model/typed.js": '/** @type {import("../shell/view.js").View} */',
            "session/late.js": 'const load = async () => await import("../main.js");',
            "text/words.js": 'import { draw } from "./drawn.js";',
            "text/drawn.js": 'import { element } from "../widgets/dom.js";',
        }
        self.assertEqual(ways_to_views(scripts), [
            "model/direct.js -> shell/notice.js",
            "session/late.js -> main.js",
            "model/indirect.js -> text/words.js -> text/drawn.js -> widgets/dom.js",
        ])
