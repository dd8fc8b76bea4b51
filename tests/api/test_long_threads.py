"""A long thread hides none of its room's messages."""

import unittest
from contextlib import closing

from tests.long.interfaces.cast import BOT, ROOM, Export
from tests.long.interfaces.chat import Chat


class LongThreads(unittest.TestCase):
    def test_slacks_history_has_the_last_messages_around_long_threads(self):
        export, expected = Export(), []
        export.room(ROOM)
        for number in range(3):
            root = export.say(ROOM, BOT, f"root {number}")
            export.talk(ROOM, [BOT], 1200, 1000, thread_ts=root)
            expected.insert(0, (f"root {number}", 1200))
        with closing(Chat(1, is_cluster=False)) as chat:
            chat.fill(export)
            for limit in (2, 50):
                answer = chat.slack("conversations.history", limit=limit)
                self.assertEqual([(message["text"], message["reply_count"]) for message in answer["messages"]], expected[:limit])
                self.assertEqual(answer["has_more"], limit < len(expected))
