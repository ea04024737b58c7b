"""A cluster is destroyed, and `klamm restore` fills a new one from the store: a bucket of Klamm, and a directory of Kafka."""
import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

import numbered
from administration import acls, allow
from brokers import EARLIEST, LATEST, NODES, WHOLLY_TIERED, Brokers, NotReady, check_no_panic, quick_settings, segments_of
from java_client import Java, Reading, check_prefix, check_transactions, read_both_ways
from nodes import AUTHORIZER, KAFKA, Cluster, single_node
from numbered import Place, Reader
from stores import BACKUP, KEY_ID, REGION, SECRET, URL, Minio, bucket_settings, directory_settings
from wait import wait_for

TOPICS = [f"numbers-{number}" for number in range(10)]
ORDERS, ORDER_PARTITIONS = "orders", 3
GROUPS = ("billing", "shipping")
VALUE_BYTES = 100
SECONDS_MAX = 900
# The exit code of a restore that has finished although the store lacks records.
LACKS_RECORDS = 3


def write_numbers(brokers: Brokers, partitions: int) -> dict[Place, int]:
    """Returns the ends. Each batch is a segment. With several nodes, some partitions change their leader after one batch."""
    ends: dict[Place, int] = {}
    for number, topic in enumerate(TOPICS):
        count = len(range(number, partitions, len(TOPICS)))
        brokers.create(topic, count, WHOLLY_TIERED | segments_of(2048) | {"max.message.bytes": str(2000 + number)})
        ends |= {(topic, partition): 11 + (7 * partition + 3 * number) % 30 for partition in range(count)}
    for (topic, partition), end in ends.items():
        numbered.write(brokers, topic, partition, range(10), VALUE_BYTES)
        if partition == 0:
            brokers.lead(max(brokers.nodes), topic)
        numbered.write(brokers, topic, partition, range(10, end), VALUE_BYTES)
    return ends


def write_orders(cluster: Cluster, brokers: Brokers) -> tuple[Reading, Reading]:
    """Writes transactions, and returns what consumers read of them."""
    brokers.create(ORDERS, ORDER_PARTITIONS, WHOLLY_TIERED | segments_of(16_384))
    with Java(cluster.home, "transact", cluster.bootstrap, ORDERS) as writer:
        wait_for("a long transaction is aborted", lambda: "long-1" in writer.outcomes())
    brokers.wait_for_markers(ORDERS)
    readings = read_both_ways(cluster.home, cluster.bootstrap, ORDERS)
    check_transactions(writer, writer.outcomes(), readings)
    return readings


def wait_until_copied(brokers: Brokers) -> None:
    for topic in (*TOPICS, ORDERS):
        for partition in brokers.partitions(topic):
            brokers.wait_until_remote(topic, partition)


def write_active_segments(brokers: Brokers, ends: dict[Place, int]) -> None:
    """Adds records to one topic that stay in its active segments, so that only the backup has them."""
    topic = TOPICS[0]
    brokers.configure(topic, {"local.retention.ms": "3600000"})
    for partition in brokers.partitions(topic):
        numbered.write(brokers, topic, partition, range(ends[topic, partition], ends[topic, partition] + 5), VALUE_BYTES)
        ends[topic, partition] += 5


def of_coordinator(brokers: Brokers, group: str, api: str, version: int, **fields: Any) -> list[tuple[str, Any]]:
    """The partitions of a response of the group's coordinator, with their topics."""
    def attempt() -> list[Any]:
        found = brokers.to().ask("FindCoordinator", 3, key=group, key_type=0)
        if found.error_code:
            raise NotReady(found)
        answer = brokers.to(found.node_id).ask(api, version, group_id=group, **fields)
        partitions = [(topic.name, partition) for topic in answer.topics for partition in topic.partitions]
        if getattr(answer, "error_code", 0) or any(partition.error_code for _, partition in partitions):
            raise NotReady(str(answer)[:300])
        return [partitions]

    return wait_for(f"{api} of {group}", attempt, retried=NotReady)[0]


