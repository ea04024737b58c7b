"""Attacks the HTTP listeners of the Schema Registry, the console and a worker of Connect, while an honest client uses them.

An attack passes when
  - every request of the honest client gets the status 200 within ten seconds (with --ci, where other suites run too, a minute),
  - the process runs on, and its log has no panic,
  - its peak memory grows by no more than the listener's limits allow,
  - its connections are closed again after the attacker has left.
"""
import argparse
import concurrent.futures
import dataclasses
import functools
import http.client
import pathlib
import random
import re
import sys
import tempfile
import time
from collections.abc import Callable

from attacks.web import malformed_requests
from connect_workers import Worker, worker_settings
from hostile import ALARMS, MB, settled
from load import Peer, Swarm
from nodes import KLAMM, free_port, single
from target import Target
from wait import wait_for
from watch import Process

# Maximum time for a request of the honest client, in seconds.
PATIENCE, PATIENCE_IN_CI = 10, 60
# The buffer of a body doubles as its bytes arrive, and the allocator keeps the smaller ones for a while.
MEMORY_PER_BODY_BYTE = 3
# What an attack may add to the memory of a process besides bodies: the heads and responses of all connections.
BESIDE_BODIES_MB = 64
# Maximum memory for a parsed value of JSON.
BYTES_OF_VALUE = 80


@dataclasses.dataclass(frozen=True)
class Service:
    name: str
    port: int
    pid: int
    log: Callable[[], str]
    # A path for GET with a small response, one with a large response, and one that takes JSON with POST.
    small: str
    large: str
    takes_json: str
    # The listener's limits for one body, for all bodies together, and for the JSON values of a body.
    body_mb: int
    bodies_mb: int
    values: int

    def get(self, path: str) -> bytes:
        return f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()

    def post_head(self, framing: str) -> bytes:
        fields = f"Host: localhost\r\nContent-Type: application/json\r\n{framing}"
        return f"POST {self.takes_json} HTTP/1.1\r\n{fields}\r\n\r\n".encode()

    def post(self, body: bytes) -> bytes:
        return self.post_head(f"Content-Length: {len(body)}") + body


def repeat(swarm: Swarm, texts: list[bytes], connections: int) -> None:
    """Keeps this number of connections open. Each sends one of the texts and reads nothing."""
    rng = swarm.target.random("http")

    def open_another(_: Peer) -> None:
        swarm.open(rng.choice(texts), reads=False, buffer=4096)

    swarm.on_closed = open_another
    swarm.open_all(connections, lambda index: texts[index % len(texts)], reads=False, buffer=4096)
    swarm.run(swarm.target.seconds)


def heads(service: Service, swarm: Swarm) -> None:
    """Endless and malformed heads, and noise."""
    repeat(swarm, malformed_requests(service.get(service.small), random.Random(swarm.target.seed)), 200)


def unread(service: Service, swarm: Swarm) -> None:
    """Thousands of requests on each connection, whose responses are never read."""
    repeat(swarm, [service.get(service.large) * 5000], 100)


def stopped(service: Service, swarm: Swarm) -> None:
    """Bodies of the largest size that stop before their end, with a length and in chunks."""
    size = service.body_mb * MB
    part = b" " * (size - 1)
    in_chunks = service.post_head("Transfer-Encoding: chunked")
    texts = [service.post_head(f"Content-Length: {size}") + part,
             in_chunks + f"{size:x}\r\n".encode() + part,
             in_chunks + b"1\r\n \r\n" * 20_000,
             in_chunks + b"1;" + b"x" * MB,
             in_chunks + b"0\r\n" + b"Trailer: x\r\n" * 100_000]
    repeat(swarm, texts, 100)


