"""`make bench-interfaces` has a row for each route, method and command, or says why not."""

import re
import unittest
from contextlib import closing

from tests.api.ways import offered
from tests.harness.servers import ROOT
from tests.long.interfaces.chat import Chat
from tests.long.interfaces.company import COMPANY, WITHOUT_ROW


def names_in_arms(path):
    """The names in capitals that the arms of a `match` in this file have."""
    return set(re.findall(r'"([A-Z_]+)" *(?:=>|\||if )', (ROOT / path).read_text()))


def commands():
    named = re.findall(r"^###? (roundtable .*)", (ROOT / "docs/reference/commands.md").read_text(), re.MULTILINE)
    return {name for name in named if not any(other.startswith(f"{name} ") for other in named)}


class Rows(unittest.TestCase):
    def test_each_route_method_and_command_has_a_row_or_a_reason(self):
        with closing(Chat(30, is_cluster=False)) as chat:
            COMPANY.fill(chat)
            chat.used.clear()
            for row in COMPANY.rows:
                chat.end_row()
                chat.fresh_count = 2
                with self.subTest(f"{row.feature}, {row.interface}"):
                    for chat.call in range(min(2, row.most)):
                        row.request(chat)
        irc = {f"IRC {name}" for name in names_in_arms("src/gateway/irc/session.rs")}
        everything = offered() | commands() | irc | names_in_arms("src/protocol/request/decode.rs")
        self.assertLessEqual({"GET /rooms", "chat.update", "roundtable user add", "IRC JOIN", "CHAT"}, everything)
        without_row = {name for name in everything if not any(re.fullmatch(re.sub(r"\\\{\w+\\\}", "[^/]+", re.escape(name)), used) for used in chat.used)}
        self.assertEqual(without_row, {name for names in WITHOUT_ROW.values() for name in names.split(", ")})
