"""Sends generated requests to a worker of Java and one of Klamm, and compares the responses and the states after them."""
import argparse
import collections
import http.client
import itertools
import json
import os
import pathlib
import time
from collections.abc import Callable, Iterator
from typing import Any

from confluent_kafka.admin import AdminClient, NewTopic

from connect_workers import Worker, worker_settings
from differences import CASES, STAND_INS, Response, check_documented, excuse, for_java, is_busy
from generated_requests import TOPICS, Generator, Request, path_of
from nodes import Dev
from wait import wait_for

# Maximum number of seconds until both workers show the same.
SETTLING = 30
PAUSE = 0.02
# Maximum number of differences that are reported.
REPORTED = 5

# A request as Klamm gets it, and as Java does.
Twins = tuple[Request, Request]


def respelt(value: Any) -> Any:
    """Undoes `STAND_INS`."""
    if isinstance(value, dict):
        return {respelt(name): respelt(member) for name, member in value.items()}
    if isinstance(value, list):
        return [respelt(member) for member in value]
    return value.translate({new: old for old, new in STAND_INS.items()}) if isinstance(value, str) else value


def send(worker: Worker, request: Request) -> Response:
    connection = http.client.HTTPConnection(worker.id, timeout=120)
    try:
        fields = {"Content-Type": request.content_type} if request.content_type else {}
        connection.request(request.method, request.target, (request.body or "").encode(), fields)
        response = connection.getresponse()
        text = response.read().decode().replace(worker.id, "WORKER")
    finally:
        connection.close()
    return Response(response.status, respelt(json.loads(text)) if text.startswith(("{", "[")) else text)


def ask(worker: Worker, request: Request) -> Response:
    """Repeats a request that Java has refused because of a rebalance."""
    return wait_for(f"{request} is handled", lambda: None if is_busy(response := send(worker, request)) else response)


def about(method: str, name: str, resource: str = "") -> Twins:
    return Request(method, path_of(name) + resource), Request(method, path_of(name.translate(STAND_INS)) + resource)


def get(target: str) -> Twins:
    return Request("GET", target), Request("GET", target)


class Pair:
    """Functions return the description of a difference, or `None`."""

    def __init__(self, klamm: Worker, java: Worker) -> None:
        self.workers, self.excused = (klamm, java), collections.Counter[str]()

    def difference(self, twins: Twins) -> str | None:
        self.last = ours, theirs = [ask(worker, request) for worker, request in zip(self.workers, twins, strict=True)]
        reasons = excuse(twins[0], ours, theirs)
        self.excused.update(reasons or ())
        return f"{twins[0]}\n  Klamm: {ours}\n  Java:  {theirs}" if reasons is None else None

    def state_difference(self) -> str | None:
        # Java answers the first request between its rebalances.
        if found := self.difference(get("/health")) or self.difference(get("/connectors?expand=status&expand=info")):
            return found
        return next(filter(None, (self.difference(about("GET", name, "/tasks")) for name in self.last[0].body)), None)

    def settled(self, difference: Callable[[], str | None], times: int) -> str | None:
        """Waits until there is no difference several times in a row."""
        end, equal = time.monotonic() + SETTLING, 0
        while equal < times:
            found = difference()
            if found and time.monotonic() > end:
                return found
            equal = 0 if found else equal + 1
            time.sleep(PAUSE if equal < times else 0)
        return None

    def compare(self, twins: Twins) -> str | None:
        request = twins[0]
        if request.method in ("GET", "HEAD", "OPTIONS"):
            return self.settled(lambda: self.difference(twins), 1)
        found = self.difference(twins)
        accepted = [response.status < 300 for response in self.last]
        if not any(accepted) or not request.path.startswith("/connectors"):
            return found
        if not all(accepted):
            self.clear()
        elif lasting := self.settled(self.state_difference, 3):
            self.clear()
            return f"{found or request}\n  then {lasting}"
        return found

    def clear(self) -> None:
        """Deletes all connectors, so that one difference does not cause others."""
        for side, worker in enumerate(self.workers):
            for name in ask(worker, Request("GET", "/connectors")).body:
                ask(worker, about("DELETE", name)[side])
        self.settled(self.state_difference, 3)


def twins_of(seed: int, home: pathlib.Path, count: int) -> Iterator[Twins]:
    ours, theirs = Generator(seed, home, {}).requests(), Generator(seed, home, STAND_INS).requests()
    return itertools.islice(zip(ours, map(for_java, theirs), strict=True), count)


def create_topics(broker: Dev) -> None:
    admin: Any = AdminClient({"bootstrap.servers": broker.bootstrap, "log_level": 0})
    for creation in admin.create_topics([NewTopic(name, 1, 1) for name in TOPICS]).values():
        creation.result()


def generated(home: pathlib.Path, options: argparse.Namespace) -> None:
    check_documented()
    jars = f"{os.environ['CONNECT']}/*:{os.environ['CONNECT_ADDITIONS']}"
    # Sinks of one name would share their group on one broker.
    with Dev() as ours, Dev() as theirs, Worker(home, "klamm", worker_settings(ours.bootstrap)) as klamm, \
            Worker(home, "java", worker_settings(theirs.bootstrap), jars) as java:
        create_topics(ours)
        create_topics(theirs)
        # That of Klamm, since new loggers inherit it.
        java.call("PUT", "/admin/loggers/root", {"level": "INFO"})
        pair = Pair(klamm, java)
        numbered = enumerate(twins_of(options.seed, home, options.requests), 1)
        found = (f"request {number}: {text}" for number, twins in numbered if (text := pair.compare(twins)))
        differences = list(itertools.islice(found, REPORTED))
    assert not differences, f"responses differ with --seed {options.seed}:\n" + "\n".join(differences)
    uncompared = sum(pair.excused[words] for words in CASES)
    print(f"generated: of {options.requests} responses, {uncompared} differ as documented, and the others are equal in the compared parts")
