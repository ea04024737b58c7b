"""Members join and leave groups under load and commit manually: each record is read once."""
import collections
import concurrent.futures
import contextlib

from confluent_kafka import Consumer, TopicPartition

from broker import Broker
from programs import Program, python, rust
from wait import PATIENCE, wait_for

PARTITIONS = 6
PROTOCOLS: dict[str, dict[str, object]] = {
    "range": {"partition.assignment.strategy": "range", "heartbeat.interval.ms": 300},
    "cooperative-sticky": {"partition.assignment.strategy": "cooperative-sticky", "heartbeat.interval.ms": 300},
    "consumer": {"group.protocol": "consumer"},
}
# Members that join and leave, until the group has settled after each comma. Those in capitals use librdkafka; each client
# is the group's leader for some time.
PLANS = {"rust": "+a, +b +c, -a +d, -b -c +e", "mixed": "+A, +b, +c, -A, +D, -b"}


class Member(Program):
    """Follows the output of group_member.rs or librdkafka_member.py."""

    def __init__(self, name: str, settings: dict[str, object], topic: str) -> None:
        super().__init__(python("librdkafka_member") if name.isupper() else rust("group_member"), settings, topic)
        self.name, self.followed = f"member {name} of {topic}", 0
        # For each of its partitions, whether it has read a record since the assignment.
        self.owned: dict[int, bool] = {}
        self.records: list[tuple[int, int]] = []

    def follow(self) -> None:
        for line in self.lines[self.followed:]:
            self.followed += 1
            event, name, *offset = line.split()
            partition = int(name.rpartition("-")[2])
            assert (partition in self.owned) == (event != "assigned"), f"{self.name} has {set(self.owned)}, and: {line}"
            if event == "revoked":
                del self.owned[partition]
            else:
                self.owned[partition] = event == "record"
            self.records += [(partition, int(it)) for it in offset]


class Group:
    """The group and its topic have the same name."""

    def __init__(self, broker: Broker, protocol: str, plan: str) -> None:
        self.broker, self.name, self.plan = broker, f"group-{protocol}-{plan}", PLANS[plan]
        self.settings = broker.settings({"group.id": self.name, "auto.offset.reset": "earliest", **PROTOCOLS[protocol]})
        self.running: dict[str, Member] = {}
        self.members: list[Member] = []

    def run(self) -> int:
        """Returns the number of records."""
        self.broker.create(PARTITIONS, self.name)
        with contextlib.ExitStack() as stack:
            with self.broker.load(self.name, PARTITIONS):
                for step in self.plan.split(","):
                    self.change(step.split(), stack)
                    wait_for(f"{self.name} has settled after {step}", self.has_settled)
            ends = self.broker.ends(self.name, PARTITIONS)
            last = {(partition, end - 1) for partition, end in enumerate(ends)}
            wait_for(f"{self.name} has read the last records", lambda: last <= self.counts().keys())
            for name in list(self.running):
                self.change([f"-{name}"], stack)
                wait_for(f"{self.name} has settled without {name}", lambda: not self.running or self.is_shared())
        self.check(ends)
        return sum(ends)

    def change(self, changes: list[str], stack: contextlib.ExitStack) -> None:
        leaving = [self.running.pop(name) for sign, name in map(tuple, changes) if sign == "-"]
        for name in (name for sign, name in map(tuple, changes) if sign == "+"):
            self.running[name] = stack.enter_context(Member(name, self.settings, self.name))
            self.members.append(self.running[name])
        for member in leaving:
            member.interrupt()
        for member in leaving:
            member.finish()
            member.follow()
            assert not member.owned, f"{member.name} has ended, and {set(member.owned)} were not revoked"

    def follow(self) -> None:
        for member in self.running.values():
            member.check_is_running()
            member.follow()

    def is_shared(self) -> bool:
        """Whether each partition has one owner, and all members have the same number."""
        self.follow()
        shares = [member.owned for member in self.running.values()]
        owned = sorted(partition for share in shares for partition in share)
        return owned == list(range(PARTITIONS)) and len(set(map(len, shares))) == 1

    def has_settled(self) -> bool:
        return self.is_shared() and all(all(member.owned.values()) for member in self.running.values())

    def counts(self) -> collections.Counter[tuple[int, int]]:
        self.follow()
        return collections.Counter(record for member in self.members for record in member.records)

    def check(self, ends: list[int]) -> None:
        counts = self.counts()
        lost = [(partition, offset) for partition, end in enumerate(ends) for offset in range(end)
                if (partition, offset) not in counts]
        assert not lost, f"{self.name}: {len(lost)} records are lost, the first is {lost[0]}"
        repeated = {member.name: again for member in self.members
                    if (again := sum(counts[record] > 1 for record in member.records))}
        assert not repeated, f"{self.name}: records were read more than once: {repeated}"
        with contextlib.closing(Consumer(self.broker.settings({"group.id": self.name}))) as consumer:
            committed = consumer.committed([TopicPartition(self.name, index) for index in range(PARTITIONS)], PATIENCE)
        assert [it.offset for it in committed] == ends, f"{self.name} has committed {committed}, the ends are {ends}"


def groups(broker: Broker) -> str:
    every = [Group(broker, protocol, plan) for protocol in PROTOCOLS for plan in PLANS]
    with concurrent.futures.ThreadPoolExecutor(len(every)) as pool:
        records = sum(pool.map(Group.run, every))
    return f"{sum(len(group.members) for group in every)} members of {len(every)} groups read {records} records once"
