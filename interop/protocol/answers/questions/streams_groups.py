"""Streams groups of KIP-1071: random topologies, and members that send random requests, over a stop and a kill.

The seeds are fixed, and each request depends on the earlier answers, so both brokers get the same requests as long as they
answer alike. Most requests avoid what Klamm does differently on purpose; docs/guides/streams-groups.md lists that.
"""
import dataclasses
import random
import time
from collections.abc import Generator
from typing import Any

from .common import every, new_topic, until_led, until_there
from .groups import commit, join, leave, until_loaded

# Assignments are computed at once, no session ends, and Klamm asks for no descriptions.
OVERRIDES = {"group.streams.assignment.interval.ms": 0, "group.streams.initial.rebalance.delay.ms": 0,
             "group.streams.session.timeout.ms": 900_000, "group.streams.max.session.timeout.ms": 900_000,
             "group.streams.max.size": 5, "group.streams.num.standby.replicas": 2, "group.streams.rack.aware.assignment.tags": "zone",
             "klamm.group.streams.max.description.bytes": 0, "offsets.topic.num.partitions": 5,
             # Otherwise a refused heartbeat with the instance id of another member takes the tasks of that member in Kafka.
             "group.streams.num.warmup.replicas": 0}
ROLES = ("active_tasks", "standby_tasks", "warmup_tasks")
SORTED_BY = {"members": ("member_id",), "groups": ("group_id",), "results": ("group_id",), "active_partitions": ("topic", "partitions"),
             "standby_partitions": ("topic", "partitions"), "partitions_by_user_endpoint": ("user_endpoint",),
             **dict.fromkeys(ROLES, ("subtopology_id",))}
MASKED = {"status_detail": bool, "port": str}
DELIBERATE = {
    f"random_members: {step} describe, StreamsGroupDescribe v{version}": reason
    for reason, steps in {
        "Kafka drops the offsets that a static member reports when it returns with its old member id":
            (("g7 36", 0), ("g17 20", 1), ("g17 33", 0), ("g15 109", 0), ("g15 117", 1)),
        "after a start, Kafka describes no numbers of partitions until the coordinator has written a record":
            (("g9 43", 1), ("g9 48", 1), ("g9 49", 0), ("g8 85", 1)),
    }.items() for step, version in steps}
Questions = Generator[tuple[str | None, str, int, dict | None], Any, Any]

API, DESCRIBE = "StreamsGroupHeartbeat", "StreamsGroupDescribe"
SOURCES = {"two": 2, "three": 3, "three-too": 3, "five": 5}
GROUPS, STEPS = 24, 120
MISSING_INTERNAL_TOPICS = 3
# The tasks of the last answer with tasks, by group and member.
LAST_SENT: dict[tuple[str, str], list] = {}


def amend(request: dict | None, answer: dict) -> None:
    """Removes tasks that the member was sent before: only Klamm repeats them for a member that reports others."""
    if request and answer.get("active_tasks") is not None:
        member = request["group_id"], request["member_id"]
        tasks = [sorted(answer[role], key=lambda it: it["subtopology_id"]) for role in ROLES]
        if request["member_epoch"] > 0 and LAST_SENT.get(member) == tasks:
            answer.update(dict.fromkeys(ROLES))
        LAST_SENT[member] = tasks


def internal(name: str, partitions: int = 0) -> dict:
    return {"name": name, "partitions": partitions, "topic_configs": [{"key": "cleanup.policy", "value": "compact"}]}


def topology(chance: random.Random, group: str) -> dict:
    """Up to four subtopologies in any order of ids; each reads source topics, or what an earlier one writes."""
    made: list[dict] = []
    unread = chance.sample(sorted(SOURCES), len(SOURCES))
    for number in chance.sample(range(12), chance.randint(1, 4)):
        reads = [internal(f"{group}-{number}-{n}", chance.choice((0, 0, 0, 3))) for n in range(chance.randint(0, 2) if made else 0)]
        for topic in reads:
            chance.choice(made)["repartition_sink_topics"].append(topic["name"])
        sources = [unread.pop() for _ in range(chance.randint(0 if reads else 1, 2)) if unread]
        joined = {"source_topics": list(range(len(sources)))[:chance.choice((1, 1, 1, 2))],
                  "repartition_source_topics": list(range(len(reads)))}
        if sources or reads:
            made.append({"subtopology_id": str(number), "source_topics": sources, "repartition_source_topics": reads,
                         "repartition_sink_topics": [], "copartition_groups": [joined] if chance.random() < 0.5 else [],
                         "state_changelog_topics": [internal(f"{group}-{number}-log")] if chance.random() < 0.7 else []})
    return {"epoch": 1, "subtopologies": sorted(made, key=lambda it: it["subtopology_id"])}


