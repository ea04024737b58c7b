"""Each route of HTTP that changes something, first denied and then allowed."""
import base64
import dataclasses
import json
import re
from collections.abc import Iterable, Iterator

from jvm import INTEROP
from ledger import Event, request, resource
from stage import BROKER, KEY, SPARE, VALUE, WEB_ALLOWED, WEB_DENIED, Site, Stage, produce
from web import Web

REST_ROUTES = f"{INTEROP}/../crates/services/rest/src/routes.rs"
SECRET_SETTING = "consumer.override.ssl.key.password"


@dataclasses.dataclass
class Case:
    """`about` is the only resource of both events. `failure` is the status of a request that cannot succeed here."""
    route: str
    body: object = None
    about: Event | None = None
    failure: int = 0


def sink(stage: Stage) -> dict[str, str]:
    return {"connector.class": "FileStreamSink", "file": f"{stage.cluster.home.parent}/sink", "topics": stage.topic(),
            SECRET_SETTING: stage.ledger.plant(stage.name("connector-91c4e7aa"))}


def avro(*fields: str) -> str:
    return json.dumps({"type": "record", "name": "a", "fields": [{"name": name, "type": "int", "default": 0} for name in fields]})


def console_topics(stage: Stage, web: Web) -> Iterator[Case]:
    yield Case("POST /topics", {"name": "made", "replication_factor": 1}, resource("topic", "made"))
    about = resource("topic", topic := stage.topic())
    yield Case(f"POST /topics/{topic}/records", {"key": {"text": KEY}, "value": {"text": VALUE}}, about)
    yield Case(f"POST /topics/{topic}/import", {"file": base64.b64encode(VALUE.encode()).decode(), "input": "lines"}, about)
    yield Case(f"POST /topics/{topic}/replay", {"to": (other := stage.topic()), "key": KEY})
    yield Case(f"POST /topics/{topic}/delete-records", {"before": 1}, about)
    yield Case(f"POST /topics/{topic}/partitions", {"total": 2}, about)
    yield Case(f"PATCH /configs/topic/{topic}", {"values": {"retention.ms": "7000000"}}, about)
    yield Case(f"POST /configs/topic/{topic}/reset", {"keys": ["retention.ms"]}, about)
    yield Case(f"DELETE /topics/{topic}", None, about)
    yield Case("POST /topic-deletions", {"names": [other]}, resource("topic", other))
    name, _ = stage.transaction(topic := stage.topic())
    # This transaction does not hang.
    yield Case("POST /hanging-transactions/abort", {"topic": topic, "partition": 0, "start_offset": 1}, resource("topic", topic), 409)
    yield Case(f"POST /transactions/{name}/terminate", None, resource("transactional_id", name))


def console_groups(stage: Stage, web: Web, rest: Web) -> Iterator[Case]:
    group = stage.group(topic := stage.topic())
    yield Case(f"POST /groups/{group}/reset", {"to": "latest"})
    yield Case(f"DELETE /groups/{group}/offsets/{topic}")
    yield Case(f"DELETE /groups/{(group := stage.group(topic))}", None, resource("group", group))
    yield Case(f"DELETE /groups/{(group := stage.member(topic))}/members/one", None, resource("group", group))
    about, queue = resource("group", "workers"), f"/queues/{stage.topic()}/workers"
    rest.until(f"PUT {queue}", body={})
    rest.until(f"POST {queue}/send", body={"jobs": [{"value": VALUE}, {"value": VALUE, "delay_ms": 600_000}]})
    job = rest.until(f"POST {queue}/receive", "receipt", {"max_jobs": 1, "lock_ms": 600_000})["jobs"][0]
    rest.until(f"POST {queue}/reject", body={"receipts": [job["receipt"]]})
    rest.until(f"POST {queue}/receive", "receipt", {"max_jobs": 1, "lock_ms": 600_000})
    for action in ("unlock", "run-now", "cancel"):
        yield Case(f"POST /groups/workers/{action}", {"all": True}, about)
    yield Case("POST /groups/workers/redrive", {}, about)


