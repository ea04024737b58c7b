"""Clients of a secured node that do not log in, or that have no rights."""
import base64
import contextlib
import dataclasses
import itertools
import ssl
import struct
import time
from collections.abc import Callable, Iterator
from typing import Any

import messages
from load import Peer, Stage, Swarm
from logins import ATTACKER, AUTHENTICATE, HONEST, OUTSIDER, context, handshake, plain, token
from sasl import Scram
from secured import PLAIN, SCRAM_512, password
from seeds import TOPIC, framed, head
from target import AUTHENTICATION_SECONDS, FORGED, Target, attack

from batches import batch

from .crowds import fetch, metadata_of_all
from .floods import join
from .mutants import Stream, flip
from .payloads import named, produce

# `sasl.server.max.receive.size`, and the maximum size of a TLS handshake.
BYTES_MAX = 64 << 10
# The errors for topics, groups and the cluster.
DENIALS = {29, 30, 31}
Seen = dict[str, object]


def client_hello(target: Target) -> bytes:
    out = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context(target.login).wrap_bio(ssl.MemoryBIO(), out, server_hostname=target.host).do_handshake()
    return out.read()


def hello_of_size(announced: int, sent: int) -> bytes:
    """TLS records with the beginning of a ClientHello."""
    message = b"\1" + announced.to_bytes(3) + bytes(sent)
    return b"".join(b"\x16\3\1" + named(message[at:at + 16_000]) for at in range(0, len(message), 16_000))


def abandon(target: Target, stage: Stage, count: int, beginnings: list[bytes]) -> Seen:
    """Each connection sends one of the beginnings. The long form waits until the broker has closed them all."""
    swarm = Swarm(target, stage=stage)
    swarm.open_all(count, lambda index: beginnings[index % len(beginnings)], reads=False)
    swarm.run(target.seconds)
    end = time.monotonic() + target.size(AUTHENTICATION_SECONDS, 0)
    while swarm.peers and time.monotonic() < end:
        swarm.turn(0.05)
    seen = swarm.report("opened", "closed by the broker") | {"left": len(swarm.peers)}
    return seen | ({"attack": "kept connections without a login"} if swarm.peers and not target.is_short else {})


def repeat(swarm: Swarm, count: int, seconds: float, begin: Callable[[], object]) -> None:
    """Keeps `count` connections that `begin` opens. Each is reset `seconds` after it has last sent something."""
    def renew() -> None:
        now = time.monotonic()
        for peer in list(swarm.peers.values()):
            if not peer.opening and now - peer.asked > seconds:
                swarm.close(peer, reset=True)
        for _ in range(count - len(swarm.peers)):
            begin()
    swarm.run(swarm.target.seconds, renew)


@attack("half-tls", "5,000 connections stop before, within or after a ClientHello of up to 60 KB", 12, 2, needs_security=True)
def half_tls(target: Target) -> Seen:
    hello = client_hello(target)
    beginnings = [b"", hello[:3], hello[:-1], hello, hello_of_size(60_000, 7_000), hello_of_size(60_000, 59_000)]
    return abandon(target, Stage.TCP, target.size(5000, 1000), beginnings)


@attack("half-logins", "5,000 connections stop after TLS, within SCRAM, or within a token of 64 KB", 12, 2, needs_security=True)
def half_logins(target: Target) -> Seen:
    large = handshake(PLAIN) + token(bytes(BYTES_MAX - 100))[:-1]
    scram = handshake(SCRAM_512) + token(Scram(target.login_as(HONEST)).first())
    return abandon(target, Stage.TLS, target.size(5000, 500), [b"", handshake(PLAIN), scram, large, large, large])


@attack("handshakes", "TLS handshakes, the same ClientHello, and logins on one connection, again and again", 10, 2,
        needs_security=True)
def handshakes(target: Target) -> Seen:
    swarm, hello = Swarm(target), client_hello(target)
    logins = (handshake(PLAIN) + token(plain(ATTACKER, password(ATTACKER)))) * 50
    # A ClientHello that is sent again costs the broker a key exchange and a signature, and the client nothing.
    kinds = itertools.cycle([*[(Stage.TCP, hello)] * 5, (Stage.TLS, b""), (Stage.TLS, handshake(PLAIN) * 50),
                             (Stage.LOGIN, logins)])

    def begin() -> None:
        stage, out = next(kinds)
        swarm.open(out, reads=stage != Stage.TCP, stage=stage)
    repeat(swarm, target.size(200, 64), 0.05, begin)
    return swarm.report("opened", "answers", "closed by the broker")


@attack("passwords", "200 connections try wrong passwords of the normal client and of unknown users, with PLAIN and SCRAM", 10, 2,
        needs_security=True)
