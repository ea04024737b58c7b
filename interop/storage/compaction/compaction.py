"""Kafka 4.4.0 and Klamm compact copies of the same folder, and leave the same records in the same segments.

In each round Kafka writes random transactions while its log cleaner is disabled. Then each broker compacts a copy, and
the copies are compared: segments with their modification times, batches, records, aborted transactions, first dirty
offsets. The next round continues with Klamm's copy after even rounds and with Kafka's after odd ones.

    run.sh                          one seed, as CI runs it
    run.sh --seed 7 --rounds 5      another seed
    run.sh --minutes 60             random seeds for an hour
"""
import argparse
import concurrent.futures
import dataclasses
import pathlib
import random
import shutil
import tempfile
import time
from collections.abc import Callable, Iterable

import partition
import workload
from administration import create_topics, new_topic
from connection import Connection
from folder import Folder
from nodes import free_port
from wait import wait_for

# The dedupe buffer has the minimum size that Kafka accepts.
CLEANER = ("log.cleaner.backoff.ms=100", "log.cleaner.dedupe.buffer.size=1048577",
           "log.retention.check.interval.ms=3600000", "log.initial.task.delay.ms=0")
# Added to the settings until the copies are compacted.
DISABLED = (*CLEANER, "log.cleaner.enable=false")
# Seconds without a change of the checkpoint after which Kafka's cleaner counts as idle: 30 times its backoff.
QUIET_S = 3


def copied(folder: Folder, path: pathlib.Path, settings: Iterable[str]) -> Folder:
    """A copy with its own ports: two run at once."""
    found = folder.copy(path, settings)
    found.ports = free_port(), free_port()
    return found


def first_dirty(folder: Folder) -> dict[str, int]:
    """The first dirty offset of each topic."""
    checkpoint = folder.dirs[0] / "cleaner-offset-checkpoint"
    lines = checkpoint.read_text().splitlines()[2:] if checkpoint.exists() else []
    return {topic: int(offset) for topic, _, offset in map(str.split, lines) if topic in workload.TOPICS}


def fill(folder: Folder, seed: str, steps: int, is_new: bool) -> None:
    broker = folder.broker("jvm").start()
    try:
        if is_new:
            with Connection(broker.bootstrap) as connection:
                create_topics(connection, *(new_topic(name, 1, settings) for name, settings in workload.TOPICS.items()))
        left_open = workload.write(broker.bootstrap, seed, steps, is_first=is_new)
        workload.write_many_keys(broker.bootstrap, seed)
    finally:
        broker.stop()
    # Until here the producer of the open transaction stays connected.
    del left_open
    if is_new:
        (folder.dirs[0] / "old-format-0" / f"{0:020}.log").write_bytes(workload.old_messages(seed))


def compact(folder: Folder, name: str, is_done: Callable[[dict[str, int], int], bool]) -> None:
    """Runs the broker `jvm` or `klamm` on the folder until `is_done` accepts the first dirty offsets. Its second argument
    is the id of the broker's process."""
    broker = folder.broker(name).start()
    try:
        wait_for(f"{name} has compacted", lambda: is_done(first_dirty(folder), broker.process.pid), 180)
    except AssertionError:
        print(f"{first_dirty(folder)}\n{broker.log()[-3000:]}")
        raise
    finally:
        broker.stop()


def cleaner_sleeps(jvm_pid: int) -> bool:
    """Whether the cleaner's thread sleeps. A thread that waits for a processor or for the disk has another state."""
    for thread in pathlib.Path(f"/proc/{jvm_pid}/task").iterdir():
        try:
            name, state = (thread / "stat").read_text().split("(", 1)[1].rsplit(") ", 1)
        except (FileNotFoundError, ProcessLookupError):
            continue  # The thread has ended.
        if name.startswith("kafka-log-clean"):
            return state.startswith("S")
    return False


