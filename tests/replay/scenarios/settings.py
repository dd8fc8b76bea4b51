"""The commands for the chat's settings and backups, as a script runs them."""

from tests.replay.chat import outcome

# The messages of the seed grow older, so a shorter retention would one day need consent.
VALUES = {
    "retain": ["soon", "36500d", "10GiB", "everything"],
    "retain-room": ["ops=36500d,town=7d", "ops=forever", "none"],
    "guests": ["no", "yes"],
    "file-bytes-max": ["1KiB"],
    "push-contact": ["ops@example.org"],
    "chat-url": ["https://chat.example.org", "https://chat.example.org:8443/team/"],
    "previews-except": ["intranet.example.org", "none"],
    "push": ["no"],
    "x-unknown": ["1"],
}


def value_of(chat, name):
    return lambda: chat.settings().get(name)


def values(chat):
    chat.note("settings --format json", outcome(True, 0, chat.settings()))
    for name, choices in VALUES.items():
        for value in choices:
            chat.command(f"settings set {name}={value}", value_of(chat, name))
    for line in ("set rooms-max 300", "set rooms-max=200 accounts-max=50", "show rooms-max", "set rooms-max=100 --dry-run", "unset rooms-max accounts-max", "unset rooms-max"):
        chat.command(f"settings {line}", value_of(chat, "rooms-max"))
    chat.command("settings set passwords=no", value_of(chat, "passwords"))


def backups(chat):
    def turn_on():
        chat.output("settings", "set", "backup-to=$folder/backups", "backup-every=6h", "--yes")

    def is_on():
        return chat.settings()["backup-to"][0] == chat.filled("$folder/backups")

    chat.command("backups now")
    chat.command("settings set backup-to=$folder/backups", is_on)
    chat.output("backups", "now")
    for line in ("backups now --accept-loss", "backups list backups", "backups try backups", "verify backups", "backups list nowhere"):
        chat.command(line)
    for line in ("set backup-every=1h", "set backup-keep=30", "unset backup-to", "set backup-to=none", "unset backup-to backup-every", "set backup-to=$folder/other"):
        turn_on()
        chat.command(f"settings {line}", is_on)


def play(chat):
    values(chat)
    backups(chat)
