"""Three nodes lose power together, again and again, while clients of librdkafka use them.

With `klamm.durability=commit` nothing that was acknowledged or read may be lost, changed, duplicated or reordered: records,
committed offsets, transactions. Every partition must accept records again without an operator, and replicas must be equal.
A topic with `os` must lose records on each node; otherwise the failures were not real.
"""
import argparse
import contextlib
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping

from damage import damage_one
from kafka_visits import check_kafka_refuses, prepare_for_kafka, visit_kafka
from load import Load
from loop_disk import LoopDisk, run
from machines import Machines

DISK_MEGABYTES = 2048


def cycle(machines: Machines, load: Load, chance: random.Random) -> None:
    """From a start to a power failure."""
    while chance.random() < 0.2:
        # During the recovery, the election, or the first requests.
        machines.switch_on()
        time.sleep(chance.uniform(0, chance.choice((0.1, 1, 1.5))))
        machines.cut_all(chance)
    machines.switch_on()
    load.wait_until_served(with_new_topic=chance.random() < 0.6)
    time.sleep(chance.uniform(0, 0.3))
    if chance.random() < 0.3:
        lose_one(machines, chance)
    machines.cut_all(chance)


def lose_one(machines: Machines, chance: random.Random) -> None:
    """One node fails before the others. They take over its partitions, so it has to truncate them later."""
    node = chance.choice(list(machines.nodes))
    if chance.random() < 0.5:
        machines.kill_one(node)
    else:
        machines.cut([node], chance)
    time.sleep(chance.uniform(0, 1.2))
    if chance.random() < 0.5:
        machines.switch_on()
        time.sleep(chance.uniform(0, 0.5))


def test(machines: Machines, options: argparse.Namespace) -> None:
    began, chance = time.monotonic(), random.Random(options.seed)
    machines.format().switch_on()
    load = Load(machines)
    load.wait_until_served()
    for number in range(1, options.cycles + 1):
        (damage_one if chance.random() < 0.2 else cycle)(machines, load, chance)
        if number % 10 == 0:
            print(f"{time.monotonic() - began:.0f} s, cycle {number}: {load.summary()}", flush=True)
    failures = machines.outages
    if options.kafka:
        check_kafka_refuses(machines)
        prepare_for_kafka(machines)
        visit_kafka(machines, load, "a power failure")
        machines.stop_all()
        visit_kafka(machines, load, "a clean stop")
        machines.cut_all(chance)
    machines.switch_on()
    load.wait_until_served()
    load.finish()
    machines.stop_all()
    print(f"nothing is lost in {options.cycles} cycles with {failures} power failures: {load.summary()}")


@contextlib.contextmanager
def disks_in_memory(folder: pathlib.Path, kinds: Mapping[int, str]) -> Iterator[dict[int, LoopDisk]]:
    """The images are in a tmpfs: what survives a failure is the same, and the syncs do not wait for the machine's disk."""
    folder.mkdir()
    run("mount", "-t", "tmpfs", "-o", f"size={len(kinds) * DISK_MEGABYTES}m", "tmpfs", folder)
    with contextlib.ExitStack() as stack:
        stack.callback(run, "umount", "--lazy", folder)
        yield {node: stack.enter_context(LoopDisk(folder / str(node), kind, DISK_MEGABYTES)) for node, kind in kinds.items()}


def keep_evidence(machines: Machines) -> None:
    machines.kill()
    for number, node in machines.nodes.items():
        print(f"--- {node.log_file.name}\n{node.log()[-2000:]}")
        subprocess.run(["cp", "-a", machines.data(number), machines.home / f"data-{number}"])
    print(f"after {machines.outages} outages; the logs and data directories are in {machines.home}", flush=True)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--cycles", type=int, default=20, help="number of cycles; each ends with a power failure under load")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 16), help="selects the faults, but not their timing")
    parser.add_argument("--kafka", action="store_true", help="Kafka opens the data after the last failure and after a clean stop")
    parser.add_argument("--setting", action="append", default=[], metavar="NAME=VALUE", help="a further setting of the nodes")
    return parser.parse_args()


def main() -> None:
    options = arguments()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-power-"))
    kinds = {1: "ext4", 2: "xfs", 3: ("ext4", "xfs")[options.seed % 2]}
    print(f"seed {options.seed}, file systems {kinds}", flush=True)
    with disks_in_memory(home / "disks", kinds) as disks:
        machines = Machines(home, disks, options.setting)
        try:
            test(machines, options)
        except BaseException:
            keep_evidence(machines)
            raise
    shutil.rmtree(home)


if __name__ == "__main__":
    main()
