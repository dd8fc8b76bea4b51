"""The random operator's own record of what each data folder and backup has, and of which copy is the latest.

It takes only the ids of chats and the names of backups from the product.
"""

import collections
import contextlib
import fcntl
import itertools
from dataclasses import dataclass, field

from tests.operation.faults import require

# The kinds are "message", "account", "removal", and "upkeep" for a change that people do not see.
Change = collections.namedtuple("Change", "kind name")


def seen(changes):
    return {change for change in changes if change.kind != "upkeep"}


def contents(changes):
    """The texts and the accounts that result from `changes`."""
    texts, added, removed = ({change.name for change in changes if change.kind == kind} for kind in ("message", "account", "removal"))
    return texts, added - removed


@dataclass(eq=False)
class Chat:
    id: str
    changes: frozenset
    members: list
    parent: "Chat | None" = None
    # The chats from which it has taken over, and the number of its last take-over among all.
    replaced: set = field(default_factory=set)
    turn: int = 0


@dataclass(eq=False)
class Copy:
    chat: Chat
    changes: frozenset
    # Whether the operator has had it at hand, and has let another chat take over.
    is_given_up: bool = False
    knows_successor: bool = False
    # Whether its chat was rolled back to a time before it.
    is_abandoned: bool = False


def latest(copies):
    return max(copies, key=lambda copy: (copy.chat.turn, len(copy.changes)))


class Copies:
    def __init__(self, place):
        self.place, self.chats, self.numbers = place, {}, itertools.count(1)
        # By machine: its data folder, and the folders that `recover` has kept. By path: the backups.
        self.folders, self.kept, self.backups = {}, collections.defaultdict(list), {}

    def found(self, chat_id, machine, source=None):
        """Records the chat that `machine` has founded, or has restored from the copy `source`."""
        chat = self.chats[chat_id] = Chat(chat_id, source.changes if source else frozenset(), [machine], source and source.chat)
        self.record(chat, [machine])
        return chat

    def record(self, chat, machines, *changes):
        """`chat` has changed, and the folders of `machines` have all of it."""
        chat.changes |= {*changes, Change("upkeep", next(self.numbers))}
        self.folders |= {machine: Copy(chat, chat.changes) for machine in machines}

    def take_over(self, new, old):
        new.replaced, new.turn = (new.replaced | old.replaced | {old}) - {new}, next(self.numbers)
        for copy in self.backups.values():
            copy.is_given_up = copy.chat is not new and (copy.is_given_up or copy.chat in new.replaced)

    def roll_back(self, chat, changes, earlier_backups):
        """All disks of `chat` go back to `changes`."""
        for copy in self.list_backups():
            copy.is_abandoned = copy not in earlier_backups
        chat.changes = changes
        self.record(chat, chat.members)

    def forget_backups(self, chat_id):
        self.backups = {path: copy for path, copy in self.backups.items() if copy.chat.id != chat_id}

    def keep_folder(self, machine):
        if folder := self.folders.pop(machine, None):
            self.kept[machine].append(Copy(folder.chat, folder.changes, is_given_up=True, knows_successor=True))

    def list_backups(self):
        """All backups so far that are not abandoned. One that is new has all that its chat has now."""
        for path in set(self.place.glob("backups/*/done/*_*")) - set(self.backups) if self.place else ():
            chat = self.chats[path.parts[-3]]
            self.backups[path] = Copy(chat, chat.changes)
        return [copy for copy in self.backups.values() if not copy.is_abandoned]

    @contextlib.contextmanager
    def between_backups(self):
        """Holds the lock of the backup folder as a server does, so that each backup is either before a change or after it."""
        with contextlib.ExitStack() as stack:
            if self.place:
                fcntl.flock(stack.enter_context(open(self.place / "backups.lock", "ab")), fcntl.LOCK_EX)
            self.list_backups()
            yield

    def within_reach(self, machine):
        """The operator has given up the kept folders for the data folder, so they count only without that."""
        return ([self.folders[machine]] if machine in self.folders else self.kept[machine]) + self.list_backups()

    def is_outdated(self, copies):
        """Whether even the latest of `copies` is of a chat that is known to have a successor."""
        chat = latest(copies).chat
        has_successor = any(other.turn > chat.turn for other in self.chats.values())
        return has_successor and any(copy.knows_successor for copy in copies if copy.chat is chat)

    def judge_stop(self, copies):
        """A command has refused to choose among `copies`."""
        best = latest(copies)
        rivals = [copy for copy in copies if not (copy.is_given_up and copy.chat in best.chat.replaced)]
        require(self.is_outdated(copies) or any(copy.changes - best.changes for copy in rivals), "a restore stops without a reason")

    def judge_choice(self, copies):
        """A command has chosen among `copies` by itself."""
        lost = seen(set().union(*(copy.changes for copy in copies if not copy.is_given_up)) - latest(copies).changes)
        require(not lost, "a restore chooses between diverged copies", lost)
        require(not self.is_outdated(copies), "a restore takes a chat that has a successor")
