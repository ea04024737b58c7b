"""Sequences of requests to Connect's REST API. They depend only on the seed."""
import dataclasses
import json
import pathlib
import random
import urllib.parse
from collections.abc import Callable, Iterator
from typing import Any

SOURCE = "org.apache.kafka.connect.file.FileStreamSourceConnector"
SINK = "org.apache.kafka.connect.file.FileStreamSinkConnector"
TRANSFORMS = "org.apache.kafka.connect.transforms"
# Both exist and stay empty, and the sources' file does not exist. So only requests change offsets.
TOPICS = ("empty", "other")
# Number of sequences after which all connectors are deleted, and others get their turn.
ROUND = 40

NAMES = ["plain", "a b", "ünï-日本語", "😀", "a/b", "/a", "100%", "%41", "a%2Fb", "a+b", "a;b=c", "a?b#c", "a&b", "a\\b",
         "a\"b'", "{a}", "${a}", "a:b,c", "a-0", "a.b", "[a]", "<a>", "A" * 200, "tasks", "a\tb", " padded ", "7"]
VALUES: list[Any] = [None, "", " ", "x", "0", "-1", " 2 ", "2", "+2", "1.0", "1e1", "99999999999", "true", "TRUE", 2, 0, 1.5,
                     True, [], ["x"], {}, {"a": "b"}, "ü\n\"", "a,b", "all", "ALL"]
SETTINGS = ["tasks.max", "batch.size", "errors.tolerance", "errors.log.enable", "errors.retry.timeout", "config.action.reload",
            "tasks.max.enforce", "unknown.setting", "", "name", "connector.class", "key.converter", "header.converter",
            "transforms", "predicates", "transaction.boundary", "errors.deadletterqueue.topic.replication.factor"]
ADDITIONS: list[dict[str, Any]] = [
    {"tasks.max": "2"}, {"tasks.max": 3}, {"errors.tolerance": "all"}, {"note": "ü \" \\ \u0000 😀"},
    {"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": False},
    {"transforms": "a", "transforms.a.type": f"{TRANSFORMS}.HoistField$Value", "transforms.a.field": "f"},
    {"transforms": "a", "transforms.a.type": f"{TRANSFORMS}.HoistField$Value"},
    {"transforms": "a", "transforms.a.type": f"{TRANSFORMS}.Filter", "transforms.a.predicate": "p", "predicates": "p",
     "predicates.p.type": f"{TRANSFORMS}.predicates.RecordIsTombstone"},
    {"topics.regex": "emp.*"}, {"errors.deadletterqueue.topic.name": "empty"}, {"exactly.once.support": "required"},
    {"consumer.override.max.poll.records": "5"}, {"producer.override.linger.ms": "soon"}]