def first(group: str, member: str, of: dict | None, **more: object) -> dict:
    """The request with which a member joins."""
    return {"group_id": group, "member_id": member, "member_epoch": 0, "rebalance_timeout_ms": 900_000, "topology": of,
            "process_id": "p0", **{role: [] for role in ROLES}} | more


def stay(group: str, member: str, epoch: int, **more: object) -> dict:
    nothing = dict.fromkeys((*ROLES, "client_tags", "task_offsets", "task_end_offsets"))
    return {"group_id": group, "member_id": member, "member_epoch": epoch} | nothing | more


@dataclasses.dataclass
class Member:
    """What a client knows."""
    epoch: int = 0
    endpoint_epoch: int = 0
    tasks: dict = dataclasses.field(default_factory=lambda: {role: [] for role in ROLES})


class Application:
    """The members of one group."""

    def __init__(self, number: int) -> None:
        self.group, self.chance = f"g{number}", random.Random(number)
        self.topology = topology(self.chance, self.group)
        self.members: dict[str, Member] = {}
        self.has_endpoints = False
        # A member that changes its process can make Kafka give a standby task to two threads of one process.
        self.processes = {name: f"p{self.chance.randint(0, 3)}" for name in ("m1", "m2", "a", "b")} | {"m0": "p0"}

    def begin(self) -> Questions:
        """The first member causes the internal topics."""
        answer = yield f"{self.group} begins", API, 1, stay(self.group, "m0", 0) | first(self.group, "m0", self.topology)
        codes = [status["status_code"] for status in answer["status"]]
        if MISSING_INTERNAL_TOPICS in codes:
            for it in self.topology["subtopologies"]:
                for topic in it["repartition_source_topics"] + it["state_changelog_topics"]:
                    yield from until_there(topic["name"])
                    yield from until_led(topic["name"])
            # Kafka's coordinator learns of topics a little later than its Metadata does.
            time.sleep(0.5)
        # Kafka fails on endpoints while topics have wrong numbers of partitions.
        self.has_endpoints = set(codes) <= {MISSING_INTERNAL_TOPICS, 6}
        self.members["m0"] = Member(answer["member_epoch"])
        yield from self.send("again", "m0", self.staying("m0"))

    def send(self, label: str, name: str, request: dict) -> Questions:
        answer = yield f"{self.group} {label}", API, self.chance.randint(0, 1), request
        if answer["error_code"] == 0 and answer["member_epoch"] < 0:
            self.members.pop(name, None)
        # Some answers are lost.
        elif answer["error_code"] == 0 and (self.chance.random() < 0.9 or not request["member_epoch"]):
            member = self.members.setdefault(name, Member())
            member.epoch, member.endpoint_epoch = answer["member_epoch"], answer["endpoint_information_epoch"]
            if answer["active_tasks"] is not None:
                member.tasks = {role: sorted(answer[role], key=lambda it: it["subtopology_id"]) for role in ROLES}

    def instance(self, name: str) -> str | None:
        """Two pairs of members share an instance id."""
        return {"m3": "a", "m4": "a", "m5": "b", "m6": "b"}.get(name)

    def offsets(self) -> list[dict]:
        return [{"subtopology_id": it["subtopology_id"], "partition": partition, "offset": self.chance.randint(0, 9)}
                for it in self.topology["subtopologies"] for partition in range(3) if self.chance.random() < 0.4]

    def joining(self, name: str) -> dict:
        chance = self.chance
        endpoint = {"host": "h", "port": int(name[1:])} if self.has_endpoints and chance.random() < 0.6 else None
        return stay(self.group, name, 0) | first(
            self.group, name, self.topology, process_id=self.processes[self.instance(name) or name],
            instance_id=self.instance(name),
            user_endpoint=endpoint, client_tags=[{"key": "zone", "value": "z"}][:chance.randint(0, 1)],
            task_offsets=self.offsets() if chance.random() < 0.3 else None)

    def staying(self, name: str) -> dict:
        member = self.members.get(name, Member(epoch=1))
        tasks = member.tasks if self.chance.random() < 0.8 else {}
        return stay(self.group, name, member.epoch, endpoint_information_epoch=member.endpoint_epoch,
                    instance_id=self.instance(name), **tasks)

    def step(self, number: int) -> Questions:
        chance = self.chance
        kind = chance.choices(("join", "stay", "odd", "leave", "offsets", "describe"), (10, 55, 8, 5, 14, 8))[0]
        known = sorted(self.members) if kind != "join" and chance.random() < 0.95 else []
        name, label = chance.choice(known or [f"m{n}" for n in range(7)]), f"{number} {kind}"
        if kind == "join":
            yield from self.send(label, name, self.joining(name))
        elif kind == "stay":
            yield from self.send(label, name, self.staying(name))
        elif kind == "odd":
            request = self.staying(name)
            unknown: dict = {role: [] for role in ROLES} | {"active_tasks": [{"subtopology_id": "0", "partitions": [7]}]}
            epochs = [{"member_epoch": max(1, request["member_epoch"] + by)} for by in (-2, -1, 1)]
            yield from self.send(label, name, request | chance.choice((
                *epochs, unknown, {"rack_id": "r"}, {"instance_id": "c"}, {"task_offsets": self.offsets()},
                {"task_end_offsets": self.offsets()}, {"shutdown_application": number > 100})))
        elif kind == "leave":
            epoch = -2 if self.instance(name) and chance.random() < 0.7 else -1
            yield from self.send(label, name, stay(self.group, name, epoch, instance_id=self.instance(name)))
        elif kind == "offsets":
            yield from self.about_offsets(f"{self.group} {label}", name)
        else:
            yield f"{self.group} {label}", DESCRIBE, chance.randint(0, 1), {"group_ids": [self.group]}

    def about_offsets(self, label: str, name: str) -> Questions:
        chance = self.chance
        epoch = self.members.get(name, Member()).epoch + chance.choice((0, 0, -1, -1, -2, -3, 1))
        topic, partition = chance.choice(sorted(SOURCES)), chance.randint(0, 1)
        kind = chance.choices(("commit", "fetch", "delete"), (6, 2, 1))[0]
        if kind == "commit":
            version = chance.choice((8, 9, 9, 9, 9))
            yield label, "OffsetCommit", version, commit(self.group, version, [(topic, None, [partition])], name, epoch)
        elif kind == "fetch":
            yield label, "OffsetFetch", 9, {"groups": [{"group_id": self.group, "member_id": name, "member_epoch": epoch, "topics": None}]}
        else:
            yield label, "OffsetDelete", 0, {"group_id": self.group, "topics": [{"name": topic, "partitions": [{"partition_index": partition}]}]}


