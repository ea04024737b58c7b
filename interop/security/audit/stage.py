"""The clusters and services under test, and what the cases prepare in them as a super user."""
import contextlib
import dataclasses
import itertools
import pathlib
import time
import uuid
from collections.abc import Iterable, Iterator

from batches import varint, with_header
from certificates import STORE_PASSWORD
from connect_workers import Worker, worker_settings
from ledger import LOCAL, Ledger
from nodes import SHARE_GROUPS, Cluster, Node, free_port
from protocol import Client
from registries import Registry
from secured import ADMIN, PLAIN, Security, lines, password
from wire import Message, text_of

# Users with all rights, and users who may only describe. Those of HTTP have their own names, because the services use these
# for further requests from the address of the node.
ALLOWED, DENIED, WEB_ALLOWED, WEB_DENIED = USERS = "alice", "mallory", "carol", "trudy"
# The broker, the active controller, and a node with both roles that is no voter.
BROKER, CONTROLLER, SPARE = 1, 2, 3
TOPIC, GROUP, CLUSTER, TRANSACTION = 2, 3, 4, 5
LITERAL, ALLOW, ALL, DESCRIBE, DESCRIBE_CONFIGS = 3, 3, 2, 8, 10
KEY, VALUE = "key-5d1f0c7a92be", "value-c83b66e1407d"
SETTINGS = (*SHARE_GROUPS, "klamm.audit.topics=cards-*",
            *(f"{name}.num.partitions=1" for name in ("offsets.topic", "transaction.state.log", "share.coordinator.state.topic")),
            "replica.fetch.max.bytes=1", "broker.session.timeout.ms=120000", "group.consumer.session.timeout.ms=60000")


def acl(user: str, kind: int, name: str, operation: int) -> Message:
    return {"resource_type": kind, "resource_name": name, "resource_pattern_type": LITERAL, "principal": f"User:{user}",
            "host": "*", "operation": operation, "permission_type": ALLOW}


def acl_filter(**fields: object) -> Message:
    return {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1, **fields}


def produce(topic: str, producer: tuple[int, int, int] = (-1, -1, -1), transaction: str | None = None) -> Message:
    """Version 12 with one record."""
    body = b"\0\0\0" + b"".join(varint(len(text)) + text.encode() for text in (KEY, VALUE)) + varint(0)
    records = with_header(varint(len(body)) + body, 1, 0x10 if transaction else 0, [int(time.time() * 1000)], producer)
    return {"version": 12, "transactional_id": transaction, "acks": -1, "timeout_ms": 30_000,
            "topic_data": [{"name": topic, "partition_data": [{"records": records}]}]}


class WithCertificates(Cluster):
    MORE_LISTENERS = ("SSL",)


class Stage:
    """A cluster whose partitions and coordinators are all on BROKER."""

    def __init__(self, cluster: Cluster, security: Security, ledger: Ledger) -> None:
        self.cluster, self.security, self.ledger = cluster, security, ledger
        self.port, self.numbers = cluster.nodes[BROKER].port, itertools.count()
        self.ids: dict[str, uuid.UUID] = {}
        self.admin = self.client(ADMIN)
        resources = ((TOPIC, "*"), (GROUP, "*"), (TRANSACTION, "*"), (CLUSTER, "kafka-cluster"))
        acls = [acl(user, kind, name, operation) for user in USERS for kind, name in resources
                for operation in ((ALL,) if user in (ALLOWED, WEB_ALLOWED) else (DESCRIBE, DESCRIBE_CONFIGS))]
        self.admin.ok("CreateAcls", creations=acls)
        self.admin.until("DescribeAcls", None, lambda it: sum(len(of["acls"]) for of in it["resources"]) == len(acls), **acl_filter())
        self.topic()
        for kind, key in enumerate(("a", "a", f"a:{text_of(self.ids['topic-0'])}:0")):
            self.admin.until("FindCoordinator", key_type=kind, coordinator_keys=[key])

    def client(self, user: str, source: str = LOCAL, port: int = 0) -> Client:
        return Client(port or self.port, source, self.security.login(user, PLAIN))

    def link_properties(self) -> dict[str, str]:
        """With a password. A link takes no files."""
        settings = self.security.login(ADMIN, PLAIN).java()
        return settings | {"ssl.truststore.certificates": pathlib.Path(settings.pop("ssl.truststore.location")).read_text()}

    def name(self, prefix: str) -> str:
        return f"{prefix}-{next(self.numbers)}"

    def topic(self, prefix: str = "topic", replicas: Iterable[int] = (BROKER,)) -> str:
        """A new topic with one record."""
        name = self.name(prefix)
        topic = {"name": name, "num_partitions": -1, "replication_factor": -1, "assignments": [{"broker_ids": list(replicas)}]}
        self.ids[name] = self.admin.ok("CreateTopics", topics=[topic], timeout_ms=30_000)["topics"][0]["topic_id"]
        self.admin.until("Produce", **produce(name))
        return name

    def group(self, topic: str) -> str:
        """A new group with an offset and no members."""
        self.admin.until("OffsetCommit", 9, group_id=(name := self.name("group")), topics=[{"name": topic, "partitions": [{}]}])
        return name

    def member(self, topic: str) -> str:
        """A new group with the static member `one`."""
        self.admin.until("ConsumerGroupHeartbeat", group_id=(name := self.name("group")), member_id="member", instance_id="one",
                         rebalance_timeout_ms=60_000, subscribed_topic_names=[topic], topic_partitions=[])
        return name

    def queue(self, topic: str) -> str:
        """A new share group that begins at the first record."""
        self.admin.until("AlterShareGroupOffsets", group_id=(name := self.name("queue")),
                         topics=[{"topic_name": topic, "partitions": [{}]}])
        return name

    def transaction(self, topic: str) -> tuple[str, int]:
        """An open transaction with the second record of the topic. Returns its id and that of its producer."""
        name = self.name("transaction")
        producer = self.admin.until("InitProducerId", transactional_id=name, transaction_timeout_ms=600_000)["producer_id"]
        self.admin.until("Produce", **produce(topic, (producer, 0, 0), name))
        return name, producer

    def misled_topic(self) -> str:
        """A topic whose leader is not the preferred one."""
        name = self.topic(replicas=(BROKER, SPARE))
        self.admin.ok("AlterPartitionReassignments", topics=[{"name": name, "partitions": [{"replicas": [SPARE, BROKER]}]}])
        self.admin.until("Metadata", None, lambda it: it["topics"][0]["partitions"][0]["replica_nodes"][0] == SPARE,
                         topics=[{"name": name}])
        return name


