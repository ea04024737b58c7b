"""For every API, requests and the rights that they need. Requests name resources that the client has rights to, others, and
missing ones of both kinds. Most change nothing if they are allowed: they only validate, or fail after the check of rights."""
import dataclasses
import socket
import uuid
from collections.abc import Callable, Iterable

from batches import batch
from schemas import APIS
from world import ALLOW, BROKER, LITERAL, TOPICS, Message, World, acl, acl_filter

NAMES = (*TOPICS, "own-absent", "other-absent")
# A node, producer or epoch that does not exist.
UNKNOWN = 99
TRANSACTIONAL = 0x10
TOPIC_CONFIG, BROKER_CONFIG, LOGGER_CONFIG, METRICS_CONFIG, GROUP_CONFIG = 2, 4, 8, 16, 32
ON_BROKER, ON_CONTROLLER, ON_BOTH, WITH_SASL = ("PLAINTEXT",), ("CONTROLLER",), ("PLAINTEXT", "CONTROLLER"), ("SASL",)

Body = Message | Callable[[World, int], Message]


@dataclasses.dataclass(frozen=True)
class Case:
    """`name` is the API, and after a comma what is special. A function as `body` gets the version."""
    name: str
    needs: str
    body: Body
    listeners: tuple[str, ...] = ON_BROKER
    only: Iterable[int] = range(100)

    @property
    def api(self) -> str:
        return self.name.split(",")[0]

    @property
    def rights(self) -> list[str]:
        return self.needs.split(", ") if self.needs else []

    @property
    def versions(self) -> list[int]:
        return [version for version in self.only if APIS[self.api].first <= version <= APIS[self.api].last]


def topics(key: str = "name", world: World | None = None, **fields: object) -> list[Message]:
    """With a world, they have ids too."""
    return [{key: name, **({"topic_id": world.ids[name]} if world else {}), **fields} for name in NAMES]


def produce(world: World, records: bytes, transactional_id: str | None = None) -> Message:
    return {"transactional_id": transactional_id, "acks": -1, "timeout_ms": 30_000,
            "topic_data": topics(world=world, partition_data=[{"index": 0, "records": records}])}


def fetch(world: World, replica_id: int) -> Message:
    return {"replica_id": replica_id, "topics": topics("topic", world, partitions=[{"partition_max_bytes": 1}])}


def offsets(world: World) -> list[Message]:
    return topics(world=world, partitions=[{"committed_offset": 1, "committed_metadata": ""}])


def offset_fetch(world: World, group: str, is_all: bool) -> Message:
    groups = [{"group_id": name, "topics": None if is_all else topics(world=world, partition_indexes=[0])} for name in NAMES]
    return {"group_id": group, "topics": None if is_all else topics(partition_indexes=[0]), "groups": groups}


def delete_topics(world: World, version: int, is_by_id: bool) -> Message:
    names = [f"{prefix}-doomed" for prefix in TOPICS]
    for name in names:
        world.create_topic(name)
    names += NAMES[2:]
    return {"topic_names": names, "timeout_ms": 30_000,
            "topics": [{"topic_id": world.ids[name]} if is_by_id else {"name": name} for name in names]}


def configs(*resources: tuple[int, str, str, str], is_described: bool = False) -> Message:
    """Each resource is a type, a name, a setting and a value."""
    asked = [{"resource_type": kind, "resource_name": name,
              **({"configuration_keys": [key]} if is_described else {"configs": [{"name": key, "value": value}]})}
             for kind, name, key, value in resources]
    return {"resources": asked} | ({} if is_described else {"validate_only": True})


def envelope(world: World, version: int) -> Message:
    request = APIS["ListPartitionReassignments"].encode(0, 1, {"topics": None})[4:]
    return {"request_data": request, "request_principal": b"\0\0\5User\2a\0\0",
            "client_host_address": socket.inet_aton("127.0.0.1")}


