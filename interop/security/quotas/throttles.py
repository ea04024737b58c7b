"""Single requests of clients with quotas.

An outcome must not depend on the speed of the machine. The throttle time of a client's first request does not. Later ones
depend on the time since then, so they are rounded, and the quotas are so low that the times are minutes."""
import contextlib
import functools
import socket
import struct
import time
from collections.abc import Iterator
from typing import Any

from kafka.protocol.api_header import ResponseClassRegistry

from administration import new_topic
from connection import Connection, build
from producing import batch_of_values, topic_data
from wait import wait_for

PRODUCE, FETCH, TIME = "producer_byte_rate", "consumer_byte_rate", "request_percentage"
MUTATIONS, CONNECTIONS = "controller_mutation_rate", "connection_creation_rate"
Entity = dict[str, str | None]
Outcomes = Iterator[tuple[str, Any]]


class Client(Connection):
    """A connection whose requests after ApiVersions have a client id."""

    client_id = "interop"

    def __init__(self, bootstrap: str, client_id: str) -> None:
        super().__init__(bootstrap)
        self.client_id = client_id

    def write(self, request: Any) -> None:
        request.with_header(correlation_id=next(self.ids), client_id=self.client_id)
        self.socket.sendall(request.encode(header=True, framed=True))

    def send(self, request: Any) -> Any:
        self.write(request)
        size = struct.unpack(">i", self.read(4))[0]
        return ResponseClassRegistry.get_response_class(request.header).decode(self.read(size), header=True)


def once(bootstrap: str, client_id: str, name: str, version: int, /, **fields: Any) -> Any:
    """On a connection of its own, which is not muted."""
    with Client(bootstrap, client_id) as client:
        return client.ask(name, version, **fields)


def alter(admin: Connection, entity: Entity, key: str, value: float | None) -> tuple[int, str | None]:
    entry = {"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity.items()],
             "ops": [{"key": key, "value": value or 0.0, "remove": value is None}]}
    result = admin.ask("AlterClientQuotas", entries=[entry], validate_only=False).entries[0]
    return result.error_code, result.error_message


def limit(admin: Connection, entity: Entity, key: str, value: float | None) -> None:
    """Returns when the quota is in effect: the broker shows a later change, and applies changes in order."""
    assert alter(admin, entity, key, value)[0] == 0
    mark = float(next(admin.ids))
    assert alter(admin, {"ip": "192.0.2.1"}, CONNECTIONS, mark)[0] == 0
    marks = [{"entity_type": "ip", "match_type": 0, "match": "192.0.2.1"}]
    wait_for("the quota is applied", lambda: any(
        found.values[0].value == mark for found in admin.ask("DescribeClientQuotas", components=marks, strict=True).entries))


def topics(**partitions: int) -> dict[str, Any]:
    return {"timeout_ms": 30_000, "validate_only": False, "topics": [new_topic(name, count) for name, count in partitions.items()]}


def produce(topic: str, size: int, acks: int = -1) -> dict[str, Any]:
    data = topic_data(topic, 0, batch_of_values([b"x" * size]))
    return {"transactional_id": None, "acks": acks, "timeout_ms": 30_000, "topic_data": data}


def fill(admin: Connection, topic: str, *sizes: int) -> None:
    """Creates a topic with one batch for each size."""
    def is_written(size: int) -> bool:
        return admin.ask("Produce", 12, **produce(topic, size)).responses[0].partition_responses[0].error_code == 0

    assert admin.ask("CreateTopics", **topics(**{topic: 1})).topics[0].error_code == 0
    for size in sizes:
        wait_for("the topic has a leader", functools.partial(is_written, size))


def fetch(topic: str, session_id: int = 0, session_epoch: int = -1) -> dict[str, Any]:
    partition = {"partition": 0, "fetch_offset": 0, "partition_max_bytes": 1 << 20, "current_leader_epoch": -1,
                 "last_fetched_epoch": -1, "log_start_offset": -1}
    return {"replica_id": -1, "max_wait_ms": 0, "min_bytes": 0, "max_bytes": 1 << 20, "isolation_level": 0,
            "session_id": session_id, "session_epoch": session_epoch, "topics": [{"topic": topic, "partitions": [partition]}]}


def minutes(response: Any) -> int:
    return round(response.throttle_time_ms / 60_000)


def refusals(admin: Connection) -> Outcomes:
    user: Entity = {"user": "stranger"}
    cases: list[tuple[Entity, str, float]] = [
        (user, "bytes", 1), (user, CONNECTIONS, 1), ({"ip": None}, PRODUCE, 1), (user, PRODUCE, 0), (user, TIME, -1),
        (user, FETCH, 1.5), (user, FETCH, 1e19), ({"ip": "::1"}, CONNECTIONS, 3e9), ({"ip": "::1"}, CONNECTIONS, 1.5),
        ({"ip": "[x]"}, CONNECTIONS, 1), ({"client-id": ""}, PRODUCE, 1), (user, TIME, 0.5), (user, MUTATIONS, 1e30),
        ({"ip": "2001:db8::1"}, CONNECTIONS, 1)]
    for entity, key, value in cases:
        yield f"{key}={value} for {entity}", alter(admin, entity, key, value)


