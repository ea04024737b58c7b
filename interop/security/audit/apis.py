"""Each API that changes something, first denied and then allowed, on each way to its handler."""
import dataclasses
import hashlib
import re
import time
import uuid
from collections.abc import Iterable, Iterator

from jvm import INTEROP
from ledger import Event, request, resource
from protocol import errors
from schemas import APIS, snake_case
from secured import ADMIN
from stage import ALLOWED, BROKER, CONTROLLER, DENIED, DESCRIBE, SPARE, TOPIC, Site, Stage, acl, acl_filter
from wire import CLIENT_ID, Message, text_of

TABLE = f"{INTEROP}/../crates/broker/node/src/api/table.rs"
DENIALS = {29: "TOPIC_AUTHORIZATION_FAILED", 30: "GROUP_AUTHORIZATION_FAILED", 31: "CLUSTER_AUTHORIZATION_FAILED",
           53: "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", 63: "DELEGATION_TOKEN_OWNER_MISMATCH",
           65: "DELEGATION_TOKEN_AUTHORIZATION_FAILED"}
HIDDEN, WAIT = "[hidden]", {"timeout_ms": 30_000}
# The types of resources with settings.
OF_TOPIC, OF_BROKER, OF_LOGGERS = 2, 4, 8
RUN_NOW = 6
LINK_ACTIONS = {1: "create", 2: "set", 3: "pause", 4: "resume", 6: "failover", 8: "delete"}


@dataclasses.dataclass
class Case:
    """The generators below continue after both requests, when `answer` is the response to the allowed one. They may then
    add to `resources` what only its event has."""
    api: str
    body: Message
    resources: list[Event]
    answer: Message = dataclasses.field(default_factory=dict)


def settings(kind: int, name: object, values: Message) -> Message:
    return {"resources": [{"resource_type": kind, "resource_name": str(name),
                           "configs": [{"name": key, "value": value} for key, value in values.items()]}]}


def of_topics(stage: Stage) -> Iterator[Case]:
    name, values = stage.name("new"), {"retention.ms": "7000000"}
    new = {"name": name, "num_partitions": 2, "replication_factor": 1, "configs": [{"name": "retention.ms", "value": "7000000"}]}
    yield Case("CreateTopics", {"topics": [new], **WAIT},
               [resource("topic", name, partitions=2, replication_factor=1, settings=values)])
    topic = stage.topic()
    yield Case("CreatePartitions", {"topics": [{"name": topic, "count": 3, "assignments": None}], **WAIT},
               [resource("topic", topic, partitions=3)])
    yield Case("AlterConfigs", settings(OF_TOPIC, topic, values), [resource("topic", topic, settings=values, removes_others=True)])
    yield Case("IncrementalAlterConfigs", settings(OF_TOPIC, topic, values := {"segment.ms": "8000000"}),
               [resource("topic", topic, settings=values)])
    yield Case("AlterPartitionReassignments", {"topics": [{"name": topic, "partitions": [{"replicas": [BROKER]}]}], **WAIT},
               [resource("topic", topic, partition=0, action="move", replicas=[BROKER])])
    yield Case("DeleteTopics", {"topics": [{"name": topic}], **WAIT}, [resource("topic", topic) | {"uid": text_of(stage.ids[topic])}])
    yield Case("DeleteTopics", {"topics": [{"topic_id": stage.ids[topic := stage.topic()]}], **WAIT}, [resource("topic", topic)])