OF_TOPICS = [(TOPIC_CONFIG, name, "retention.ms", "5") for name in NAMES]
OF_GROUPS = [(GROUP_CONFIG, name, "consumer.heartbeat.interval.ms", "6000") for name in TOPICS]
OF_CLUSTER = [(BROKER_CONFIG, "", "message.max.bytes", "5000"), (METRICS_CONFIG, "own", "interval.ms", "5000")]
MEMBER = {"group_id": "own", "member_id": "unknown"}
SHARE_MEMBER = "bWVtYmVyLW9mLXNoYXJlcw"
PRODUCER = {"transactional_id": "own-absent", "producer_id": UNKNOWN}
WITH_OPERATIONS = {"include_topic_authorized_operations": True, "include_cluster_authorized_operations": True}
OF_OTHER_CLUSTER = {"cluster_id": "other"}
VOTER = OF_OTHER_CLUSTER | {"voter_id": UNKNOWN, "voter_directory_id": uuid.UUID(int=UNKNOWN)}
UNKNOWN_BROKER = {"broker_id": UNKNOWN, "broker_epoch": UNKNOWN}
NEW_TOPICS = {"topics": topics(num_partitions=1, replication_factor=1), "validate_only": True}

PARTITIONS = [
    Case("Metadata, all topics", "Describe Topic, Describe Cluster",
         lambda _, version: {"topics": None if version else [], **WITH_OPERATIONS}),
    Case("Metadata", "Describe Topic", {"topics": topics(), "allow_auto_topic_creation": False}, only=range(4, 100)),
    Case("Metadata, by id", "Read Topic", lambda world, _: {
        "topics": [{"topic_id": world.ids[name]} for name in NAMES], **WITH_OPERATIONS}, only=range(12, 100)),
    Case("DescribeTopicPartitions, all topics", "Write Topic", {}),
    Case("DescribeTopicPartitions", "Describe Topic", {"topics": topics()}),
    Case("DescribeCluster", "Describe Cluster, Create Cluster", {"include_cluster_authorized_operations": True}),
    Case("DescribeCluster", "Alter Cluster", {"endpoint_type": 2}, ON_CONTROLLER, range(1, 100)),
    Case("Produce", "Write Topic", lambda world, _: produce(world, batch([1000]))),
    Case("Produce, transactional", "Write Topic, Write TransactionalId",
         lambda world, _: produce(world, batch([1000], 10**6, 0, 0, TRANSACTIONAL), "own-absent")),
    Case("Produce, transactional without an id", "Write Topic",
         lambda world, _: produce(world, batch([1000], 10**6, 0, 0, TRANSACTIONAL))),
    Case("Fetch", "Read Topic", lambda world, _: fetch(world, -1)),
    Case("Fetch, as a follower", "ClusterAction Cluster, Read Topic", lambda world, _: fetch(world, UNKNOWN), only=range(15)),
    Case("Fetch, as a debugger", "Read Topic", lambda world, _: fetch(world, -2), only=range(15)),
    Case("ListOffsets", "Describe Topic", {"replica_id": -1, "topics": topics(partitions=[{"timestamp": -1}])}),
    Case("ListOffsets, as a follower", "Describe Topic, ClusterAction Cluster",
         {"replica_id": UNKNOWN, "topics": topics(partitions=[{"timestamp": -1}])}),
    *(Case(f"OffsetForLeaderEpoch, with {right}", right, {"topics": topics("topic", partitions=[{}])})
      for right in ("Describe Topic", "ClusterAction Cluster")),
    Case("DeleteRecords", "Delete Topic", {"topics": topics(partitions=[{}]), "timeout_ms": 30_000}),
    Case("DescribeProducers", "Read Topic", {"topics": topics(partition_indexes=[0])}),
    Case("DescribeLogDirs", "Describe Cluster", {"topics": topics("topic", partitions=[0])}),
    Case("AlterReplicaLogDirs", "Alter Cluster", {"dirs": [{"path": "/absent", "topics": topics(partitions=[0])}]}),
]