SIMPLE = {"epoch": 1, "subtopologies": [{"subtopology_id": "0", "source_topics": ["two"]}]}


def with_subtopology(**fields: object) -> dict:
    return {"epoch": 1, "subtopologies": [{"subtopology_id": "0", "source_topics": ["two"]} | fields]}


def before_anything() -> Questions:
    for version in every(API):
        yield "no coordinator", API, version, first("g", "m", SIMPLE)
        yield "no coordinator", DESCRIBE, version, {"group_ids": ["g", ""]}
    yield None, "CreateTopics", 7, {"topics": [new_topic(name, count) for name, count in SOURCES.items()]}
    for topic in SOURCES:
        yield from until_there(topic)
    while (yield None, "FindCoordinator", 6, {"coordinator_keys": ["g"]})["coordinators"][0]["error_code"]:
        time.sleep(0.05)
    yield from until_loaded()


def what_is_refused() -> Questions:
    requests = {
        "no member id": first("r", " ", SIMPLE), "no group id": first("", "m", SIMPLE), "no topology": first("r", "m", None),
        "blank instance": first("r", "m", SIMPLE, instance_id=""), "blank rack": first("r", "m", SIMPLE, rack_id=""),
        "no timeout": first("r", "m", SIMPLE, rebalance_timeout_ms=-1), "no lists": first("r", "m", SIMPLE, active_tasks=None),
        "with tasks": first("r", "m", SIMPLE, standby_tasks=[{"subtopology_id": "0"}]),
        "pattern": first("r", "m", with_subtopology(source_topic_regex=["t.*"])),
        "topic of brokers": first("r", "m", with_subtopology(source_topics=["__consumer_offsets"])),
        "invalid name": first("r", "m", with_subtopology(repartition_sink_topics=["a b"])),
        "changelog with partitions": first("r", "m", with_subtopology(state_changelog_topics=[internal("log", 2)])),
        "no input": first("r", "m", with_subtopology(source_topics=[])),
        "no writer": first("r", "m", with_subtopology(repartition_source_topics=[internal("unwritten")])),
        "cycle": first("r", "m", with_subtopology(source_topics=[], repartition_source_topics=[internal("c")], repartition_sink_topics=["c"])),
        "unknown group": stay("r", "m", 1), "leaves an unknown group": stay("r", "m", -1), "epoch -3": stay("r", "m", -3),
        "epoch -2": stay("r", "m", -2), "one list": stay("r", "m", 1, active_tasks=[]), "late topology": stay("r", "m", 1, topology=SIMPLE),
    }
    for label, request in requests.items():
        yield label, API, 1, request
    yield "nothing was made", DESCRIBE, 1, {"group_ids": ["r"]}
    yield "first", API, 1, first("r", "m", SIMPLE)
    yield "another topology", API, 1, first("r", "n", with_subtopology(source_topics=["three"]))
    yield "a later topology", API, 1, first("r", "n", SIMPLE | {"epoch": 2})
    yield "an earlier topology", API, 1, first("r", "n", with_subtopology(source_topics=["three"]) | {"epoch": 0})
    yield "offsets twice", API, 1, first("r", "o", SIMPLE, task_offsets=[{"subtopology_id": "0"}] * 2)
    yield "missing source", API, 1, first("missing", "m", with_subtopology(source_topics=["none"]))
    yield "described", DESCRIBE, 1, {"group_ids": ["r", "missing"], "include_authorized_operations": True, "include_topology_description": True}
    for state in ("not_ready", "Stable", "reconciling"):
        yield state, "ListGroups", 5, {"states_filter": [state], "types_filter": ["Streams"]}
    yield "with members", "DeleteGroups", 2, {"groups_names": ["r"]}
    yield "with members", "JoinGroup", 3, join("r")
    yield "as a classic group", "DescribeGroups", 6, {"groups": ["r"]}
    yield "as a classic member", "LeaveGroup", 2, leave("r", "m", 2)


