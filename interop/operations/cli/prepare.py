"""Creates the topics, records and groups of a scenario with librdkafka, and deletes them afterwards.

    + topic NAME PARTITIONS [SETTING=VALUE ...]
    + placed NAME 1:2 3:1                            a topic with a partition on brokers 1 and 2, and one on 3 and 1
    + records TOPIC PARTITION [KEY=]VALUE ...       stamped 1700000000000, one second apart
    + record TOPIC PARTITION {"key": ..., "value": ..., "headers": [[..., ...]], "timestamp": ...}
    + commit GROUP TOPIC:PARTITION:OFFSET ...       the group has no members
    + member GROUP CLIENT-ID TOPIC [SETTING=VALUE ...]  subscribed until the scenario ends
    + settled                                        a pause, in which Kafka learns of a delegation token
    + transaction ID TOPIC open|commit|abort         a record in a transaction, which stays open until the scenario ends, or ends
    + members GROUP N                               waits until the group is stable with N members
    + share GROUP MEMBER TOPIC                      a member of a share group, until `+ leave` or the end of the scenario
    + streams GROUP MEMBER TOPIC                    the same in a streams group, with a repartition topic and a changelog
    + leave                                         these members leave
    + config topics|brokers|groups NAME SETTING=VALUE ...
    + file NAME                                     its lines follow, each after a `|`
    + folder NAME
    + written PATH                                  waits until the broker has written to this file
"""
import itertools
import json
import logging
import os
import pathlib
import shlex
import signal
import socket
import subprocess
import threading
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType)

from connection import Connection
from members import ShareMember, StreamsMember
from nodes import CLUSTER_ID, server_properties
from tools import environment
from wait import wait_for

FIRST_STAMP = 1_700_000_000_000
WAIT = 30
# Methods of verbs that have the name of an attribute.
VERBS = {"members": "members_"}
# Constants of the protocol.
CLIENT_METRICS, GROUP = 16, 32
BROKER, DYNAMIC_BROKER, DYNAMIC_DEFAULT, SET, DELETE = 4, 2, 3, 0, 1
# Otherwise librdkafka logs every closed connection to standard error.
SILENT = logging.getLogger("librdkafka")
SILENT.addHandler(logging.NullHandler())
SILENT.propagate = False
KINDS = {"topics": ResourceType.TOPIC, "brokers": ResourceType.BROKER, "groups": ResourceType.GROUP}


class Member(threading.Thread):
    """A consumer that stays in its group until the scenario ends."""

    def __init__(self, bootstrap, group, client, topic, settings):
        super().__init__(daemon=True)
        strategy = {} if "group.protocol" in settings else {"partition.assignment.strategy": "range"}
        self.consumer = Consumer({
            "bootstrap.servers": bootstrap, "group.id": group, "client.id": client, "enable.auto.commit": False,
            "auto.offset.reset": "earliest", **strategy, **settings}, logger=SILENT)
        self.consumer.subscribe(topic.split(","), on_assign=lambda *_: self.assigned.set())
        self.assigned, self.over = threading.Event(), threading.Event()

    def run(self):
        while not self.over.is_set():
            self.consumer.poll(0.1)
        self.consumer.close()