def console_cluster(stage: Stage, web: Web) -> Iterator[Case]:
    acls = {"acls": {"principals": ["User:bob"], "operations": ["read"], "resources": [{"type": "topic", "name": "t"}]}}
    yield Case("POST /acls", acls)
    web.until("GET /acls", "User:bob")
    yield Case("DELETE /acls", acls)
    about, secret = resource("user", "bob"), {"password": stage.ledger.plant("password-of-bob-3e91"), "mechanisms": ["SCRAM-SHA-256"]}
    yield Case("POST /users", {"name": "bob", **secret}, about)
    web.until("GET /users", "bob")
    yield Case("PUT /users/bob/password", secret, about)
    yield Case("DELETE /users/bob", None, about)
    yield Case("PATCH /quotas", {"entity": {"user": "bob"}, "set": {"producer_byte_rate": 5000}})
    yield Case("POST /elections", {"topic": (topic := stage.misled_topic())}, resource("topic", topic))
    about = resource("topic", topic := stage.topic())
    # A follower fetches one batch at a time, so the throttle keeps this move from ending.
    for _ in range(50):
        stage.admin.ok("Produce", **produce(topic))
    yield Case("POST /reassignments", {"topics": [topic], "replicas": [BROKER, SPARE], "throttle": 1}, about)
    yield Case("PUT /reassignments/throttle", {"bytes_per_second": 2})
    yield Case("POST /reassignments/cancel", {"topic": topic}, about)
    yield Case("DELETE /reassignments/throttle")
    yield Case("POST /balance/control", {"action": "pause"})
    yield Case("POST /balance", {})
    yield Case("POST /balance/decommission", {"brokers": [BROKER], "log_dir": f"{stage.cluster.data(BROKER)}-other"})
    yield Case("POST /balance/recommission", {"broker": BROKER, "log_dir": f"{stage.cluster.data(BROKER)}-other"})


def console_links(source: Stage, web: Web) -> Iterator[Case]:
    about, topics = resource("link", "copy"), [source.topic("linked"), source.topic("linked")]
    options = {"from": [source.cluster.bootstrap], "client": source.link_properties(), "topics": topics,
               "no_schemas": True}
    yield Case("POST /links", {"name": "copy", "options": options}, about)
    for topic in topics:
        web.until("GET /linked-topics", topic)
    yield Case("PATCH /links/copy", {"options": {"rate": 10_000_000}}, about)
    yield Case("POST /links/copy/pause", None, about)
    yield Case("POST /links/copy/resume", None, about)
    yield Case("POST /links/copy/resync", {"topics": topics[1:]})
    yield Case("POST /links/copy/promote", {"topics": topics[:1], "quiet_ms": 0})
    yield Case("POST /links/copy/failover", {}, about)
    yield Case("DELETE /links/copy", None, about)


def console_services(stage: Stage, web: Web) -> Iterator[Case]:
    about = resource("subject", "shown")
    yield Case("PUT /registry/compatibility", {"level": "full"})
    yield Case("POST /schemas/shown/versions", {"text": avro("a")}, about)
    web.until("POST /schemas/shown/versions", body={"text": avro("a", "b")})
    yield Case("PUT /schemas/shown/compatibility", {"level": "none"}, about)
    yield Case("DELETE /schemas/shown/versions/1", {}, about)
    yield Case("DELETE /schemas/shown", {}, about)
    about = resource("connector", "shown")
    yield Case("POST /connectors", {"name": "shown", "config": sink(stage)}, about)
    yield Case("PUT /connectors/shown/config", {"set": {SECRET_SETTING: stage.ledger.plant("connector-0b5f3d68")}}, about)
    for action in ("pause", "resume", "restart", "stop"):
        yield Case(f"POST /connectors/shown/{action}", {"all": True} if action == "restart" else None, about)
    yield Case("DELETE /connectors/shown", None, about)


def of_rest(stage: Stage) -> Iterator[Case]:
    queue = f"/queues/{stage.topic()}/jobs"
    yield from (Case(f"PUT {queue}", {}), Case(f"POST {queue}/pause"), Case(f"POST {queue}/resume"))


