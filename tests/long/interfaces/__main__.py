"""Times each feature through each interface, at a usual size and at ten times that size. Linux only.

Each shape gets two chats, which differ only in that size. A ROW is a part of "shape: feature, interface", such as "thread:" or ", IRC".

"small" and "large" are the servers' processor time for one request in ms, less their idle rate: the median of seven rounds, in which the
two chats take turns. For the command line they include the command's own time. The other columns are for the large size. A bystander
sends a HEARTBEAT every 5 ms. A row whose answer grows with the shape has a + before its ratio.

The last column names the goals that a row misses. The exit code is 1 for the first two:

  growth     It costs more than twice as much at the large size; 3 times below 1 ms, and 15 times if its answer grows.
  bystander  The bystander has waited more than 50 ms.
  interface  Through an API or IRC it costs more than 0.5 ms, and more than 3 times as much as the same feature of the page. On a follower,
             such a request first asks the leader what is committed, which most requests of the page do not.
"""

import argparse
import collections
import contextlib
import multiprocessing
import resource
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from tests.long.interfaces.cast import TERMINAL
from tests.long.interfaces.chat import WAIT_SECONDS, Chat
from tests.long.interfaces.clients import Page
from tests.long.interfaces.company import COMPANY
from tests.long.interfaces.rows import Row, Shape
from tests.long.interfaces.shapes import SHAPES

SAME_MAX, CHEAP_MAX, CHEAP_MS, GROWING_MAX = 2, 3, 1, 15
INTERFACE_MAX, INTERFACE_MS = 3, 0.5
# A row with a new connection also has a login, which the page's row lacks.
COMPARED = ("HTTP", "Slack", "Socket Mode", "IRC")
WAIT_MS_MAX = 50
ROUNDS, ROUND_SECONDS = 7, 0.04


class Cost(NamedTuple):
    ms: float
    wall_ms: float
    received: float


class Result(NamedTuple):
    small: float
    large: float
    wall_ms: float
    received: float
    wait_ms: float


def medians(rows: Sequence[Sequence[float]]) -> list[float]:
    return [statistics.median(column) for column in zip(*rows, strict=True)]


def play(chat: Chat, row: Row, count: int, idle_rate: float = 0) -> Cost:
    """The cost of one of `count` requests."""

    def counters() -> Cost:
        commands = resource.getrusage(resource.RUSAGE_CHILDREN)
        work = chat.seconds() - idle_rate * time.monotonic() + commands.ru_utime + commands.ru_stime
        return Cost(work * 1000, time.monotonic() * 1000, chat.received)

    before = counters()
    for _ in range(count):
        row.request(chat)
        chat.call += 1
    return Cost(*((end - begin) / count for begin, end in zip(before, counters(), strict=True)))


@contextlib.contextmanager
def bystander(chat: Chat) -> Iterator[Callable[[], float]]:
    """The function returns the longest wait so far, in ms."""
    context = multiprocessing.get_context("fork")
    longest, page = context.RawValue("d"), Page(chat, TERMINAL)

    def probe() -> None:
        for _ in range(WAIT_SECONDS * 200):
            begin = time.monotonic()
            page.ask("HEARTBEAT")
            longest.value = max(longest.value, time.monotonic() - begin)
            time.sleep(0.005)

    process = context.Process(target=probe, daemon=True)
    process.start()
    try:
        yield lambda: longest.value * 1000
    finally:
        process.kill()
        process.join()