def commit(brokers: Brokers, group: str, offsets: Mapping[Place, int]) -> None:
    topics = [{"name": name, "partitions": [
        {"partition_index": partition, "committed_offset": offset, "committed_leader_epoch": -1, "committed_metadata": f"by {group}"}
        for (topic, partition), offset in offsets.items() if topic == name]} for name in {topic for topic, _ in offsets}]
    of_coordinator(brokers, group, "OffsetCommit", 8, generation_id_or_member_epoch=-1, member_id="", group_instance_id=None,
                   topics=topics)


def describe(brokers: Brokers, has_backup: bool) -> dict[object, object]:
    """Everything that a restore must bring back, except for the records."""
    found: dict[object, object] = {}
    for name in (*TOPICS, ORDERS):
        partitions = brokers.partitions(name)
        found["id", name] = brokers.topics(name)[0].topic_id
        found |= {("offsets", name, it): (brokers.offset(name, it, EARLIEST), brokers.offset(name, it, LATEST)) for it in partitions}
        if has_backup:
            found["settings", name] = brokers.settings(name)
            found["replicas", name] = {len(it.replica_nodes) for it in partitions.values()}
    if has_backup:
        found["ACLs"] = acls(brokers.to())
        for group in GROUPS:
            committed = of_coordinator(brokers, group, "OffsetFetch", 7, topics=None, require_stable=False)
            found |= {(group, topic, it.partition_index): (it.committed_offset, it.metadata) for topic, it in committed}
    return found


@contextlib.contextmanager
def old_cluster(cluster: Cluster) -> Iterator[Brokers]:
    """At the end its nodes are killed, and their disks are lost."""
    with cluster:
        yield Brokers(cluster.nodes, cluster.login())
    for node in cluster.nodes:
        shutil.rmtree(cluster.data(node))


def bucket_options(minio: Minio) -> list[str]:
    return ["--from", URL, "--endpoint", f"http://127.0.0.1:{minio.port}", "--region", REGION]


def report_of(home: pathlib.Path, options: Sequence[str], variables: Mapping[str, str] | None = None) -> Any:
    """Runs `klamm restore`, which must succeed."""
    line = [os.environ["KLAMM_BIN"], "restore", "-o", "json", *options]
    environment = {"AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_EC2_METADATA_DISABLED": "true",
                   "HOME": str(home), **(variables or {})}
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment, timeout=SECONDS_MAX)
    with open(home / "restore.out", "a") as log:
        log.write(done.stdout + done.stderr)
    # A cluster that is killed during a round has lost records that its last recovery point knows of.
    assert done.returncode in (0, LACKS_RECORDS), f"exit code {done.returncode}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    outcome = json.loads(done.stdout)["outcome"]
    assert done.returncode == 0 or outcome["lacks_records"], outcome
    return outcome


def restore(cluster: Cluster, source: Sequence[str], variables: Mapping[str, str] | None = None) -> Any:
    return report_of(cluster.home, [*source, "--yes", "-b", cluster.bootstrap, *cluster.command_config()], variables)


def wait_for_point(cluster: Cluster, minio: Minio, variables: Mapping[str, str] | None = None) -> None:
    """Waits until a restore would bring back all records and offsets that the cluster has now."""
    began_ms = time.time() * 1000
    preview = [*bucket_options(minio), "--dry-run", "-b", cluster.bootstrap, *cluster.command_config()]

    def is_covered() -> bool:
        # A preview reads the whole backup, so it is not repeated at once.
        time.sleep(1)
        return (report_of(cluster.home, preview, variables)["recovery_point_ms"] or 0) > began_ms

    wait_for("the bucket covers a new recovery point", is_covered)


def check_new_records(cluster: Cluster, brokers: Brokers, ends: dict[Place, int], orders: tuple[Reading, Reading]) -> None:
    """The restored partitions continue after their ends, and are tiered again."""
    for topic in TOPICS:
        # Without a backup, the topic has lost this setting.
        brokers.configure(topic, {"local.retention.ms": "1000"})
        numbered.write(brokers, topic, 0, range(ends[topic, 0], ends[topic, 0] + 10), VALUE_BYTES)
    for topic in TOPICS:
        brokers.wait_until_remote(topic)
        brokers.lead(NODES[1], topic)
        numbered.check((topic, 0), brokers.read(topic), range(ends[topic, 0] + 10), VALUE_BYTES)
    with Java(cluster.home, "transact", cluster.bootstrap, ORDERS) as writer:
        wait_for("a new transaction has ended", writer.outcomes)
    added = sum(count for _, count in writer.outcomes().values())
    for partition, records in read_both_ways(cluster.home, cluster.bootstrap, ORDERS)[1].items():
        check_prefix(f"{ORDERS}-{partition} after new transactions", orders[1][partition], records)
        assert len(records) == len(orders[1][partition]) + added, "records of new producers were taken for duplicates"


