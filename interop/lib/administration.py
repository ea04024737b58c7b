"""Requests that store topics, settings, ACLs, users and quotas in the metadata."""
import hashlib
from collections.abc import Mapping, Sequence
from typing import Any

from connection import Connection
from served import wait_for_leader
from wait import wait_for

TOPIC, BROKER, GROUP, CLIENT_METRICS = 2, 4, 32, 16
SET = 0
# Codes in ACLs.
OPERATIONS = {name: code for code, name in enumerate(
    ("All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs"), 2)}
RESOURCES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5}
ANY, LITERAL, PREFIXED, ALLOW = 1, 3, 4, 3


def new_topic(name: str, partitions: int = 1, settings: Mapping[str, str] | None = None, replicas: int = 1) -> dict[str, Any]:
    """A topic in CreateTopics whose replicas the controller places."""
    return {"name": name, "num_partitions": partitions, "replication_factor": replicas, "assignments": [],
            "configs": [{"name": key, "value": value} for key, value in (settings or {}).items()]}


def placed_topic(name: str, replicas: Sequence[Sequence[int]], settings: Mapping[str, str] | None = None) -> dict[str, Any]:
    """The same with these brokers for each partition."""
    assignments = [{"partition_index": index, "broker_ids": list(brokers)} for index, brokers in enumerate(replicas)]
    return new_topic(name, -1, settings, -1) | {"assignments": assignments}


def create_topics(connection: Connection, *topics: dict[str, Any]) -> None:
    """Returns when all partitions have leaders."""
    answer = connection.ask("CreateTopics", timeout_ms=60_000, validate_only=False, topics=list(topics))
    for created in answer.topics:
        assert created.error_code == 0, (created.name, created.error_code, created.error_message)
    for topic in topics:
        for partition in range(len(topic["assignments"]) or topic["num_partitions"]):
            wait_for_leader(connection, topic["name"], partition)


def acls(connection: Connection) -> set[tuple]:
    """All that this broker has applied, with the fields in the order of CreateAcls."""
    answer = connection.ask("DescribeAcls", resource_type_filter=ANY, resource_name_filter=None, pattern_type_filter=ANY,
                            principal_filter=None, host_filter=None, operation=ANY, permission_type=ANY)
    assert answer.error_code == 0, answer
    return {(resource.resource_type, resource.resource_name, resource.pattern_type, acl.principal, acl.host, acl.operation,
             acl.permission_type) for resource in answer.resources for acl in resource.acls}


def allow(connection: Connection, user: str, *rights: str) -> None:
    """Creates ACLs and waits until all brokers have them. A right is written as `Read,Write Topic orders`; a name that ends
    with * is a prefix."""
    wanted = set()
    for operations, kind, name in map(str.split, rights):
        pattern = (name[:-1], PREFIXED) if name.endswith("*") and name != "*" else (name, LITERAL)
        wanted |= {(RESOURCES[kind], *pattern, f"User:{user}", "*", OPERATIONS[operation], ALLOW)
                   for operation in operations.split(",")}
    fields = ("resource_type", "resource_name", "resource_pattern_type", "principal", "host", "operation", "permission_type")
    answer = connection.ask("CreateAcls", creations=[dict(zip(fields, acl)) for acl in wanted])
    assert all(result.error_code == 0 for result in answer.results), answer
    brokers = [connection.to(broker.node_id) for broker in connection.ask("Metadata", topics=[]).brokers]
    wait_for(f"all brokers have the ACLs of {user}", lambda: all(wanted <= acls(broker) for broker in brokers))


def alter(connection: Connection, kind: int, name: str, settings: dict[str, str]) -> None:
    answer = connection.ask("IncrementalAlterConfigs", validate_only=False, resources=[
        {"resource_type": kind, "resource_name": name, "configs": [
            {"name": key, "config_operation": SET, "value": value} for key, value in settings.items()]}])
    result = answer.responses[0]
    assert result.error_code == 0, (name, result.error_code, result.error_message)


def guard(connection: Connection) -> None:
    """Creates ACLs, SCRAM users, quotas, and settings of brokers, groups and client metrics."""
    restrict(connection)
    configure(connection)


def restrict(connection: Connection) -> None:
    """Creates ACLs and quotas."""
    answer = connection.ask("CreateAcls", creations=[
        {"resource_type": kind, "resource_name": name, "resource_pattern_type": pattern, "principal": principal,
         "host": "*", "operation": operation, "permission_type": permission}
        for kind, name, pattern, principal, operation, permission in (
            (2, "codec-none", 3, "User:alice", 3, 3), (2, "codec-", 4, "User:bob", 4, 2),
            (3, "*", 3, "User:carol", 3, 3), (4, "kafka-cluster", 3, "User:dave", 2, 3))])
    assert all(result.error_code == 0 for result in answer.results), answer
    answer = connection.ask("AlterClientQuotas", validate_only=False, entries=[
        {"entity": [{"entity_type": kind, "entity_name": name} for kind, name in entity],
         "ops": [{"key": key, "value": value, "remove": False}]}
        for entity, key, value in (
            ([("user", "alice"), ("client-id", "loader")], "producer_byte_rate", 1e9),
            ([("client-id", None)], "consumer_byte_rate", 2e9),
            ([("ip", "10.1.2.3")], "connection_creation_rate", 5.0))])
    assert all(entry.error_code == 0 for entry in answer.entries), answer


def configure(connection: Connection) -> None:
    """Creates SCRAM users, and settings of brokers, groups and client metrics."""
    upsertions = [{"name": user, "mechanism": mechanism, "iterations": 4096, "salt": b"salt of " + user.encode(),
                   "salted_password": hashlib.pbkdf2_hmac(hash_name, b"secret", b"salt of " + user.encode(), 4096)}
                  for user, mechanism, hash_name in (("alice", 1, "sha256"), ("bob", 2, "sha512"))]
    answer = connection.ask("AlterUserScramCredentials", deletions=[], upsertions=upsertions)
    assert all(result.error_code == 0 for result in answer.results), answer
    alter(connection, BROKER, "1", {"log.cleaner.threads": "2", "message.max.bytes": "2097152"})
    alter(connection, BROKER, "", {"num.io.threads": "7", "log.retention.ms": "86400000000"})
    alter(connection, GROUP, "group-consumer", {"consumer.session.timeout.ms": "50000"})
    alter(connection, GROUP, "group-share", {"share.auto.offset.reset": "earliest"})
    alter(connection, CLIENT_METRICS, "metrics", {"interval.ms": "60000", "metrics": "org.apache.kafka.producer."})
