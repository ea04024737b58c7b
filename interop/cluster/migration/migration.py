"""Clusters of Kafka are switched to Klamm node by node, in place, and back, while clients use them.

    run.sh                      the short form of continuous integration
    run.sh --all                every variant
    run.sh combined-static-stopped separate-dynamic-killed
    run.sh --secure             the short form with SASL_SSL on all listeners, and clients that need ACLs
    run.sh --kafka 3.9.1,4.0.2  other releases than 4.4.0, one after the other; must be the first option
    run.sh --list

A variant is named after its nodes (three `combined` ones, or three brokers and three `separate` controllers), its quorum
(`static` or `dynamic` voters), and how a node ends (`stopped` or `killed` with SIGKILL). In each of them an idempotent and
a transactional producer write, a group of each protocol and a share group read, and topics are created and configured. At the
end nothing that was acknowledged is lost, repeated or out of order, no group has read again what it had committed, and no
feature has another level. Without security, a member of a streams group keeps its epoch and its tasks.
"""
import argparse
import contextlib
import itertools
import json
import os
import re
import subprocess
import time

from confluent_kafka.admin import AdminClient, NewTopic

from acknowledged import Changes, Records, check
from administration import GROUP, allow, alter
from clients import Group, ShareGroup, StreamsGroup, Transactions
from connection import Connection
from controllers import FIRST_CONTROLLER, Quorum
from nodes import KAFKA, KLAMM, OLDER_KAFKA, Program
from wait import PATIENCE, wait_for

VARIANTS = ["-".join(parts) for parts in itertools.product(
    ("combined", "separate"), ("static", "dynamic"), ("stopped", "killed"))]
SHORT = ["combined-static-stopped"]
PARTITIONS = 6
# Of `klamm serve --check`: the node can be switched.
READY = 0
SETTINGS = ["offsets.topic.replication.factor=3", "offsets.topic.num.partitions=3", "transaction.state.log.replication.factor=3",
            "transaction.state.log.min.isr=2", "transaction.state.log.num.partitions=3", "group.initial.rebalance.delay.ms=0",
            "share.coordinator.state.topic.num.partitions=3"]


def wait_until_in_sync(quorum: Quorum) -> None:
    """As the guide says: the next node follows when no partition lacks a replica."""
    line = [os.environ["KLAMM_BIN"], "kafka-topics", "--bootstrap-server", quorum.bootstrap, "--describe",
            "--under-replicated-partitions", *quorum.command_config()]

    def is_in_sync() -> bool:
        done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        return done.returncode == 0 and not done.stdout.strip()

    wait_for("all replicas are in sync", is_in_sync)


def order(quorum: Quorum) -> list[int]:
    """The active controller is last, so that there are few elections."""
    active = quorum.leader()
    return sorted(quorum.nodes, key=lambda node: node == active)


def switch(quorum: Quorum, program: Program, is_killed: bool) -> None:
    """Replaces each node by one of the other program, on the same log directories."""
    for number in order(quorum):
        wait_until_in_sync(quorum)
        if program is KLAMM:
            check_files(quorum, number)
        node = quorum.nodes[number]
        node.kill() if is_killed else node.stop()
        node.program = program
        node.start()
        if program is KLAMM and number in quorum.brokers:
            reassign(quorum, number)
    wait_until_in_sync(quorum)


def reassign(quorum: Quorum, broker: int) -> None:
    """The broker forwards the request in a version that the controller has, which may be older."""
    plan = quorum.home / "plan.json"
    replicas = sorted(quorum.brokers, key=lambda node: node != broker)
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": Records.TOPIC, "partition": 0, "replicas": replicas}]}))
    # Clients send the request to any broker.
    for _ in range(4):
        subprocess.run([os.environ["KLAMM_BIN"], "kafka-reassign-partitions", "--bootstrap-server", quorum.nodes[broker].bootstrap,
                        *quorum.command_config(), "--execute", "--additional", "--reassignment-json-file", plan],
                       stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=True)


def check_files(quorum: Quorum, node: int) -> None:
    """`klamm serve --check` finds nothing that prevents the switch, while Kafka uses the directories."""
    line = [os.environ["KLAMM_BIN"], "serve", "--check", str(quorum.nodes[node].properties)]
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert done.returncode == READY, f"exit code {done.returncode}: {done.stdout}{done.stderr}"


def give_rights(quorum: Quorum) -> None:
    """The users also check what they have written."""
    with Connection(quorum.nodes[1].bootstrap, login=quorum.login()) as admin:
        allow(admin, "writer", f"Write,Read Topic {Records.TOPIC}", f"Write,Read Topic {Transactions.TOPIC}",
              "Write TransactionalId orders", "Create,AlterConfigs Topic topic-*", "Describe Group check")
        allow(admin, "reader", f"Read Topic {Records.TOPIC}", "Read Group readers-*")


