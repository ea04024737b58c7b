"""Kafka opens the data directories of Klamm."""
import hashlib
import os
import pathlib
import subprocess

from load import Load
from machines import Machines
from nodes import KAFKA, KLAMM, variables
from wait import wait_for


def check_kafka_refuses(machines: Machines) -> None:
    """Without the records of the write-ahead log, Kafka would serve shorter partitions. A broker opens its logs only when
    the quorum works, so all nodes start. It may recover some partitions before it fails; that must lose nothing."""
    before = contents(machines)
    machines.install(KAFKA)
    machines.switch_on()
    ended = wait_for("Kafka refuses to start", lambda: [node for node in machines.nodes.values() if not node.is_running()])
    for number in machines.nodes:
        machines.kill_one(number)
    assert "klamm-wal" in ended[0].log(), "Kafka ended for another reason than the write-ahead log"
    assert not machines.paths(".kafka_cleanshutdown"), "Kafka marked a directory as clean"
    after = contents(machines)
    changed = sorted(str(file) for file, digest in before.items() if after.get(file) != digest)
    assert not changed, f"Kafka changed the write-ahead log: {changed}"
    print("Kafka refuses a directory with a write-ahead log", flush=True)


def contents(machines: Machines) -> dict[pathlib.Path, bytes]:
    """Digests of the files of the write-ahead logs."""
    return {file: hashlib.sha1(file.read_bytes()).digest() for file in machines.paths("klamm-wal/*")}


def prepare_for_kafka(machines: Machines) -> None:
    for node in machines.nodes.values():
        subprocess.run([os.environ["KLAMM_BIN"], "prepare-for-kafka", node.properties], check=True, env=variables())


def visit_kafka(machines: Machines, load: Load, after: str) -> None:
    """Kafka serves the data directories and stops cleanly. Then Klamm serves them again."""
    machines.install(KAFKA)
    machines.switch_on()
    load.wait_until_served()
    load.read_everything()
    print(f"Kafka has every record after {after}", flush=True)
    machines.stop_all()
    machines.install(KLAMM)
    machines.switch_on()
    load.wait_until_served()
