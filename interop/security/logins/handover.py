"""Kafka and Klamm take over each other's ACLs, users, quotas and tokens in one data directory."""
import dataclasses
import pathlib

import asks
from administration import LITERAL, OPERATIONS, RESOURCES, acls, allow
from connection import Connection
from nodes import KAFKA, Cluster, Program
from secured import SCRAM_256, Login, Security
from wait import wait_for

DENY = 2
# So that a part of the metadata is read from a snapshot.
SNAPSHOTS = "metadata.log.max.record.bytes.between.snapshots=2048"
# The quota in bytes per second, and a record that exceeds it.
RATE, LARGE = 1000.0, bytes(500_000)


@dataclasses.dataclass
class Tenant:
    """A user who may write to the topics with its name as their prefix, except to one."""
    user: Login
    token: Login
    # A user that was deleted, and a token that has expired.
    removed: list[Login]


def quotas(admin: Connection) -> set[tuple]:
    answer = admin.ask("DescribeClientQuotas", components=[], strict=False)
    assert answer.error_code == 0, answer
    return {(frozenset((part.entity_type, part.entity_name) for part in entry.entity), value.key, value.value)
            for entry in answer.entries for value in entry.values}


def described(cluster: Cluster) -> tuple[set[tuple], ...]:
    with Connection(cluster.bootstrap, login=cluster.login()) as admin:
        users = admin.ask("DescribeUserScramCredentials", users=None).results
        return acls(admin), quotas(admin), {(user.user, one.mechanism, one.iterations) for user in users for one in user.credential_infos}


def settle(cluster: Cluster, name: str) -> Tenant:
    user, deleted = (dataclasses.replace(cluster.login(one), mechanism=SCRAM_256) for one in (name, f"{name}-deleted"))
    with Connection(cluster.bootstrap, login=cluster.login()) as admin:
        asks.create_topics(admin, f"{name}-open", f"{name}-denied")
        answer = admin.ask("CreateAcls", creations=[
            {"resource_type": RESOURCES["Topic"], "resource_name": f"{name}-denied", "resource_pattern_type": LITERAL,
             "principal": "User:*", "host": "127.0.0.1", "operation": OPERATIONS["Write"], "permission_type": DENY}])
        assert answer.results[0].error_code == 0, answer
        answer = admin.ask("AlterClientQuotas", validate_only=False, entries=[
            {"entity": [{"entity_type": "user", "entity_name": name}], "ops": [{"key": "producer_byte_rate", "value": RATE, "remove": False}]}])
        assert answer.entries[0].error_code == 0, answer
        allow(admin, name, f"Write Topic {name}-*")
        asks.set_password(admin, user, 8192)
        asks.set_password(admin, deleted)
        asks.delete_user(admin, deleted)
    token, expired = (asks.create_token(cluster.bootstrap, user) for _ in range(2))
    asks.expire_token(cluster.bootstrap, user, expired)
    return Tenant(user, token, [deleted, expired])


def check(cluster: Cluster, tenant: Tenant) -> None:
    name = tenant.user.user
    for login in tenant.removed:
        assert not asks.is_accepted(cluster.bootstrap, login), f"{login.user} is accepted again"
    for login in (tenant.user, tenant.token):
        with Connection(cluster.bootstrap, login=login) as connection:
            wait_for(f"{login.user} may write", lambda: asks.may_write(connection, f"{name}-open"), retried=AssertionError)
            assert not asks.may_write(connection, f"{name}-denied")
    with Connection(cluster.bootstrap, login=tenant.token) as connection:
        assert asks.produce(connection, f"{name}-open", LARGE).throttle_time_ms > 0, f"the quota of {name} has no effect"


def run(home: pathlib.Path, program: Program) -> None:
    """A node is switched from Kafka to Klamm and back with its ACLs, users, quotas and tokens."""
    cluster = Cluster(home, [1], [1], {1: program}, [SNAPSHOTS], security=Security(home / "certificates")).format()
    node, tenants, before = cluster.nodes[1], list[Tenant](), None
    try:
        for number, node.program in enumerate((KAFKA, program, KAFKA)):
            cluster.start()
            assert before in (None, found := described(cluster)), f"{node.program.name} describes {found} instead of {before}"
            for tenant in tenants:
                check(cluster, tenant)
            tenants.append(settle(cluster, f"tenant-{number}"))
            before = described(cluster)
            assert node.stop() == 0
    except BaseException:
        print(f"--- {node.log_file.name}\n{node.log()[-3000:]}")
        raise
    finally:
        cluster.kill()