def between_kinds() -> Questions:
    everything = {"groups": [{"group_id": "kinds", "topics": None}]}
    yield "a classic group", "OffsetCommit", 9, commit("kinds", 9, [("two", None, [0, 1])])
    yield "it does not join", API, 1, stay("kinds", "m", 1)
    yield "becomes a streams group", API, 1, first("kinds", "m", SIMPLE)
    yield "its offsets", "OffsetFetch", 9, everything
    yield "leaves", API, 1, stay("kinds", "m", -1)
    yield "a consumer", "ConsumerGroupHeartbeat", 1, {
        "group_id": "kinds", "member_id": "c", "rebalance_timeout_ms": 1000, "subscribed_topic_names": ["two"]}
    yield None, "JoinGroup", 9, join("kinds")
    # Kafka answers before it has committed the new group.
    time.sleep(1)
    yield "classic again", "ListGroups", 5, {"types_filter": ["classic"]}
    yield "its offsets", "OffsetFetch", 9, everything
    yield "described", DESCRIBE, 1, {"group_ids": ["kinds"]}


def random_members() -> Questions:
    applications = [Application(number) for number in range(GROUPS)]
    for application in applications:
        yield from application.begin()
    for part, end in enumerate(("!stop", "!kill", None)):
        for application in applications:
            # Kafka describes the numbers of partitions only after a heartbeat.
            yield from application.send(f"part {part}", "m0", application.joining("m0"))
            for number in range(part * STEPS // 3, (part + 1) * STEPS // 3):
                yield from application.step(number)
        yield "all", "ListGroups", 5, {}
        if end:
            yield None, end, 0, None
            yield from until_loaded()
    for application in applications:
        for name in sorted(application.members):
            yield from application.send("ends", name, stay(application.group, name, -1))
    yield "at the end", "DeleteGroups", 2, {"groups_names": [application.group for application in applications]}
    yield "at the end", "ListGroups", 5, {}


CHAPTERS = [before_anything, what_is_refused, between_kinds, random_members]
