"""What operators do, whether or not there is a fault. An operation returns whether the cluster has accepted it."""
import random
import signal
import threading
from collections.abc import Sequence

from administration import BROKER, TOPIC

from admin import REQUEST_MS, Admin, by_topic
from clients import Clients
from cluster import BROKERS
from faults import Faults
from journal import shuffled_forever
from model import COMPACTED, PARTITIONS, TRIMMED, Partition

OPERATIONS = ("reassign", "cancel_reassignment", "move_directory", "balance", "decommission", "delete_records", "elect",
              "rolling_restart", "change_setting")
MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
# With the low rate, a move between directories lasts for several rounds of compaction.
SLOW_MOVES, FAST_MOVES = 2_000, 100_000_000
# None of these weakens what an acknowledgement guarantees when processes end.
TOPIC_SETTINGS: tuple[tuple[str, str, tuple[object, ...]], ...] = (
    ("plain", "klamm.durability", ("os", "commit")),
    ("plain", "segment.ms", (2_000, 30_000)),
    ("durable", "compression.type", ("producer", "lz4", "zstd", "uncompressed")),
    (COMPACTED, "min.cleanable.dirty.ratio", (0, 0.2)),
    (COMPACTED, "delete.retention.ms", (100, 2_000)),
    ("tiered", "local.retention.ms", (1_000, 20_000)),
)
BROKER_SETTINGS = (("num.replica.fetchers", (1, 2)), ("log.cleaner.backoff.ms", (200, 1_000)))


class Operations:
    def __init__(self, admin: Admin, clients: Clients, faults: Faults, names: Sequence[str]) -> None:
        self.admin = admin
        self.cluster = admin.cluster
        self.journal = admin.journal
        self.clients = clients
        self.faults = faults
        self.names = names
        self.is_over = faults.is_over
        self.is_restarting = threading.Lock()
        self.is_deleting = threading.Lock()

    def run(self, rng: random.Random) -> None:
        for name in shuffled_forever(self.names, rng):
            if self.is_over.wait(rng.uniform(0.5, 2.5)):
                return
            # The operation draws as many numbers as the state of the cluster requires, which must not change later choices.
            own_rng = random.Random(rng.random())
            broker = own_rng.choice(list(self.cluster.pids()) or BROKERS)
            is_accepted = getattr(self, name)(broker, own_rng)
            self.journal.count(f"operation {name}", is_accepted)
            self.journal.note(f"  {name}: {'accepted' if is_accepted else 'not accepted'}")

    def some_reassignments(self, broker: int, rng: random.Random) -> dict[Partition, list[int] | None]:
        partitions = sorted(self.admin.states(broker))
        plan: dict[Partition, list[int] | None] = {
            partition: rng.sample(BROKERS, 3) for partition in rng.sample(partitions, min(4, len(partitions)))}
        self.journal.note(f"  reassigning {', '.join(f'{partition} to {replicas}' for partition, replicas in plan.items())}")
        return plan

    def reassign(self, broker: int, rng: random.Random) -> bool:
        return self.admin.reassign(broker, self.some_reassignments(broker, rng))

    def cancel_reassignment(self, broker: int, rng: random.Random) -> bool:
        plan = self.some_reassignments(broker, rng)
        return self.admin.reassign(broker, plan) and self.admin.reassign(broker, dict.fromkeys(plan))

    def move_directory(self, broker: int, rng: random.Random) -> bool:
        own = [partition for partition, state in sorted(self.admin.states(broker).items()) if broker in state.replicas]
        moved = [partition for partition in own if partition.topic == COMPACTED or rng.random() < 0.3]
        target = rng.choice(self.cluster.directories(broker))
        rate = rng.choice([SLOW_MOVES, FAST_MOVES])
        self.journal.note(f"  moving {', '.join(map(str, moved))} to {target.name} with {rate} bytes/s")
        self.admin.configure(broker, BROKER, broker, {MOVE_RATE: rate})
        topics = [{"name": topic, "partitions": numbers} for topic, numbers in by_topic(moved).items()]
        answer = self.admin.ask(broker, "AlterReplicaLogDirs", 2, dirs=[{"path": str(target), "topics": topics}])
        return bool(answer) and any(not it.error_code for topic in answer.results for it in topic.partitions)

    def balance(self, _: int, rng: random.Random) -> bool:
        is_started = self.admin.command("balance", "start", "--yes")
        if rng.random() < 0.3:
            self.admin.command("balance", "cancel", "--yes")
        return is_started

    def decommission(self, broker: int, rng: random.Random) -> bool:
        """Begins to empty a broker or one of its directories, and takes that back."""
        which = [str(broker)]
        if rng.random() < 0.5:
            which += ["--log-dir", str(self.cluster.directories(broker)[1])]
        self.journal.note(f"  decommissioning {' '.join(which)}")
        is_started = self.admin.command("broker", "decommission", *which, "--yes")
        self.is_over.wait(rng.uniform(1, 5))
        while is_started and not self.admin.command("broker", "recommission", *which) and not self.is_over.wait(2):
            pass
        return is_started

    def delete_records(self, broker: int, rng: random.Random) -> bool:
        partition = Partition(TRIMMED, rng.randrange(PARTITIONS))
        state = self.admin.states(broker).get(partition)
        if state is None or state.leader < 0:
            return False
        # A batch that the idempotent producer may still repeat stays, because a new replica could not recognise it otherwise.
        start = max(0, self.clients.acknowledged_ends.get(partition, 0) - rng.choice([0, 5, 50]))
        history = self.clients.history
        with self.is_deleting:
            calm_period = self.faults.calm_period
            history.requested_starts[partition] = max(start, history.requested_starts.get(partition, 0))
            answer = self.admin.ask(state.leader, "DeleteRecords", 2, timeout_ms=REQUEST_MS, topics=[
                {"name": partition.topic, "partitions": [{"partition_index": partition.number, "offset": start}]}])
            is_deleted = bool(answer) and not answer.topics[0].partitions[0].error_code
            # The response does not wait for replicas that are down, and one of them may be the next leader.
            if is_deleted and calm_period is not None and calm_period == self.faults.calm_period:
                history.confirmed_starts[partition] = max(start, history.confirmed_starts.get(partition, 0))
        return is_deleted

    def elect(self, broker: int, _: random.Random) -> bool:
        return self.admin.elect_preferred(broker)

    def rolling_restart(self, _: int, rng: random.Random) -> bool:
        """As the manual asks, a node stops only when all are in sync. A fault may still begin while it is down."""
        if not self.is_restarting.acquire(blocking=False):
            return False
        restarted = 0
        for node in rng.sample(BROKERS, len(BROKERS)):
            if not self.wait_for_redundancy():
                break
            self.journal.note(f"  restarting {node}")
            with self.cluster.down([node], signal.SIGTERM):
                restarted += 1
        self.is_restarting.release()
        return restarted > 0

    def wait_for_redundancy(self) -> bool:
        while not self.is_over.wait(0.5):
            calm_period = self.faults.calm_period
            if calm_period is not None and not self.admin.missing_redundancy() and calm_period == self.faults.calm_period:
                return True
        return False

    def change_setting(self, broker: int, rng: random.Random) -> bool:
        if rng.random() < 0.7:
            topic, name, values = rng.choice(TOPIC_SETTINGS)
            kind, resource = TOPIC, topic
        else:
            name, values = rng.choice(BROKER_SETTINGS)
            kind, resource = BROKER, str(broker)
        value = rng.choice(values)
        self.journal.note(f"  setting {name}={value} for {resource}")
        return self.admin.configure(broker, kind, resource, {name: value})