GROUPS = [
    Case("ListGroups", "Describe Group", {}),
    Case("ListGroups, with the cluster", "Describe Cluster", {}),
    Case("DescribeGroups", "Describe Group, Delete Group", {"groups": NAMES, "include_authorized_operations": True}),
    Case("ConsumerGroupDescribe", "Describe Group, Describe Topic", {
        "group_ids": ["own-reads-own", "own-reads-other", *NAMES[1:]], "include_authorized_operations": True}),
    Case("FindCoordinator", "Describe Group", {"key": "own", "coordinator_keys": NAMES}),
    Case("FindCoordinator, of transactions", "Describe TransactionalId",
         {"key": "own", "coordinator_keys": NAMES, "key_type": 1}, only=range(1, 100)),
    Case("FindCoordinator, of shares", "ClusterAction Cluster", {"coordinator_keys": ["own"], "key_type": 2}, only=[6]),
    Case("JoinGroup", "Read Group", MEMBER | {
        "group_id": "own-absent", "session_timeout_ms": 10_000, "protocol_type": "a", "protocols": [{"name": "a"}]}),
    Case("SyncGroup", "Read Group", MEMBER | {"protocol_type": "a", "protocol_name": "a"}),
    Case("Heartbeat", "Read Group", MEMBER),
    Case("LeaveGroup", "Read Group", MEMBER | {"members": [{"member_id": "unknown"}]}),
    *(Case(f"ConsumerGroupHeartbeat, {topic} topic", "Read Group, Describe Topic",
           MEMBER | {"group_id": "own-reads-own", "member_epoch": UNKNOWN, "subscribed_topic_names": ["own", topic]})
      for topic in ("own-absent", "other")),
    Case("OffsetCommit", "Read Group, Read Topic", lambda world, _: {"group_id": "own", "topics": offsets(world)}),
    Case("OffsetFetch", "Describe Group, Describe Topic", lambda world, _: offset_fetch(world, "own", False)),
    Case("OffsetFetch, all topics", "Describe Group, Describe Topic", lambda world, _: offset_fetch(world, "own", True),
         only=range(2, 100)),
    Case("OffsetDelete", "Delete Group, Read Topic", {"group_id": "own-reads-own", "topics": topics(partitions=[{}])}),
    Case("DeleteGroups", "Delete Group", {"groups_names": ["own-reads-own", *NAMES[2:]]}),
]


def share_session(world: World, epoch: int, acknowledgements: list[Message]) -> Message:
    """Kafka fails on unknown topic ids, so there are none."""
    return {"group_id": "own-shares", "member_id": SHARE_MEMBER, "share_session_epoch": epoch, "topics": [
        {"topic_id": world.ids[name], "partitions": [{"acknowledgement_batches": acknowledgements}]} for name in TOPICS]}


def share_acknowledge(world: World, _: int) -> Message:
    assert world.admin.call("ShareFetch", **share_session(world, 0, []))["error_code"] == 0
    return share_session(world, 1, [{"first_offset": 5, "last_offset": 5, "acknowledge_types": [1]}])


def streams_heartbeat(topic: str) -> Message:
    """The group is of another kind, so the member is refused after the check of its rights."""
    return MEMBER | {"group_id": "own-reads-own", "rebalance_timeout_ms": 1, "process_id": "a", "active_tasks": [],
                     "standby_tasks": [], "warmup_tasks": [],
                     "topology": {"subtopologies": [{"subtopology_id": "0", "source_topics": ["own", topic]}]}}


SHARES_AND_STREAMS = [
    *(Case(f"ShareGroupHeartbeat, {topic} topic", "Read Group, Describe Topic", {
        "group_id": "own-shares", "member_id": SHARE_MEMBER, "member_epoch": UNKNOWN, "subscribed_topic_names": ["own", topic]})
      for topic in ("own-absent", "other")),
    *(Case(api, "Describe Group, Describe Topic", {"group_ids": [*groups, *NAMES[1:]], "include_authorized_operations": True})
      for api, groups in (("ShareGroupDescribe", ["own-shares"]), ("StreamsGroupDescribe", ["own-streams-own", "own-streams-other"]))),
    Case("ShareFetch", "Read Group, Read Topic", lambda world, _: share_session(world, 0, [])),
    Case("ShareAcknowledge", "Read Group, Read Topic", share_acknowledge),
    Case("DescribeShareGroupOffsets", "Describe Group, Describe Topic", {"groups": [
        {"group_id": group, "topics": asked} for group, asked in (
            ("own-shares", topics("topic_name", partitions=[0])), ("own-shares-too", None), ("other-absent", None))]}),
    Case("AlterShareGroupOffsets", "Read Group, Read Topic",
         {"group_id": "own-shares", "topics": topics("topic_name", partitions=[{}])}),
    Case("DeleteShareGroupOffsets", "Delete Group, Read Topic", {"group_id": "own-shares-none", "topics": topics("topic_name")}),
    *(Case(api, "ClusterAction Cluster", lambda world, _: {"group_id": "own", "topics": [
        {"topic_id": world.ids["own-absent"], "partitions": [{}]}]})
      for api in ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "DeleteShareGroupState",
                  "ReadShareGroupStateSummary")),
    *(Case(f"StreamsGroupHeartbeat, {topic} topic", "Read Group, Describe Topic", streams_heartbeat(topic))
      for topic in ("own-absent", "other")),
    Case("StreamsGroupTopologyDescriptionUpdate", "Read Group", MEMBER | {"group_id": "own-streams-own", "topology_description": {}}),
]