@dataclasses.dataclass
class Site:
    """`apart` has a dedicated controller, and its broker has the services of HTTP. `combined` is one node."""
    apart: Stage
    combined: Stage
    ports: dict[str, int]


@contextlib.contextmanager
def started(home: pathlib.Path, ledger: Ledger) -> Iterator[Site]:
    """Each process logs to a folder in `home/audit`. They all stop cleanly at the end."""
    def audited(name: object) -> str:
        return f"klamm.audit.log={home}/audit/{name}/audit.log"

    security = Security(home / "certificates", USERS)
    for secret in (*map(password, security.users), STORE_PASSWORD, security.TOKEN_KEY, KEY, VALUE):
        ledger.plant(secret)
    for name in ("apart", "combined"):
        (home / name).mkdir()
    apart = WithCertificates(home / "apart", [BROKER, SPARE], [CONTROLLER, SPARE], settings=SETTINGS, first=CONTROLLER,
                             security=security)
    combined = Cluster(home / "combined", [BROKER], [BROKER], settings=[*SETTINGS, audited("combined")], security=security)
    combined.nodes[BROKER].cluster_id = "Y29tYmluZWQtY2x1c3Rlcg"
    login = security.login(ADMIN, PLAIN).java()
    worker = Worker(home, "connect", {
        **worker_settings(apart.nodes[BROKER].bootstrap), "klamm.audit.log": audited("connect").partition("=")[2],
        **{prefix + name: value for prefix in ("", "producer.", "consumer.", "admin.") for name, value in login.items()},
        "klamm.connect.access.method": "BASIC", "klamm.connect.access.super.users": f"User:{ADMIN}",
        "offset.storage.partitions": "1", "status.storage.partitions": "1"})
    registry = Registry(home, "registry", combined.bootstrap, [*lines(login, "kafkastore."), "authentication.method=BASIC",
                                                               f"super.users=User:{ADMIN}", audited("registry")])
    ports = {"console": free_port(), "rest": free_port(), "registry": free_port(), "separate registry": registry.port,
             "connect": worker.port}
    (home / "workers.properties").write_text(f"connect.basic.auth.user.info={ADMIN}:{password(ADMIN)}\n")
    services = lines({"console.listener": f"http://{LOCAL}:{ports['console']}", "rest.listeners": f"http://{LOCAL}:{ports['rest']}",
                      "schema.registry.listeners": f"http://{LOCAL}:{ports['registry']}",
                      "console.connect.url": f"http://{worker.id}",
                      "console.connect.properties.file": home / "workers.properties"}, "klamm.")
    for number, node in apart.nodes.items():
        own = [*services, f"log.dirs={apart.data(BROKER)},{apart.data(BROKER)}-other"] if number == BROKER else []
        with open(node.properties, "a") as file:
            file.write("\n".join([audited(f"node-{number}"), "listener.name.ssl.ssl.client.auth=required", *own,
                                  "listener.security.protocol.map=SASL_SSL:SASL_SSL,CONTROLLER:SASL_SSL,SSL:SSL"]))
    # In the order in which they stop.
    processes: list[Node | Worker] = [worker, registry, *(apart.nodes[node] for node in (SPARE, BROKER, CONTROLLER)),
                                      combined.nodes[BROKER]]
    try:
        apart.format().start(BROKER, CONTROLLER)
        combined.format().start()
        site = Site(Stage(apart, security, ledger), Stage(combined, security, ledger), ports)
        worker.start()
        registry.start()
        apart.start(SPARE)
        site.apart.admin.until("DescribeCluster", None, lambda it: len(it["brokers"]) == 2)
        yield site
        for process in processes:
            assert process.stop() == (143 if process is worker else 0), process.log()[-3000:]
    finally:
        for process in processes:
            process.kill()
