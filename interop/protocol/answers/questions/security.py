"""ACLs, delegation tokens, quotas, SCRAM users and SASL on plaintext listeners of a broker without an authorizer.

`fill_security.py` made the data directory with an authorizer.
"""
from collections.abc import Iterable, Iterator
from typing import Any

from .common import every

# Label, API, version, body.
Question = tuple[str | None, str, int, dict[str, Any]]

FOLDER = "security"
KEEPS_TEXTS = True
# Keys of the APIs that Kafka and Klamm serve on the broker's and on the controller's listener.
SERVED = {17, 18, 29, 30, 31, 36, 38, 39, 40, 41, 48, 49, 50, 51}
SERVED_BY_CONTROLLER = {17, 18, 29, 30, 31, 36, 38, 39, 40, 49, 51}
SORTED_BY = {"results": ("user",), "credential_infos": ("mechanism",), "entity": ("entity_type",), "values": ("key",)}
MASKED = {"hmac": bytes.hex, "auth_bytes": bytes.hex, "entries": lambda all_: all_ and sorted(
    ({**one, "entity": sorted(one["entity"], key=str)} for one in all_), key=lambda one: str(one["entity"]))}

ACL = {"resource_type": 2, "resource_name": "t", "principal": "User:a", "host": "*", "operation": 3, "permission_type": 3}
ANY = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}


def listed() -> Iterator[Question]:
    software = {"client_software_name": "answers", "client_software_version": "1.0"}
    for api in ("ApiVersions", "@ApiVersions"):
        for version in (0, 5):
            yield "what is served", api, version, software if version else {}


def sasl() -> Iterator[Question]:
    for where in ("", "@"):
        for version in every("SaslHandshake"):
            yield "handshake", f"{where}SaslHandshake", version, {"mechanism": "PLAIN"}
            yield "handshake without a mechanism", f"{where}SaslHandshake", version, {"mechanism": ""}
        for version in every("SaslAuthenticate"):
            yield "authenticate", f"{where}SaslAuthenticate", version, {"auth_bytes": b"\0a\0b"}


def acls() -> Iterator[Question]:
    for where in ("", "@"):
        for version in every("DescribeAcls"):
            yield "all", f"{where}DescribeAcls", version, ANY
            yield "none", f"{where}CreateAcls", version, {"creations": []}
            yield "two", f"{where}CreateAcls", version, {"creations": [ACL, ACL]}
            yield "none", f"{where}DeleteAcls", version, {"filters": []}
            yield "two", f"{where}DeleteAcls", version, {"filters": [ANY, ANY]}


def tokens() -> Iterator[Question]:
    for where in ("", "@"):
        for version in every("CreateDelegationToken"):
            yield "for itself", f"{where}CreateDelegationToken", version, {"max_lifetime_ms": 1000}
            yield "with a renewer", f"{where}CreateDelegationToken", version, {"renewers": [
                {"principal_type": "Group", "principal_name": "r"}]}
        for owner in ("", "o"):
            yield f"for {owner!r}", f"{where}CreateDelegationToken", 3, {
                "owner_principal_type": "User", "owner_principal_name": owner}
        for version in every("RenewDelegationToken"):
            yield "renew", f"{where}RenewDelegationToken", version, {"hmac": b"h", "renew_period_ms": 1}
            yield "expire", f"{where}ExpireDelegationToken", version, {"hmac": b"h", "expiry_time_period_ms": -1}
    for version in every("DescribeDelegationToken"):
        yield "all", "DescribeDelegationToken", version, {"owners": None}
        yield "of nobody", "DescribeDelegationToken", version, {"owners": []}


def part(entity_type: str, match_type: int, match: str | None = None) -> dict[str, Any]:
    return {"entity_type": entity_type, "match_type": match_type, "match": match}


FILTERS = [
    [], [part("user", 0, "a")], [part("user", 0, "unknown")], [part("user", 1)], [part("user", 2)],
    [part("client-id", 0, "c")], [part("client-id", 1)], [part("client-id", 2)], [part("ip", 2)], [part("ip", 1)],
    [part("user", 0, "a"), part("client-id", 0, "c")], [part("user", 2), part("client-id", 2)],
    [part("user", 1), part("client-id", 1)], [part("user", 0, "a"), part("client-id", 2)],
    # Refused.
    [part("", 2)], [part("group", 2)], [part("user", 2), part("user", 1)], [part("user", 0)], [part("user", 1, "a")],
    [part("user", 2, "a")], [part("user", 3)], [part("ip", 2), part("user", 2)],
]


