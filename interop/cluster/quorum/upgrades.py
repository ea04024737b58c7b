"""Upgrades: nodes restart one after the other, and features rise once all nodes support them."""
import os
import re
import subprocess

from confluent_kafka.admin import AdminClient, NewTopic

from acknowledged import Changes, Records, check
from controllers import Quorum
from nodes import KLAMM
from wait import PATIENCE, wait_for

PARTITIONS = 12


def rolled() -> None:
    """Every partition stays writable."""
    with Quorum() as quorum:
        admin = AdminClient({"bootstrap.servers": quorum.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(Records.TOPIC, PARTITIONS, 3)])[Records.TOPIC].result()

        def is_in_sync() -> bool:
            partitions = admin.list_topics(timeout=PATIENCE).topics[Records.TOPIC].partitions.values()
            return len(partitions) == PARTITIONS and all(len(partition.isrs) == 3 for partition in partitions)

        with Changes(quorum.bootstrap) as changes, Records(quorum.bootstrap, PARTITIONS) as records:
            for node in quorum.nodes.values():
                wait_for("all replicas are in sync", is_in_sync)
                node.stop()
                node.start()
        check(quorum, changes.answered)
        records.check()
        print(f"  three nodes of Klamm restarted: {records.count} records in {PARTITIONS} partitions, none refused, longest "
              f"pause of a partition {records.longest_s:.1f} s")


def features(quorum: Quorum, *arguments: str) -> str:
    """What `kafka-features` prints."""
    line = [os.environ["KLAMM_BIN"], "kafka-features", "--bootstrap-server", quorum.bootstrap, *arguments]
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    return done.stdout + done.stderr


def finalized(quorum: Quorum) -> dict[str, str]:
    """Levels by feature."""
    return dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", features(quorum, "describe")))


def upgraded() -> None:
    """No feature rises above what the oldest node supports. Kafka 4.4.0 refuses it with the same words."""
    old = 1
    with Quorum(older={old}) as quorum:
        if quorum.leader() == old:
            epoch = quorum.epoch()
            quorum.nodes[old].stop()
            quorum.leader(after=epoch)
            quorum.nodes[old].start()
        before = finalized(quorum)
        assert before["metadata.version"] == "4.3-IV0", before
        refusal = features(quorum, "upgrade", "--feature", "metadata.version=33")
        assert f"Broker {old} only supports versions 7-30" in refusal, refusal

        quorum.nodes[old].stop()
        quorum.nodes[old].program = KLAMM
        quorum.nodes[old].start()
        with Changes(quorum.bootstrap) as changes:
            upgrade = ("upgrade", "--release-version", "4.4")
            possible = "metadata.version can be upgraded to 33"
            # The new controller registers some time after its start.
            wait_for(possible, lambda: possible in features(quorum, *upgrade, "--dry-run"))
            assert finalized(quorum) == before, "--dry-run changes something"
            raised = features(quorum, *upgrade)
            assert "metadata.version was upgraded to 33" in raised, raised
            changes.wait_for(10)
        lost = features(quorum, "downgrade", "--release-version", "4.3")
        assert "Refusing to perform the requested downgrade because it might delete metadata information." in lost, lost
        check(quorum, changes.answered)
        print("  features rose when Klamm had replaced a node of Kafka 4.3.1, and not before")
