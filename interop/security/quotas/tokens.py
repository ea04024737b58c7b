"""Requests about delegation tokens, and logins with them."""
import base64
import dataclasses
import functools
import hmac
import struct
from collections.abc import Iterator
from typing import Any

from messages import ALL
from wire import parse

from administration import allow
from connection import Connection, NotAuthenticated
from nodes import Cluster
from secured import SCRAM_256, SCRAM_512, Login, Security
from wait import wait_for

HOUR_MS = 3_600_000
SETTINGS = (f"delegation.token.expiry.time.ms={2 * HOUR_MS}", f"delegation.token.max.lifetime.ms={5 * HOUR_MS}",
            "delegation.token.expiry.check.interval.ms=500")
NOT_FOUND = 62
APIS = {verb: ALL[f"{verb}DelegationToken"] for verb in ("Create", "Renew", "Expire", "Describe")}
APIS["Describe"] = dataclasses.replace(APIS["Describe"], response=parse("""
error_code int16 0+
tokens[] 0+
  principal_type string 0+
  principal_name string 0+
  token_requester_principal_type string 3+
  token_requester_principal_name string 3+
  issue_timestamp int64 0+
  expiry_timestamp int64 0+
  max_timestamp int64 0+
  token_id string 0+
  hmac bytes 0+
  renewers[] 0+
    principal_type string 0+
    principal_name string 0+
throttle_time_ms int32 0+
"""))
Fields = dict[str, Any]
Outcomes = Iterator[tuple[str, Any]]


def ask(connection: Connection, verb: str, version: int = 2, **fields: Any) -> Fields:
    correlation_id = next(connection.ids)
    connection.socket.sendall(APIS[verb].encode(version, correlation_id, fields))
    size = struct.unpack(">i", connection.read(4))[0]
    return APIS[verb].decode(version, correlation_id, connection.read(size))


def principals(*names: str, kind: str = "User") -> list[Fields]:
    return [{"principal_type": kind, "principal_name": name} for name in names]


def create(connection: Connection, version: int = 3, owner: str | None = None, **fields: Any) -> Fields:
    named = {"owner_principal_type": "User", "owner_principal_name": owner} if owner else {}
    return ask(connection, "Create", version, **{"max_lifetime_ms": -1, **named, **fields})


def described(connection: Connection, version: int = 3, owners: list[Fields] | None = None) -> list[Fields]:
    return ask(connection, "Describe", version, owners=owners)["tokens"]


def is_known(connection: Connection, token: Fields) -> bool:
    return any(found["token_id"] == token["token_id"] for found in described(connection))


def comparable(fields: Fields, begin_ms: int) -> Fields:
    """Times become hours since `begin_ms`, and the HMAC whether it is that of the id."""
    def value(name: str) -> Any:
        if "timestamp" in name and fields[name] > 0:
            return f"{round((fields[name] - begin_ms) / HOUR_MS)} h"
        if name == "hmac":
            return fields[name] == hmac.digest(Security.TOKEN_KEY.encode(), fields["token_id"].encode(), "sha512")
        return len(fields[name]) if name == "token_id" else fields[name]
    return {name: value(name) for name in fields}


def login_with(cluster: Cluster, token: Fields, mechanism: str = SCRAM_256) -> Login:
    return dataclasses.replace(cluster.login(), mechanism=mechanism, user=token["token_id"],
                               password=base64.b64encode(token["hmac"]).decode(), is_delegated=True)


def logs_in(bootstrap: str, login: Login) -> bool:
    try:
        with Connection(bootstrap, login=login) as connection:
            return bool(connection.ask("Metadata", topics=[]).brokers)
    except (NotAuthenticated, ConnectionError):
        return False


def creations(admin: Connection, writer: Connection, token: Fields) -> Outcomes:
    begin_ms = token["issue_timestamp_ms"]
    yield "created", comparable(token, begin_ms)
    for label, made in {
            "version 1 with a lifetime": create(writer, 1, max_lifetime_ms=HOUR_MS),
            "with a lifetime above the maximum": create(writer, 2, max_lifetime_ms=2**63 - 1),
            "with a group as renewer": create(writer, renewers=principals("ops", kind="Group")),
            "for another user without the right": create(writer, owner="reader"),
            "for another user": create(admin, owner="reader")}.items():
        yield f"created {label}", comparable(made, begin_ms)
    wait_for("the broker has all tokens", lambda: len(described(admin)) == 4)


def descriptions(users: dict[str, Connection], begin_ms: int) -> Outcomes:
    def shown(tokens: list[Fields]) -> list[Fields]:
        return sorted((comparable(token, begin_ms) for token in tokens), key=str)

    for name, connection in users.items():
        yield f"described by {name}", shown(described(connection))
    yield "described in version 1", shown(described(users["reader"], 1))
    for owners in ([], ["reader"], ["admin"], ["stranger"]):
        yield f"described for {owners}", len(described(users["admin"], owners=principals(*owners)))


