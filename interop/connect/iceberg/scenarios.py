"""Runs scenarios with the Iceberg sink. Java's reader, PyIceberg and DuckDB must each find the rows that Python has computed."""
import argparse
import contextlib
import functools
import pathlib
import random
import sys
import tempfile
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor

import bench
import captured
import column_types
import command
import exactly_once
import logins
import partitions
import takeover
import upkeep
import upserts
from catalogs import Catalog, seaweedfs, servlet
from judge import Judge
from nodes import Dev
from parts import Part, run_parts
from registries import embedded
from stage import Broker, Stage
from tables import Lake

Scenario = Callable[[Stage], None]
BROKER = ("group.min.session.timeout.ms=1000", "group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false")


def scenarios(options: argparse.Namespace, second: Callable[[], Future[Catalog]]) -> dict[str, Scenario]:
    """The long ones come first, so that none of them runs alone at the end."""
    plain = (takeover.takeover, captured.postgres, partitions.partitioning, exactly_once.kills, exactly_once.pauses,
             exactly_once.lost_responses, exactly_once.outage, exactly_once.transactions, exactly_once.routing,
             exactly_once.recreated_topic, exactly_once.branch, upserts.keys, upserts.small_buffer, upkeep.foreign_table,
             column_types.avro, column_types.protobuf, column_types.json_schema, column_types.plain_json,
             column_types.bad_records, logins.logins, command.command)
    return {"upkeep": functools.partial(upkeep.upkeep, options.full),
            **{f"{scenario.__name__}_v{version}": functools.partial(scenario, version)
               for scenario in (upserts.upserts, upserts.compaction) for version in (2, 3)},
            "second_catalog": lambda stage: upkeep.second_catalog(second().result(), stage),
            **{scenario.__name__: scenario for scenario in plain}}


def measurements(options: argparse.Namespace) -> dict[str, Scenario]:
    return {it.__name__: functools.partial(it, options.scale) for it in (bench.processor, bench.many_partitions, bench.many_keys)}


def as_part(name: str, scenario: Scenario, broker: Broker, lake: Lake) -> Part:
    def run(home: pathlib.Path, options: argparse.Namespace) -> None:
        with contextlib.ExitStack() as stack:
            stage = Stage(name, home, broker, lake, random.Random(options.seed), stack)
            scenario(stage)
            stage.check_logs()

    return run


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("parts", nargs="*", metavar="SCENARIO", help="by default all; README.md describes them")
    parser.add_argument("--full", action="store_true", help="make 5,000 commits to each table of upkeep")
    parser.add_argument("--bench", action="store_true", help="measure processor time and memory instead")
    parser.add_argument("--scale", type=float, default=1.0, help="a factor for the records of --bench (default: 1)")
    parser.add_argument("--jobs", type=int, default=2, help="the number of scenarios that run at once (default: 2)")
    parser.add_argument("--seed", type=int, default=1, help="decides the records (default: 1)")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the logs of failed scenarios")
    return parser.parse_args()


def main() -> None:
    options, registry = parse_options(), embedded()
    with contextlib.ExitStack() as stack:
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-iceberg-")))
        second = functools.cache(lambda: in_background(stack, seaweedfs(home)))
        known = measurements(options) if options.bench else scenarios(options, second)
        if unknown := set(options.parts) - set(known):
            sys.exit(f"unknown: {', '.join(sorted(unknown))}; choose from {', '.join(known)}")
        # SeaweedFS needs half a minute to start, which passes during other scenarios.
        if "second_catalog" in (options.parts or known):
            second()
        judge = stack.enter_context(Judge(home))
        broker = Broker(stack.enter_context(Dev([registry, *BROKER])).bootstrap, registry.partition("=")[2])
        lake = Lake(stack.enter_context(servlet(home, judge)), judge)
        parts = {name: as_part(name, scenario, broker, lake) for name, scenario in known.items()}
        with ThreadPoolExecutor(1 if options.bench else options.jobs) as pool:
            failed = [name for name in pool.map(functools.partial(failure_of, parts, options), options.parts or parts) if name]
    sys.exit(f"failed: {', '.join(failed)}" if failed else 0)


def failure_of(parts: dict[str, Part], options: argparse.Namespace, name: str) -> str | None:
    """Runs one scenario, and returns its name if it fails."""
    try:
        run_parts("iceberg", parts, [name], argparse.Namespace(**vars(options) | {"parts": []}))
    except SystemExit as end:
        return name if end.code else None
    return None


def in_background[T](stack: contextlib.ExitStack, server: contextlib.AbstractContextManager[T]) -> Future[T]:
    """The stack waits for the start before it ends the server."""
    own = stack.enter_context(contextlib.ExitStack())
    return stack.enter_context(ThreadPoolExecutor(1)).submit(own.enter_context, server)


if __name__ == "__main__":
    main()
