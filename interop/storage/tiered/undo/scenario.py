"""Three nodes go through a history with mistakes. Each kind of restore to an earlier time must agree with its ledger."""
import pathlib
import random
import time
from collections.abc import Callable
from typing import Any

from brokers import NODES, Brokers, check_no_panic, quick_settings
from nodes import Cluster
from numbered import Worker
from restore import restore
from stores import BUCKET, PREFIX, Minio, bucket_settings
from undo.history import TOPICS, History
from undo.ledger import GROUP, Span, Topic, group_offsets, now_ms

COPY = "copy"
SETTINGS = ("klamm.remote.backup.topics=all", "klamm.remote.backup.interval.ms=500", "klamm.remote.backup.window.ms=86400000",
            "log.segment.delete.delay.ms=60000", "log.cleaner.backoff.ms=200", "broker.session.timeout.ms=3000",
            "broker.heartbeat.interval.ms=300")


class Copier(Worker):
    """Copies the objects that the bucket has at the beginning, and some later ones, one by one in random order."""

    def __init__(self, minio: Minio, seed: int) -> None:
        super().__init__(self.run)
        self.minio, self.random = minio, random.Random(seed)

    def run(self) -> None:
        self.minio.call("PUT", f"/{COPY}")
        needed, copied = self.minio.list(), set[str]()
        while not needed <= copied:
            later = [key for key in sorted(self.minio.list() - needed - copied) if self.random.random() < 0.3]
            keys = sorted(needed - copied) + later
            for key in self.random.sample(keys, min(len(keys), 200)):
                self.minio.call("PUT", f"/{COPY}/{key}", body=self.minio.get(key))
                copied.add(key)


def cluster_on(home: pathlib.Path, minio: Minio, bucket: str) -> Cluster:
    home.mkdir()
    return Cluster(home, NODES, NODES, settings=[*quick_settings(3), *bucket_settings(minio.port), *SETTINGS,
                                                 f"klamm.remote.storage.url=s3://{bucket}/{PREFIX}"])


def restored(cluster: Cluster, *options: str) -> Any:
    return restore(cluster, ["--server-properties", str(cluster.nodes[1].properties), *options])


def play(history: History, seed: int) -> tuple[list[tuple[Topic, int]], int]:
    """Returns a random time in each step with the affected topic, and the time at which the copy of the bucket began."""
    def take(*steps: Callable[[], Topic]) -> None:
        for step in steps:
            began = now_ms()
            topic = step()
            history.work()
            times.append((topic, began + int(history.random.random() * (now_ms() - began))))

    times: list[tuple[Topic, int]] = []
    steps = [history.delete_records, history.shorten_retention, history.write_garbage, history.reset_group, history.recreate,
             history.move_leaders, history.kill, history.kill]
    history.random.shuffle(steps)
    history.work()
    history.save()
    take(*steps[:5])
    copied = history.save()
    with Copier(history.minio, seed):
        take(*steps[5:])
    take(history.delete)
    history.save()
    return times, copied


def check_restore(history: History, cluster: Cluster, at: int, names: list[str], *options: str) -> Any:
    """Restores the topics with these names to a time, and returns the report."""
    saved = history.saved_until(at)
    lives = [it for it in (*history.living.values(), *(topic for topic, _ in history.deleted)) if it.name in names]
    report = restored(cluster, "--at", str(at), *options)
    assert not any(it["gaps"] for topic in report["topics"] for it in topic["partitions"]), report
    assert at != saved or not report["lacks_records"], report
    span = Span(saved, at if at == saved else report["recovery_point_ms"], at)
    brokers, found = Brokers(cluster.nodes), {it["id"]: it["name"] for it in report["topics"]}
    for topic in lives:
        if name := found.pop(topic.id, None):
            topic.check(brokers, name, span)
        else:
            assert None in topic.possible("settings", saved, at), f"{topic.name} is missing, {span}"
    assert not found, f"{found} did not exist, {span}"
    return report


def check_rewind(history: History, at: int) -> None:
    before = group_offsets(history.brokers)
    point = restored(history.cluster, "--group", GROUP, "--at", str(at))["time_ms"]
    after, span = group_offsets(history.brokers), Span(history.saved_until(at), at if at in history.saved else point, at)
    for topic in history.living.values():
        for partition in topic.partitions:
            place = topic.name, partition
            allowed = {before.get(place) if it is None else it for it in topic.commits(partition, span)}
            assert after.get(place) in allowed, f"the group is at {after.get(place)} in {place} instead of one of {allowed}, {span}"


def undo_in_place(history: History, times: list[tuple[Topic, int]]) -> str:
    """Returns the id of the backup."""
    for at in [at for _, at in times] + history.saved:
        check_rewind(history, at)
    for number, (topic, at) in enumerate(times):
        saved = history.saved_until(at)
        # The command fails for a topic that the store did not have.
        at = saved if None in topic.possible("settings", saved, at) else at
        check_restore(history, history.cluster, at, [topic.name], "--topic", topic.name, "--as", f"{topic.name}-{number}")
    for number, (topic, at) in enumerate(history.deleted):
        name = f"deleted-{number}" if topic.name in history.living or number + 1 < len(history.deleted) else topic.name
        report = restored(history.cluster, "--topic", topic.name, f"--topic-id={topic.id}", *(["--as", name] * (name != topic.name)))
        topic.check(history.brokers, name, Span(at, at, at))
    return report["backup"]["id"]


def run_seed(home: pathlib.Path, seed: int) -> None:
    began = time.monotonic()
    home.mkdir()
    with Minio(home) as minio:
        with cluster_on(home / "old", minio, BUCKET) as old:
            history = History(old, minio, seed)
            times, copied = play(history, seed)
            assert {"pack", "log"} <= {key.rpartition(".")[2] for key in minio.list()}, "the bucket has no pack or no segment"
            backup = undo_in_place(history, times)
        check_no_panic(old.nodes.values())
        chosen = [history.saved[-1], *(at for _, at in history.random.sample(times, 2))]
        for number, (bucket, at) in enumerate([(COPY, copied), *((BUCKET, at) for at in chosen)]):
            with cluster_on(home / f"new-{number}", minio, bucket) as cluster:
                Brokers(cluster.nodes).wait_for_all()
                check_restore(history, cluster, at, list(TOPICS), f"--backup={backup}")
            check_no_panic(cluster.nodes.values())
    print(f"undo: seed {seed}, all restores agree with the ledger; {time.monotonic() - began:.0f} s", flush=True)


def run(home: pathlib.Path, seeds: list[int]) -> None:
    for seed in seeds:
        run_seed(home / f"seed-{seed}", seed)
