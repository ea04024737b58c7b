"""Share groups pass between Kafka and Klamm: in a data directory, and between the brokers of a mixed cluster."""
import itertools
import pathlib
import random

from brokers import ACCEPT, OF_GROUP, OF_SHARE, PLAIN, REJECT, RELEASE, SETTINGS, Broker, Session, member_id
from folder import Folder
from nodes import FEW_PARTITIONS, KAFKA, Cluster
from producing import Record, batch
from wait import wait_for

GROUP = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": 10}
QUEUE = {"klamm.share.schedule.enable": "true", "klamm.share.order": "key", "klamm.share.retry.backoff.ms": 3_600_000,
         "klamm.share.retry.backoff.max.ms": 3_600_000}
# In the year 2100.
LATER = ("klamm.deliver.at", b"4102444800000")


class Group:
    """A group that reads the topic with its name, and what is expected of it."""

    def __init__(self, name: str, seed: int) -> None:
        self.name, self.random, self.epoch = name, random.Random(f"{name} {seed}"), 0
        # The possible numbers of earlier deliveries of each unfinished record.
        self.unfinished: dict[int, set[int]] = {}

    def begin(self, broker: Broker) -> None:
        broker.configure(self.name, GROUP)
        self.epoch = broker.join(self.name, "member", self.name)

    def produce(self, broker: Broker, records: list[Record]) -> int:
        first = broker.produce(self.name, batch(records))
        self.unfinished |= {first + index: {0} for index in range(len(records))}
        return first

    def take(self, session: Session, expected: set[int]) -> dict[int, int]:
        """Acquires exactly these records."""
        taken = session.take(len(expected))
        taken |= session.fetch(wait_ms=20)
        assert taken.keys() == expected, f"{self.name}: {sorted(taken.keys() ^ expected)} are missing or were not expected"
        wrong = {offset: count for offset, count in taken.items() if count - 1 not in self.unfinished[offset]}
        assert not wrong, f"{self.name}: delivery counts {wrong} after {[self.unfinished[offset] for offset in wrong]}"
        return taken

    def settle(self, session: Session, taken: dict[int, int], may_keep: bool) -> dict[int, int]:
        """Acknowledges records at random. Those that stay locked are holes in the state, or released at the session's end."""
        choices = [ACCEPT, ACCEPT, REJECT, RELEASE, None if may_keep else RELEASE]
        types = {offset: kind for offset in sorted(taken) if (kind := self.random.choice(choices))}
        session.acknowledge(types)
        for offset, count in taken.items():
            if offset not in types:
                self.unfinished[offset] = {count - 1, count}
            elif types[offset] == RELEASE:
                self.unfinished[offset] = {count}
            else:
                del self.unfinished[offset]
        return types

    def check_lag(self, broker: Broker) -> None:
        start, lag = broker.offsets(self.name, self.name)
        assert lag == len(self.unfinished), f"{self.name}: the lag is {lag}, but {len(self.unfinished)} records are unfinished"
        assert start <= min(self.unfinished, default=start), f"{self.name}: the start offset {start} is too high"

    def heartbeat(self, broker: Broker, epoch: int) -> None:
        answer = broker.ask_group(self.name, "ShareGroupHeartbeat", group_id=self.name, member_id=member_id("member"),
                                  member_epoch=epoch, subscribed=None)
        assert (answer["error_code"], answer["member_epoch"]) == (0, epoch), f"{self.name}, epoch {epoch}: {answer}"

    def work(self, broker: Broker, leader: int = 1, may_keep: bool = True) -> Session:
        """Writes records, acquires all unfinished ones, and acknowledges most of them."""
        self.heartbeat(broker, self.epoch)
        for _ in range(6):
            self.produce(broker, [PLAIN] * self.random.randint(1, 20))
        session = Session(broker.to(leader), self.name, self.name)
        self.settle(session, self.take(session, set(self.unfinished)), may_keep)
        self.check_lag(broker)
        return session

    def work_as_queue(self, broker: Broker) -> None:
        """Leaves records that wait for their time, for a back-off and for their key."""
        broker.configure(self.name, QUEUE)
        # The offsets of each key, up to the first one that is not due.
        keys: dict[bytes | None, list[int | None]] = {}
        for _ in range(10):
            records: list[Record] = [(b"%d" % self.random.randrange(40), b"value", [LATER] * (self.random.random() < 0.15))
                                     for _ in range(20)]
            for offset, (key, _, headers) in enumerate(records, self.produce(broker, records)):
                keys.setdefault(key, []).append(None if headers else offset)
        session = Session(broker, self.name, self.name)
        while due := {offsets[0] for offsets in keys.values() if offsets and offsets[0] is not None}:
            taken = self.take(session, due)
            self.settle(session, taken, may_keep=False)
            keys = {key: offsets[1:] for key, offsets in keys.items()
                    if offsets and offsets[0] is not None and offsets[0] not in self.unfinished}
        self.check_lag(broker)