class Preparer:
    """Prepares scenarios on one broker."""

    def __init__(self, bootstrap):
        self.bootstrap = bootstrap
        self.connect()
        self.stamps, self.producer, self.members, self.first_settings = None, None, [], {}
        self.open_transactions = []

    def connect(self):
        self.admin = AdminClient({"bootstrap.servers": self.bootstrap, "log_level": 3}, logger=SILENT)

    def begin(self, folder):
        self.at = folder
        self.stamps = itertools.count(FIRST_STAMP, 1000)
        # A new producer, since the old one caches the number of partitions of deleted topics.
        self.producer = Producer({"bootstrap.servers": self.bootstrap, "linger.ms": 0, "acks": "all"}, logger=SILENT)

    def do(self, prepared, fill):
        words = shlex.split(fill(prepared.words))
        body = [fill(line) for line in prepared.body]
        if prepared.verb == "record":
            topic, partition, rest = fill(prepared.words).split(" ", 2)
            words = [topic, partition, rest]
        getattr(self, VERBS.get(prepared.verb, prepared.verb))(*words, **({"body": body} if body else {}))

    def warm(self):
        """Creates __consumer_offsets, so that it exists in every scenario."""
        self.topic("warm", "1")
        self.commit("warm", "warm:0:0")
        self.clean()

    def topic(self, name, partitions, *settings):
        config = dict(setting.split("=", 1) for setting in settings)
        self.create(NewTopic(name, int(partitions), 1, config=config))

    def placed(self, name, *replicas):
        assignment = [[int(broker) for broker in brokers.split(":")] for brokers in replicas]
        self.create(NewTopic(name, len(assignment), replica_assignment=assignment))

    def create(self, topic):
        self.admin.create_topics([topic])[topic.topic].result(WAIT)
        wait_for(f"topic {topic.topic} has leaders", lambda: self.has_leaders(topic.topic), WAIT)

    def has_leaders(self, name):
        # Lists all topics, since a request for one name lets the broker create the topic.
        topic = self.admin.list_topics(timeout=WAIT).topics.get(name)
        return topic and topic.error is None and all(p.leader >= 0 for p in topic.partitions.values())

    def records(self, topic, partition, *records):
        for record in records:
            key, separator, value = record.partition("=")
            key, value = (key, value) if separator else (None, record)
            self.send(topic, partition, key, value, next(self.stamps), None)

    def record(self, topic, partition, text):
        fields = json.loads(text)
        self.send(topic, partition, fields.get("key"), fields.get("value"),
                  fields.get("timestamp", FIRST_STAMP), fields.get("headers"))

    def send(self, topic, partition, key, value, timestamp, headers):
        failures = []
        self.producer.produce(
            topic, value, key, int(partition), timestamp=timestamp,
            headers=[tuple(header) for header in headers] if headers else None,
            on_delivery=lambda error, _: failures.append(error) if error else None)
        assert self.producer.flush(WAIT) == 0 and not failures, failures

    def commit(self, group, *offsets):
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": group, "enable.auto.commit": False}, logger=SILENT)
        wanted = [offset.rsplit(":", 2) for offset in offsets]
        consumer.commit(offsets=[TopicPartition(t, int(p), int(o)) for t, p, o in wanted], asynchronous=False)
        consumer.close()

    def transaction(self, name: str, topic: str, end: str) -> None:
        producer = Producer({"bootstrap.servers": self.bootstrap, "transactional.id": name}, logger=SILENT)
        producer.init_transactions(WAIT)
        producer.begin_transaction()
        producer.produce(topic, "x", partition=0)
        assert producer.flush(WAIT) == 0
        if end == "open":
            self.open_transactions.append(producer)
            return
        {"commit": producer.commit_transaction, "abort": producer.abort_transaction}[end](WAIT)
        wait_for(f"the transaction of {name} has ended", lambda: self.has_ended(name), WAIT)

    def has_ended(self, name: str) -> bool:
        """The coordinator completes a transaction after its response."""
        with Connection(self.bootstrap) as connection:
            answer = connection.ask("DescribeTransactions", transactional_ids=[name])
        return answer.transaction_states[0].transaction_state.startswith("Complete")

    def member(self, group, client, topic, *settings):
        member = Member(self.bootstrap, group, client, topic, dict(s.split("=", 1) for s in settings))
        self.members.append(member)
        member.start()
        assert member.assigned.wait(WAIT), f"{client} gets no assignment in {group}"

    def members_(self, group, count):
        """Waits until the group is stable with this number of members."""
        def joined():
            found = self.admin.describe_consumer_groups([group])[group].result(WAIT)
            return found.state.name == "STABLE" and len(found.members) == int(count)
        wait_for(f"{group} has {count} members", joined, WAIT)

    def config(self, kind, name, *settings):
        entries = [ConfigEntry(n, v, incremental_operation=AlterConfigOpType.SET)
                   for n, v in (setting.split("=", 1) for setting in settings)]
        self.alter(KINDS[kind], name, entries)

    def alter(self, kind, name, entries):
        resource = ConfigResource(kind, name, incremental_configs=entries)
        for answer in self.admin.incremental_alter_configs([resource]).values():
            answer.result(WAIT)

    def file(self, name, body=()):
        path = self.at / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text("".join(f"{line}\n" for line in body))

    def folder(self, name):
        (self.at / name).mkdir(parents=True)

    def settled(self) -> None:
        """Kafka's controller and broker each learn of a new token after the response, and no request shows when both have."""
        time.sleep(2)

    def written(self, path):
        file = pathlib.Path(path)
        wait_for(f"{path} is written", lambda: file.exists() and file.stat().st_size, WAIT)

    def end_members(self):
        for member in self.members:
            member.over.set()
        for member in self.members:
            member.join(WAIT)
        self.members = []

    def clean(self):
        """Deletes what a scenario leaves: members, groups, topics, dynamic settings of brokers."""
        self.end_members()
        for producer in self.open_transactions:
            producer.abort_transaction(WAIT)
        self.open_transactions = []
        # A producer that still runs would create its topics again.
        self.producer = None
        # The old client still asks brokers that the scenario has ended.
        self.connect()
        self.delete_groups()
        names = [name for name in self.admin.list_topics(timeout=WAIT).topics if not name.startswith("__")]
        for answer in self.admin.delete_topics(names).values() if names else ():
            answer.result(WAIT)
        wait_for("topics are deleted", lambda: not set(names) & set(self.admin.list_topics(timeout=WAIT).topics), WAIT)
        self.reset()

    def delete_groups(self):
        """Retries, since killed tools remain members until their session times out."""
        def gone():
            groups = [group.group_id for group in self.admin.list_consumer_groups().result(WAIT).valid]
            for answer in self.admin.delete_consumer_groups(groups).values() if groups else ():
                try:
                    answer.result(WAIT)
                except KafkaException:
                    pass
            return not groups
        wait_for("groups are deleted", gone, 2 * WAIT)

    def settings(self, connection, name):
        """The dynamic settings of broker `name`, or with "" the defaults for all brokers."""
        source = DYNAMIC_BROKER if name else DYNAMIC_DEFAULT
        answer = connection.ask(
            "DescribeConfigs", include_synonyms=False, include_documentation=False,
            resources=[{"resource_type": BROKER, "resource_name": name, "configuration_keys": None}])
        return {entry.name: entry.value for entry in answer.results[0].configs if entry.config_source == source}

    def reset(self):
        with Connection(self.bootstrap) as connection:
            for name in ("1", ""):
                now = self.settings(connection, name)
                first = self.first_settings.setdefault(name, now)
                changes = [(key, SET, first[key]) for key in first if now.get(key) != first[key]]
                changes += [(key, DELETE, None) for key in now if key not in first]
                if changes:
                    self.change(connection, name, changes)

    def change(self, connection, name, changes):
        answer = connection.ask("IncrementalAlterConfigs", validate_only=False, resources=[
            {"resource_type": BROKER, "resource_name": name,
             "configs": [{"name": key, "config_operation": operation, "value": value}
                         for key, operation, value in changes]}])
        assert answer.responses[0].error_code == 0, answer


