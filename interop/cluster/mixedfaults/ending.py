"""The end of a run: the operations are completed, and then each replica leads once and is read."""
import time
from collections.abc import Mapping

from administration import BROKER, TOPIC
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

from admin import REQUEST_MS, Admin
from clients import OFFSET_PARTITION, Clients, read_of
from cluster import BROKERS
from model import ALL_PARTITIONS, COMPACTED, Partition, Record, Replica, Served
from operations import FAST_MOVES, MOVE_RATE

REPLICAS = 3
DAY_MS = 86_400_000
# Maximum number of seconds without a record, after which a reading begins again.
SILENCE = 30
LATEST = -1
READ_UNCOMMITTED, READ_COMMITTED = 0, 1
GROUPS_PER_REQUEST = 200

Plan = Mapping[Partition, list[int]]


def complete_operations(admin: Admin) -> None:
    def refusal() -> str | None:
        # This fails if no balancing is running.
        admin.command("balance", "cancel", "--yes")
        for broker in BROKERS:
            if not admin.configure(broker, BROKER, broker, {MOVE_RATE: FAST_MOVES}):
                return f"broker {broker} does not accept a setting"
            # This also lifts the cordons of its directories.
            if not admin.command("broker", "recommission", broker):
                return f"broker {broker} stays decommissioned"
        # Otherwise a tombstone could expire after the reader has got the value, and before it reaches the tombstone.
        is_set = admin.configure(BROKERS[0], TOPIC, COMPACTED, {"delete.retention.ms": DAY_MS})
        return None if is_set else "the compacted topic does not accept a setting"

    admin.wait_until("no recovery", refusal)
    admin.wait_until("move does not end", lambda: running_moves(admin))
    admin.wait_until("no recovery", admin.missing_redundancy)


def running_moves(admin: Admin) -> list[str]:
    answer = admin.ask(BROKERS[0], "ListPartitionReassignments", 0, timeout_ms=REQUEST_MS, topics=None)
    if not answer or answer.error_code:
        return ["the reassignments cannot be listed"]
    directories = [directory for broker in BROKERS for directory in admin.cluster.directories(broker)]
    copies = [str(copy) for directory in directories for copy in directory.glob("*-future")]
    return [f"{topic.name}-{it.partition_index}" for topic in answer.topics for it in topic.partitions] + copies


