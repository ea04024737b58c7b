"""Groups of the protocol of KIP-848, whose members outlive the broker: on the next one they continue with their epochs.

| Group | Members when a broker stops |
|---|---|
| `members` | two, each with a partition; on the next broker the first leaves and another one joins |
| `static` | one with an instance id, which has just left and comes back |
| `expression` | one that subscribes to a regular expression |
| `rebalancing` | two, of which the first has not reported yet that it gave up a partition, for which the second waits |
"""
import dataclasses
import itertools
import time
import uuid

from coordinators import Coordinators

TOPIC, PARTITIONS = "groups", 2
STALE_MEMBER_EPOCH = 113
LEAVES, LEAVES_FOR_A_WHILE = -1, -2
REBALANCE_TIMEOUT_MS = 1_800_000
BY_NAME = {"subscribed_topic_names": [TOPIC]}
BY_EXPRESSION = {"subscribed_topic_regex": "gr[aeiou]+ps"}
Owned = list[dict]


@dataclasses.dataclass
class Member:
    group: str
    id: str
    subscription: dict
    instance: str | None = None
    epoch: int = 0
    owned: Owned = dataclasses.field(default_factory=list)

    def beat(self, to: Coordinators, **more: object) -> dict:
        answer = to.ask("ConsumerGroupHeartbeat", 1, **{
            "group_id": self.group, "member_id": self.id, "member_epoch": self.epoch, "instance_id": self.instance,
            "subscribed_topic_names": None, "topic_partitions": None} | more)
        self.epoch = answer["member_epoch"]
        return answer

    def join(self, to: Coordinators) -> None:
        self.epoch, self.owned = 0, []
        self.take(self.beat(to, rebalance_timeout_ms=REBALANCE_TIMEOUT_MS, topic_partitions=[], **self.subscription))

    def leave(self, to: Coordinators, how: int = LEAVES) -> None:
        self.epoch = how
        self.beat(to)

    def take(self, answer: dict) -> bool:
        """Owns what it is assigned; whether that has changed."""
        if answer["assignment"] is None or answer["assignment"]["topic_partitions"] == self.owned:
            return False
        self.owned = answer["assignment"]["topic_partitions"]
        return True

    def continues(self, to: Coordinators) -> None:
        """Another broker knows its epoch and its assignment."""
        epoch = self.epoch
        answer = self.beat(to)
        assert self.epoch == epoch and answer["assignment"] is None, (self, answer)

    def commit(self, to: Coordinators, offset: int) -> None:
        body = {"group_id": self.group, "member_id": self.id, "group_instance_id": self.instance, "topics": [
            {"name": TOPIC, "partitions": [
                {"partition_index": partition, "committed_offset": offset, "committed_metadata": self.id}
                for owned in self.owned for partition in owned["partitions"]]}]}
        to.ask("OffsetCommit", 9, generation_id_or_member_epoch=self.epoch, **body)
        found = to.refused("OffsetCommit", 9, generation_id_or_member_epoch=self.epoch + 1, **body)
        assert found == {STALE_MEMBER_EPOCH}, (self, found)


Members = dict[str, list[Member]]


def settle(to: Coordinators, members: list[Member]) -> None:
    """Heartbeats until each member has what it should have, and nothing changes."""
    for _ in range(600):
        changed = [member.take(member.beat(to, topic_partitions=member.owned)) for member in members]
        owned = sum(len(topic["partitions"]) for member in members for topic in member.owned)
        if not any(changed) and owned == PARTITIONS and describe(to, members[0].group)["group_state"] == "Stable":
            return
        time.sleep(0.05)
    raise AssertionError(f"the assignment is incomplete: {members}")


def describe(to: Coordinators, group: str) -> dict:
    return to.ask("ConsumerGroupDescribe", 1, group_ids=[group])["groups"][0]


def new(group: str, subscription: dict, instance: str | None = None) -> Member:
    return Member(f"consumer-{group}", str(uuid.uuid4()), subscription, instance)


def next_round(bootstrap: str, groups: Members, offset: int) -> Members:
    """A round on a broker: all members continue, some leave and others join."""
    to = Coordinators(bootstrap)
    if not groups:
        groups = {"members": [new("members", BY_NAME), new("members", BY_NAME)],
                  "static": [new("static", BY_NAME, "instance")], "expression": [new("expression", BY_EXPRESSION)],
                  "rebalancing": [new("rebalancing", BY_NAME)]}
        for member in itertools.chain(*groups.values()):
            member.join(to)
    else:
        resume(to, groups)
    for members in groups.values():
        settle(to, members)
        for member in members:
            member.commit(to, offset)
    leave_unfinished(to, groups)
    return groups


def resume(to: Coordinators, groups: Members) -> None:
    for name in ("members", "expression"):
        for member in groups[name]:
            member.continues(to)
    groups["members"].pop(0).leave(to)
    groups["members"].append(new("members", BY_NAME))
    groups["members"][-1].join(to)

    [static] = groups["static"]
    owned, epoch = static.owned, static.epoch
    static.id = str(uuid.uuid4())
    static.join(to)
    assert static.owned == owned, (static, owned, epoch)

    first, second = groups["rebalancing"]
    settle(to, [first, second])
    first.leave(to)
    groups["rebalancing"] = [second]


def leave_unfinished(to: Coordinators, groups: Members) -> None:
    """The static member leaves for a while, and a second member waits for a partition of the first."""
    groups["static"][0].leave(to, LEAVES_FOR_A_WHILE)
    [first] = groups["rebalancing"]
    second = new("rebalancing", BY_NAME)
    groups["rebalancing"].append(second)
    second.join(to)
    # The assignment follows the heartbeat, at most once a second. The first member gets it, and reports to the next broker
    # that it has given up a partition.
    for _ in range(600):
        group = describe(to, first.group)
        if group["group_epoch"] == group["assignment_epoch"]:
            break
        time.sleep(0.05)
        second.beat(to)
    answer = first.beat(to)
    assert first.take(answer), answer


def described(bootstrap: str, group: str) -> dict:
    """The group as a value that is equal when nothing has changed."""
    found = describe(Coordinators(bootstrap), group)
    for member in found["members"]:
        for assignment in (member["assignment"], member["target_assignment"]):
            for topic in assignment["topic_partitions"]:
                topic["partitions"].sort()
            assignment["topic_partitions"].sort(key=str)
    found["members"].sort(key=str)
    return found
