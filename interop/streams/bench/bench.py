"""Processor time per record and memory of klamm-streams next to Kafka Streams. README.md has the method."""
import argparse
import contextlib
import pathlib
import statistics
import sys
import tempfile

from cases import CASES, MIB, Case
from nodes import Dev
from sides import Broker, Side

# The default of state.memory.bytes, and what a process may need beyond it.
BUDGET, BEYOND_BUDGET_MB = 256 * MIB, 30
# The JVM is warm after a round in which its compilers have needed at most this share of the time of its other threads.
COMPILER_SHARE_MAX = 0.25
# Members get their tasks at once, and a killed one is removed soon.
BROKER = ["group.streams.initial.rebalance.delay.ms=0", "group.streams.assignment.interval.ms=0",
          "group.streams.min.heartbeat.interval.ms=500", "group.streams.heartbeat.interval.ms=500",
          "group.streams.min.session.timeout.ms=5000", "group.streams.session.timeout.ms=5000"]


def settings(case: Case, options: argparse.Namespace) -> dict[str, object]:
    """Those of both sides. Java's cache has the size of the library's buffer for uncommitted changes."""
    budget = case.budget or BUDGET
    bounded = {"rocksdb.config.setter": "Bench$Bounded"} if case.budget else {}
    return {"group.protocol": "streams", "num.stream.threads": 1, "processing.guarantee": "at_least_once",
            "commit.interval.ms": 100, "state.memory.bytes": budget, "statestore.cache.max.bytes": budget // 4,
            **bounded, **dict(it.split("=", 1) for it in options.set)}


def warm_up(case: Case, java: Side, rounds_max: int) -> None:
    """Repeats rounds until the compilers of the JVM have little left to do."""
    for _ in range(rounds_max):
        compiling, working = java.compiler_seconds(), java.processor_seconds()
        case.warm_up(java)
        if java.compiler_seconds() - compiling <= COMPILER_SHARE_MAX * (java.processor_seconds() - working):
            return


def measure(case: Case, broker: Broker, sides: list[Side], options: argparse.Namespace) -> dict[str, list[float]]:
    """The figure of each side in each round. A round counts only if the results are equal."""
    case.prepare(broker, sides, options.scale)
    if not options.alone:
        warm_up(case, sides[1], options.warm_up)
    figures: dict[str, list[float]] = {side.name: [] for side in sides}
    for number in range(options.rounds):
        case.feed(broker)
        for side in sides[::-1 if number % 2 else 1]:
            figures[side.name].append(case.round(side))
        digests = {side.name: broker.digest(side.output, case.compared) for side in sides}
        assert len(set(digests.values())) == 1, f"the numbers and hashes of the results differ: {digests}"
        assert not digests["klamm"].startswith("0 "), "there are no results"
    return figures


def report(name: str, case: Case, figures: dict[str, list[float]], peak_mb: float) -> list[str]:
    """Prints a row, and returns the missed goals."""
    ours, theirs = figures["klamm"], figures.get("java", [])
    ratios = [one / other for one, other in zip(ours, theirs, strict=False)]
    java = f"{statistics.median(theirs):.2f}" if theirs else ""
    ratio = f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})" if ratios else ""
    print(f"| {name} | {case.figure} | {statistics.median(ours):.2f} | {java} | {ratio} | {peak_mb:.0f} |", flush=True)
    missed, judged = [], ratios if case.is_relative else ours
    if not judged:
        missed.append(f"{name}: not compared with Java")
    elif statistics.median(judged) > case.goal:
        missed.append(f"{name}: the goal is {case.goal}{' of Java' * case.is_relative}")
    if case.budget and peak_mb > case.budget / 1e6 + BEYOND_BUDGET_MB:
        missed.append(f"{name}: more than {BEYOND_BUDGET_MB} MB beyond state.memory.bytes={case.budget}")
    return missed


def run(name: str, sides: list[Side], options: argparse.Namespace) -> list[str]:
    case = CASES[name]()
    with Dev(BROKER) as node:
        broker = Broker(node.bootstrap)
        for side in sides:
            side.begin_case(broker, settings(case, options))
        return report(name, case, measure(case, broker, sides, options), sides[0].memory_mb("VmHWM"))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--rounds", type=int, default=3, help="number of measured rounds")
    parser.add_argument("--warm-up", type=int, default=10, help="maximum number of rounds of Java before them")
    parser.add_argument("--scale", type=float, default=1, help="factor for the numbers of records and keys")
    parser.add_argument("--set", action="append", default=[], metavar="NAME=VALUE", help="a setting of both sides")
    parser.add_argument("--alone", action="store_true", help="measure only the library")
    parser.add_argument("--check", action="store_true", help="exit with 1 if a goal is missed")
    parser.add_argument("--quick", action="store_true", help="one small round, which only compares the results")
    options = parser.parse_args()
    if options.quick:
        options.rounds, options.warm_up, options.scale = 1, 0, 0.02
    print("| Case | Figure | Klamm | Java | Ratio | Klamm's peak, MB |\n|---|---|--:|--:|--:|--:|")
    with tempfile.TemporaryDirectory() as home, contextlib.ExitStack() as stack:
        kinds = ["klamm"] if options.alone else ["klamm", "java"]
        sides = [stack.enter_context(Side(kind, pathlib.Path(home))) for kind in kinds]
        missed = [goal for name in options.cases for goal in run(name, sides, options)]
    print(*missed, sep="\n")
    sys.exit(1 if missed and options.check else 0)


if __name__ == "__main__":
    main()
