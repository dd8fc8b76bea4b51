"""The commands for accounts, members, data folders and pipes, as a script runs them."""

import json
import urllib.parse

from tests.harness.machines import Machine
from tests.harness.servers import until
from tests.replay.chat import PASSWORD
from tests.replay.recording import shape


def inspect(chat):
    """Without `explain --check`, whose result depends on the free space of the machine."""
    for line in ("status --check ready", "explain", "member list", "member remove n7", "site list", "invite", "x-unknown", "status --x-unknown"):
        chat.command(line)
    chat.command("status --format json", shown=status_in)
    chat.command("user list --format json", shown=accounts_in)
    chat.command("audit --format json", shown=lambda text: sorted(lines(text), key=lambda record: record["index"])[:3])


def lines(text):
    return [json.loads(line) for line in text.splitlines()]


def status_in(text):
    """Without the rooms, whose members come and go with their connections."""
    return shape(json.loads(text) | {"rooms": None})


def accounts_in(text):
    return {account["name"]: account | {"tokens": shape(account.get("tokens", []))} for account in json.loads(text)}


def growth(chat):
    """An effect: the rooms that are made, or get messages, from now on."""

    def counts():
        return {name: room["messages"] for name, room in chat.rooms().items()}

    before = counts()
    return lambda: [name for name, count in counts().items() if count != before.get(name)]


def accounts(chat):
    def account(name):
        return lambda: accounts_in(chat.output("user", "list", "--format", "json")).get(name)

    def logs_in(token):
        chat.names["printed"] = token.strip()
        return chat.http("GET", "me/saved", by="printed")[0]

    def posts(url):
        return chat.http("POST", urllib.parse.urlsplit(url.strip()).path, {"text": "hello"}, by=None)[0]

    (chat.folder / "password").touch(0o600)
    (chat.folder / "password").write_text(f"{PASSWORD}\n")
    for line in ("user add deploy --bot", "user token deploy", "user token deploy --for 30d", "user add deploy --bot --role admin", "user token nobody"):
        chat.command(line, shown=logs_in)
    for room in ("ops", "'Board Room'", "'Bord Room'", "'Night Shift'"):
        chat.command(f"user add monitor --webhook {room}", growth(chat), shown=posts)
    for line in ("add cy --new-password-file password", "passwd cy --invite", "role cy moderator", "disable cy", "enable cy", "revoke cy", "revoke cy ffff", "remove cy"):
        chat.command(f"user {line}", account("cy"))
    for flags in ("", "--invite --role guest"):
        chat.command(f"user add 'Eve Berg' {flags}".strip(), account("eve-berg"))
    for line in ("factor require max", "factor reset max", "user disable 'Max Power'", "user remove nobody", "user remove revoked --messages"):
        chat.command(line)
    chat.post("said", "ops", "forget me", by="max")
    chat.command("user remove max --messages")
    chat.command("user remove max --messages --yes", lambda: until("the message is deleted", lambda: chat.http("GET", "rooms/ops/messages/$said")[0] == 404))


def pipes(chat):
    def case(flags, stdin, effect=None, **options):
        chat.command(f"client --name ci {flags}", effect or chat.news("ops", "kind"), stdin=stdin, env={"ROUNDTABLE_PASSWORD": "$ci"}, **options)

    case("--room ops --history 0 --format json", "one\n", shown=lambda text: [line for line in lines(text) if "one" in line.values()])
    case("--room ops", "one\n\n/me waves\n/deploy now\n")
    case("--room ops --one-message", "one\ntwo\n")
    case("--room ops", "no line feed")
    for room in ("'Day Shift'", "board-room"):
        case(f"--room {room}", "hello\n", growth(chat))
    chat.command("client --name bob --room ops", chat.news("ops"), stdin="without a password\n")


def folders(chat):
    def exists(name):
        return (chat.folder / name).exists

    chat.command("backup n1 copy", exists("copy/node.json"))
    chat.command("verify copy")
    chat.command("verify nowhere")
    chat.command("restore copy restored", exists("restored/node.json"))
    chat.command("restore copy early --until 2001-01-01T00:00:00Z", exists("early/node.json"))
    chat.command("restore copy late --until '2099-01-01 12:00'", exists("late/node.json"))
    chat.command("export copy --all --to all.zip", exists("all.zip"))
    chat.command("export copy --room ops --to ops.zip", exists("ops.zip"))
    chat.command("export copy helper", shown=lambda text: shape(lines(text)[:1]))
    for name in ("new.key", "./new.key"):
        chat.command(f"key create {name}", exists("new.key"))


def set_up(chat):
    machine = Machine(chat.folder / "machine", 1)
    chat.callback(machine.close)
    chat.names |= {"address": machine.address, "dir": str(machine.folder)}
    at = "--connect $address --key-file $dir/cluster.key"
    for flags in ("", " --chat-url https://chat.example.org"):
        chat.command(f"init --dir $dir --id n1 --advertise $address{flags}", lambda: chat.settings(*at.split())["chat-url"])
    for line in ("status --check ready", "invite", "certificates", "member list", "user list"):
        chat.command(f"{line} {at}")
    chat.command("user list --connect $address")


def by_folder(chat):
    """Commands that find the machine of `set_up` by its folder."""
    for line in ("user list", "settings set backup-to=$folder/backups", "backups now", "user settle --as 0.6", "confirm-time", "confirm-time --dry-run", "upgrade finish --yes"):
        chat.command(f"{line} --dir $dir")
    for line in ("backups list", "certificates list"):
        chat.command(f"{line} --format json --dir $dir", shown=lambda text: shape(lines(text)[:1]))


def play(chat):
    for part in (inspect, folders, pipes, accounts, set_up, by_folder):
        part(chat)