def producers(admin: Connection, bootstrap: str) -> Outcomes:
    fill(admin, "written", 1)
    entities: list[Entity] = [
        {"client-id": None}, {"client-id": "?"}, {"user": None}, {"user": None, "client-id": None},
        {"user": None, "client-id": "?"}, {"user": "ANONYMOUS"}, {"user": "ANONYMOUS", "client-id": None},
        {"user": "ANONYMOUS", "client-id": "?"}]
    for rank, entity in enumerate(entities):
        # A new id for each rank has a new account, unless the quota is that of the user.
        client_id = f"rank-{rank}"
        limit(admin, {kind: client_id if name == "?" else name for kind, name in entity.items()}, PRODUCE, 100 - 10 * rank)
        if "client-id" in entity or entity["user"] is None:
            yield f"produce, {entity}", once(bootstrap, client_id, "Produce", 12, **produce("written", 5000)).throttle_time_ms
    for entity in entities:
        limit(admin, entity, PRODUCE, None)
    for version in (3, 9):
        limit(admin, {"client-id": f"version-{version}"}, PRODUCE, 100)
        response = once(bootstrap, f"version-{version}", "Produce", version, **produce("written", 2000))
        yield f"produce v{version}", [response.responses[0].partition_responses[0].error_code, response.throttle_time_ms]
    for acks in (0, 1):
        limit(admin, {"client-id": f"acks-{acks}"}, PRODUCE, 1000)
        with Client(bootstrap, f"acks-{acks}") as client:
            begin, request = time.monotonic(), build("Produce", 12, produce("written", 11_000, acks))
            (client.send if acks else client.write)(request)
            client.ask("Metadata", topics=[])
            yield f"acks={acks} mutes the connection", time.monotonic() - begin > 1


def consumers(admin: Connection, bootstrap: str) -> Outcomes:
    fill(admin, "read", 960, 960)
    for version in (4, 11, 12):
        client_id = f"reader-{version}"
        limit(admin, {"client-id": client_id}, FETCH, 100)
        response = once(bootstrap, client_id, "Fetch", version, **fetch("read", 0, 0 if version > 4 else -1))
        yield f"fetch v{version}", [response.throttle_time_ms, len(response.responses), response.session_id]
    limit(admin, {"client-id": "session"}, FETCH, 1_000_000)
    opened = once(bootstrap, "session", "Fetch", 12, **fetch("read", 0, 0))
    for epoch, quota in ((1, 1), (2, 1_000_000)):
        limit(admin, {"client-id": "session"}, FETCH, quota)
        response = once(bootstrap, "session", "Fetch", 12, **fetch("read", opened.session_id, epoch))
        yield f"fetch of a session at {quota} bytes/s", [
            response.error_code, response.throttle_time_ms > 0, len(response.responses), response.session_id == opened.session_id]


def request_time(admin: Connection, bootstrap: str) -> Outcomes:
    limit(admin, {"client-id": "busy"}, TIME, 1e-9)
    once(bootstrap, "busy", "Metadata", 12, topics=None)
    yield "time: Metadata", once(bootstrap, "busy", "Metadata", 12, topics=None).throttle_time_ms
    yield "time: Produce", once(bootstrap, "busy", "Produce", 12, **produce("written", 1)).throttle_time_ms
    yield "time: CreateTopics", once(bootstrap, "busy", "CreateTopics", 7, **topics(busy=1)).throttle_time_ms
    response = once(bootstrap, "busy", "Fetch", 12, **fetch("read"))
    yield "time: Fetch", [response.throttle_time_ms, len(response.responses)]
    yield "time: another client", once(bootstrap, "calm", "Metadata", 12, topics=None).throttle_time_ms


def mutations(admin: Connection, bootstrap: str) -> Outcomes:
    """One partition in ten minutes."""
    def outcome(name: str, version: int, results: str, **fields: Any) -> list[Any]:
        response = once(bootstrap, "creator", name, version, **fields)
        return [[found.error_code for found in getattr(response, results)], round(minutes(response), -1)]

    limit(admin, {"client-id": "creator"}, MUTATIONS, 1 / 600)
    yield "strict creation", outcome("CreateTopics", 7, "topics", **topics(first=2))
    yield "strict creation with a debt", outcome("CreateTopics", 6, "topics", **topics(second=1, first=1))
    yield "its message", once(bootstrap, "creator", "CreateTopics", 7, **topics(second=1)).topics[0].error_message
    yield "permissive creation", outcome("CreateTopics", 5, "topics", **topics(second=1))
    yield "validation", outcome("CreateTopics", 5, "topics", **topics(third=1) | {"validate_only": True})
    for version in (3, 2):
        yield f"CreatePartitions v{version}", outcome("CreatePartitions", version, "results", timeout_ms=30_000,
                                                      topics=[{"name": "second", "count": 3, "assignments": None}])
    for version in (5, 4):
        yield f"DeleteTopics v{version}", outcome("DeleteTopics", version, "responses", timeout_ms=30_000,
                                                  topic_names=["second"])


def connections(admin: Connection, bootstrap: str) -> Outcomes:
    """From another address of the loopback interface."""
    def is_served(source: str) -> bool:
        host, port = bootstrap.split(":")
        with socket.create_connection((host, int(port)), 60, (source, 0)) as client:
            request = build("ApiVersions", 0, {})
            request.with_header(correlation_id=1, client_id="interop")
            with contextlib.suppress(ConnectionError):
                client.sendall(request.encode(header=True, framed=True))
                return bool(client.recv(1))
            return False

    limit(admin, {"ip": "127.0.0.2"}, CONNECTIONS, 1)
    served = next((count for count in range(200) if not is_served("127.0.0.2")), None)
    yield "a connection is closed after a burst of at least 10", served is not None and served >= 10
    yield "connections of another address", all(is_served("127.0.0.3") for _ in range(30))


def outcomes(bootstrap: str) -> Outcomes:
    with Connection(bootstrap) as admin:
        yield from refusals(admin)
        for chapter in (producers, consumers, request_time, mutations, connections):
            yield from chapter(admin, bootstrap)
