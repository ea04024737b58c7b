"""The application continues on the topics and the state directory that an earlier release has left.

    EVERY_STORE_BIN=/path/to/earlier/every_store interop/streams/handover/run.sh upgrade --record 40513f0f
"""
import argparse
import contextlib
import pathlib
import subprocess
from unittest import mock

import workload
from instance import rust
from shop import Shop, one_node, opened

ARCHIVES = pathlib.Path(__file__).with_name("data")
ROUNDS, SEED, START_MS = 3, 1, 1_798_761_600_000
# The archive gets older, and its records must stay.
NO_RETENTION = ("log.initial.task.delay.ms=86400000", "log.cleaner.backoff.ms=86400000")
# The library discards state that is older than the tombstones of its changelog. This is a hundred years.
LASTING_TOMBSTONES = "log.cleaner.delete.retention.ms=3155760000000"


def record(home: pathlib.Path, options: argparse.Namespace) -> None:
    with opened(one_node(home, *NO_RETENTION), options) as shop:
        shop.seed = SEED
        instance = shop.start(rust(), "only")
        shop.feed(ROUNDS)
        shop.wait_for_commit()
        instance.stop()
        shop.cluster.stop()
    archive = ARCHIVES / f"{options.record}.tar.xz"
    subprocess.run(["tar", "-cSJf", archive, "--numeric-owner", "-C", home, "state-only", "data-1"], check=True)


def resume(home: pathlib.Path, options: argparse.Namespace) -> None:
    subprocess.run(["tar", "-xf", ARCHIVES / "40513f0f.tar.xz", "-C", home], check=True)
    with one_node(home, *NO_RETENTION, LASTING_TOMBSTONES) as cluster, contextlib.ExitStack() as stack:
        shop = Shop(home, cluster, options)
        shop.seed = SEED
        shop.records = workload.beginning()
        for number in range(ROUNDS):
            shop.records += workload.round_of(number, SEED)
            shop.rounds.append({})
        instance = shop.start(rust(), "only")
        stack.callback(instance.kill)
        shop.wait_for_tasks(instance)
        assert instance.number("restored") == 0, f"the state directory was not used:\n{instance.log()}"
        shop.feed(ROUNDS)
        shop.finish()


def run(home: pathlib.Path, options: argparse.Namespace) -> None:
    with mock.patch.object(workload, "START_MS", START_MS):
        (record if options.record else resume)(home, options)