def logins(cluster: Cluster, token: Fields) -> Outcomes:
    for mechanism in (SCRAM_256, SCRAM_512):
        login = login_with(cluster, token, mechanism)
        yield f"login with {mechanism}", wait_for("a login", functools.partial(logs_in, cluster.bootstrap, login))
    yield "login with another HMAC", logs_in(cluster.bootstrap, login_with(cluster, token | {"hmac": b"x" * 64}))
    yield "login without tokenauth", logs_in(cluster.bootstrap, dataclasses.replace(login, is_delegated=False))
    with Connection(cluster.bootstrap, login=login) as holder:
        for topic in ("own", "foreign"):
            metadata = holder.ask("Metadata", topics=[{"name": topic, "topic_id": None}], allow_auto_topic_creation=False)
            yield f"the holder describes the topic {topic}", metadata.topics[0].error_code
        for verb in APIS:
            fields = {"hmac": token["hmac"]} if verb in ("Renew", "Expire") else {}
            yield f"the holder asks for {verb}", comparable(ask(holder, verb, **fields), 0)


def changes(users: dict[str, Connection], token: Fields) -> Outcomes:
    for name, verb, period_ms in (("reader", "Renew", HOUR_MS), ("writer", "Renew", 9 * HOUR_MS), ("admin", "Renew", -1),
                                  ("admin", "Expire", -1), ("reader", "Expire", 9 * HOUR_MS), ("writer", "Expire", -1)):
        period = {"renew_period_ms" if verb == "Renew" else "expiry_time_period_ms": period_ms}
        response = ask(users[name], verb, hmac=token["hmac"], **period)
        yield f"{verb} by {name} for {period_ms} ms", comparable(response, token["issue_timestamp_ms"])
    for verb in ("Renew", "Expire"):
        yield f"{verb} of an unknown token", ask(users["writer"], verb, hmac=b"unknown")


def outcomes(cluster: Cluster) -> Outcomes:
    users = {name: Connection(cluster.bootstrap, login=cluster.login(name)) for name in ("admin", "writer", "reader")}
    admin, writer = users["admin"], users["writer"]
    allow(admin, "writer", "Describe Topic own")
    token = create(writer, renewers=principals("reader"))
    yield from creations(admin, writer, token)
    yield from descriptions(users, token["issue_timestamp_ms"])
    yield from logins(cluster, token)
    yield from changes(users, token)
    wait_for("the token is removed", lambda: not is_known(admin, token))
    yield "login with a removed token", logs_in(cluster.bootstrap, login_with(cluster, token))
    brief = create(writer, max_lifetime_ms=1)
    later = create(writer)
    wait_for("the broker has the later token", lambda: is_known(admin, later))
    yield "login with an expired token", logs_in(cluster.bootstrap, login_with(cluster, brief))
    yield "the controller removes an expired token", wait_for("its removal", lambda: not is_known(admin, brief))


def check_pair(cluster: Cluster, issuer: str, other: str) -> None:
    with (Connection(issuer, login=cluster.login("writer")) as owner,
          Connection(other, login=cluster.login("reader")) as renewer):
        token = create(owner, renewers=principals("reader"))
        assert token["error_code"] == 0, token
        wait_for("both brokers have the token", lambda: is_known(owner, token) and is_known(renewer, token))
        assert described(owner) == described(renewer)
        for bootstrap, mechanism in ((issuer, SCRAM_256), (other, SCRAM_256), (other, SCRAM_512)):
            with Connection(bootstrap, login=login_with(cluster, token, mechanism)) as holder:
                assert create(holder)["error_code"] != 0, "a token was created with a token"
        renewed = wait_for("the controller has the token", lambda: (
            code := ask(renewer, "Renew", hmac=token["hmac"], renew_period_ms=HOUR_MS)["error_code"]) != NOT_FOUND and [code])
        assert renewed == [0], renewed
        assert ask(renewer, "Expire", hmac=token["hmac"], expiry_time_period_ms=-1)["error_code"] == 0
        wait_for("the token is refused", lambda: not any(logs_in(at, login_with(cluster, token)) for at in (issuer, other)))


def check_mixed(cluster: Cluster) -> None:
    first, second = (broker.bootstrap for broker in cluster.brokers.values())
    check_pair(cluster, first, second)
    check_pair(cluster, second, first)
    print(f"mixed: tokens work on both brokers with a controller of {cluster.nodes[min(cluster.controllers)].program.name}")