def of_rights(stage: Stage) -> Iterator[Case]:
    # Users' text must stay text.
    user = stage.name('a"\\\n\u2028\x1b{"time":1}')
    rule = {"principal": f"User:{user}", "host": "*", "operation": "DESCRIBE", "permission": "ALLOW", "resource_type": "TOPIC"}
    yield Case("CreateAcls", {"creations": [acl(user, TOPIC, "t", DESCRIBE)]}, [resource("acl", "t", **rule)])
    yield (case := Case("DeleteAcls", {"filters": [acl_filter(principal_filter=f"User:{user}")]},
                        [resource("acl_filter", "<any>", principal=f"User:{user}")]))
    case.resources.append(resource("acl", "t", **rule))
    user = stage.name("user")
    salt, salted = (stage.ledger.plant(hashlib.sha256(text).digest()) for text in (b"salt", b"salted"))
    yield Case("AlterUserScramCredentials",
               {"upsertions": [{"name": user, "mechanism": 1, "iterations": 4096, "salt": salt, "salted_password": salted}]},
               [resource("user", user, action="set_password", mechanism="SCRAM-SHA-256", iterations=4096)])
    quota = {"entity": [{"entity_type": "user", "entity_name": user}], "ops": [{"key": "producer_byte_rate", "value": 5000}]}
    yield Case("AlterClientQuotas", {"entries": [quota]}, [resource("quota", f"user={user}", settings={"producer_byte_rate": 5000})])
    owner = {"owner_principal_type": "User", "owner_principal_name": ALLOWED, "max_lifetime_ms": -1}
    yield (case := Case("CreateDelegationToken", owner, [{"type": "token", "data": {"principal": f"User:{ALLOWED}"}}]))
    hmac, token = stage.ledger.plant(case.answer["hmac"]), case.answer["token_id"]
    case.resources = [resource("token", token, principal=f"User:{ALLOWED}", expiry_ms=case.answer["expiry_timestamp_ms"])]
    stage.admin.until("DescribeDelegationToken", None, lambda it: token in str(it), owners=None)
    for api, period in (("RenewDelegationToken", {"renew_period_ms": 600_000}),
                        ("ExpireDelegationToken", {"expiry_time_period_ms": -1})):
        yield (case := Case(api, {"hmac": hmac, **period}, [resource("token", token)]))
        case.resources = [resource("token", token, expiry_ms=case.answer["expiry_timestamp_ms"])]


def of_cluster(stage: Stage) -> Iterator[Case]:
    name, secret = "listener.name.other.ssl.keystore.password", stage.ledger.plant(stage.name("keystore-4e7d20b1"))
    yield Case("IncrementalAlterConfigs", settings(OF_BROKER, BROKER, {name: secret}),
               [resource("node", BROKER, settings={name: HIDDEN})])
    for level, kind in ((0, 2), (1, 1)):
        update = {"feature": "streams.version", "max_version_level": level, "upgrade_type": kind}
        yield Case("UpdateFeatures", {"feature_updates": [update]}, [resource("feature", "streams.version", level=level)])
    # These nodes never run. A broker stays fenced without heartbeats.
    controller = next(iter(stage.cluster.controllers))
    with stage.client(ADMIN, port=stage.cluster.ports[controller]["CONTROLLER"]) as admin:
        features = [{"name": it["name"], "min_supported_version": it["min_version"], "max_supported_version": it["max_version"]}
                    for it in admin.ok("ApiVersions", 4, client_software_name="a", client_software_version="1")["supported_features"]]
        node: Message = {"incarnation_id": uuid.uuid4(), "features": features,
                         "listeners": [{"name": "CONTROLLER", "host": "127.0.0.1", "port": stage.port}]}
        admin.ok("BrokerRegistration", broker_id=98, cluster_id=stage.cluster.nodes[BROKER].cluster_id,
                 log_dirs=[uuid.uuid4()], **node)
        admin.ok("ControllerRegistration", controller_id=99, **node)
    yield Case("UnregisterBroker", {"broker_id": 98}, [resource("node", 98)])
    yield Case("UnregisterController", {"controller_id": 99}, [resource("node", 99)])


def of_links(stage: Stage, source: Stage) -> Iterator[Case]:
    link, client = {"name": stage.name("link"), "tag": 1 << 21 | next(stage.numbers)}, source.link_properties()
    node = source.cluster.nodes[BROKER]
    definition = link | {"source_cluster_id": node.cluster_id, "bootstrap_servers": [node.bootstrap], "topics": ["absent"],
                         "client": [{"name": name, "value": value} for name, value in client.items()]}
    shown = {"bootstrap_servers": [node.bootstrap], "topics": ["absent"], "client_settings": list(client)}
    for code, action in LINK_ACTIONS.items():
        command = {"action": code, "link": link, "time_ms": int(time.time() * 1000), "definition": definition, "ends_link": code == 6}
        yield Case("AlterPartitionReassignments", {"klamm_link": command, **WAIT},
                   [resource("link", link["name"], action=action, **(shown if code <= 2 else {}))])