def quotas() -> Iterator[Question]:
    for version in every("DescribeClientQuotas"):
        for number, components in enumerate(FILTERS):
            for strict in (False, True):
                yield f"filter {number}, strict {strict}", "DescribeClientQuotas", version, {
                    "components": components, "strict": strict}

    def altered(name: str, *keys: str, **more: Any) -> dict[str, Any]:
        return {"entries": [{"entity": [{"entity_type": "user", "entity_name": name}],
                             "ops": [{"key": key, "remove": True} for key in keys]}], **more}
    for where, user in (("", "a"), ("@", "b")):
        for version in every("AlterClientQuotas"):
            yield "only validated", f"{where}AlterClientQuotas", version, altered(
                user, "producer_byte_rate", validate_only=True)
            yield "not there", f"{where}AlterClientQuotas", version, altered("unknown", "producer_byte_rate")
            yield "no entity", f"{where}AlterClientQuotas", version, {"entries": [{"entity": [], "ops": []}]}
            yield "unknown kind", f"{where}AlterClientQuotas", version, {"entries": [
                {"entity": [{"entity_type": "group", "entity_name": "g"}], "ops": []}]}
        yield "removed", f"{where}AlterClientQuotas", 1, altered(user, "producer_byte_rate", "consumer_byte_rate")
    yield "what is left", "DescribeClientQuotas", 1, {"components": [], "strict": False}
    yield "set", "AlterClientQuotas", 1, {"entries": [
        {"entity": [{"entity_type": "user", "entity_name": "a"}], "ops": [{"key": "producer_byte_rate", "value": 7.0}]}]}


def upsertion(name: str, mechanism: int = 1, iterations: int = 4096, password: bytes = b"p" * 32) -> dict[str, Any]:
    return {"name": name, "mechanism": mechanism, "iterations": iterations, "salt": b"salt", "salted_password": password}


def users() -> Iterator[Question]:
    def described(*names: str) -> dict[str, Any]:
        return {"users": [{"name": name} for name in names]}
    yield "all", "DescribeUserScramCredentials", 0, {"users": None}
    yield "nobody", "DescribeUserScramCredentials", 0, described()
    yield "some", "DescribeUserScramCredentials", 0, described("alice", "unknown", "twice", "twice", "bob", "bob", "")
    for where in ("", "@"):
        def altered(deletions: Iterable[tuple[str, int]] = (), upsertions: Iterable[dict[str, Any]] = (),
                    where: str = where) -> tuple[str, int, dict[str, Any]]:
            return f"{where}AlterUserScramCredentials", 0, {
                "deletions": [{"name": name, "mechanism": mechanism} for name, mechanism in deletions],
                "upsertions": list(upsertions)}
        yield "nothing", *altered()
        yield "made and changed", *altered((), [upsertion("new"), upsertion("bob", 2, 8192)])
        yield "refused", *altered([("unknown", 1), ("alice", 3), ("", 1)], [
            upsertion("mechanism", 0), upsertion("few", 1, 4095), upsertion("many", 2, 16385)])
        yield "no password", *altered((), [upsertion("empty", password=b"")])
        yield "twice", *altered([("alice", 1), ("alice", 2)], [
            upsertion("alice"), upsertion("again"), upsertion("again", 2), upsertion("again", 0)])
        yield "some refused", *altered([("unknown", 1)], [upsertion("good")])
        yield "deleted", *altered([("new", 1), ("good", 1)])
    yield "came to be", "DescribeUserScramCredentials", 0, {"users": None}
    yield None, "!kill", 0, {}
    yield "after a kill", "DescribeUserScramCredentials", 0, {"users": None}


CHAPTERS = [listed, sasl, acls, tokens, quotas, users]

DELIBERATE = {
    "users: after a kill, DescribeUserScramCredentials v0":
        "Kafka forgets users when it loads a deletion of the same mechanism before them (ScramDelta.apply)",
}