def is_quiet() -> Callable[[dict[str, int], int], bool]:
    """A function that accepts first dirty offsets once they have not changed for `QUIET_S` while Kafka's cleaner slept."""
    last: dict[str, int] = {}
    since = time.monotonic()

    def look(found: dict[str, int], jvm_pid: int) -> bool:
        nonlocal last, since
        if not found or found != last or not cleaner_sleeps(jvm_pid):
            last, since = found, time.monotonic()
        return time.monotonic() - since > QUIET_S

    return look


def compact_both(jvm: Folder, klamm: Folder) -> None:
    """Runs both brokers at once. Klamm has finished when its first dirty offsets equal Kafka's final ones."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        theirs = pool.submit(compact, jvm, "jvm", is_quiet())
        ours = pool.submit(compact, klamm, "klamm", lambda found, _: theirs.done() and found == first_dirty(jvm))
        theirs.result()
        ours.result()


def differences(ours: partition.Batch | partition.Segment, theirs: partition.Batch | partition.Segment) -> str:
    """The fields in which two dataclasses differ."""
    fields = [field.name for field in dataclasses.fields(ours) if field.compare]
    return "\n".join(f"{name}: Klamm {getattr(ours, name)}, Kafka {getattr(theirs, name)}"
                     for name in fields if getattr(ours, name) != getattr(theirs, name))


def compare(jvm: Folder, klamm: Folder) -> tuple[int, int]:
    """Fails at the first difference. Returns the number of segments and of records."""
    segments = records = 0
    for topic in workload.TOPICS:
        ours, theirs = (partition.read(folder.dirs[0] / f"{topic}-0") for folder in (klamm, jvm))
        bases = [[segment.base_offset for segment in side] for side in (ours, theirs)]
        assert bases[0] == bases[1], f"{topic}: segments of Klamm {bases[0]}, of Kafka {bases[1]}"
        for our, their in zip(ours, theirs):
            where = f"{topic}, segment {our.base_offset}"
            for our_batch, their_batch in zip(our.batches, their.batches):
                assert our_batch == their_batch, (
                    f"{where}, offsets {our_batch.base_offset} and {their_batch.base_offset}:\n"
                    f"{differences(our_batch, their_batch)}")
            assert our == their, f"{where}:\n{differences(our, their)}"
            segments += 1
            records += sum(len(batch.records) for batch in our.batches)
    return segments, records


def run(path: pathlib.Path, seed: str, rounds: int, steps: int) -> None:
    folder = Folder(path / "0", 1, settings=DISABLED)
    folder.format("jvm")
    for number in range(rounds):
        started = time.monotonic()
        fill(folder, f"{seed} {number}", steps, is_new=number == 0)
        jvm, klamm = (copied(folder, path / f"{number}-{name}", CLEANER) for name in ("jvm", "klamm"))
        compact_both(jvm, klamm)
        segments, records = compare(jvm, klamm)
        print(f"seed {seed}, round {number}: {records} records in {segments} segments are the same "
              f"({time.monotonic() - started:.0f} s)", flush=True)
        next_one = copied(jvm if number % 2 else klamm, path / str(number + 1), DISABLED)
        for old in (folder, jvm, klamm):
            shutil.rmtree(old.path)
        folder = next_one


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seed", default="1")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--steps", type=int, default=600, help="number of batches and transaction ends per round")
    parser.add_argument("--minutes", type=float, default=0, help="continue with random seeds for this time")
    parser.add_argument("--keep", type=pathlib.Path, help="copy the folders here when a round fails")
    arguments = parser.parse_args()
    seed, deadline = arguments.seed, time.monotonic() + 60 * arguments.minutes
    while True:
        path = pathlib.Path(tempfile.mkdtemp(prefix="klamm-compaction-"))
        try:
            run(path, seed, arguments.rounds, arguments.steps)
        except BaseException:
            if arguments.keep:
                shutil.copytree(path, arguments.keep, dirs_exist_ok=True)
            print(f"to repeat: --seed {seed} --rounds {arguments.rounds} --steps {arguments.steps}")
            raise
        finally:
            shutil.rmtree(path, ignore_errors=True)
        if time.monotonic() >= deadline:
            return
        seed = str(random.randrange(1 << 32))


if __name__ == "__main__":
    main()
