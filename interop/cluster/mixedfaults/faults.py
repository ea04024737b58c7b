"""Rounds of one or two overlapping faults. After each round the cluster must recover without help."""
import contextlib
import itertools
import pathlib
import random
import shutil
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from admin import Admin, GaveUp
from cluster import BROKERS, Cluster
from journal import shuffled_forever

Fault = Callable[[Cluster, int, random.Random], contextlib.AbstractContextManager[object]]
# Seconds between two steps of a round. The long ones exceed the timeouts of sessions and the life of tombstones.
PAUSES = (0, 0.2, 1, 3, 7, 12)
# Maximum time in which a new process opens its log directories.
OPENING_SECONDS = 5


def kill(cluster: Cluster, node: int, _: random.Random) -> contextlib.AbstractContextManager[None]:
    return cluster.down([node], signal.SIGKILL)


def stop(cluster: Cluster, node: int, _: random.Random) -> contextlib.AbstractContextManager[None]:
    return cluster.down([node], signal.SIGTERM)


def kill_all(cluster: Cluster, _: int, rng: random.Random) -> contextlib.AbstractContextManager[None]:
    return cluster.down(rng.sample(BROKERS, len(BROKERS)), signal.SIGKILL)


def stop_all(cluster: Cluster, _: int, rng: random.Random) -> contextlib.AbstractContextManager[None]:
    return cluster.down(rng.sample(BROKERS, len(BROKERS)), signal.SIGTERM)


@contextlib.contextmanager
def pause(cluster: Cluster, node: int, _: random.Random) -> Iterator[None]:
    cluster.send(node, signal.SIGSTOP)
    yield
    cluster.send(node, signal.SIGCONT)


@contextlib.contextmanager
def new_disk(cluster: Cluster, node: int, rng: random.Random) -> Iterator[None]:
    """The node loses everything, also its metadata log."""
    with cluster.down([node], rng.choice([signal.SIGKILL, signal.SIGTERM])):
        for directory in cluster.directories(node):
            shutil.rmtree(directory)
        yield


@contextlib.contextmanager
def failed_directory(cluster: Cluster, node: int, _: random.Random) -> Iterator[None]:
    """The directory without the metadata log disappears under the running node, which later restarts with a new one."""
    directory = cluster.directories(node)[1]
    failed = directory.with_suffix(".failed")
    with cluster.locks[node]:
        if is_past_opening(cluster, node, directory):
            directory.rename(failed)
    yield
    with cluster.down([node], signal.SIGTERM):
        shutil.rmtree(failed, ignore_errors=True)


def is_past_opening(cluster: Cluster, node: int, directory: pathlib.Path) -> bool:
    """Waits for a node that has just been launched: it would rightly refuse to start without the directory.

    Returns False if the node does not get that far, because another fault has paused it."""
    deadline = time.monotonic() + OPENING_SECONDS
    while (pid := cluster.pids().get(node)) is not None and not has_open(pid, directory / ".lock"):
        if time.monotonic() > deadline:
            return False
        time.sleep(0.05)
    # The node reads meta.properties right after it has taken the lock.
    time.sleep(0.5)
    return True


def has_open(pid: int, file: pathlib.Path) -> bool:
    try:
        return any(link.readlink() == file for link in pathlib.Path(f"/proc/{pid}/fd").iterdir())
    except OSError:
        return False  # A descriptor was closed meanwhile, or the process has ended.


@contextlib.contextmanager
def without_links(cluster: Cluster, links: list[tuple[int, int]]) -> Iterator[None]:
    """Clients still reach all nodes."""
    cluster.journal.note(f"  no traffic {', '.join(f'{source}>{target}' for source, target in links)}")
    cluster.links.cut(links)
    yield
    cluster.links.restore(links)


def some_others(node: int, rng: random.Random) -> list[int]:
    others = [other for other in BROKERS if other != node]
    return rng.sample(others, rng.choice([1, 2, len(others), len(others)]))


def cut(cluster: Cluster, node: int, rng: random.Random) -> contextlib.AbstractContextManager[None]:
    return without_links(cluster, [link for other in some_others(node, rng) for link in ((node, other), (other, node))])


def cut_one_way(cluster: Cluster, node: int, rng: random.Random) -> contextlib.AbstractContextManager[None]:
    is_outgoing = rng.random() < 0.5
    return without_links(cluster, [(node, other) if is_outgoing else (other, node) for other in some_others(node, rng)])


FAULTS: dict[str, Fault] = {
    "kill": kill, "stop": stop, "kill_all": kill_all, "stop_all": stop_all, "pause": pause, "new_disk": new_disk,
    "failed_directory": failed_directory, "cut": cut, "cut_one_way": cut_one_way}
# Only two replicas need to have an acknowledged record, so a round has at most one of these.
LOSE_DATA = {"new_disk", "failed_directory"}


class Faults:
    def __init__(self, admin: Admin, names: Sequence[str], is_over: threading.Event) -> None:
        self.admin = admin
        self.journal = admin.journal
        self.names = names
        self.is_over = is_over
        # Has a new value for each time between two rounds, and None from the start of a round until the recovery.
        self.calm_period: int | None = 0

    def run(self, rng: random.Random) -> None:
        names = shuffled_forever(self.names, rng)
        for number in itertools.count(1):
            if not self.names or self.is_over.wait(rng.uniform(2, 5)):
                return
            chosen = [next(names) for _ in range(rng.choice([1, 2, 2]))]
            self.calm_period = None
            self.run_round(chosen[:1] if LOSE_DATA.issuperset(chosen) else chosen, rng)
            try:
                self.admin.wait_until("no recovery", self.admin.missing_redundancy)
            except GaveUp:
                return
            self.journal.note("recovered")
            self.calm_period = number

    def run_round(self, names: list[str], rng: random.Random) -> None:
        """The faults end in any order."""
        running = []
        for name, node in zip(names, rng.sample(BROKERS, len(names))):
            what = name if name.endswith("_all") else f"{name} {node}"
            self.journal.note(f"fault: {what}")
            self.journal.count(f"fault {name}")
            stack = contextlib.ExitStack()
            stack.enter_context(FAULTS[name](self.admin.cluster, node, rng))
            running.append((what, stack))
            time.sleep(rng.choice(PAUSES))
        for what, stack in rng.sample(running, len(running)):
            time.sleep(rng.choice(PAUSES[:4]))
            self.journal.note(f"end of fault: {what}")
            stack.close()