class Inspection:
    """Internal topics change their leaders too, so each replica of the groups' offsets is also read."""

    def __init__(self, clients: Clients) -> None:
        self.admin = clients.admin
        self.settings = clients.settings
        self.groups = sorted(clients.history.groups)
        self.served = Served()
        self.replicas: Plan = {}

    def run(self) -> Served:
        self.admin.wait_until("no recovery", self.find_replicas)
        for partition, replicas in self.replicas.items():
            # A reassignment that replaces a running one and is cancelled leaves more replicas, as in Kafka.
            if len(replicas) < REPLICAS:
                self.admin.journal.find("too few replicas", f"{partition} has {replicas}")
        for turn in range(max(map(len, self.replicas.values()))):
            self.inspect({partition: replicas[turn:] + replicas[:turn] for partition, replicas in self.replicas.items()})
        return self.served

    def find_replicas(self) -> str | None:
        self.replicas = {partition: state.replicas for partition, state in self.admin.states(BROKERS[0]).items()}
        return None if self.replicas.keys() >= set(ALL_PARTITIONS) else f"only these partitions exist: {self.replicas}"

    def inspect(self, plan: Plan) -> None:
        self.admin.journal.note(f"reading from {', '.join(f'{it} on {plan[it][0]}' for it in ALL_PARTITIONS)}")
        self.admin.wait_until("replica cannot be read", lambda: self.elect(plan) or self.open_transaction(plan) or self.read(plan))

    def elect(self, plan: Plan) -> str | None:
        if self.wrong_leader(plan):
            self.admin.reassign(BROKERS[0], dict(plan))
            self.admin.elect_preferred(BROKERS[0])
        return self.wrong_leader(plan)

    def wrong_leader(self, plan: Plan) -> str | None:
        for broker in BROKERS:
            states = self.admin.states(broker)
            for partition, replicas in plan.items():
                if partition not in states or states[partition].leader != replicas[0]:
                    return f"{replicas[0]} should lead {partition}, but broker {broker} has {states.get(partition)}"
        return None

    def open_transaction(self, plan: Plan) -> str | None:
        for partition in ALL_PARTITIONS:
            leader = plan[partition][0]
            stable = self.end(leader, partition, READ_COMMITTED)
            end = self.end(leader, partition, READ_UNCOMMITTED)
            if end is None or stable != end:
                return f"{partition} on broker {leader} has the last stable offset {stable} and the end {end}"
        return None

    def end(self, broker: int, partition: Partition, isolation: int) -> int | None:
        answer = self.admin.ask(broker, "ListOffsets", 7, replica_id=-1, isolation_level=isolation, topics=[
            {"name": partition.topic,
             "partitions": [{"partition_index": partition.number, "current_leader_epoch": -1, "timestamp": LATEST}]}])
        found = answer and answer.topics[0].partitions[0]
        return found.offset if found and not found.error_code else None

    def read(self, plan: Plan) -> str | None:
        """Keeps the result only if it is complete, and the leaders are still those of the plan."""
        logs, problem = self.read_records()
        groups, unanswered = self.read_offsets()
        if unanswered:
            return f"no coordinator responds for {len(unanswered)} groups, such as {min(unanswered)}"
        if problem := problem or self.wrong_leader(plan):
            return problem
        self.served.replicas += [Replica(partition, plan[partition][0], log) for partition, log in logs.items()]
        self.served.groups.append(groups)
        return None

    def read_records(self) -> tuple[dict[Partition, dict[int, Record]], str | None]:
        consumer = Consumer(self.settings | {
            "group.id": "inspection", "enable.auto.commit": False, "isolation.level": "read_committed", "check.crcs": True,
            "enable.partition.eof": True, "auto.offset.reset": "error", "fetch.wait.max.ms": 50, "fetch.queue.backoff.ms": 50})
        consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in ALL_PARTITIONS])
        logs: dict[Partition, dict[int, Record]] = {partition: {} for partition in ALL_PARTITIONS}
        unfinished = set(ALL_PARTITIONS)
        error = None
        deadline = time.monotonic() + SILENCE
        while unfinished and time.monotonic() < deadline:
            for message in consumer.consume(1_000, 0.1):
                problem = message.error()
                if problem is None:
                    partition, offset, record = read_of(message)
                    logs[partition][offset] = record
                    deadline = time.monotonic() + SILENCE
                elif problem.code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(read_of(message).partition)
                else:
                    error = problem
        consumer.close()
        return logs, f"no end of {', '.join(map(str, unfinished))}; last error: {error}" if unfinished else None

    def read_offsets(self) -> tuple[set[str], set[str]]:
        """The groups that have an offset, and those for which no broker gave a definite response."""
        topics = [{"name": OFFSET_PARTITION.topic, "partition_indexes": [OFFSET_PARTITION.number]}]
        found = set()
        unanswered = set(self.groups)
        for broker in BROKERS:
            for first in range(0, len(self.groups), GROUPS_PER_REQUEST):
                groups = [{"group_id": group, "topics": topics} for group in self.groups[first:first + GROUPS_PER_REQUEST]]
                answer = self.admin.ask(broker, "OffsetFetch", 8, groups=groups, require_stable=True)
                for group in answer.groups if answer else ():
                    partitions = [it for topic in group.topics for it in topic.partitions]
                    if not group.error_code and not any(it.error_code for it in partitions):
                        unanswered.discard(group.group_id)
                    if any(it.committed_offset >= 0 for it in partitions):
                        found.add(group.group_id)
        return found, unanswered