TRANSACTIONS = [
    Case("ListTransactions", "Describe TransactionalId", {}),
    Case("DescribeTransactions", "Describe TransactionalId, Describe Topic", {"transactional_ids": NAMES}),
    *(Case(f"InitProducerId, with {right}", right, {}) for right in ("IdempotentWrite Cluster", "Write Topic")),
    Case("InitProducerId", "Write TransactionalId", lambda world, _: {
        "transactional_id": world.new_name("own"), "transaction_timeout_ms": 60_000}),
    *(Case(f"AddPartitionsToTxn, {len(named)} topics", "Write TransactionalId, Write Topic", {
        "v3_and_below_transactional_id": "own-absent", "v3_and_below_topics": named}, only=range(4))
      for named in (topics(partitions=[0])[:1], [*topics(partitions=[0]), {"name": "__consumer_offsets", "partitions": [0]}])),
    Case("AddPartitionsToTxn, as a broker", "ClusterAction Cluster", {
        "transactions": [PRODUCER | {"topics": topics(partitions=[0])[:2]}]}, only=range(4, 100)),
    Case("AddOffsetsToTxn", "Write TransactionalId, Read Group", PRODUCER | {"group_id": "own"}),
    Case("EndTxn", "Write TransactionalId", PRODUCER),
    Case("TxnOffsetCommit", "Write TransactionalId, Read Group, Read Topic",
         lambda world, _: PRODUCER | {"group_id": "own", "topics": offsets(world)}),
    *(Case(f"WriteTxnMarkers, with {right}", right, {"markers": [{"topics": topics(partition_indexes=[0])[2:]}]})
      for right in ("Alter Cluster", "ClusterAction Cluster")),
]

ADMINISTRATION = [
    Case("DescribeConfigs", "DescribeConfigs Topic, DescribeConfigs Group, DescribeConfigs Cluster",
         configs(*OF_TOPICS, *OF_GROUPS, *OF_CLUSTER, is_described=True), ON_BOTH),
    *(Case(api, "AlterConfigs Topic, AlterConfigs Group, AlterConfigs Cluster", configs(*OF_TOPICS, *OF_GROUPS, *OF_CLUSTER),
           ON_BOTH) for api in ("AlterConfigs", "IncrementalAlterConfigs")),
    Case("IncrementalAlterConfigs, of loggers", "AlterConfigs Cluster", configs((LOGGER_CONFIG, str(BROKER), "root", "INFO"))),
    Case("IncrementalAlterConfigs, of loggers", "ClusterAction Cluster",
         lambda world, _: configs((LOGGER_CONFIG, str(world.controller), "root", "INFO")), ON_CONTROLLER),
    Case("ListConfigResources", "DescribeConfigs Cluster", {"resource_types": [TOPIC_CONFIG]}),
    Case("DescribeClientQuotas", "DescribeConfigs Cluster", {}),
    Case("AlterClientQuotas", "AlterConfigs Cluster", {"validate_only": True, "entries": [{
        "entity": [{"entity_type": "user", "entity_name": "a"}], "ops": [{"key": "consumer_byte_rate", "value": 5}]}]}, ON_BOTH),
    Case("DescribeUserScramCredentials", "Describe Cluster", {"users": [{"name": "absent"}]}),
    Case("AlterUserScramCredentials", "Alter Cluster", {"deletions": [{"name": "absent", "mechanism": 1}]}, ON_BOTH),
    Case("DescribeAcls", "Describe Cluster", acl_filter(host_filter="127.0.0.1"), ON_BOTH),
    Case("CreateAcls", "Alter Cluster", {"creations": [acl("127.0.0.1", "All Cluster")]}, ON_BOTH),
    Case("DeleteAcls", "Alter Cluster", {"filters": [
        acl_filter(host_filter="absent", pattern_type_filter=LITERAL, permission_type=ALLOW)]}, ON_BOTH),
    Case("CreatePartitions", "Alter Topic", {"topics": topics(count=2, assignments=None), "validate_only": True,
                                             "timeout_ms": 30_000}, ON_BOTH),
    Case("CreateTopics", "Create Topic, DescribeConfigs Topic", NEW_TOPICS, ON_BOTH),
    Case("CreateTopics, with the cluster", "Create Cluster", NEW_TOPICS, ON_BOTH),
    Case("ElectLeaders", "Alter Cluster", {"topic_partitions": topics("topic", partitions=[0])}, ON_BOTH),
    Case("AlterPartitionReassignments", "Alter Cluster", {"topics": topics(partitions=[{"replicas": None}])}, ON_BOTH),
    Case("ListPartitionReassignments", "Describe Cluster", {"topics": None}, ON_BOTH),
    Case("UpdateFeatures", "Alter Cluster", {"feature_updates": [{"feature": "absent", "max_version_level": 1}]}, ON_BOTH),
    Case("DescribeQuorum", "Describe Cluster", {"topics": [{"topic_name": "absent", "partitions": [{}]}]}, ON_BOTH),
    Case("UnregisterBroker", "Alter Cluster", {"broker_id": UNKNOWN}, ON_BOTH),
    Case("UnregisterController", "Alter Cluster", {"controller_id": UNKNOWN}, ON_BOTH),
    Case("AddRaftVoter", "Alter Cluster", VOTER | {"timeout_ms": 30_000}, ON_BOTH),
    Case("RemoveRaftVoter", "Alter Cluster", VOTER, ON_BOTH),
]

