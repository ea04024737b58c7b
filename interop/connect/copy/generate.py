"""Copies generated tables, changes and DDL with the settings of docs/connect/recipes/copy-database.md, during faults.

Each seed must end with an equal copy, or a stop whose cause is in the status. A seed decides its SQL, and the first seed
of a round the faults. Their timing differs from run to run.
"""
import argparse
import collections
import concurrent.futures
import pathlib
import random
import re
import shutil
import sys
import tempfile
import time
import traceback

from faults import FAULTS, crash_source, kill_worker, no_fault, pause_sink
from pipeline import started
from rounds import Outcome, Round
from scripts import WAVES, script_of

CONVERTERS = ["json", "avro"]
# Maximum share of stopped seeds. Connectors that always stop must not pass.
STOPPED_MAX = 0.25


def run_round(seeds: list[int], converter: str, options: argparse.Namespace) -> dict[int, Outcome]:
    faults = random.Random(seeds[0]).sample(FAULTS, WAVES)
    if options.quick:
        faults = [no_fault, crash_source, pause_sink, kill_worker]
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="klamm-copy-") as home:
        try:
            with started(pathlib.Path(home)) as pipeline:
                outcomes = Round(pipeline, seeds).run(converter, faults)
        except Exception:
            traceback.print_exc(file=sys.stdout)
            outcomes = {seed: Outcome("NOT JUDGED") for seed in seeds}
        if options.keep:
            shutil.copytree(home, options.keep / f"{seeds[0]}-{seeds[-1]}", dirs_exist_ok=True)
    lines = [f"WRONG: seed {seed}\n{script_of(seed)}\n{it.detail}\n" for seed, it in outcomes.items() if it.kind == "WRONG"]
    lines.append(f"--seeds {seeds[0]}-{seeds[-1]} --converter {converter} ({', '.join(it.__name__ for it in faults)}): "
                 f"{counted(outcomes)} in {time.monotonic() - began:.0f} s")
    print("\n".join(lines), flush=True)
    return outcomes


def run_seeds(seeds: list[int], converter: str, options: argparse.Namespace) -> dict[int, Outcome]:
    """The seeds that another's stop has hidden run again: without that seed if the cause names it, or else in halves."""
    outcomes = run_round(seeds, converter, options)
    hidden = [seed for seed in seeds if outcomes[seed].kind == "hidden"]
    if hidden == seeds:
        # The stop may not recur, so its cause is printed now.
        print(f"a stop names no table: {outcomes[seeds[0]].detail}", flush=True)
        if len(seeds) == 1:
            return {seeds[0]: Outcome("stopped", outcomes[seeds[0]].detail)}
        for half in seeds[:len(seeds) // 2], seeds[len(seeds) // 2:]:
            outcomes |= run_seeds(half, converter, options)
    elif hidden:
        outcomes |= run_seeds(hidden, converter, options)
    return outcomes


def counted(outcomes: dict[int, Outcome]) -> str:
    counts = collections.Counter(outcome.kind for outcome in outcomes.values())
    return ", ".join(f"{count} {kind}" for kind, count in counts.most_common())


def summarize(outcomes: dict[int, Outcome]) -> bool:
    """Returns whether the run has passed."""
    stops = collections.defaultdict(list)
    for seed, outcome in outcomes.items():
        if outcome.kind == "stopped":
            # Each generated name has a digit.
            words = re.findall(r"\b[a-z]+\b", re.sub(r'\S*\d\S*|with space', "", outcome.detail))
            stops[tuple(words)].append(seed)
    for seeds in sorted(stops.values(), key=len, reverse=True):
        print(f"{len(seeds)} stopped like seed {seeds[0]}: {outcomes[seeds[0]].detail}")
    print(f"copy: {counted(outcomes)}")
    if sum(map(len, stops.values())) > max(1, STOPPED_MAX * len(outcomes)):
        print("too many seeds have stopped")
        return False
    return all(outcome.kind in ("equal", "stopped") for outcome in outcomes.values())


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seeds", default="1-200", help="one seed, or first-last (default: 1-200)")
    parser.add_argument("--converter", choices=CONVERTERS, help="default: the rounds alternate")
    parser.add_argument("--round", type=int, default=50, help="number of seeds in a round (default: 50)")
    parser.add_argument("--jobs", type=int, default=3, help="number of rounds at a time (default: 3)")
    parser.add_argument("--quick", action="store_true", help="two rounds of eight seeds, with fixed faults")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the workers' logs")
    parser.add_argument("--sql", action="store_true", help="only print the SQL of the seeds")
    options = parser.parse_args()
    first, _, last = options.seeds.partition("-")
    seeds = list(range(int(first), int(last or first) + 1))[:16 if options.quick else None]
    if not seeds:
        parser.error("--seeds is an empty range")
    if options.sql:
        print(*map(script_of, seeds), sep="\n")
        return
    size = 8 if options.quick else options.round
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        rounds = [pool.submit(run_seeds, seeds[start:start + size], options.converter or CONVERTERS[index % 2], options)
                  for index, start in enumerate(range(0, len(seeds), size))]
    outcomes = {seed: outcome for done in rounds for seed, outcome in done.result().items()}
    sys.exit(0 if summarize(outcomes) else 1)


if __name__ == "__main__":
    main()
