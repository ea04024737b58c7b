"""A cluster with an authorizer, its resources, and clients with chosen rights.

Each set of rights belongs to one loopback address, so one principal is enough. Rights are given on the prefix `own`; resources
that begin with `other` exist as well, and those that end with `absent` do not."""
import contextlib
import dataclasses
import pathlib
import socket
import uuid
from collections.abc import Callable, Iterable, Iterator

from batches import batch
from nodes import AUTHORIZER, FEW_PARTITIONS, SHARE_GROUPS, Cluster, Program
from schemas import APIS
from secured import PLAIN, jaas, password
from wait import wait_for
from wire import Connection, Message, text_of

RESOURCE_TYPES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5, "DelegationToken": 6, "User": 7}
OPERATIONS = {name: code for code, name in enumerate((
    "All", "Read", "Write", "Create", "Delete", "Alter", "Describe", "ClusterAction", "DescribeConfigs", "AlterConfigs",
    "IdempotentWrite", "CreateTokens", "DescribeTokens"), 2)}
ANY, MATCH, LITERAL, PREFIXED = 1, 2, 3, 4
DENY, ALLOW = 2, 3
# The address of the nodes and of the client that may do everything.
ADMIN = "127.0.0.1"
BROKER = 1
TOPICS = ("own", "other")
HOUR_MS = 3_600_000
# Kafka needs long for thousands of ACLs in one request, and on a busy machine for everything.
PATIENCE_S = 300
SETTINGS = (
    AUTHORIZER[0], "allow.everyone.if.no.acl.found=true", *FEW_PARTITIONS, "offsets.topic.num.partitions=1",
    "log.retention.ms=-1", "transaction.state.log.num.partitions=1", f"transaction.max.timeout.ms={HOUR_MS}",
    f"group.consumer.session.timeout.ms={HOUR_MS}", f"group.consumer.max.session.timeout.ms={HOUR_MS}",
    f"group.streams.session.timeout.ms={HOUR_MS}", f"group.streams.max.session.timeout.ms={HOUR_MS}",
    "group.streams.initial.rebalance.delay.ms=0", *SHARE_GROUPS, "share.coordinator.state.topic.num.partitions=1",
    *(f"{name}.timeout.ms={PATIENCE_S * 1000}" for name in ("request", "broker.session", "initial.broker.registration")),
    f"offsets.commit.timeout.ms={PATIENCE_S * 1000}", "delegation.token.secret.key=key", "sasl.enabled.mechanisms=PLAIN",
    "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
    "listener.name.sasl.plain.sasl.jaas.config=" + jaas(PLAIN, user_admin=password("admin"), user_user=password("user")))


class WithSasl(Cluster):
    """Only authenticated clients get delegation tokens."""
    MORE_LISTENERS = ("SASL",)


class Client(Connection):
    """A connection from `source`; with a `user`, it logs in."""

    def __init__(self, port: int, source: str, user: str = "") -> None:
        super().__init__("127.0.0.1", port)
        self.socket = socket.create_connection(self.address, timeout=PATIENCE_S, source_address=(source, 0))
        if user:
            assert self.call("SaslHandshake", mechanism=PLAIN)["error_code"] == 0
            assert self.call("SaslAuthenticate", auth_bytes=f"\0{user}\0{password(user)}".encode())["error_code"] == 0

    def call(self, api: str, version: int | None = None, **body: object) -> Message:
        return self.ask(APIS[api], APIS[api].last if version is None else version, body)

    def until(self, is_done: Callable[[Message], object], api: str, version: int | None = None, **body: object) -> Message:
        def attempt() -> Message | None:
            answer = self.call(api, version, **body)
            return answer if is_done(answer) else None
        return wait_for(f"{api} succeeds", attempt, PATIENCE_S)


def acl(host: str, right: str, permission: int = ALLOW, is_on_all: bool = False) -> Message:
    """For a right such as `Read Topic`: on the prefix `own`, or on all resources of the type."""
    operation, kind = right.split()
    name = {"Cluster": "kafka-cluster", "DelegationToken": "*"}.get(kind, "*" if is_on_all else "")
    return {"resource_type": RESOURCE_TYPES[kind], "resource_name": name or ("User:own" if kind == "User" else "own"),
            "resource_pattern_type": LITERAL if name else PREFIXED, "principal": "User:*", "host": host,
            "operation": OPERATIONS[operation], "permission_type": permission}


@dataclasses.dataclass(frozen=True)
class Rights:
    """The `allowed` rights, or all on all resources if that is None; and one that an ACL denies."""
    allowed: frozenset[str] | None
    denied: str = ""

    def acls(self, host: str) -> list[Message]:
        allowed = ([acl(host, f"All {kind}", is_on_all=True) for kind in RESOURCE_TYPES] if self.allowed is None
                   else [acl(host, right) for right in sorted(self.allowed)])
        return allowed + ([acl(host, self.denied, DENY)] if self.denied else [])


def acl_filter(**fields: object) -> Message:
    return {"resource_type_filter": ANY, "pattern_type_filter": ANY, "operation": ANY, "permission_type": ANY, **fields}


