"""What each case writes, and what a round of it measures."""
import dataclasses
import time
from collections.abc import Callable
from typing import ClassVar

from sides import Broker, Side
from wait import wait_for

MIB = 1 << 20
# As in src/load.rs.
VALUE_BYTES = 512
TOPICS = {"lines": ["lines"], "bids": ["bids"], "sales": ["persons", "auctions"], "updates": ["updates"]}


@dataclasses.dataclass
class Case:
    """`figure` is what a round returns. `goal` limits the ratio of the sides, or else the figure of the library."""
    goal: float
    figure: ClassVar[str] = "CPU per record, µs"
    is_relative: ClassVar[bool] = True
    # Which results are compared: `all`, or the `last` of each key.
    compared: str = dataclasses.field(default="last", kw_only=True)
    # `state.memory.bytes`. RocksDB is bounded only if it is not the default.
    budget: int | None = dataclasses.field(default=None, kw_only=True)

    def prepare(self, broker: Broker, sides: list[Side], scale: float) -> None:
        """Called once, before the rounds."""

    def warm_up(self, java: Side) -> None:
        """A round that is not measured."""

    def feed(self, broker: Broker) -> None:
        """Called before each measured round."""

    def round(self, side: Side) -> float:
        raise NotImplementedError


def process(side: Side, topology: str, inputs: list[str], records: int) -> float:
    """Runs an instance until it has committed its inputs. Returns microseconds of processor time per record."""
    before = side.processor_seconds()
    side.start(topology)
    if side.name == "java":
        # Its start is not counted. That of the library is, because it reports late that its tasks run.
        before = side.processor_seconds()
    side.wait_for_commit(inputs)
    seconds = side.processor_seconds() - before
    side.close()
    return seconds * 1e6 / records


@dataclasses.dataclass
class Query(Case):
    """In each round, a new application processes the same input."""
    topology: str
    input: str
    records: int

    def prepare(self, broker: Broker, sides: list[Side], scale: float) -> None:
        self.records = int(self.records * scale)
        broker.create(*TOPICS[self.input])
        broker.load(self.input, self.records)

    def warm_up(self, java: Side) -> None:
        self.round(java)

    def round(self, side: Side) -> float:
        side.renew()
        return process(side, self.topology, TOPICS[self.input], self.records)


@dataclasses.dataclass
class Updates(Case):
    """One application fills its store, which also warms up the JVM. Each round adds updates of random keys."""
    state_bytes: int
    records: int

    def prepare(self, broker: Broker, sides: list[Side], scale: float) -> None:
        self.records = int(self.records * scale)
        self.keys = self.written = int(self.state_bytes * scale / VALUE_BYTES)
        broker.create("updates")
        broker.load("updates", 0, self.keys, self.keys)
        for side in sides:
            side.renew()
            self.update(side)

    def feed(self, broker: Broker) -> None:
        broker.load("updates", self.written, self.records, self.keys)
        self.written += self.records

    def update(self, side: Side) -> float:
        return process(side, "updates", ["updates"], self.records)

    def round(self, side: Side) -> float:
        return self.update(side)


class Restore(Updates):
    """The results of the updates that follow show what was restored."""

    def warm_up(self, java: Side) -> None:
        self.round(java)

    def round(self, side: Side) -> float:
        side.delete_state()
        records = side.broker.ends([f"{side.application}-largest-changelog"])
        before = side.processor_seconds()
        side.start("updates")
        seconds = side.processor_seconds() - before
        side.wait_for_commit(["updates"])
        side.close()
        return seconds * 1e6 / records


class Restart(Updates):
    """The process is killed in the middle of its updates."""
    figure, is_relative = "Until ready, s", False

    def round(self, side: Side) -> float:
        side.start("updates")
        side.wait_for_commit(["updates"], but=self.records * 3 // 4)
        side.kill()
        wait_for("the session has expired", lambda: side.broker.is_empty(side.application))
        began = time.monotonic()
        side.launch()
        side.start("updates")
        seconds = time.monotonic() - began
        side.wait_for_commit(["updates"])
        side.close()
        return seconds


class Idle(Case):
    """A new process counts a few words, and then waits."""
    figure, is_relative = "Idle memory, MB", False

    def prepare(self, broker: Broker, sides: list[Side], scale: float) -> None:
        broker.create("lines")
        broker.load("lines", 100)

    def round(self, side: Side) -> float:
        side.kill()
        side.launch()
        side.renew()
        side.start("wordcount")
        side.wait_for_commit(["lines"])
        time.sleep(1)
        memory = side.memory_mb("VmRSS")
        side.close()
        return memory


CASES: dict[str, Callable[[], Case]] = {
    "q1": lambda: Query(0.4, "q1", "bids", 500_000, compared="all"),
    "q2": lambda: Query(0.4, "q2", "bids", 800_000, compared="all"),
    "wordcount": lambda: Query(0.3, "wordcount", "lines", 60_000),
    "q3": lambda: Query(0.3, "q3", "sales", 150_000),
    "q5": lambda: Query(0.3, "q5", "bids", 200_000),
    "q7": lambda: Query(0.3, "q7", "bids", 400_000),
    "q8": lambda: Query(0.3, "q8", "sales", 60_000, compared="all"),
    "q11": lambda: Query(0.3, "q11", "bids", 200_000),
    "updates": lambda: Updates(0.7, 320 * MIB, 100_000, budget=32 * MIB),
    "restore": lambda: Restore(0.5, 320 * MIB, 1000),
    "restart": lambda: Restart(2, 1024 * MIB, 50_000),
    "idle": lambda: Idle(20),
}