def of_registry(web: Web) -> Iterator[Case]:
    web.until("POST /subjects/s/versions", body={"schema": avro("a")})
    about = resource("subject", "s")
    yield Case("POST /subjects/s/versions", {"schema": avro("a", "b")}, about)
    for kind, body in (("config", {"compatibility": "NONE"}), ("mode", {"mode": "READONLY"})):
        for path, named in ((f"/{kind}/s", about), (f"/{kind}", None)):
            yield from (Case(f"PUT {path}", body, named), Case(f"DELETE {path}", None, named))
    yield Case("DELETE /subjects/s/versions/1", None, about)
    yield Case("DELETE /subjects/s", None, about)
    yield Case("DELETE /subjects/s?permanent=true", None, resource("subject", "s", is_permanent=True))
    web.until("POST /subjects/:.other:s/versions", body={"schema": avro("a")})
    for query in ("", "?permanent=true"):
        web.until(f"DELETE /subjects/:.other:s{query}")
    yield Case("DELETE /contexts/.other")


def of_connect(stage: Stage, web: Web) -> Iterator[Case]:
    config, about = sink(stage), resource("connector", "c")
    configured = resource("connector", "c", settings={"topics": config["topics"], SECRET_SETTING: "[hidden]"})
    yield Case("POST /connectors", {"name": "c", "config": config}, configured)
    yield Case("PUT /connectors/c/config", config, configured)
    yield Case("PATCH /connectors/c/config", config, configured)
    web.until("GET /connectors/c/tasks/0/status", "RUNNING")
    for route in ("POST tasks/0/restart", "POST restart", "PUT pause", "PUT resume", "PUT topics/reset", "PUT stop"):
        yield Case(route.replace(" ", " /connectors/c/"), None, about)
    web.until("GET /connectors/c/status", '"tasks": []')
    offset = {"partition": {"kafka_topic": config["topics"], "kafka_partition": 0}, "offset": {"kafka_offset": 1}}
    yield Case("PATCH /connectors/c/offsets", {"offsets": [offset]}, about)
    yield Case("DELETE /connectors/c/offsets", None, about)
    yield Case("POST /connectors/c/actions/verify", {}, about)
    yield Case("DELETE /connectors/c", None, about)
    yield Case("PUT /admin/loggers/root", {"level": "INFO"}, resource("loggers", "root", level="INFO"))


def run(stage: Stage, web: Web, cases: Iterable[Case]) -> Iterator[str]:
    """Sends the cases, and returns their routes."""
    for case in cases:
        method, path = case.route.partition("?")[0].split()
        for user in (WEB_DENIED, WEB_ALLOWED):
            status, answer = web.call(case.route, case.body, user, address := stage.ledger.address())
            label = f"{case.route} of {web.service} by {user}"
            is_right = status == 403 if user == WEB_DENIED else status == case.failure or not case.failure and status < 300
            stage.ledger.check(is_right, f"{label}: {status} {answer}")
            stage.ledger.expect(label, address, request(
                "change", user, web.service, f"{method} {web.path(path)}", "OK" if status < 300 else str(status), status == 403,
                [case.about] if case.about else None))
        yield f"{method} {path}"


def changes(site: Site) -> None:
    stage = site.apart
    console, rest, registry, connect = (Web(name, site.ports[name]) for name in ("console", "rest", "registry", "connect"))
    for web in (registry, Web("registry", site.ports["separate registry"])):
        list(run(stage, web, of_registry(web)))
    list(run(stage, connect, of_connect(stage, connect)))
    described = [f"{method.upper()} {path}" for path, item in console.until("GET /openapi.json")["paths"].items()
                 for method in item if method != "get" and path != "/session"]
    with open(REST_ROUTES) as file:
        listed = [f"{method.upper()} {path}" for method, path in re.findall(r'\((\w+),\s*"(.+?)",\s*Change,', file.read())]
    for web, wanted, groups in ((rest, listed, [of_rest(stage)]), (console, described, [
            console_topics(stage, console), console_groups(stage, console, rest), console_services(stage, console),
            console_links(site.combined, console), console_cluster(stage, console)])):
        tried = [route for cases in groups for route in run(stage, web, cases)]
        missing = [route for route in wanted if not any(re.fullmatch(re.sub(r"{\w+}", "[^/]+", route), it) for it in tried)]
        stage.ledger.check(wanted and not missing, f"these routes of {web.service} lack a case: {missing}")
