"""Requests of the suite itself: API versions, settings of the broker, topics, ACLs."""
import time

import messages
from batches import batch, record, with_header
from logins import ATTACKER, HONEST, connected
from secured import Login
from wire import Api, Connection

TOPIC, GROUP, TRANSACTIONAL_ID = 2, 3, 5
ALL, READ, WRITE = 2, 3, 4
DENY, ALLOW = 2, 3
# The rights of the honest client come last: when it is served, the broker has all.
ACLS = ((ATTACKER, DENY, ALL, TOPIC, "honest"), *((ATTACKER, ALLOW, ALL, kind, "*") for kind in (TOPIC, GROUP, TRANSACTIONAL_ID)),
        (HONEST, ALLOW, WRITE, TOPIC, "honest"), (HONEST, ALLOW, READ, TOPIC, "honest"))


class LoggedIn(Connection):
    def __init__(self, port: int, login: Login) -> None:
        super().__init__("127.0.0.1", port)
        self.login = login

    def send(self, api: Api, version: int, body: dict) -> None:
        self.socket = self.socket or connected(self.address, self.login, 30)
        super().send(api, version, body)


def connect(broker):
    """`broker` has a `port` and a `login`."""
    return LoggedIn(broker.port, broker.login)


def create_acls(connection: Connection) -> None:
    answer = connection.ask(messages.ALL["CreateAcls"], 1, {"creations": [
        {"principal": f"User:{user}", "host": "*", "permission_type": permission, "operation": operation,
         "resource_type": kind, "resource_name": name} for user, permission, operation, kind, name in ACLS]})
    assert not any(result["error_code"] for result in answer["results"]), answer


def advertised(broker):
    """First and last version by API key."""
    answer = connect(broker).ask(messages.ALL["ApiVersions"], 0, {})
    return {api["api_key"]: (api["min_version"], api["max_version"]) for api in answer["api_keys"]}


def settings(broker, node, names):
    """Values of the broker's settings as text; None for unknown ones."""
    answer = connect(broker).ask(messages.ALL["DescribeConfigs"], 1, {"resources": [
        {"resource_type": 4, "resource_name": str(node), "configuration_keys": list(names)}]})
    found = {config["name"]: config["value"] for config in answer["results"][0]["configs"]}
    return {name: found.get(name) for name in names}


def topics(connection):
    return [topic["name"] for topic in connection.ask(messages.ALL["Metadata"], 1, {"topics": None})["topics"]]


def create(connection, name, partitions=1, configs=()):
    answer = connection.ask(messages.ALL["CreateTopics"], 4, {"topics": [
        {"name": name, "num_partitions": partitions, "replication_factor": 1,
         "configs": [{"name": key, "value": value} for key, value in configs], "assignments": []}]})
    assert answer["topics"][0]["error_code"] in (0, 36), answer
    for partition in range(partitions):
        while produce(connection, name, partition, batch([1])) != 0:
            time.sleep(0.05)


def batch_of(size):
    """A batch with one record, which has a value of `size` bytes."""
    return with_header(record(b"x" * size), 1)


def produce(connection, name, partition, records):
    answer = connection.ask(messages.ALL["Produce"], 7, {"topics": [
        {"name": name, "partitions": [{"index": partition, "records": records}]}]})
    return answer["topics"][0]["partitions"][0]["error_code"]


def delete(connection, names):
    connection.ask(messages.ALL["DeleteTopics"], 3, {"topic_names": names, "timeout_ms": 20_000})


def delete_all_but(broker, kept, patience=60):
    """Deletes all topics except `kept` and internal ones. Returns their maximum number."""
    connection, end, most = connect(broker), time.monotonic() + patience, 0
    while time.monotonic() < end:
        names = [name for name in topics(connection) if name not in kept and not name.startswith("__")]
        most = max(most, len(names))
        if not names:
            return most
        delete(connection, names[:1000])
    raise AssertionError(f"{len(names)} topics cannot be deleted")
