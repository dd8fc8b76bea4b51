"""Bots that write all the time, and remember what the servers have acknowledged."""

import http.client
import threading
import time

from tests.harness.servers import until


class Writer(threading.Thread):
    """Posts numbered texts to its rooms in turn. It repeats each under its key, at one server after the other, until that is stored."""

    def __init__(self, bot, rooms, places, pause=0.5):
        super().__init__(daemon=True)
        self.bot, self.places, self.is_done = bot, list(places), threading.Event()
        self.stored = {room: [] for room in rooms}
        self.pause = pause
        self.start()

    def run(self):
        while not self.is_done.wait(self.pause):
            for room, texts in self.stored.items():
                text = f"{self.bot.name}.{room.lstrip('@')}.{len(texts)}"
                until(f"{text} is stored", lambda room=room, text=text: self.post(room, text), 180)
                texts.append(text)

    def post(self, room, text):
        try:
            if not self.stored[room]:
                self.bot.make(self.places[0], room)
            if self.bot.ask(self.places[0], "POST", f"rooms/{room}/messages", text.encode(), {"Idempotency-Key": text})[0] == 201:
                return True
        except (OSError, http.client.HTTPException):
            pass
        self.places.append(self.places.pop(0))
        time.sleep(0.3)
        return False

    def goes_on(self):
        last = list(self.stored.values())[-1]
        count = len(last)
        until(f"{self.bot.name} writes on", lambda: len(last) > count)