def measure(row: Row, chats: Sequence[Chat], idle_rates: Sequence[float]) -> Result:
    costs: list[list[Cost]] = [[] for _ in chats]
    count, is_repeatable = 1, row.most > ROUNDS
    with contextlib.ExitStack() as stack:
        for chat in chats:
            stack.callback(chat.end_row)
            chat.fresh_count = row.most + 2
        if is_repeatable:
            trials = [play(chat, row, 1) for chat in [*chats, *chats]]
            fitting = int(ROUND_SECONDS * 1000 / max(trial.wall_ms for trial in trials[len(chats) :]))
            count = max(1, min(fitting, (row.most - 2) // (ROUNDS + 1)))
            count -= count % 2 if count > 1 else 0  # Requests that undo each other come in pairs.
        # A bystander adds to the servers' time. So it gets a round of its own, unless the row can be played only a few times.
        waits = []
        for _ in range(min(ROUNDS, row.most)):
            for chat, idle_rate, rounds in zip(chats, idle_rates, costs, strict=True):
                with contextlib.nullcontext(lambda: 0.0) if is_repeatable else bystander(chat) as wait:
                    rounds.append(play(chat, row, count, idle_rate))
                    waits.append(wait())
        if is_repeatable:
            with bystander(chats[-1]) as wait:
                play(chats[-1], row, count)
                waits.append(wait())
            for chat in chats:
                if chat.is_odd:
                    row.request(chat)
    small, large = (Cost(*medians(rounds)) for rounds in costs)
    return Result(max(small.ms, 0.001), max(large.ms, 0.001), large.wall_ms, large.received, max(waits))


def run(shape: Shape, rows: list[Row], size: int) -> list[Result]:
    with contextlib.ExitStack() as stack:
        chats = [stack.enter_context(contextlib.closing(Chat(size * factor, shape.is_cluster))) for factor in (1, 10)]
        for chat in chats:
            shape.fill(chat)
            chat.end_row()
        for chat in chats:
            chat.settle()
        idle_rates = [chat.rate(0.5) for chat in chats]
        return [measure(row, chats, idle_rates) for row in rows]


def faults_of(row: Row, result: Result, of_page: Result | None) -> list[str]:
    ratio_max = GROWING_MAX if row.grows else CHEAP_MAX if result.large < CHEAP_MS else SAME_MAX
    is_dearer = of_page is not None and row.interface in COMPARED and result.large > max(INTERFACE_MAX * of_page.large, INTERFACE_MS)
    faults = {"growth": result.large > ratio_max * result.small, "interface": is_dearer, "bystander": result.wait_ms > WAIT_MS_MAX}
    return [name for name, applies in faults.items() if applies]


def name_of(shape: Shape, row: Row) -> str:
    return f"{shape.name}: {row.feature}, {row.interface}"


def main() -> None:
    parser = argparse.ArgumentParser(prog="make bench-interfaces OPTIONS=", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", metavar="ROW", default=[""])
    parser.add_argument("--scale", type=float, default=1, help="multiplies the sizes, up to the product's limits")
    parser.add_argument("--runs", type=int, default=3, help="each figure is the median of this many runs with new servers")
    given = parser.parse_args()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    print("| feature | interface | small | large | ratio | wall, ms | kB received | bystander, ms | misses |\n|---|---|--:|--:|--:|--:|--:|--:|---|")
    count, missed = 0, collections.defaultdict(list)
    for shape in [*SHAPES, COMPANY]:
        if not (rows := [row for row in shape.rows if any(part in name_of(shape, row) for part in given.rows)]):
            continue
        size = max(1, round(shape.size * (min(given.scale, 1) if shape.is_at_limit else given.scale)))
        print(f"| **{shape.name}: {size:,} / {size * 10:,} {shape.unit}** |", flush=True)
        results = [Result(*medians(of_row)) for of_row in zip(*(run(shape, rows, size) for _ in range(given.runs)), strict=True)]
        of_page = {row.feature: result for row, result in zip(rows, results, strict=True) if row.interface == "page"}
        for row, result in zip(rows, results, strict=True):
            faults, ratio = faults_of(row, result, of_page.get(row.feature)), f"{'+' * row.grows}{result.large / result.small:.1f}"
            figures = f"{result.small:8.2f} | {result.large:8.2f} | {ratio:>5} | {result.wall_ms:8.1f} | {result.received / 1000:8.1f} | {result.wait_ms:5.0f}"
            print(f"| {row.feature:<36} | {row.interface:<20} | {figures} | {' '.join(faults)} |", flush=True)
            for fault in faults:
                missed[fault].append(name_of(shape, row))
        count += len(rows)
    if not count:
        parser.error("no row has such a name")
    for goal in ("interface", "growth", "bystander"):
        print(f"\n{len(missed[goal])} of {count} rows miss the goal {goal}", *missed[goal], sep="\n  ")
    sys.exit(bool(missed["growth"] or missed["bystander"]))


if __name__ == "__main__":
    main()