def with_spare_node(stage: Stage) -> Iterator[Case]:
    topic = stage.misled_topic()
    yield Case("ElectLeaders", {"topic_partitions": [{"topic": topic, "partitions": [0]}]},
               [resource("topic", topic, partition=0, election="preferred")])

    def caught_up(answer: Message) -> list[Message]:
        quorum = answer["topics"][0]["partitions"][0]
        return [it for it in quorum["observers"] if it["replica_id"] == SPARE and it["log_end_offset"] >= quorum["high_watermark"]]

    quorum = stage.admin.until("DescribeQuorum", None, caught_up, topics=[{"topic_name": "__cluster_metadata", "partitions": [{}]}])
    directory, port = caught_up(quorum)[0]["replica_directory_id"], stage.cluster.ports[SPARE]["CONTROLLER"]
    voter = {"cluster_id": stage.cluster.nodes[SPARE].cluster_id, "voter_id": SPARE, "voter_directory_id": directory}
    yield Case("AddRaftVoter", voter | {"listeners": [{"name": "CONTROLLER", "host": "127.0.0.1", "port": port}], **WAIT},
               [resource("node", SPARE, directory_id=text_of(directory), listeners=[f"CONTROLLER://127.0.0.1:{port}"])])
    yield Case("RemoveRaftVoter", voter, [resource("node", SPARE, directory_id=text_of(directory))])


def of_broker(stage: Stage) -> Iterator[Case]:
    topic, group = stage.topic(), stage.name("group")
    offsets = [{"topic_id": stage.ids[topic], "partitions": [{"committed_offset": 1}]}]
    yield Case("OffsetCommit", {"group_id": group, "topics": offsets},
               [resource("topic", topic, partition=0, group=group, offset=1)])
    yield Case("OffsetDelete", {"group_id": group, "topics": [{"name": topic, "partitions": [{}]}]},
               [resource("topic", topic, partition=0, group=group)])
    yield Case("DeleteGroups", {"groups_names": [group := stage.group(topic)]}, [resource("group", group)])
    yield Case("LeaveGroup", {"group_id": (group := stage.member(topic)), "members": [{"group_instance_id": "one"}]},
               [resource("group", group, member="one")])
    queue = stage.queue(topic)
    action: Message = {"group_id": queue, "member_id": "operator", "share_session_epoch": -1,
                       "topics": [{"topic_id": stage.ids[topic], "partitions": [{"klamm_actions": [{"kind": RUN_NOW}]}]}]}
    stage.admin.until("ShareAcknowledge", None, lambda it: it["responses"][0]["partitions"][0]["klamm_outcomes"] == [0], **action)
    yield Case("ShareAcknowledge", action, [resource("topic", topic, partition=0, group=queue, offset=0, action="run_now")])
    yield Case("AlterShareGroupOffsets", {"group_id": queue, "topics": [{"topic_name": topic, "partitions": [{"start_offset": 1}]}]},
               [resource("topic", topic, partition=0, group=queue, offset=1)])
    yield Case("DeleteShareGroupOffsets", {"group_id": queue, "topics": [{"topic_name": topic}]},
               [resource("topic", topic, group=queue)])
    group, (transaction, producer) = stage.group(topic), stage.transaction(topic)
    yield Case("TxnOffsetCommit", {"transactional_id": transaction, "producer_id": producer, "group_id": group, "topics": offsets},
               [resource("topic", topic, partition=0, group=group, offset=1)])
    marker = {"producer_id": producer, "topics": [{"name": topic, "partition_indexes": [0]}]}
    yield Case("WriteTxnMarkers", {"markers": [marker]},
               [resource("topic", topic, partition=0, producer_id=producer, marker="abort")])
    yield (case := Case("DeleteRecords", {"topics": [{"name": topic, "partitions": [{"offset": 1}]}], **WAIT},
                        [resource("topic", topic, partition=0, offset=1)]))
    case.resources = [resource("topic", topic, partition=0, offset=1, start_offset=1)]
    data = stage.cluster.data(BROKER)
    target = f"{data}-other" if (data / f"{topic}-0").exists() else str(data)
    yield Case("AlterReplicaLogDirs", {"dirs": [{"path": target, "topics": [{"name": topic, "partitions": [0]}]}]},
               [resource("topic", topic, partition=0, log_dir=target)])
    (stray := data / f"gone-0.{uuid.uuid4().hex}-stray").mkdir()
    yield Case("AlterReplicaLogDirs", {"klamm_stray": {"action": 1, "log_dir": str(data), "name": stray.name}},
               [resource("stray", stray.name, action="delete", log_dir=str(data))])
    yield Case("IncrementalAlterConfigs", settings(OF_LOGGERS, BROKER, levels := {"kafka.authorizer.logger": "INFO"}),
               [resource("loggers", BROKER, settings=levels)])