# Bodies that are not the object that a resource expects.
BODIES = ["", "null", "[]", "{}", "7", '"text"', "{", '{"a": }', "{'a': 'b'}", '{"a": "b",}', '[{"a": "b"}]']
FLAGS = ["true", "false", "TRUE", "1", "yes", ""]
TASKS = ["0", "0", "0", "1", "2", "7", "-1", "+0", "00", "x", "2147483648", "1.0"]
METHODS = ["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]
RESOURCES = ["", "/config", "/status", "/tasks", "/topics", "/offsets", "/pause", "/resume", "/stop", "/restart", "/topics/reset",
             "/tasks/0", "/tasks/0/status", "/tasks/0/restart", "/tasks-config", "/fence", "/other"]
CLASSES = [SOURCE, SINK, "FileStreamSource", "FileStreamSinkConnector", "filestreamsource", "Missing", "JsonConverter",
           f"{TRANSFORMS}.HoistField$Value", f"{TRANSFORMS}.predicates.HasHeaderKey"]


@dataclasses.dataclass(frozen=True)
class Request:
    method: str
    target: str
    body: str | None = None
    content_type: str | None = "application/json"

    @property
    def path(self) -> str:
        return self.target.partition("?")[0].rstrip("/")

    def __str__(self) -> str:
        return f"{self.method} {self.target} {self.body or ''} ({self.content_type})"


# Requests about a connector with this name and class.
Sequence = Callable[[str, str], Iterator[Request]]


def path_of(name: str) -> str:
    return f"/connectors/{urllib.parse.quote(name, safe='')}"


class Generator:
    """`spelling` replaces characters in the names of connectors."""

    def __init__(self, seed: int, home: pathlib.Path, spelling: dict[int, int]) -> None:
        self.chance, self.home, self.names = random.Random(seed), home, [name.translate(spelling) for name in NAMES]

    def requests(self) -> Iterator[Request]:
        """Without end. A round has four names, of which two are mostly sources and two sinks."""
        kinds: list[Sequence] = [
            self.create, self.put, self.patch, self.show, self.state, self.restart, self.offsets, self.delete,
            self.listing, self.plugins, self.loggers, self.any_route]
        while True:
            names = self.chance.sample(self.names, 4)
            for name, kind in zip(names[:3], (SOURCE, SINK) * 2, strict=False):
                yield Request("POST", "/connectors", json.dumps({"name": name, "config": self.valid(kind)}))
            for sequence in self.chance.choices(kinds, [4, 3, 3, 5, 3, 3, 3, 1, 1, 4, 1, 5], k=ROUND):
                index = self.chance.randrange(4)
                yield from sequence(names[index], (SOURCE, SINK)[(index + self.rarely(20)) % 2])
            yield from (Request("DELETE", path_of(name.strip())) for name in names)
            yield from (Request("DELETE", path_of(name)) for name in names if name != name.strip())

    def rarely(self, one_in: int = 8) -> bool:
        return self.chance.randrange(one_in) == 0

    def request(self, method: str, target: str, body: Any) -> Request:
        text = self.chance.choice(BODIES) if self.rarely(12) else json.dumps(body, ensure_ascii=self.rarely(2))
        types = [None, "text/plain", "application/x-www-form-urlencoded", "application/json; charset=utf-8", "APPLICATION/JSON"]
        return Request(method, target, text, self.chance.choice(types) if self.rarely(12) else "application/json")

    def query(self, **choices: list[str]) -> str:
        pairs = [f"{name}={self.chance.choice(values)}" for name, values in choices.items() if not self.rarely(3)]
        return "?" + "&".join(pairs) if pairs else ""

    def valid(self, kind: str) -> dict[str, Any]:
        alias = self.chance.choice([kind, kind.rpartition(".")[2], kind.rpartition(".")[2].removesuffix("Connector")])
        if kind == SOURCE:
            return {"connector.class": alias, "file": str(self.home / "absent"), "topic": TOPICS[0]}
        # A task without its folder fails.
        return {"connector.class": alias, "file": str(self.home / ("no/copy" if self.rarely(5) else "copy")), "topics": TOPICS[0]}

    def change(self) -> dict[str, Any]:
        return self.chance.choice(ADDITIONS) if self.rarely(2) else {self.chance.choice(SETTINGS): self.chance.choice(VALUES)}

    def config(self, kind: str) -> dict[str, Any]:
        config = self.valid(kind) | (self.change() if not self.rarely(4) else {})
        if self.rarely(10):
            # Without `file`, a connector would use the worker's standard streams.
            del config[self.chance.choice([name for name in config if name != "file"])]
        return config

    def create(self, name: str, kind: str) -> Iterator[Request]:
        body: dict[str, Any] = {"name": name, "config": self.config(kind)}
        if self.rarely(2):
            body["initial_state"] = self.chance.choice(["RUNNING", "PAUSED", "STOPPED", "stopped", "FAILED", "", None, 1])
        if self.rarely(5):
            body[self.chance.choice(["name", "config", "tasks", "type", "other"])] = self.chance.choice(VALUES)
        if self.rarely(15):
            del body[self.chance.choice(list(body))]
        yield self.request("POST", self.chance.choice(["/connectors", "/connectors/", "/connectors?forward=false"]), body)

    def put(self, name: str, kind: str) -> Iterator[Request]:
        yield self.request("PUT", f"{path_of(name)}/config", self.config(kind) | ({"name": name} if self.rarely(3) else {}))

    def patch(self, name: str, _: str) -> Iterator[Request]:
        yield self.request("PATCH", f"{path_of(name)}/config", self.change())

    def show(self, name: str, _: str) -> Iterator[Request]:
        views = ["", "/", "/config", "/status", "/tasks", "/topics", "/offsets", f"/tasks/{self.chance.choice(TASKS)}/status"]
        path = f"/connectors/{urllib.parse.quote(name, safe='+:,&=$')}" if self.rarely(3) else path_of(name)
        yield Request("GET", path + self.chance.choice(views))

    def state(self, name: str, _: str) -> Iterator[Request]:
        yield Request("PUT", f"{path_of(name)}/{self.chance.choice(['pause', 'resume', 'resume', 'stop', 'topics/reset'])}")

    def restart(self, name: str, _: str) -> Iterator[Request]:
        resource = f"tasks/{self.chance.choice(TASKS)}/restart" if self.rarely(3) \
            else "restart" + self.query(includeTasks=FLAGS, onlyFailed=FLAGS)
        yield Request("POST", f"{path_of(name)}/{resource}")

    def offset(self, kind: str) -> Any:
        number, topic = self.chance.randrange(100), TOPICS[1]
        entry: dict[str, Any] = \
            {"partition": {"filename": str(self.home / self.chance.choice(["absent", "ü b"]))}, "offset": {"position": number}} \
            if kind == SOURCE else {"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": number}}
        part = self.chance.choice(["partition", "offset"])
        if self.rarely(5):
            entry[part] = self.chance.choice([None, None, {}, "x", []])
        elif self.rarely(3):
            # Java waits a minute for a topic or a partition that does not exist.
            field = self.chance.choice([*(name for name in entry[part] if name != "kafka_topic"), "other"])
            entry[part][field] = self.chance.choice([None, "0", "x", "", 0, 0.5, True, [], {}, *([-1, 2**63] * (part == "offset"))])
        return entry

    def offsets(self, name: str, kind: str) -> Iterator[Request]:
        path = path_of(name)
        if not self.rarely(5):
            yield Request("PUT", f"{path}/stop")
        for _ in range(self.chance.randint(1, 3)):
            entries = [self.offset(kind) for _ in range(self.chance.choice([0, 1, 1, 1, 1, 2]))]
            yield Request("DELETE", f"{path}/offsets") if self.rarely(5) else self.request("PATCH", f"{path}/offsets", {"offsets": entries})
            yield Request("GET", f"{path}/offsets")

    def delete(self, name: str, _: str) -> Iterator[Request]:
        yield Request("DELETE", path_of(name))

    def listing(self, *_: str) -> Iterator[Request]:
        parts = self.chance.sample(["expand=status", "expand=info", "expand=status,info", "expand=", "expand", "expand=%69nfo",
                                    "expand=INFO", "other=1"], self.chance.randrange(3))
        yield Request("GET", "/connectors?" + "&".join(parts))

    def plugins(self, name: str, kind: str) -> Iterator[Request]:
        plugin = urllib.parse.quote(self.chance.choice(CLASSES) if self.rarely(3) else kind)
        if self.rarely(10):
            yield Request("GET", "/connector-plugins" + self.query(connectorsOnly=FLAGS))
        elif self.rarely(5):
            yield Request("GET", f"/connector-plugins/{plugin}/config")
        else:
            yield self.request("PUT", f"/connector-plugins/{plugin}/config/validate", {"name": name, **self.config(kind)})

    def loggers(self, *_: str) -> Iterator[Request]:
        path = f"/admin/loggers/{self.chance.choice(['com.example', 'com.example.Other', 'a%20b'])}"
        level = self.chance.choice(["INFO", "WARN", "TRACE", "OFF", "warn", "LOUD", "", None, 1])
        yield self.request("PUT", path + self.query(scope=["worker", "cluster", "CLUSTER", "other", ""]), {"level": level})
        yield Request("GET", path if not self.rarely(4) else "/admin/loggers")

    def any_route(self, name: str, _: str) -> Iterator[Request]:
        others = ["/", "/health", "/connectors", "/connector-plugins", "/admin", "/admin/loggers", "/other", "/connectors//config",
                  "/connector-plugins/FileStreamSink", "/connector-plugins/FileStreamSink/config/validate"]
        path = self.chance.choice(others) if self.rarely(3) else path_of(name) + self.chance.choice(RESOURCES)
        yield Request(self.chance.choice(METHODS), path)