def fill_new_cluster(home: pathlib.Path, store: list[str], source: Sequence[str], expected: dict[object, object],
                     ends: dict[Place, int], orders: tuple[Reading, Reading]) -> str:
    """`store` are the settings of the nodes, and `source` the options of the command. Returns the durations."""
    home.mkdir()
    with Cluster(home, NODES, NODES, settings=[*quick_settings(3), *AUTHORIZER, *store]) as cluster:
        brokers = Brokers(cluster.nodes)
        brokers.wait_for_all()
        began = time.monotonic()
        restore(cluster, source)
        restored = time.monotonic()
        with Reader(cluster.bootstrap, dict.fromkeys(ends, VALUE_BYTES)) as reader:
            reader.wait_until(ends)
        read = time.monotonic()
        found = describe(brokers, "ACLs" in expected)
        differences = [(key, expected.get(key), found.get(key)) for key in expected | found if expected.get(key) != found.get(key)]
        assert not differences, f"{len(differences)} differences, before and after: {differences[:5]}"
        assert read_both_ways(home, cluster.bootstrap, ORDERS) == orders, "the transactions differ"
        brokers.wait_until_in_sync()
        check_new_records(cluster, brokers, ends, orders)
        check_no_panic(cluster.nodes.values())
    return f"{len(ends) + ORDER_PARTITIONS:,} partitions in {restored - began:.1f} s, all read {read - restored:.1f} s later"


def from_bucket(home: pathlib.Path, partitions: int) -> str:
    def is_saved() -> bool:
        return any(b"User:last" in minio.get(key) for key in minio.list(BACKUP) if key.endswith("/cluster.json"))

    with Minio(home) as minio:
        store = bucket_settings(minio.port)
        settings = [*quick_settings(3), *AUTHORIZER, *store, "klamm.remote.backup.interval.ms=2000"]
        with old_cluster(cluster := Cluster(home, NODES, NODES, settings=settings)) as brokers:
            ends, orders = write_numbers(brokers, partitions), write_orders(cluster, brokers)
            for divisor, group in enumerate(GROUPS, 1):
                commit(brokers, group, {place: end // divisor for place, end in ends.items()})
            allow(brokers.to(), "alice", "Read,Describe Topic numbers-*", "Read Group billing", "Write TransactionalId short")
            allow(brokers.to(), "last", "Write Topic orders")
            wait_until_copied(brokers)
            write_active_segments(brokers, ends)
            wait_for("the backup has the ACLs", is_saved)
            wait_for_point(cluster, minio)
            expected = describe(brokers, has_backup=True)
        return fill_new_cluster(home / "new", store, bucket_options(minio), expected, ends, orders)


def from_directory(home: pathlib.Path, partitions: int) -> str:
    store = directory_settings(home / "store")
    with old_cluster(cluster := single_node(home, KAFKA, [*quick_settings(1), *store])) as brokers:
        ends, orders = write_numbers(brokers, partitions), write_orders(cluster, brokers)
        wait_until_copied(brokers)
        expected = describe(brokers, has_backup=False)
    return fill_new_cluster(home / "new", store, ["--from", str(home / "store")], expected, ends, orders)


def run(home: pathlib.Path, partitions: int) -> None:
    for name in ("bucket", "directory"):
        (home / name).mkdir()
    print(f"restore: from a bucket, {from_bucket(home / 'bucket', partitions)}; ids, offsets, records, settings, ACLs and offsets "
          "of groups are equal", flush=True)
    print(f"restore: from Kafka's directory, {from_directory(home / 'directory', max(partitions // 10, len(TOPICS)))}; ids, offsets "
          "and records are equal", flush=True)