class World:
    """The resources that the requests name."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.controller = cluster, next(iter(cluster.controllers))
        self.ports = cluster.ports[BROKER] | cluster.ports[self.controller]
        self.admin = Client(self.ports["PLAINTEXT"], ADMIN)
        self.hosts: dict[Rights, str] = {}
        self.clients: dict[tuple[str, str], Client] = {}
        # Of topics, by name.
        self.ids = {name: uuid.UUID(int=number) for number, name in enumerate(("own-absent", "other-absent"), 1000)}
        self.hmac = b""
        self.count = 0

    def client(self, listener: str, rights: Rights) -> Client:
        key = listener, self.hosts[rights]
        if key not in self.clients:
            self.clients[key] = Client(self.ports[listener], key[1], "user" if listener == "SASL" else "")
        return self.clients[key]

    def grant(self, all_rights: Iterable[Rights]) -> None:
        """Afterwards every resource has an ACL, so that `allow.everyone.if.no.acl.found` allows nothing."""
        self.hosts = {rights: f"127.1.{at // 200}.{at % 200 + 1}" for at, rights in enumerate(dict.fromkeys(all_rights))}
        acls = Rights(None).acls(ADMIN) + [made for rights, host in self.hosts.items() for made in rights.acls(host)]
        assert not any(result["error_code"] for result in self.admin.call("CreateAcls", creations=acls)["results"])
        self.wait_for_acls(len(acls))

    def wait_for_acls(self, count: int, **fields: object) -> None:
        self.admin.until(lambda answer: sum(len(found["acls"]) for found in answer["resources"]) == count,
                         "DescribeAcls", None, **acl_filter(**fields))

    def new_name(self, prefix: str) -> str:
        self.count += 1
        return f"{prefix}-new-{self.count}"

    def create_topic(self, name: str) -> None:
        """Does nothing if the topic exists."""
        topic = {"name": name, "num_partitions": 1, "replication_factor": 1}
        made = self.admin.call("CreateTopics", topics=[topic])["topics"][0]
        if made["error_code"] == 0:
            self.ids[name] = made["topic_id"]

    def fill(self) -> None:
        """Each topic has a record; each group and transaction uses both topics, and each consumer or streams group one."""
        for name in TOPICS:
            self.create_topic(name)
            topic = {"name": name, "partition_data": [{"index": 0, "records": batch([1000])}]}
            self.admin.until(lambda answer: answer["responses"][0]["partition_responses"][0]["error_code"] == 0,
                             "Produce", 12, acks=-1, timeout_ms=30_000, topic_data=[topic])
        for key_type in (0, 1):
            self.admin.until(lambda answer: answer["error_code"] == 0, "FindCoordinator", 3, key="own", key_type=key_type)
        for name in TOPICS:
            self.commit(name)
            self.begin_transaction(name)
            self.join(f"own-reads-{name}", name)
            self.join_streams(f"own-streams-{name}", name)
        self.create_share_groups()

    def commit(self, group: str) -> None:
        topics = [{"name": name, "partitions": [{"committed_offset": 1, "committed_metadata": ""}]} for name in TOPICS]
        self.admin.until(lambda answer: answer["topics"][0]["partitions"][0]["error_code"] == 0,
                         "OffsetCommit", 9, group_id=group, topics=topics)

    def begin_transaction(self, name: str) -> None:
        producer = self.admin.until(lambda answer: answer["error_code"] == 0, "InitProducerId", transactional_id=name,
                                    transaction_timeout_ms=HOUR_MS)
        self.admin.until(
            lambda answer: answer["results_by_topic_v3_and_below"][0]["results_by_partition"][0]["partition_error_code"] == 0,
            "AddPartitionsToTxn", 3, v3_and_below_transactional_id=name, v3_and_below_producer_id=producer["producer_id"],
            v3_and_below_topics=[{"name": topic, "partitions": [0]} for topic in TOPICS])

    def join(self, group: str, topic: str) -> None:
        self.admin.until(lambda answer: answer["assignment"] and answer["assignment"]["topic_partitions"],
                         "ConsumerGroupHeartbeat", group_id=group, member_id="member", rebalance_timeout_ms=HOUR_MS,
                         subscribed_topic_names=[topic], topic_partitions=[])

    def join_streams(self, group: str, topic: str) -> None:
        self.admin.until(lambda answer: answer["active_tasks"], "StreamsGroupHeartbeat", group_id=group, member_id="member",
                         rebalance_timeout_ms=HOUR_MS, process_id="a", active_tasks=[], standby_tasks=[], warmup_tasks=[],
                         topology={"subtopologies": [{"subtopology_id": "0", "source_topics": [topic]}]})

    def create_share_groups(self) -> None:
        """They have no members. Two have state in both topics, and one in none."""
        key = f"own:{text_of(self.ids['own'])}:0"
        self.admin.until(lambda answer: answer["coordinators"][0]["error_code"] == 0, "FindCoordinator", key_type=2,
                         coordinator_keys=[key])
        for group, names in (("own-shares", TOPICS), ("own-shares-too", TOPICS), ("own-shares-none", ())):
            self.admin.until(lambda answer: not any(topic["partitions"][0]["error_code"] for topic in answer["responses"])
                             and answer["error_code"] == 0, "AlterShareGroupOffsets", group_id=group,
                             topics=[{"topic_name": name, "partitions": [{}]} for name in names])

    def create_tokens(self) -> None:
        admin = Client(self.ports["SASL"], ADMIN, "admin")
        for owner in TOPICS:
            self.hmac = admin.call("CreateDelegationToken", owner_principal_type="User", owner_principal_name=owner,
                                   max_lifetime_ms=-1)["hmac"]
        admin.until(lambda answer: len(answer["tokens"]) == len(TOPICS), "DescribeDelegationToken", owners=None)


@contextlib.contextmanager
def started(home: pathlib.Path, program: Program, controller: int) -> Iterator[World]:
    """One broker, which is also the controller if `controller` is its id."""
    program = dataclasses.replace(program, patience=2 * PATIENCE_S)
    with WithSasl(home, [BROKER], [controller], {BROKER: program, controller: program}, SETTINGS) as cluster:
        yield World(cluster)