OF_NODES = [Case(api, "ClusterAction Cluster", body, ON_CONTROLLER) for api, body in dict[str, Body](
    Fetch={}, FetchSnapshot={}, Vote=OF_OTHER_CLUSTER, BeginQuorumEpoch=OF_OTHER_CLUSTER, EndQuorumEpoch=OF_OTHER_CLUSTER,
    UpdateRaftVoter=VOTER | {"kraft_version_feature": {}}, BrokerRegistration=OF_OTHER_CLUSTER | {"broker_id": UNKNOWN},
    BrokerHeartbeat=UNKNOWN_BROKER, AlterPartition=UNKNOWN_BROKER, AllocateProducerIds=UNKNOWN_BROKER,
    AssignReplicasToDirs=UNKNOWN_BROKER, ControllerRegistration={"controller_id": UNKNOWN}, Envelope=envelope).items()]

# These change the topics, so they come after the cases that list them.
CHANGES = [
    Case("DeleteTopics", "Delete Topic, Describe Topic", lambda world, version: delete_topics(world, version, False), ON_BOTH),
    Case("DeleteTopics, by id", "Delete Topic, Describe Topic", lambda world, version: delete_topics(world, version, True),
         only=range(6, 100)),
    Case("DeleteTopics, with the cluster", "Delete Cluster", lambda world, version: delete_topics(world, version, False),
         only=range(6, 100)),
    *(Case(f"Metadata, creating with {right}", f"Describe Topic, {right}",
           lambda world, _: {"topics": [{"name": world.new_name(prefix)} for prefix in TOPICS]}, only=[1, 13])
      for right in ("Create Topic", "Create Cluster")),
]

TOKENS = [
    *(Case(f"DescribeDelegationToken, with {right}", right, {"owners": None}, WITH_SASL)
      for right in ("Describe DelegationToken", "DescribeTokens User")),
    *(Case(api, "", lambda world, _: {"hmac": world.hmac}, WITH_SASL)
      for api in ("RenewDelegationToken", "ExpireDelegationToken")),
    *(Case(f"CreateDelegationToken, for {owner}", "CreateTokens User",
           {"owner_principal_type": "User", "owner_principal_name": owner, "max_lifetime_ms": -1}, WITH_SASL, [3])
      for owner in (*TOPICS, "user")),
    Case("CreateDelegationToken, without a login", "", {"max_lifetime_ms": -1}, ON_BOTH),
]

CASES = [*PARTITIONS, *GROUPS, *SHARES_AND_STREAMS, *TRANSACTIONS, *ADMINISTRATION, *OF_NODES, *CHANGES, *TOKENS]
# APIs that every client may use.
WITHOUT_RIGHTS = ("ApiVersions", "SaslHandshake", "SaslAuthenticate")