class GroupPreparer(Preparer):
    """Also prepares share and streams groups, and deletes them, the settings of groups, and subscriptions to metrics."""

    def __init__(self, bootstrap: str) -> None:
        super().__init__(bootstrap)
        self.joined: list[ShareMember | StreamsMember] = []

    def share(self, group: str, member: str, topic: str) -> None:
        self.joined.append(ShareMember(self.bootstrap, group, member, topic))

    def streams(self, group: str, member: str, topic: str) -> None:
        self.config("groups", group, "streams.initial.rebalance.delay.ms=0")
        self.joined.append(StreamsMember(self.bootstrap, group, member, topic))

    def leave(self) -> None:
        while self.joined:
            self.joined.pop().leave()

    def delete_groups(self) -> None:
        self.leave()
        with Connection(self.bootstrap) as connection:
            def gone() -> bool:
                groups = [group.group_id for group in connection.ask("ListGroups").groups]
                connection.ask("DeleteGroups", groups_names=groups)
                return not groups
            wait_for("groups are deleted", gone, 2 * WAIT)
            wait_for("their settings are deleted", lambda: not self.delete_settings(connection), WAIT)

    def delete_settings(self, connection: Connection) -> bool:
        """Whether there were any."""
        resources = connection.ask("ListConfigResources", resource_types=[CLIENT_METRICS, GROUP]).config_resources
        for resource in resources:
            named = {"resource_type": resource.resource_type, "resource_name": resource.resource_name}
            connection.ask("AlterConfigs", validate_only=False, resources=[named | {"configs": []}])
        return bool(resources)


