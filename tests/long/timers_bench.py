"""Compares two clusters of three servers with 1,000 accounts. In one, each account has 100 waiting timers. Linux only.

In the other, each account replaces one timer as often and then cancels it, because a server also keeps the end of its log in memory.
With the argument `repeating`, all timers repeat.
"""

import hashlib
import json
import statistics
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

from tests.harness.bots import Bot
from tests.harness.servers import Client, Cluster
from tests.long.files_bench import memory_mib

ACCOUNTS, TIMERS, PAIRS, WRITES = 1000, 100, 100, 150
RULE = {"repeat": {"weekdays": [1, 2, 3, 4, 5], "minute": 540, "zone": "Europe/Berlin"}} if "repeating" in sys.argv else {}
# A rule takes some 150 bytes.
RATIO_MAX, GROWTH_MIB_MAX = 1.05, 65 if RULE else 50


def add_account(cluster: Cluster, number: int, keeps: bool) -> Bot:
    bot = Bot(cluster, f"u{number}")
    with Client(cluster.servers[number % 3], bot.name, bot.token, rooms=()) as client:
        for at in range(TIMERS):
            text = hashlib.sha512(f"{number} {at}".encode()).hexdigest()[:100]
            timer = {"kind": "set", "id": text[:16] if keeps else "x" * 16, "what": "reminder", "at": 4 * 10**12 + at, "text": text, **RULE}
            client.ask("TIMER", content=timer if keeps or at < TIMERS - 1 else {"kind": "cancel", "id": timer["id"]})
    return bot


def write_ms(clients: list[Client]) -> float:
    """The mean over all servers, so that it does not matter which one leads."""
    begun = time.perf_counter()
    for number in range(WRITES):
        clients[number % len(clients)].say("x" * 100)
    return (time.perf_counter() - begun) * 1000 / WRITES


def main(stack: ExitStack) -> bool:
    teams = []
    for keeps in (False, True):
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = stack.enter_context(closing(Cluster(folder, ["127.0.0.1"] * 3))).wait()
        with ThreadPoolExecutor(16) as pool:
            teams.append((cluster, list(pool.map(add_account, [cluster] * ACCOUNTS, range(ACCOUNTS), [keeps] * ACCOUNTS))))
    writers = [[stack.enter_context(Client(server, bot.name, bot.token)) for server, bot in zip(it.servers, bots, strict=False)] for it, bots in teams]
    pairs = [[write_ms(clients) for clients in writers] for _ in range(PAIRS)]
    ratio = statistics.median(full / empty for empty, full in pairs)
    memory = [max(memory_mib(server, "VmRSS") for server in cluster.servers) for cluster, _ in teams]
    print(json.dumps({"write_ms": [statistics.median(it) for it in zip(*pairs, strict=True)], "ratio": ratio, "memory_mib": memory}))
    return ratio <= RATIO_MAX and memory[1] - memory[0] < GROWTH_MIB_MAX


if __name__ == "__main__":
    with ExitStack() as resources:
        sys.exit(0 if main(resources) else 1)
