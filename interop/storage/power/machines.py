"""Three nodes, each with its own file system, and what happens to them."""
import contextlib
import hashlib
import mmap
import pathlib
import random
import shutil
import signal
import threading
from collections.abc import Iterable, Mapping

from loop_disk import LoopDisk
from nodes import KAFKA, KLAMM, Cluster, Program

SETTINGS = (
    "klamm.durability=commit", "min.insync.replicas=2", "auto.create.topics.enable=false",
    "offsets.topic.replication.factor=3", "offsets.topic.num.partitions=2", "transaction.state.log.replication.factor=3",
    "transaction.state.log.min.isr=2", "transaction.state.log.num.partitions=2", "log.segment.delete.delay.ms=100",
    "klamm.log.dir.reserve.bytes=0", "replica.fetch.backoff.ms=50", "metadata.log.max.record.bytes.between.snapshots=262144",
    # A node runs for about a second. With the default intervals no checkpoint would ever be written.
    "log.initial.task.delay.ms=100", "log.flush.offset.checkpoint.interval.ms=700",
    "replica.high.watermark.checkpoint.interval.ms=500",
    # The last node to stop would wait for a majority of the controllers.
    "controlled.shutdown.enable=false")
# Only for Klamm: Kafka does not start with them on two cores.
SHORT_TIMEOUTS = ("broker.session.timeout.ms=700", "broker.heartbeat.interval.ms=50", "controller.quorum.fetch.timeout.ms=700",
                  "controller.quorum.election.timeout.ms=150", "controller.quorum.election.backoff.max.ms=100")
# Number of files of a node of which a page is written back before a power failure, and its distance from their end.
WRITTEN_BACK, LAST_PAGES = 20, 4


class Machines(Cluster):
    """Nodes that are brokers and controllers. `outages` counts how often all of them were down."""

    def __init__(self, home: pathlib.Path, disks: Mapping[int, LoopDisk], settings: Iterable[str]) -> None:
        self.disks, self.outages, self.settings = disks, 0, list(settings)
        # Held by threads that read the disks, because open files prevent a remount.
        self.mounted = threading.Lock()
        self.running: set[int] = set()
        super().__init__(home, disks, list(disks), settings=SETTINGS)
        self.common = {number: node.properties.read_text() for number, node in self.nodes.items()}
        self.install(KLAMM)

    def data(self, node: int) -> pathlib.Path:
        return self.disks[node].path / "data"

    def install(self, program: Program) -> None:
        """Selects the program of the next start."""
        lines = [*(() if program is KAFKA else SHORT_TIMEOUTS), *self.settings]
        for number, node in self.nodes.items():
            node.program = program
            node.properties.write_text(self.common[number] + "".join(f"{line}\n" for line in lines))

    def switch_on(self, *numbers: int) -> None:
        """Starts these or all nodes if they are down, and does not wait for them."""
        for number in set(numbers or self.nodes) - self.running:
            self.nodes[number].launch()
            self.running.add(number)

    def check_running(self) -> None:
        for number in self.running:
            assert self.nodes[number].is_running(), f"node {number} ended with code {self.nodes[number].process.returncode}"

    def kill_one(self, number: int) -> None:
        self.running.remove(number)
        self.nodes[number].kill()

    def cut_all(self, chance: random.Random) -> None:
        self.cut(list(self.nodes), chance)
        self.outages += 1

    def cut(self, numbers: list[int], chance: random.Random) -> None:
        """A power failure. The processes are paused first, so that it hits all of them at the same moment."""
        self.check_running()
        paused = [number for number in numbers if number in self.running]
        for number in paused:
            self.nodes[number].process.send_signal(signal.SIGSTOP)
        with self.mounted:
            for number in numbers:
                if chance.random() < 0.5 and number in paused:
                    self.write_back(number)
                self.disks[number].cut()
            for number in paused:
                self.kill_one(number)
            for number in numbers:
                self.disks[number].remount()

    def write_back(self, number: int) -> None:
        """Writes single pages of open files to the disk, as Linux may at any time. This leaves holes and parts of batches."""
        files = []
        for link in pathlib.Path(f"/proc/{self.nodes[number].process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                files.append(link.readlink())
        files = [file for file in files if file.is_relative_to(self.data(number))]
        for file in random.sample(files, min(len(files), WRITTEN_BACK)):
            # A file may be deleted or empty.
            with (contextlib.suppress(FileNotFoundError, IsADirectoryError, ValueError), open(file, "r+b") as opened,
                  mmap.mmap(opened.fileno(), 0) as pages):
                page = max(0, (len(pages) - 1) // mmap.PAGESIZE - random.randrange(LAST_PAGES))
                pages.flush(page * mmap.PAGESIZE, 1)

    def stop_all(self) -> None:
        self.check_running()
        self.running.clear()
        for node in self.nodes.values():
            node.process.send_signal(signal.SIGTERM)
        for number, node in self.nodes.items():
            node.process.wait(node.program.patience)
            assert node.stop() == 0, f"node {number} stopped with code {node.process.returncode}"
        self.outages += 1

    def paths(self, pattern: str) -> list[pathlib.Path]:
        """What matches the pattern in the data directories of all nodes."""
        with self.mounted:
            return [path for number in self.nodes for path in self.data(number).glob(pattern)]

    def remove(self, pattern: str) -> None:
        for folder in self.paths(pattern):
            with self.mounted:
                shutil.rmtree(folder, ignore_errors=True)

    def unequal_replicas(self, pattern: str) -> list[str]:
        """The partitions that do not have the same bytes on all three nodes. Their segments may end at different offsets."""
        digests: dict[str, list[bytes]] = {}
        for folder in self.paths(pattern):
            digest = hashlib.sha1()
            with self.mounted, contextlib.suppress(FileNotFoundError):
                for segment in sorted(folder.glob("*.log")):
                    digest.update(segment.read_bytes())
            digests.setdefault(folder.name, []).append(digest.digest())
        assert digests, f"no partition matches {pattern}"
        return sorted(name for name, found in digests.items() if found != [found[0]] * len(self.nodes))