class Local:
    """Prepares scenarios of tools that run without a broker: files, folders and servers.

        + properties FILE N     writes settings with node.id N, port {freeN} and controller port {freeN+1}
        + formatted FILE N      also formats the log directory
        + server FILE N         also starts the server with -daemon and waits until it serves
        + serves PORT           waits until the port is open, and checks it again after half a second
        + gone PORT             waits until the port is closed
        + ended                 waits until all servers have ended
        + occupied PORT         opens the port in this process
    """

    def __init__(self, kit):
        self.kit, self.sockets = kit, []

    def begin(self, folder):
        self.at = folder

    file, folder = Preparer.file, Preparer.folder

    def do(self, prepared, fill):
        self.fill = fill
        Preparer.do(self, prepared, fill)

    def properties(self, name, number):
        client, controller = (self.fill(f"127.0.0.1:{{free{n}}}") for n in (int(number), int(number) + 1))
        (self.at / name).write_text(server_properties(
            number, {"PLAINTEXT": client, "CONTROLLER": controller}, {number: controller}, [self.at / f"logs-{number}"]))

    def formatted(self, name, number):
        self.properties(name, number)
        self.call("kafka-storage", "format", "-t", CLUSTER_ID, "-c", name)

    def server(self, name, number):
        self.formatted(name, number)
        self.call("kafka-server-start", "-daemon", name)
        self.serves(self.fill(f"{{free{number}}}"))

    def call(self, tool, *words):
        subprocess.run(self.kit.line(tool, words), cwd=self.at, env=environment(self.at), check=True,
                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)

    def serves(self, port):
        wait_for(f"port {port} is open", lambda: is_open(port), WAIT)
        time.sleep(0.5)
        assert is_open(port), f"port {port} has closed again"

    def gone(self, port):
        wait_for(f"port {port} is closed", lambda: not is_open(port), WAIT)

    def ended(self):
        wait_for("all servers have ended", lambda: not running_here(), WAIT)

    def occupied(self, port):
        self.sockets.append(socket.create_server(("127.0.0.1", int(port))))

    def clean(self):
        for other in self.sockets:
            other.close()
        self.sockets = []
        # As process 1 of its own namespace (see `run_apart`) this program may kill all others.
        for process in running_here() if os.getpid() == 1 else ():
            os.kill(process, signal.SIGKILL)


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(port))) == 0


def running_here():
    """Ids of all processes except this one and zombies."""
    found = []
    for folder in pathlib.Path("/proc").iterdir():
        if folder.name.isdigit() and int(folder.name) != os.getpid():
            try:
                state = (folder / "stat").read_text().rpartition(")")[2].split()[0]
            except OSError:
                continue
            found += [int(folder.name)] if state != "Z" else []
    return found
