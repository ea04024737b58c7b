"""Faults of one node that come together with a power failure. The other replicas must keep all records."""
import contextlib
import os
import random
import shutil
import subprocess
import time

from load import Load
from machines import Machines
from wait import wait_for

REPLICATED = ("many", "idempotent", "transactions", "__consumer_offsets", "__transaction_state")


def wait_until_in_sync(machines: Machines) -> None:
    line = [os.environ["KLAMM_BIN"], "kafka-topics", "--bootstrap-server", machines.bootstrap, "--describe",
            "--under-replicated-partitions"]

    def is_in_sync() -> bool:
        done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        return done.returncode == 0 and not done.stdout.strip()

    wait_for("all replicas are in sync", is_in_sync)


def fill_disk(machines: Machines, node: int, chance: random.Random) -> None:
    """Another program takes all space for a moment. The node ends if it cannot write its metadata log."""
    filler = machines.disks[node].path / "filler"
    with open(filler, "wb", buffering=0) as file:
        size = 0
        for step in (64 << 20, 1 << 20, 4096):
            with contextlib.suppress(OSError):
                while True:
                    os.posix_fallocate(file.fileno(), size, step)
                    size += step
        filler.unlink()
        time.sleep(chance.uniform(0.05, 0.5))
    # The node may need a moment to end, and is restarted in any case.
    time.sleep(chance.uniform(0, 1))
    machines.kill_one(node)
    machines.switch_on()


def damage_one(machines: Machines, load: Load, chance: random.Random) -> None:
    """From a start to a power failure, with one in between after which a node lacks records."""
    node, kind = chance.choice(list(machines.nodes)), chance.choice(("all replicas", "segments", "bit"))
    machines.switch_on()
    load.wait_until_served()
    if chance.random() < 0.5:
        fill_disk(machines, node, chance)
    wait_until_in_sync(machines)
    machines.cut_all(chance)
    folders = [folder for topic in REPLICATED for folder in machines.data(node).glob(f"{topic}-*[0-9]")]
    folder = chance.choice(folders)
    segments = [segment for segment in sorted(folder.glob("*.log")) if segment.stat().st_size]
    if kind == "all replicas":
        for each in folders:
            shutil.rmtree(each)
    elif kind == "segments":
        for segment in segments[-2:]:
            segment.unlink()
    elif segments:
        content = bytearray(segments[-1].read_bytes())
        content[-1] ^= 1
        segments[-1].write_bytes(content)
    start_in_any_order(machines, chance)
    wait_for("the damaged node starts or refuses", lambda: not machines.nodes[node].is_running() or machines.nodes[node].has_started(),
             retried=AssertionError)
    if not machines.nodes[node].is_running():
        assert f"{folder.name}/" in machines.nodes[node].log()[-500:], "the node ended for another reason than the damage"
        machines.kill_one(node)
        shutil.rmtree(folder)
        machines.switch_on()
    load.wait_until_served()
    wait_until_in_sync(machines)
    machines.cut_all(chance)


def start_in_any_order(machines: Machines, chance: random.Random) -> None:
    """The first two nodes have a quorum, and may fence the last one."""
    *first, _ = chance.sample(list(machines.nodes), len(machines.nodes))
    machines.switch_on(*first)
    time.sleep(chance.uniform(0, 2))
    machines.switch_on()
