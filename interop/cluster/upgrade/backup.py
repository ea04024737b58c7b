"""The continuous backup to a directory, and its restore into a new cluster."""
import pathlib
import time

from deployment import PARTITIONS, Deployment
from versions import NEW, SLOW_PAUSE, CommandFailed
from wait import wait_for


def store_settings(store: pathlib.Path) -> list[str]:
    return [f"klamm.remote.storage.url={store}", "klamm.remote.backup.topics=all", "klamm.remote.backup.interval.ms=2000",
            "klamm.remote.backup.secret=only-for-the-test-of-upgrades", "remote.log.manager.task.interval.ms=1000",
            f"rlmm.config.remote.log.metadata.topic.num.partitions={PARTITIONS}"]


def wait_for_recovery_point(cluster: Deployment) -> None:
    """Returns when the store has all that the cluster has now. Every node must have saved its partitions for that."""
    now_ms = time.time() * 1000
    version = cluster.versions[1]

    def has_passed() -> bool:
        preview = version.ask(cluster.bootstrap, "restore --dry-run --server-properties", cluster.nodes[1].properties)
        return bool((preview["outcome"]["recovery_point_ms"] or 0) > now_ms)

    wait_for("the recovery point of the backup passes the present", has_passed, retried=CommandFailed, pause=SLOW_PAUSE)


def restore(cluster: Deployment) -> None:
    """The former owner of the store has been killed, so the command need not watch it."""
    NEW.run(cluster.bootstrap, "restore --unlimited-retention --take-over --yes --server-properties", cluster.nodes[1].properties)