def documents(service: Service, swarm: Swarm) -> None:
    """JSON of the largest size that is deep, or has as many values as possible."""
    size = service.body_mb * MB - 100
    bodies = [b"[" * size, b'{"a":' * (size // 5), b"[" + b"0," * (size // 2) + b"0]", b'{"a":[' + b"[]," * (size // 3) + b"0]}",
              b'{"a":[' + b'{"a":0},' * (size // 8) + b"0]}", b'{"a":' + b"9" * size + b"}", b'{"a":"' + b"\xff" * size + b'"}']
    # This one is just within the limit, so it is parsed.
    bodies.append(b'{"a":[' + b'{"a":0},' * (service.values // 11 - 2) + b"0]}")
    repeat(swarm, [service.post(body) for body in bodies], len(bodies))


def crowd(service: Service, swarm: Swarm) -> None:
    """More connections than the listener keeps, which say nothing or send their head by the byte."""
    swarm.open_all(3000, lambda index: b"GET /" if index % 2 else b"", reads=False)

    def send_a_byte() -> None:
        for peer in list(swarm.peers.values())[::20]:
            swarm.send(peer, b"a")

    swarm.run(swarm.target.seconds, send_a_byte)


def resets(service: Service, swarm: Swarm) -> None:
    """Requests that a reset cuts off at any byte."""
    rng = swarm.target.random("resets")
    text = service.get(service.large) + service.post(b'{"a": 1}')

    def reset(peer: Peer) -> None:
        swarm.close(peer, reset=True)

    def open_more() -> None:
        for _ in range(20 - len(swarm.peers)):
            swarm.open(text[:rng.randint(1, len(text))], reads=False)

    swarm.on_sent = reset
    swarm.run(swarm.target.seconds, open_more)


ATTACKS = (heads, unread, stopped, documents, crowd, resets)


def ask(service: Service, patience: float = PATIENCE) -> str | None:
    """Sends one request on a new connection, and returns what went wrong."""
    # A full listener tells the honest client from the attacker by its address.
    connection = http.client.HTTPConnection("127.0.0.1", service.port, timeout=patience, source_address=("127.0.0.2", 0))
    try:
        connection.request("GET", service.small)
        response = connection.getresponse()
        response.read()
    except (OSError, http.client.HTTPException) as error:
        return f"{type(error).__name__}: {error}"
    finally:
        connection.close()
    return None if response.status == 200 else f"status {response.status}"


def is_ready(service: Service) -> bool:
    return ask(service) is None


def run_attack(attack: Callable[[Service, Swarm], None], service: Service, options: argparse.Namespace) -> int:
    """Returns the number of connections that the attack has opened."""
    target = Target("127.0.0.1", service.port, options.seed, options.ci, 2 if options.ci else 10, {}, 0, service.port)
    swarm = Swarm(target, service.port)
    try:
        attack(service, swarm)
    finally:
        swarm.close_all()
    return swarm.counts["opened"]


def endure(attack: Callable[[Service, Swarm], None], service: Service, options: argparse.Namespace) -> bool:
    """Runs one attack, prints its effects, and returns whether the service has held."""
    process = Process(service.pid)
    descriptors = process.descriptors()
    memory = process.memory()
    process.forget_peak()
    log_start = len(service.log())
    patience = PATIENCE_IN_CI if options.ci else PATIENCE
    outcomes = []
    slowest = 0.0
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        attacker = pool.submit(run_attack, attack, service, options)
        while not attacker.done():
            started = time.monotonic()
            outcomes.append(ask(service, patience))
            slowest = max(slowest, time.monotonic() - started)
            time.sleep(0.02)
    _, connections = settled(process, descriptors, 40)
    outcomes.append(ask(service, patience))
    errors = [outcome for outcome in outcomes if outcome]
    growth = process.peak() - memory
    growth_max = MEMORY_PER_BODY_BYTE * service.bodies_mb + service.values * BYTES_OF_VALUE / MB + BESIDE_BODIES_MB
    complaints = [f"panic in the log: {line[:300]}" for line in service.log()[log_start:].splitlines() if re.search(ALARMS, line)]
    if errors:
        complaints.append(f"{len(errors)} requests of the honest client failed: {errors[0]}")
    if growth > growth_max:
        complaints.append(f"the memory grew by {growth:.0f} MB, {growth_max:.0f} at most")
    if connections > descriptors[1] + 2:
        complaints.append(f"{connections} connections, {descriptors[1]} before")
    print(f"hostile: {service.name:8} {attack.__name__:9} {'FAILED' if complaints else 'ok    '} {attacker.result()} connections;"
          f" {len(outcomes)} honest requests, the slowest {slowest * 1000:.0f} ms; {memory:.0f} MB, peak {process.peak():.0f} MB")
    for complaint in complaints[:5]:
        print(f"hostile:     {complaint}")
    sys.stdout.flush()
    return not complaints


def main() -> int:
    parser = argparse.ArgumentParser(prog="run.sh --http", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--ci", action="store_true", help="attack for 2 s instead of 10")
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    registry, console = free_port(), free_port()
    settings = [f"klamm.schema.registry.listeners=http://127.0.0.1:{registry}", f"klamm.console.listener=http://127.0.0.1:{console}",
                "klamm.console.allow.anonymous=true", "klamm.console.allow.anonymous.changes=true"]
    with (tempfile.TemporaryDirectory(prefix="klamm-hostile-") as home,
          single(pathlib.Path(home), KLAMM, settings) as node,
          Worker(pathlib.Path(home), "worker", worker_settings(f"127.0.0.1:{node.port}")) as worker):
        services = [
            Service("registry", registry, node.process.pid, node.log, "/subjects", "/config", "/subjects/a/versions",
                    body_mb=25, bodies_mb=128, values=1_000_000),
            Service("console", console, node.process.pid, node.log, "/api/v1/topics", "/api/v1/openapi.json", "/api/v1/topics",
                    body_mb=32, bodies_mb=128, values=1_000_000),
            Service("worker", worker.port, worker.process.pid, worker.log, "/connectors", "/connector-plugins", "/connectors",
                    body_mb=32, bodies_mb=64, values=4_000_000)]
        for service in services:
            wait_for(f"the {service.name} answers", functools.partial(is_ready, service))
        held = [endure(attack, service, options) for service in services for attack in ATTACKS]
    print(f"hostile: {len(held)} attacks on HTTP listeners, {held.count(False)} failed")
    return 0 if all(held) else 1


if __name__ == "__main__":
    sys.exit(main())