def run(stage: Stage, way: str, port: int, node: int, service: str, cases: Iterable[Case]) -> Iterator[str]:
    """Sends the cases to `port`, and returns their APIs. `node` must record those that are allowed."""
    ledger, done = stage.ledger, []
    for case in cases:
        for user in (DENIED, ALLOWED):
            with stage.client(user, address := ledger.address(), port) as client:
                case.answer = client.call(case.api, **case.body)
            code, label = next(errors(case.answer), 0), f"{case.api} by {user}, {way}"
            ledger.check(code in DENIALS if user == DENIED else code == 0, f"{label}: {case.answer}")
            done.append((label, address, user, DENIALS.get(code, "OK"), case, list(case.resources)))
        yield case.api
    for label, address, user, result, case, asked in done:
        event = request("change", user, service, case.api, result, user == DENIED, asked if user == DENIED else case.resources)
        event["actor"]["app_name"] = CLIENT_ID
        if user == ALLOWED:
            event["metadata"]["log_name"] = f"node-{node}"
        else:
            # A broker denies some requests before it forwards them.
            del event["api"]["service"]
        ledger.expect(label, address, event)


def create_automatically(stage: Stage, service: str) -> None:
    for user in (DENIED, ALLOWED):
        name = stage.name("automatic")
        with stage.client(user, address := stage.ledger.address()) as client:
            client.call("Metadata", topics=[{"name": name}], allow_auto_topic_creation=True)
        if user == ALLOWED:
            stage.admin.until("Metadata", topics=[{"name": name}], allow_auto_topic_creation=False)
        stage.ledger.expect(f"automatic creation by {user}", address, request(
            "change", user, service, "CreateTopics", resources=[resource("topic", name)]) if user == ALLOWED else request(
            "denial", user, "broker", "Metadata", DENIALS[29], True, [resource("topic", name)]))


def changing_apis() -> set[str]:
    """The rows of the table with `Change`."""
    with open(TABLE) as file:
        text = file.read().partition("pub static TABLE")[2].partition("];")[0]
    rows = re.findall(r"(\w+)(?:::API)?,\s*Change\(", text)
    assert len(rows) == text.count("Change(") > 0, "the table has another form"
    names = {snake_case(name): name for name in APIS}
    return {names.get(row.lower(), row) for row in rows}


def changes(site: Site) -> None:
    apart, combined = site.apart, site.combined
    tried = set(run(apart, "at the broker", apart.port, BROKER, "broker", of_broker(apart)))
    for way, stage, port, node, service in (
            ("forwarded", apart, apart.port, CONTROLLER, "controller"),
            ("at the controller", apart, apart.cluster.ports[CONTROLLER]["CONTROLLER"], CONTROLLER, "controller"),
            ("at a combined node", combined, combined.port, BROKER, "broker")):
        more = [with_spare_node(stage), of_links(stage, combined)] if stage is apart else [of_links(stage, apart)]
        for cases in (of_topics(stage), of_rights(stage), of_cluster(stage), *more):
            tried.update(run(stage, way, port, node, service, cases))
    create_automatically(apart, "controller")
    create_automatically(combined, "broker")
    apart.ledger.check(tried == changing_apis(), f"these APIs lack a case, or a row with Change: {tried ^ changing_apis()}")
