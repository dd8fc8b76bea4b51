"""Measures one server with 5,000 people: what `@channel` costs, and how many bytes a page gets for a large poll and a long thread. Linux only."""

import hashlib
import json
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.harness.exports import THEN, packed
from tests.harness.servers import Client, Cluster, ask_as_operator
from tests.long.files_bench import memory_mib

PEOPLE, ANNOUNCEMENTS, HISTORY = 5000, 200, 60
GROWTH_MIB_MAX, COST_RATIO_MAX, CATCH_UP_BYTES_MAX, OPENING_RATIO_MAX = 10, 3, 200_000, 2
NAMES = [f"person{number:04}" for number in range(PEOPLE)]
POLL = "\x01TAGS +roundtable/poll\x01📊 Where?\n1️⃣ Hall\n2️⃣ Garden"
TEXT = "a message of a usual length, which says little and fills about one line of the chat page"


def token_of(name: str) -> str:
    return "rt-" + hashlib.sha256(name.encode()).hexdigest()[:32]


def give_token(chat: Cluster, name: str) -> None:
    digest = hashlib.sha256(b"roundtable session secret, token\0" + bytes.fromhex(token_of(name)[3:]))
    answer = ask_as_operator(chat, "ACCOUNT", {"kind": "token", "name": name, "token": {"id": digest.hexdigest()[:32]}})
    assert "code" not in answer, answer


class Page(Client):
    """Logs in as the chat page does, and counts the bytes that it receives."""

    def __init__(self, chat: Cluster, name: str) -> None:
        self.received = self.last_index = 0
        super().__init__(chat.servers[0], name, token_of(name), rooms=(), accepts=["UPDATE"])

    def ask(self, kind: str, **fields: object) -> dict:
        if kind == "CLIENT_JOIN":
            fields["content"] = {"password": token_of(str(fields["sender_id"])), "accepts": ["UPDATE"], "short_updates": True}
        mine = str(time.perf_counter_ns())
        self.send(json.dumps({"message_id": mine, "type": kind, **fields}).encode() + b"\n")
        while True:
            frame = self.next_frame()
            if frame.get("message_id") == mine and frame["type"] not in {"CHAT", "UPDATE"}:
                assert frame["type"] != "ERROR", frame
                return frame.get("content") or {}

    def next_frame(self) -> dict:
        line = self.lines.readline()
        self.received += len(line)
        frame: dict = json.loads(line)
        if frame["type"] == "CHAT":
            self.last_index = frame["seq"]
        return frame


def fill(chat: Cluster) -> None:
    """Everybody is in `everybody`. `plain` and `threaded` have the same messages, but the last one of `threaded` has a reply of each person."""
    messages = [{"type": "message", "ts": f"{THEN + second}.000100", "user": NAMES[second], "text": TEXT} for second in range(2 * HISTORY)]
    replies = [{"type": "message", "ts": f"{THEN + 1000 + at}.000100", "user": name, "text": TEXT, "thread_ts": messages[-1]["ts"]} for at, name in enumerate(NAMES)]
    entries = {
        "users.json": [{"id": name, "name": name} for name in NAMES],
        "channels.json": [{"id": room, "name": room, "members": NAMES if room == "everybody" else NAMES[:2]} for room in ("everybody", "plain", "threaded")],
        "everybody/2020-09-13.json": messages,
        "plain/2020-09-13.json": messages,
        "threaded/2020-09-13.json": messages + replies,
    }
    chat.operate("import", "slack", packed(chat.folder / "slack.zip", entries))
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(give_token, [chat] * PEOPLE, NAMES))


def announce(chat: Cluster) -> tuple[float, float]:
    """The growth of the server in MiB, and the median time of `@channel` beside that of a plain message."""
    with Page(chat, NAMES[0]) as page:
        page.ask("JOIN_ROOM", room_id="everybody")

        def seconds(text: str) -> float:
            begun = time.perf_counter()
            page.say(text, "everybody")
            return time.perf_counter() - begun

        before = memory_mib(chat.servers[0], "VmRSS")
        pairs = [(seconds(TEXT), seconds(f"@channel {TEXT}")) for _ in range(ANNOUNCEMENTS)]
        growth = memory_mib(chat.servers[0], "VmRSS") - before
    with Page(chat, NAMES[-1]) as member:
        assert member.ask("ROOMS", room_id="everybody")["rooms"][0]["mentions"] == ANNOUNCEMENTS
    return growth, statistics.median(announced / plain for plain, announced in pairs)


def catch_up_bytes(chat: Cluster) -> int:
    """What a page gets that was away while everybody voted."""
    with Page(chat, NAMES[0]) as page:
        page.ask("JOIN_ROOM", room_id="everybody")
        page.say(POLL, "everybody")
        poll = page.last_index

    def vote(number: int) -> None:
        with Page(chat, NAMES[number]) as voter:
            voter.ask("JOIN_ROOM", room_id="everybody", content={"history": 0})
            voter.ask("REACT", room_id="everybody", content={"index": poll, "emoji": (":one:", ":two:")[number % 2]})
            voter.ask("CLIENT_LEAVE")

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(vote, range(PEOPLE)))
    with Page(chat, NAMES[0]) as page:
        page.ask("JOIN_ROOM", room_id="everybody", content={"after": poll})
        while (frame := page.next_frame())["type"] != "UPDATE":
            pass
        assert frame["content"]["poll"]["voters"] == PEOPLE, frame["content"]["poll"]
        page.say("back", "everybody")
        return page.received


def opening_bytes(chat: Cluster, room: str) -> int:
    """What the page gets until it can show the last messages of `room`."""
    with Page(chat, NAMES[0]) as page:
        page.received = 0
        joined = page.ask("JOIN_ROOM", room_id=room, content={"history": HISTORY, "unless_replies": True})
        for _ in range(joined["history"]):
            while page.next_frame()["type"] != "CHAT":
                pass
        shown, before = joined["history"], None
        while shown < HISTORY:
            answer = page.ask("HISTORY", room_id=room, content={"last": HISTORY - shown, "without_replies": True} | ({"before": before} if before else {}))
            shown += len(answer["messages"])
            before = answer.get("earlier") or answer["messages"][0]["seq"]
        return page.received


def main(chat: Cluster) -> bool:
    fill(chat)
    growth, cost = announce(chat)
    plain, threaded = (opening_bytes(chat, room) for room in ("plain", "threaded"))
    catch_up = catch_up_bytes(chat)
    print(json.dumps({"announcements": {"growth_mib": growth, "ratio": cost}, "catch_up_bytes": catch_up, "opening_bytes": [plain, threaded]}))
    return growth <= GROWTH_MIB_MAX and cost <= COST_RATIO_MAX and catch_up <= CATCH_UP_BYTES_MAX and threaded <= OPENING_RATIO_MAX * plain


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder, closing(Cluster(Path(folder), ["127.0.0.1"])) as cluster:
        sys.exit(0 if main(cluster.wait()) else 1)
