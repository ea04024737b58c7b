"""What both measurements share: options, the cluster, and the table of steps."""
import argparse
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "lib"))
os.environ.setdefault("KLAMM_BIN", "target/release/klamm")

from client import PATIENCE, Client, Partition, State, states

import nodes
from usage import memory, processor_seconds
from wait import wait_for


def empty_page_cache() -> None:
    """Affects the whole machine, and needs root."""
    os.sync()
    pathlib.Path("/proc/sys/vm/drop_caches").write_text("3")


def is_whole(state: State) -> bool:
    return state.leader >= 0 and len(state.isr) == len(state.replicas)


class Cluster(nodes.Cluster):
    """Nodes that are brokers and controllers. Each has a replica of every partition."""

    def __init__(self, home: pathlib.Path, size: int, options: argparse.Namespace) -> None:
        ids = range(1, size + 1)
        super().__init__(home, ids, ids, settings=options.override)
        self.topics = [f"scale-{number:04}" for number in range(options.topics)]
        self.is_cold: bool = options.cold
        self.each = options.partitions // options.topics
        self.partitions = [(topic, number) for topic in self.topics for number in range(self.each)]

    def running(self) -> list[nodes.Node]:
        """Also those that have ended and were not waited for."""
        return [node for node in self.nodes.values() if node.process and node.process.returncode is None]

    def client(self, node: int) -> Client:
        return Client(self.nodes[node].port)

    def step(self, what: str, do: Callable[[], float | None]) -> None:
        """Prints a row. `do` may return the time of its end, if it has checked the result afterwards."""
        before = {node.process.pid: processor_seconds(node.process.pid) for node in self.running()}
        began = time.monotonic()
        ended = do() or time.monotonic()
        pids = [node.process.pid for node in self.running()]
        used = sum(processor_seconds(pid) - before.get(pid, 0) for pid in pids)
        most = max(memory(pid).get("VmHWM", 0) for pid in pids) / 1e6
        print(f"| {what} | {ended - began:.1f} | {used:.1f} | {f'{most:.0f}' if most else ''} |", flush=True)

    def create(self) -> float:
        client = self.client(1)
        for topic in self.topics:
            client.create(topic, self.each, len(self.nodes))
        return max(self.wait(node, is_whole) for node in self.nodes)

    def wait(self, node: int, holds: Callable[[State], bool]) -> float:
        """Waits until it holds for all partitions in the node's Metadata. Returns when that response was received."""
        def holds_for_last() -> bool:
            assert self.nodes[node].is_running(), f"node {node} has ended"
            last = states(self.client(node).metadata(self.topics[-1]))
            return len(last) == self.each and all(map(holds, last.values()))

        def holds_for_all() -> float | None:
            response = self.client(node).metadata()
            found = states(response)
            return response.received if all(it in found and holds(found[it]) for it in self.partitions) else None

        # A request for all topics costs the node too much to be repeated often.
        wait_for("the last topic is ready", holds_for_last, PATIENCE, OSError)
        return wait_for("all topics are ready", holds_for_all, PATIENCE, OSError)

    def write(self, leaders: dict[Partition, int], offset: int, acks: int = 1) -> None:
        for node in set(leaders.values()):
            self.client(node).write((it for it, leader in leaders.items() if leader == node), offset, acks)

    def launch(self, node: int) -> float:
        """Starts a node, and waits until all partitions have a leader and all their replicas in sync."""
        self.nodes[node].launch()
        return self.wait(node, is_whole)

    def terminate(self, node: int) -> None:
        """A clean stop. The process remains until it is waited for, with its CPU time."""
        process = self.nodes[node].process
        process.send_signal(signal.SIGTERM)
        ended = os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOWAIT)
        assert ended and ended.si_status == 0, f"node {node} has not stopped cleanly"


@contextlib.contextmanager
def measured_cluster(size: int, description: str | None) -> Iterator[Cluster]:
    """The running cluster that the command line describes. Prints the head of the table."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--partitions", type=int, default=100_000)
    parser.add_argument("--topics", type=int, default=100)
    parser.add_argument("--dir", help="where the log directories are created")
    parser.add_argument("--keep", action="store_true", help="leave the log directories; removing them takes minutes")
    parser.add_argument("--override", action="append", default=[], metavar="KEY=VALUE", help="a setting of all nodes")
    parser.add_argument("--cold", action="store_true",
                        help="single.py only: empty the machine's page cache before each start; needs root")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        home = (tempfile.mkdtemp(prefix="scale-", dir=options.dir) if options.keep
                else stack.enter_context(tempfile.TemporaryDirectory(prefix="scale-", dir=options.dir)))
        cluster = stack.enter_context(Cluster(pathlib.Path(home), size, options))
        print("| Step | s | CPU s | peak MB of a node |\n|---|--:|--:|--:|")
        yield cluster