def directory(home: pathlib.Path, seed: int) -> None:
    """Kafka, Klamm, Kafka and Klamm open the same data directory. The seed decides which of them are killed."""
    folder = Folder(home, 1, settings=[*SETTINGS, "share.coordinator.snapshot.update.records.per.snapshot=3",
                                       "broker.session.timeout.ms=4000", "broker.heartbeat.interval.ms=500"])
    folder.format("klamm")
    groups: list[Group] = []
    for turn, who in enumerate(("jvm", "klamm", "jvm", "klamm")):
        node = folder.broker(who).start()
        try:
            with Broker(node.bootstrap) as broker:
                for group in groups:
                    broker.ids[group.name] = broker.plain.ask("Metadata", topics=[
                        {"name": group.name, "topic_id": None}]).topics[0].topic_id
                    broker.wait_for_leader(group.name)
                    group.check_lag(broker)
                    if group.name.startswith("queue") and who == "klamm":
                        broker.configure(group.name, {"klamm.share.schedule.enable": "false", "klamm.share.order": "none",
                                                      "klamm.share.retry.backoff.ms": 0})
                    group.work(broker)
                for name in {0: ["of-kafka"], 1: ["of-klamm", "queue"]}.get(turn, []):
                    groups.append(group := Group(name, seed))
                    broker.create(name)
                    group.begin(broker)
                    group.work_as_queue(broker) if name == "queue" else group.work(broker)
                if (seed + turn // 2) % 2:
                    node.kill()
                else:
                    assert node.stop() == 0
        except BaseException:
            print(f"--- {who} in turn {turn}\n{node.log()[-3000:]}")
            raise
        finally:
            node.kill()
    print(f"directory: {len(groups)} groups have continued on both brokers")


def large(home: pathlib.Path) -> None:
    """Every second job is done, which needs more ranges than Kafka can store. Klamm repeats none, and Kafka skips none."""
    jobs = 110_000
    later = set(range(0, jobs, 2))
    folder = Folder(home, 1, settings=[*SETTINGS, "share.coordinator.snapshot.update.records.per.snapshot=3",
                                       "share.coordinator.cold.partition.snapshot.interval.ms=500"])
    folder.format("klamm")
    for turn, who in enumerate(("klamm", "klamm", "jvm")):
        node = folder.broker(who).start()
        try:
            with Broker(node.bootstrap) as broker:
                if turn == 0:
                    broker.create("jobs")
                    broker.configure("group", GROUP | {"klamm.share.schedule.enable": "true"})
                    broker.join("group", "member", "jobs")
                    data = batch([(None, b"", [LATER]), (None, b"", [])] * 500)
                    for _ in range(jobs // 1000):
                        broker.produce("jobs", data)
                broker.ids["jobs"] = broker.plain.ask("Metadata", topics=[{"name": "jobs", "topic_id": None}]).topics[0].topic_id
                broker.wait_for_leader("jobs")
                missing = [set(range(jobs)) - later, {jobs}, later][turn].copy()
                if turn == 1:
                    broker.produce("jobs", batch([PLAIN]))
                repeated = accept_all(Session(broker, "group", "jobs"), missing)
                assert who == "jvm" or not repeated, f"{repeated} jobs were early or repeated"
                assert node.stop() == 0
        finally:
            node.kill()
    print(f"large: Kafka has delivered all {len(later):,} waiting jobs, and has repeated {repeated:,} finished ones")


def accept_all(session: Session, missing: set[int]) -> int:
    """Accepts records until none is missing. Returns the number of other records among them."""
    others = 0
    while missing:
        taken = wait_for("further records are acquired", lambda: session.fetch(2000), 60)
        session.acknowledge(dict.fromkeys(sorted(taken), ACCEPT))
        others += len(taken.keys() - missing)
        missing.difference_update(taken)
    return others


def mixed(home: pathlib.Path, seed: int) -> None:
    """The leader, the share coordinator and the group coordinator are Klamm (1) or Kafka (2), in all eight combinations."""
    with Cluster(home, [1, 2], [1], {2: KAFKA}, [*FEW_PARTITIONS, *SETTINGS]) as cluster, Broker(cluster.nodes[1].bootstrap) as broker:
        wait_for("both brokers are known", lambda: len(broker.plain.ask("Metadata", topics=[]).brokers) == 2)
        missing = set(itertools.product((1, 2), repeat=3))
        for name in (f"group-{number}" for number in itertools.count()):
            coordinator = broker.coordinator(OF_GROUP, name)
            leaders = [leader for leader, _, of_group in sorted(missing) if of_group == coordinator]
            if not leaders:
                continue
            broker.create(name, [leaders[:1]])
            roles = (leaders[0], broker.coordinator(OF_SHARE, broker.state_key(name, name)), coordinator)
            if roles in missing:
                print("leader {}, share coordinator {}, group coordinator {}".format(*roles), flush=True)
                whole_life(broker, Group(name, seed), leaders[0])
                missing.remove(roles)
            if not missing:
                break
    print("mixed: groups work with all eight combinations of brokers")


def whole_life(broker: Broker, group: Group, leader: int) -> None:
    name = group.name
    broker.configure(name, GROUP)
    group.produce(broker, [PLAIN] * 10)
    # After the first round, Kafka as the leader would keep its old state until a write of it is refused.
    for start in (5, 3) if leader == 1 else (5,):
        altered = broker.ask_group(name, "AlterShareGroupOffsets", group_id=name, topics=[
            {"name": name, "partitions": [{"partition": 0, "start_offset": start}]}])
        assert altered["error_code"] == altered["topics"][0]["partitions"][0]["error_code"] == 0, altered
        group.unfinished = {offset: {0} for offset in range(start, broker.end(name))}
        assert broker.offsets(name, name) == (start, len(group.unfinished))
        group.epoch = broker.join(name, "member", name)
        for _ in range(2):
            group.work(broker, leader, may_keep=False).close()
        group.heartbeat(broker, -1)
    deleted = broker.ask_group(name, "DeleteShareGroupOffsets", group_id=name, topics=[{"name": name}])
    assert deleted["error_code"] == deleted["topics"][0]["error_code"] == 0, deleted
    assert broker.offsets(name, name) == (-1, -1)