def passwords(target: Target) -> Seen:
    swarm, rng = Swarm(target, stage=Stage.TLS, keeps_answers=True), target.random("passwords")

    def begin() -> None:
        user = rng.choice([HONEST, HONEST, f"user-{rng.random()}", f"a\n{FORGED}", "u" * 30_000])
        # The log must not show the wrong password either, which here is the right one of another user.
        mechanism, first = rng.choice([(PLAIN, plain(user, password(OUTSIDER))),
                                       (SCRAM_512, Scram(target.login_as(user)).first())])
        swarm.open(handshake(mechanism) + token(first))

    def answered(peer: Peer) -> None:
        if peer.answers == 1:
            return
        answer = AUTHENTICATE.decode(1, 0, peer.answer)
        if not answer["error_code"] and answer["auth_bytes"].startswith(b"r="):
            nonce = answer["auth_bytes"].partition(b",")[0]
            swarm.send(peer, token(b"c=biws," + nonce + b",p=" + base64.b64encode(rng.randbytes(64))))
        else:
            swarm.counts["refused" if answer["error_code"] else "accepted"] += 1
    swarm.on_answer = answered
    repeat(swarm, target.size(200, 32), 5, begin)
    seen = swarm.report("opened", "refused", "accepted", "closed by the broker")
    return seen | ({"attack": "logged in with a wrong password"} if swarm.counts["accepted"] else {})


@attack("noise", "random and oversized bytes in place of TLS and of SASL, and requests without a login", 10, 2,
        needs_security=True)
def noise(target: Target) -> Seen:
    swarm, rng, hello = Swarm(target), target.random("noise"), client_hello(target)
    early = [metadata_of_all(), fetch(), produce(TOPIC, batch([1]))]
    sizes = [0, -1, -2**31, 2**31 - 1, BYTES_MAX + 1, target.frame_max]
    oversized, scram = hello_of_size(2**24 - 1, 4 * BYTES_MAX), Scram(target.login_as(HONEST)).first()

    def random_bytes() -> bytes:
        return rng.randbytes(rng.randrange(1, 2000))

    kinds: list[tuple[Stage, Callable[[], bytes]]] = [
        (Stage.TCP, random_bytes),
        (Stage.TCP, lambda: rng.choice([*early, oversized, b"\x16\3\1\xff\xff" + bytes(BYTES_MAX)])),
        (Stage.TCP, lambda: flip(rng, hello)),
        (Stage.TCP, lambda: hello + b"\x17\3\3" + named(random_bytes())),
        (Stage.TLS, lambda: rng.choice(early)),
        (Stage.TLS, lambda: framed(random_bytes())),
        (Stage.TLS, lambda: rng.choice([b"", handshake(PLAIN)]) + struct.pack(">i", rng.choice(sizes)) + bytes(2 * BYTES_MAX)),
        (Stage.TLS, lambda: handshake(rng.choice([f"a\n{FORGED}", "M" * 30_000]))),
        (Stage.TLS, lambda: handshake(rng.choice([PLAIN, SCRAM_512])) + token(rng.choice([random_bytes(), flip(rng, scram)]))),
    ]

    def begin() -> None:
        stage, make = rng.choice(kinds)
        out = make()
        swarm.open(out, reads=stage != Stage.TCP, data=out in early, stage=stage)

    def answered(peer: Peer) -> None:
        swarm.counts["served"] += peer.data
    swarm.on_answer = answered
    repeat(swarm, target.size(200, 32), 0.3, begin)
    seen = swarm.report("opened", "answers", "served", "closed by the broker")
    return seen | ({"attack": "got a response without a login"} if swarm.counts["served"] else {})


def forbidden(number: int) -> tuple[str, int, bytes]:
    """An API, its version and a request. Most names are new, because the log leaves out equal denials."""
    name = b"name-%d" % number
    match number % 8:
        case 0:
            return "Produce", 7, produce(HONEST, batch([1]))
        case 1:
            return "Fetch", 11, fetch(HONEST.encode(), 1)
        case 2:
            names = b"".join(named(b"%s-%d" % (name, index)) for index in range(20))
            return "Metadata", 4, framed(head(3, 4, False) + struct.pack(">i", 20) + names + b"\1")
        case 3:
            return "DeleteTopics", 3, messages.ALL["DeleteTopics"].encode(3, 7, {"topic_names": [HONEST]})
        case 4:
            acl = {"resource_type": 2, "resource_name": "*", "principal": f"User:{OUTSIDER}", "host": "*", "operation": 2,
                   "permission_type": 3}
            return "CreateAcls", 1, messages.ALL["CreateAcls"].encode(1, 7, {"creations": [acl]})
        case kind:
            return "JoinGroup", 5, join(name + [b"", f"\n{FORGED}".encode(), b"g" * 30_000][kind - 5])


def errors(value: Any) -> Iterator[int]:
    """All errors in a response."""
    if isinstance(value, dict) and value.get("error_code"):
        yield value["error_code"]
    for inner in value.values() if isinstance(value, dict) else value if isinstance(value, list) else ():
        yield from errors(inner)


@attack("denied", "a user without rights sends requests on 64 connections, with new names of up to 30 KB", 25, 2,
        needs_security=True)
def denied(target: Target) -> Seen:
    requests = (forbidden(number)[2] for number in itertools.count(1))
    stream, wrong = Stream(dataclasses.replace(target, user=OUTSIDER), requests, 64, patience=10), set()
    apis = [forbidden(number)[:2] for number in range(8)]

    def answered(peer: Peer) -> None:
        api, version = apis[peer.data % len(apis)]
        found = set(errors(messages.ALL[api].decode(version, 7, peer.answer)))
        if not found or found - DENIALS:
            wrong.add(f"{api} {sorted(found)}")
        stream.next(peer)
    stream.swarm.keeps_answers, stream.swarm.on_answer = True, answered
    return stream.run() | ({"attack": f"was not denied: {', '.join(sorted(wrong))}"} if wrong else {})
