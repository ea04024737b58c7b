"""Real file systems that fill up, fail or hang below running brokers.

    run.sh                       nodes of Klamm
    run.sh --kafka               a node of Kafka, in the cases of failing.py
    run.sh --kafka-controller    brokers of Klamm hand over and repair their replicas under Kafka's controller
"""
import argparse
import concurrent.futures
import functools
import time
from collections.abc import Callable

import damaged
import failing
import full
import hanging
from nodes import KAFKA, KLAMM, Program

Cases = dict[str, Callable[[], None]]


def failing_cases(who: str) -> Cases:
    return {
        "read-only at the start": functools.partial(failing.read_only_at_the_start, who),
        "ext4 fails": functools.partial(failing.directory_fails, who, "ext4"),
        "the metadata on xfs fails": functools.partial(failing.metadata_fails, who, "xfs"),
    }


def cluster_cases(controller: Program) -> Cases:
    return {
        "hand-over": functools.partial(hanging.hand_over, controller),
        "bits flip": functools.partial(damaged.scrubbed, controller),
        "damage after a clean stop": functools.partial(damaged.while_stopped, controller),
    }


def klamm_cases() -> Cases:
    return {
        **cluster_cases(KLAMM),
        "xfs hangs": functools.partial(hanging.one_of_two, "xfs"),
        "ext4 fills up": functools.partial(full.filled_by_producers, "ext4"),
        "xfs fills up": functools.partial(full.filled_by_producers, "xfs"),
        "the last byte": full.filled_by_another_program,
        **failing_cases("klamm"),
    }


def run(name: str, case: Callable[[], None]) -> None:
    began = time.monotonic()
    case()
    print(f"{name}: as it must be, {time.monotonic() - began:.0f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--kafka", action="store_true")
    parser.add_argument("--kafka-controller", action="store_true")
    parser.add_argument("--only", choices=klamm_cases())
    arguments = parser.parse_args()
    cases = failing_cases("jvm") if arguments.kafka else klamm_cases()
    if arguments.kafka_controller:
        cases = cluster_cases(KAFKA)
    # The cases mostly wait.
    with concurrent.futures.ThreadPoolExecutor(1 if arguments.kafka else 3) as pool:
        for done in [pool.submit(run, name, case) for name, case in cases.items() if arguments.only in (None, name)]:
            done.result()


if __name__ == "__main__":
    main()
