"""The chat that a release writes once, and from which each scenario starts. So the replay meets an upgraded chat, with tokens of that release."""

import json
import subprocess
import tarfile
import urllib.parse

from tests.harness.servers import until
from tests.replay.chat import PASSWORD, Chat


def add_accounts(chat):
    """Each token is called like its account."""
    (chat.folder / "password").touch(0o600)
    (chat.folder / "password").write_text(PASSWORD)
    for name, flags in {"ann": ["--role", "admin"], "bob": [], "max": [], "power": ["--display-name", "Max Power"]}.items():
        chat.output("user", "add", name, "--new-password-file", "password", *flags)
        chat.names[name] = chat.output("user", "token", name)
    for name in ("ci", "revoked"):
        chat.names[name] = chat.output("user", "add", name, "--bot")
    chat.output("user", "revoke", "revoked")


def add_rooms(chat):
    for room in ({"title": "ops"}, {"title": "Board Room", "private": True}, {"title": "town"}, {"title": "short"}):
        chat.must("POST", "rooms", room, by="ann")
    chat.must("PATCH", "rooms/town", {"default": True}, by="ann")
    chat.names["helper"] = chat.output("user", "add", "helper", "--bot")
    ann = chat.wire("ann", "ops")
    for user in ("bob", "max", "power", "helper"):
        ann.ask("INVITE", room_id="ops", content={"user": user})
    ann.ask("TEAM", content={"kind": "group", "name": "oncall", "members": ["ann", "bob"]})
    ann.ask("CLIENT_LEAVE")
    for name, room in {"hook": "ops", "short_hook": "short"}.items():
        chat.names[name] = urllib.parse.urlsplit(chat.output("user", "add", "alerts", "--webhook", room)).path


def add_messages(chat):
    chat.post("expired", "short", "disk 2 is 80 % full")
    chat.output("settings", "set", "retain-room=short=1s", "--yes")
    until("the message has expired", lambda: chat.http("GET", "rooms/short/messages/$expired")[0] == 404, 180)
    chat.output("settings", "unset", "retain-room")
    chat.post("secret", "board-room", "the plans", by="ann")
    chat.post("deleted", "ops", "a mistake")
    chat.must("DELETE", "rooms/ops/messages/$deleted")
    chat.post("old", "ops", "@bob the walrus has landed")
    chat.post("answer", "ops", {"text": "thanks", "thread": "$old"}, by="bob")
    chat.must("PUT", "rooms/ops/messages/$old/reactions/tada", by="bob")
    chat.names["upload"] = chat.must("POST", "rooms/ops/files?name=build.log", "all is well")["id"]
    chat.names["file"] = chat.must("GET", "rooms/ops/messages/$upload")["files"][0]["id"]
    chat.names["unknown"] = 999999


def write(archive, folder):
    with Chat(folder, {}) as chat:
        chat.start()
        add_accounts(chat)
        add_rooms(chat)
        add_messages(chat)
        chat.server.process.terminate()
        chat.server.process.wait()
    del chat.names["folder"]
    (folder / "names.json").write_text(json.dumps(chat.names))
    with tarfile.open(archive, "w:gz") as tar:
        for name in ("n1", "names.json"):
            tar.add(folder / name, name)


def unpack(archive, folder):
    """A chat on a copy of the seed. Its server is not started yet."""
    subprocess.run(["tar", "--no-same-owner", "-xzf", archive, "-C", folder], check=True)
    return Chat(folder, json.loads((folder / "names.json").read_text()))
