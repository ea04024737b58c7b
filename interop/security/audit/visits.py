"""Logins, denied questions, and the use of topics."""
import contextlib
import dataclasses

from certificates import Authority
from ledger import Event, request, resource
from protocol import Client, Refused
from secured import Login, password
from stage import ALLOWED, BROKER, CONTROLLER, DENIED, KEY, VALUE, WEB_ALLOWED, WEB_DENIED, Site, Stage, produce
from web import Web
from wire import Closed, Message

WRONG = "wrong-password-6a0e52"
# The activities of OCSF.
READ, WRITE = 2, 3


def login(service: str, user: str, mechanism: str, is_accepted: bool) -> Event:
    """Only a proved name has a `uid`."""
    return {"metadata": {"event_code": "login"}, "service": {"name": service}, "auth_protocol": mechanism,
            "user": {"name": user, "uid": f"User:{user}" if is_accepted else None}, "status": "Success" if is_accepted else "Failure"}


def log_in_twice(stage: Stage, port: int, given: Login, event: Event) -> None:
    """A success is written once, and a failure each time."""
    address, accepted = stage.ledger.address(), 0
    for _ in range(2):
        with contextlib.suppress(Refused, Closed, OSError), Client(port, address, given) as client:
            client.call("ApiVersions", 0)
            accepted += 1
    stage.ledger.check(accepted == (2 if event["status"] == "Success" else 0), f"{accepted} logins for {event}")
    stage.ledger.expect("two logins", address, *[event] * (1 if accepted else 2))


def logins(site: Site) -> None:
    stage, security = site.apart, site.apart.security
    stage.ledger.plant(WRONG)
    for service, port in (("broker", stage.port), ("controller", stage.cluster.ports[CONTROLLER]["CONTROLLER"])):
        for mechanism in security.MECHANISMS:
            right = security.login(ALLOWED, mechanism)
            log_in_twice(stage, port, right, login(service, ALLOWED, mechanism, True))
            log_in_twice(stage, port, dataclasses.replace(right, password=WRONG), login(service, ALLOWED, mechanism, False))
    foreign = Authority(security.folder, "foreign").issue("stranger")
    for identity, name in ((security.authority.issue("dave"), "CN=dave"), (foreign, ""), (None, "")):
        log_in_twice(stage, stage.cluster.ports[BROKER]["SSL"], Login(security.authority.certificate, identity=identity),
                     login("broker", name, "TLS", bool(name)))
    for name, path in (("console", "/topics"), ("rest", "/topics"), ("registry", "/subjects"), ("separate registry", "/subjects"),
                       ("connect", "/connectors")):
        web = Web(name.split()[-1], site.ports[name])
        for user, secret, status in ((WEB_ALLOWED, "", 200), (WEB_ALLOWED, WRONG, 401), ("", "", 401)):
            address, times = stage.ledger.address(), 2 if user else 1
            statuses = [web.call(f"GET {path}", None, user, address, secret)[0] for _ in range(times)]
            stage.ledger.check(set(statuses) == {status}, f"logins to {name}: {statuses}")
            event = (login(web.service, user, "Basic", not secret) if user
                     else request("denial", "ANONYMOUS", web.service, f"GET {web.path(path)}", "401", True))
            stage.ledger.expect(f"logins to {name}", address, *[event] * (2 if secret else 1))
    for secret in (password(WEB_ALLOWED), WRONG):
        body = {"user": WEB_ALLOWED, "password": secret}
        Web("console", site.ports["console"]).call("POST /session", body, "", address := stage.ledger.address())
        stage.ledger.expect("a session of the console", address, login("console", WEB_ALLOWED, "Basic", secret != WRONG))


def with_kafkas_protocol(stage: Stage, topic: str, is_audited: bool) -> None:
    partition = {"topic_id": stage.ids[topic], "partitions": [{"partition_max_bytes": 10_000}]}
    share = {"group_id": stage.queue(topic), "member_id": "bWVtYmVyLW9mLXNoYXJlcw", "max_records": 1, "batch_size": 1,
             "topics": [{"topic_id": stage.ids[topic], "partitions": [{}]}]}
    requests: list[tuple[str, Message, int]] = [("Produce", produce(topic), WRITE), ("Fetch", {"topics": [partition]}, READ),
                                                ("ShareFetch", share, READ)]
    for api, body, activity in requests:
        address = stage.ledger.address()
        for _ in range(2):
            with stage.client(ALLOWED, address) as client:
                client.until(api, **body)
                client.until(api, **body)
        event = request("access", ALLOWED, "broker", api, resources=[resource("topic", topic)]) | {"activity_id": activity}
        stage.ledger.expect(f"{api} of {topic}", address, *[event] * is_audited)
        with stage.client(DENIED, address := stage.ledger.address()) as client:
            client.call(api, **body)
        code = f"{'GROUP' if api == 'ShareFetch' else 'TOPIC'}_AUTHORIZATION_FAILED"
        stage.ledger.expect(f"denied {api} of {topic}", address, request("denial", DENIED, "broker", api, code, True))


def with_http(site: Site, topic: str, is_audited: bool) -> None:
    stage, rest, console = site.apart, Web("rest", site.ports["rest"]), Web("console", site.ports["console"])
    queue, record = f"/queues/{topic}/{stage.name('queue')}", {"key": KEY, "value": VALUE}
    rest.until(f"PUT {queue}", body={})
    cluster = stage.cluster.nodes[BROKER].cluster_id
    for web, route, body, activity in (
            (rest, f"POST /topics/{topic}", {"records": [record]}, WRITE),
            (rest, f"POST /v3/clusters/{cluster}/topics/{topic}/records", {"value": {"type": "STRING", "data": VALUE}}, WRITE),
            (rest, f"POST {queue}/send", {"jobs": [record]}, WRITE), (rest, f"POST {queue}/receive", {"wait_ms": 0}, READ),
            (console, f"GET /topics/{topic}/records?key={KEY}", None, READ),
            (console, f"GET /topics/{topic}/records/0/0", None, READ),
            (console, f"GET /topics/{topic}/records/0/0/value", None, READ)):
        fields = {"Content-Type": "application/vnd.kafka.json.v2+json"} if route.startswith("POST /topics") else {}
        method, path = route.partition("?")[0].split()
        operation, address = f"{method} {web.path(path)}", stage.ledger.address()
        answers = [web.call(route, body, WEB_ALLOWED, address, fields=fields) for _ in range(2)]
        stage.ledger.check(all(status == 200 for status, _ in answers), f"{route}: {answers}")
        event = request("access", WEB_ALLOWED, web.service, operation) | {"activity_id": activity}
        stage.ledger.expect(f"{route} of {web.service}", address, *[event] * is_audited)
        web.call(route, body, WEB_DENIED, address := stage.ledger.address(), fields=fields)
        stage.ledger.expect(f"denied {route} of {web.service}", address,
                            request("denial", WEB_DENIED, web.service, operation, "403", True))


def uses(site: Site) -> None:
    for prefix in ("cards", "other"):
        with_kafkas_protocol(site.apart, site.apart.topic(prefix), prefix == "cards")
        with_http(site, site.apart.topic(prefix), prefix == "cards")
