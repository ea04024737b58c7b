"""One node with two log directories, each on a file system of its own."""
import contextlib
import pathlib
import tempfile
from collections.abc import Iterable, Iterator, Mapping

from confluent_kafka import KafkaException

from clients import confluent
from folder import Folder
from loop_disk import LoopDisk
from records import TOPIC, Records
from wait import wait_for

MEGABYTES = {"ext4": 64, "xfs": 320}
SETTINGS = ("broker.heartbeat.interval.ms=500", "log.segment.delete.delay.ms=0")


class Broker:
    """Partition `good` of the topic is on `disks[0]`, with the metadata, and `bad` on `disks[1]`."""

    def __init__(self, folder: Folder, disks: list[LoopDisk], who: str) -> None:
        self.folder, self.disks, self.node = folder, disks, folder.broker(who)
        self.records = Records(self.node.bootstrap)
        self.good, self.bad = 0, 1

    def create_topic(self, config: Mapping[str, str]) -> None:
        confluent.create_topic(self.node.bootstrap, TOPIC, 2, dict(config))
        # Kafka's controller answers before its broker has made the folders.
        wait_for("both partitions have folders", lambda: len(self.folder.files(f"{TOPIC}-?")) == 2, 20)
        good, bad = found = self.folder.files(f"{TOPIC}-?")
        assert [good.parent, bad.parent] == self.folder.dirs, found
        self.good, self.bad = int(good.name[-1]), int(bad.name[-1])

    def wait_for_leaders(self, bad: int) -> None:
        expected = {self.good: 1, self.bad: bad}
        wait_for(f"the leaders are {expected}",
                 lambda: {number: found.leader for number, found in self.records.partitions().items()} == expected,
                 30, KafkaException)

    def lines(self, text: str) -> list[str]:
        return [line for line in self.node.log().splitlines() if text in line]

    def wait_for_line(self, text: str) -> None:
        wait_for(f"the log has: {text}", lambda: self.lines(text), 30)


@contextlib.contextmanager
def running(kind: str, who: str = "klamm", settings: Iterable[str] = (),
            config: Mapping[str, str] | None = None) -> Iterator[Broker]:
    """`settings` are those of the node, `config` those of the topic."""
    with contextlib.ExitStack() as stack:
        home = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-faults-")))
        folder = Folder(home, 2, settings=[*SETTINGS, *settings])
        disks = [stack.enter_context(LoopDisk(directory, kind, MEGABYTES[kind])) for directory in folder.dirs]
        for disk in disks if kind == "ext4" else ():
            (disk.path / "lost+found").rmdir()
        folder.format(who)
        broker = Broker(folder, disks, who)
        stack.callback(broker.node.start().kill)
        try:
            broker.create_topic(config or {})
            yield broker
        except BaseException:
            print(broker.node.log()[-6000:])
            raise
