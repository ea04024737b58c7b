"""A bucket that an earlier version has written is restored, and gets its owner when its node is upgraded.

The archive in `data` is named after the commit that wrote it, and has the objects and the node's data directory. To write it:

    KLAMM_BIN=/path/to/earlier/klamm interop/storage/tiered/run.sh upgrade --record 40513f0f
"""
import contextlib
import json
import pathlib
import subprocess
from collections.abc import Iterator
from typing import Any

import numbered
from administration import acls, allow
from brokers import TIERED, Brokers, check_no_panic, quick_settings, segments_of
from nodes import AUTHORIZER, CLUSTER_ID, KLAMM, Cluster, single_node
from restore import TOPICS, VALUE_BYTES, bucket_options, commit, of_coordinator, restore, wait_for_point
from stores import BACKUP, Minio, bucket_settings
from wait import wait_for
from wire import text_of

ARCHIVES = pathlib.Path(__file__).with_name("data")
TOPIC, GROUP = TOPICS[0], "billing"
# Each batch of ten is a segment, and the last one stays active however old it is.
SETTINGS = TIERED | segments_of(2048) | {"local.retention.bytes": "1500"}
COMMITTED, COPIED, WRITTEN = 15, 30, 40


def node(home: pathlib.Path, minio: Minio) -> Cluster:
    home.mkdir(exist_ok=True)
    return single_node(home, KLAMM, [*quick_settings(1), *AUTHORIZER, *bucket_settings(minio.port), "klamm.remote.backup.interval.ms=500",
                                     "offsets.retention.minutes=2147483647", "log.index.size.max.bytes=4096"])


def record(home: pathlib.Path, name: str) -> None:
    def is_saved() -> bool:
        content = b"".join(map(minio.get, minio.list()))
        return all(text.encode() in content for text in ("User:alice", f"by {GROUP}", f'"endOffset":{COPIED - 1},'))

    with Minio(home) as minio, node(home, minio) as cluster:
        brokers = Brokers(cluster.nodes)
        brokers.create(TOPIC, 1, SETTINGS)
        numbered.write(brokers, TOPIC, 0, range(WRITTEN), VALUE_BYTES)
        commit(brokers, GROUP, {(TOPIC, 0): COMMITTED})
        allow(brokers.to(), "alice", f"Read Topic {TOPIC}")
        brokers.wait_until_remote(TOPIC, end=COMMITTED)
        wait_for("the bucket has the segments, the ACL and the offset", is_saved)
        cluster.stop()
        for key in minio.list():
            (file := home / "bucket" / key).parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(minio.get(key))
    subprocess.run(["tar", "-cJf", ARCHIVES / f"{name}.tar.xz", "--numeric-owner", "-C", home, "bucket", "data-1"], check=True)


@contextlib.contextmanager
def unpacked(home: pathlib.Path, archive: pathlib.Path) -> Iterator[Minio]:
    home.mkdir()
    subprocess.run(["tar", "-xf", archive, "-C", home], check=True)
    with Minio(home) as minio:
        for file in filter(pathlib.Path.is_file, (home / "bucket").rglob("*")):
            minio.put(str(file.relative_to(home / "bucket")), file.read_bytes())
        yield minio


def check(cluster: Cluster, minio: Minio, end: int, owner_suffix: str) -> None:
    """The node has the records before `end` and everything else, and the bucket names it as the owner."""
    brokers = Brokers(cluster.nodes)
    numbered.check((TOPIC, 0), brokers.read(TOPIC), range(end), VALUE_BYTES)
    assert brokers.settings(TOPIC)["local.retention.bytes"] == SETTINGS["local.retention.bytes"]
    assert [acl[3] for acl in acls(brokers.to())] == ["User:alice"]
    offsets = of_coordinator(brokers, GROUP, "OffsetFetch", 7, topics=None, require_stable=False)
    assert [(topic, it.committed_offset) for topic, it in offsets] == [(TOPIC, COMMITTED)], offsets
    topic_id, backup_id = (text_of(brokers.topics(name)[0].topic_id) for name in (TOPIC, "__remote_log_metadata"))
    key = f"{BACKUP}owners/{topic_id}{owner_suffix}"
    wait_for(f"{key} exists", lambda: minio.list(key))
    assert json.loads(minio.get(key))["content"] == {"id": backup_id, "cluster_id": CLUSTER_ID}
    check_no_panic(cluster.nodes.values())


def restored(home: pathlib.Path, minio: Minio, end: int) -> Any:
    with node(home, minio) as cluster:
        Brokers(cluster.nodes).wait_for_all()
        report = restore(cluster, bucket_options(minio))
        check(cluster, minio, end, ".transfer.json")
    return report


def run(home: pathlib.Path) -> None:
    archive = ARCHIVES / "40513f0f.tar.xz"
    with unpacked(home / "lost", archive) as minio:
        assert restored(home / "first", minio, COPIED)["recovery_point_ms"] is None, "this bucket has no recovery point"
    with unpacked(home / "upgraded", archive) as minio:
        with node(home / "upgraded", minio) as cluster:
            check(cluster, minio, WRITTEN, ".json")
            wait_for_point(cluster, minio)
        assert restored(home / "second", minio, WRITTEN)["recovery_point_ms"], "the upgraded bucket has no recovery point"
    print("upgrade: the bucket is restored as it is; after an upgrade it has an owner, a recovery point and the active segment", flush=True)