def feature_levels(quorum: Quorum) -> dict[str, str]:
    line = [os.environ["KLAMM_BIN"], "kafka-features", "--bootstrap-server", quorum.bootstrap, *quorum.command_config(), "describe"]
    printed = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True).stdout
    levels = dict(re.findall(r"Feature: (\S+).*FinalizedVersionLevel: (\S+)", printed))
    assert "metadata.version" in levels, printed
    return {name: level for name, level in levels.items() if level != "0"}


def migrate(variant: str, is_secure: bool, version: str) -> None:
    """`version` is that of an older Kafka, or empty."""
    nodes, voters, end = variant.split("-")
    controllers = 3 if nodes == "separate" else 0
    first = (FIRST_CONTROLLER if controllers else 1) if voters == "dynamic" else None
    everything = {1, 2, 3, *range(FIRST_CONTROLLER, FIRST_CONTROLLER + controllers)}
    began = time.monotonic()
    # Before 4.0, the consumer protocol is off.
    protocol = "classic" if version.startswith("3.") else "consumer"
    with Quorum(everything, older=everything if version else (), release=version.rpartition(".")[0], first=first,
                controllers=controllers, settings=SETTINGS, is_secure=is_secure) as quorum:
        for voter in quorum.controllers if first else ():
            if voter != first:
                quorum.add(voter)
        admin = AdminClient({"bootstrap.servers": quorum.bootstrap, "log_level": 0, **quorum.login().librdkafka()})
        # The first metadata makes librdkafka close its bootstrap connections, which fails the requests on them.
        admin.list_topics(timeout=PATIENCE)
        topics = [NewTopic(Records.TOPIC, PARTITIONS, 3), NewTopic(Transactions.TOPIC, 1, 3)]
        for created in admin.create_topics(topics).values():
            created.result(PATIENCE)
        if is_secure:
            give_rights(quorum)
        # Earlier releases lack share groups, or have them only as a preview.
        if not version:
            with Connection(quorum.nodes[1].bootstrap, login=quorum.login()) as connection:
                alter(connection, GROUP, ShareGroup.NAME, {"share.auto.offset.reset": "earliest"})
        bootstrap, writer, reader = quorum.bootstrap, quorum.login("writer").librdkafka(), quorum.login("reader").librdkafka()
        with (Changes(bootstrap, writer) as changes, Transactions(bootstrap, writer) as transactions,
              Group(bootstrap, "old", "classic", reader) as old, Group(bootstrap, "new", protocol, reader) as new,
              contextlib.ExitStack() as stack):
            groups: list[Group | ShareGroup] = [old, new]
            if not version:
                groups.append(stack.enter_context(ShareGroup(bootstrap, reader)))
            streams = [] if version or is_secure else [stack.enter_context(StreamsGroup(bootstrap, PARTITIONS))]
            with Records(bootstrap, PARTITIONS, writer) as records:
                levels = feature_levels(quorum)
                for program in (KLAMM, OLDER_KAFKA if version else KAFKA):
                    for member in streams:
                        member.wait_for_heartbeat()
                    switch(quorum, program, end == "killed")
                    changes.wait_for(5)
                    assert feature_levels(quorum) == levels, (levels, feature_levels(quorum))
            for member in streams:
                member.wait_for_heartbeat()
            for group in groups:
                group.wait_until_read(records.acknowledged)
        assert not any(group.errors for group in groups), [group.errors for group in groups]
        records.check()
        transactions.check()
        check(quorum, changes.answered)
        print(f"{version or '4.4.0'} {variant}: to Klamm and back in {time.monotonic() - began:.0f} s; {records.count} records, "
              f"{transactions.count} transactions and {len(changes.answered)} topics; longest pause of a partition "
              f"{records.longest_s:.1f} s, of the transactions {transactions.longest_s:.1f} s; records that the groups read "
              f"again because they had not committed them: {old.repeated} and {new.repeated}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("variants", nargs="*", choices=[[], *VARIANTS], metavar="variant")
    parser.add_argument("--all", action="store_true", help="every variant")
    parser.add_argument("--secure", action="store_true", help="with TLS, SASL and ACLs; for variants with static voters")
    parser.add_argument("--kafka", default="", metavar="VERSIONS", help="earlier releases of Kafka")
    parser.add_argument("--list", action="store_true", help="print the names of the variants")
    arguments = parser.parse_args()
    if arguments.list:
        print(*VARIANTS, sep="\n")
        return
    variants = VARIANTS if arguments.all else arguments.variants or SHORT
    if arguments.secure and any("dynamic" in variant for variant in variants):
        parser.error("--secure needs variants with static voters")
    for variant in variants:
        migrate(variant, arguments.secure, arguments.kafka)


if __name__ == "__main__":
    main()
