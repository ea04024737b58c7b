"""The services of the compose files, and commands in their containers."""
import json
import os
from collections.abc import Mapping
from typing import Any

from containers import Container, run
from wait import wait_for

DATA = "/var/lib/kafka/data"


def klamm(container: Container, words: str) -> str:
    done = container.execute(["klamm", *words.split()])
    assert done.returncode == 0, f"{words}: {done.stdout}{done.stderr}"
    return done.stdout


def compose_services(file: str) -> Any:
    return json.loads(run("docker-compose", "--file", f"{os.environ['PACKAGING']}/compose/{file}.yaml", "config", "--format", "json"))["services"]


def with_static_quorum(services: Mapping[str, Any]) -> dict[str, Any]:
    """The services as the compose files of earlier versions had them."""
    voters = ",".join(f"{service['environment']['KAFKA_NODE_ID']}@{name}:9093" for name, service in services.items())
    earlier = {}
    for name, service in services.items():
        environment = {key: value for key, value in service["environment"].items() if "QUORUM" not in key}
        environment["KAFKA_CONTROLLER_QUORUM_VOTERS"] = voters
        environment["KAFKA_ADVERTISED_LISTENERS"] = environment["KAFKA_ADVERTISED_LISTENERS"].partition(",CONTROLLER:")[0]
        earlier[name] = service | {"command": None, "environment": environment}
    return earlier


def wait_for_dynamic_voters(nodes: list[Container]) -> None:
    """Only a dynamic quorum knows the directory ids of its voters."""
    def are_voters() -> bool:
        status = klamm(nodes[0], "kafka-metadata-quorum --bootstrap-server localhost:19092 describe --status")
        voters = status.partition("CurrentVoters:")[2].splitlines()[0]
        identities = [(node.mounts[DATA] / "meta.properties").read_text() for node in nodes]
        return all(text.partition("directory.id=")[2].split()[0] in voters for text in identities)

    wait_for("all nodes are voters with their present volumes", are_voters, retried=AssertionError)


def upgrade_quorum(node: Container) -> None:
    """The leader refuses until it has heard from all voters."""
    command = "kafka-features --bootstrap-server localhost:19092 upgrade --feature kraft.version=1"
    wait_for("the quorum is upgraded", lambda: "kraft.version" in klamm(node, command), retried=AssertionError)


def write_greeting(node: Container) -> None:
    klamm(node, "topic create greetings -b localhost:19092")
    klamm(node, "record produce greetings hello -b localhost:19092")


def wait_for_greeting(node: Container) -> None:
    wait_for("the record is there", lambda: "hello" in klamm(node, "record consume greetings -b localhost:19092"), retried=AssertionError)
