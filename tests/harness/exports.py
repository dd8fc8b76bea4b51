"""Made-up exports of Slack: a small one with each kind of room, and one of any size."""

import json
import random
import time
import zipfile
from collections import Counter
from pathlib import Path

PEOPLE, ROOMS, PER_DAY, FIRST_DAY = 200, 50, 1000, 17_000
# 13 September 2020, in seconds since 1970.
THEN = 1_600_000_000


def packed(path, entries):
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in entries.items():
            archive.writestr(name, content if isinstance(content, bytes | str) else json.dumps(content))
    return path


def slack(folder, more=()):
    def said(second, user, text, **fields):
        return {"type": "message", "ts": f"{THEN + second}.000100", "user": user, "text": text, **fields}

    people = {"U1": "anna.berg", "U2": "bob", "U3": "cleo"}
    general = [
        said(0, "U2", "*Lunch* at noon, <@U1>?", reactions=[{"name": "tada", "users": ["U1"]}, {"name": "our-logo", "users": ["U3"]}]),
        said(1, "U1", "yes", thread_ts=f"{THEN}.000100"),
        said(2, "U3", "see you"),
        *(said(100 + at, "U3", text) for at, text in enumerate(more) if text is not None),
    ]
    entries = {
        "users.json": [{"id": key, "name": name, "profile": {"email": f"{name}@example.org"}} for key, name in people.items()],
        "channels.json": [{"id": "C1", "name": "general", "creator": "U1", "members": list(people), "topic": {"value": "all of us"}}],
        "groups.json": [{"id": "G1", "name": "plans", "members": ["U1", "U2"]}],
        "dms.json": [{"id": "D1", "members": ["U1", "U2"]}],
        "mpims.json": [{"id": "G2", "name": "mpdm-all-1", "members": list(people)}],
        "general/2020-09-13.json": general,
        "plans/2020-09-13.json": [said(3, "U2", "the secret plan")],
        "D1/2020-09-13.json": [said(4, "U2", "between us")],
        "mpdm-all-1/2020-09-13.json": [said(5, "U3", "the three of us")],
    }
    return packed(folder / "slack.zip", entries)


def generate(path: Path, count: int) -> Counter[str]:
    """Returns the number of messages of each room."""
    rng, counts = random.Random(1), Counter[str]()
    words = ["".join(rng.choices("etaoinshrdlucmfw", k=rng.randint(2, 9))) for _ in range(5000)]
    people, rooms = [f"U{it:08}" for it in range(PEOPLE)], [f"room-{it}" for it in range(ROOMS)]
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as export:
        export.writestr("users.json", json.dumps([{"id": it, "name": it.lower()} for it in people]))
        export.writestr("channels.json", json.dumps([{"id": f"C{at}", "name": it, "members": people} for at, it in enumerate(rooms)]))
        for day in range(FIRST_DAY, FIRST_DAY + count // PER_DAY):
            of_day = Counter(rng.choices(rooms, [1 / rank for rank in range(1, ROOMS + 1)], k=PER_DAY))
            counts += of_day
            for room, number in of_day.items():
                messages, roots = [], list[str]()
                for second in sorted(rng.sample(range(86_400), number)):
                    text = " ".join(rng.choices(words, k=rng.randint(3, 25))) + (f" <@{rng.choice(people)}>" if rng.random() < 0.1 else "")
                    stamp = f"{day * 86_400 + second}.000100"
                    message: dict[str, object] = {"type": "message", "ts": stamp, "user": rng.choice(people), "text": text}
                    if roots and rng.random() < 0.2:
                        message["thread_ts"] = rng.choice(roots[-5:])
                    else:
                        roots.append(stamp)
                    if rng.random() < 0.1:
                        message["reactions"] = [{"name": "tada", "users": rng.sample(people, 2), "count": 2}]
                    messages.append(message)
                export.writestr(f"{room}/{time.strftime('%Y-%m-%d', time.gmtime(day * 86_400))}.json", json.dumps(messages))
    return counts
