"""The people, the texts and the export with which a chat is filled."""

import itertools
import json
import random
import zipfile
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

Json = dict[str, Any]

# Each interface has an account of its own. The page's is an admin.
PAGE, BOT, IRC, TERMINAL, HOOK = "ada", "bot", "ivy", "tim", "hook"
CAST = [PAGE, BOT, IRC, TERMINAL]
ROOM = "all"
WORDS = ["".join(random.Random(n).choices("abcdefghijklmnopqrstuvwxyz", k=2 + n % 8)) for n in range(5000)]
COMMON, RARE = "hello", WORDS[7]


def prose(length: int, seed: int = 0) -> str:
    return " ".join([COMMON, *random.Random(seed).choices(WORDS, k=length // 3)])[:length].strip()


def people(count: int, prefix: str = "p") -> list[str]:
    return [f"{prefix}{number:05}" for number in range(count)]


def slack_id(name: str) -> str:
    return "U" + name.upper()


class Export:
    """A generated export of Slack."""

    def __init__(self, members: Iterable[str] = (), guests: Iterable[str] = ()) -> None:
        self.lists: dict[str, list[Json]] = {"users": [], "channels": [], "groups": [], "dms": []}
        self.days: dict[str, list[Json]] = {}
        self.files: dict[str, bytes] = {}
        self.seconds = itertools.count(1_700_000_000)
        for names, is_guest in (([*CAST, *members], False), (guests, True)):
            for name in names:
                profile = {"real_name": f"{WORDS[len(self.lists['users']) % len(WORDS)]} {name}son".title()}
                self.lists["users"].append({"id": slack_id(name), "name": name, "is_restricted": is_guest, "profile": profile})

    def room(self, name: str, members: Iterable[str] = (), is_private: bool = False) -> None:
        ids = [slack_id(member) for member in [*CAST, *members]]
        self.lists["groups" if is_private else "channels"].append({"id": f"C{name.upper()}", "name": name, "members": ids, "creator": slack_id(BOT)})

    def conversation(self, first: str, second: str) -> None:
        name = f"D{first}{second}".upper()
        self.lists["dms"].append({"id": name, "members": [slack_id(first), slack_id(second)]})
        self.say(name, second, prose(100))

    def say(self, room: str, sender: str, text: str, **more: object) -> str:
        """Returns the message's ts."""
        ts = f"{next(self.seconds)}.000100"
        self.days.setdefault(room, []).append({"type": "message", "user": slack_id(sender), "text": text, "ts": ts, **more})
        return ts

    def talk(self, room: str, senders: Sequence[str], count: int, length: int = 100, **more: object) -> None:
        for number in range(count):
            self.say(room, senders[number % len(senders)], prose(length, number), **more)

    def write(self, path: Path) -> Path:
        with zipfile.ZipFile(path, "w") as archive:
            for name, items in self.lists.items():
                archive.writestr(f"{name}.json", json.dumps(items))
            for room, messages in self.days.items():
                archive.writestr(f"{room}/2023-11-14.json", json.dumps(messages))
            for name, content in self.files.items():
                archive.writestr(name, content)
        return path


def team(*more: str) -> Export:
    """Fifty people in ROOM, who have written 60 messages."""
    export = Export([*people(50), *more])
    export.room(ROOM, people(50))
    export.talk(ROOM, people(50), 60)
    return export
