"""What the suites about applications that process records exactly once have in common: three brokers, and options."""
import argparse
import pathlib
import random
import tempfile
from collections.abc import Callable

from administration import allow
from connection import Connection
from nodes import KAFKA, Cluster
from secured import Security

CONTROLLER, BROKERS = 4, (1, 2, 3)
# The user of the application.
USER = "application"
SETTINGS = ["transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2", "min.insync.replicas=2",
            "default.replication.factor=3", "transaction.state.log.num.partitions=6", "offsets.topic.num.partitions=6"]


def main(description: str | None, run: Callable[[argparse.Namespace, pathlib.Path], None], **flags: str) -> None:
    """Calls `run` with the options and a folder for logs and data. `flags` are further options with their help."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kill", action="store_true", help="kill a broker with each process of the application")
    parser.add_argument("--kafka", action="store_true", help="broker 2 is Kafka 4.4.0")
    parser.add_argument("--secure", action="store_true", help="with TLS, SASL, and only the ACLs that Kafka documents")
    parser.add_argument("--seed", type=int, default=1, help="decides when and which (default: 1)")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the logs, kept")
    for flag, meaning in flags.items():
        parser.add_argument(f"--{flag.replace('_', '-')}", action="store_true", help=meaning)
    arguments = parser.parse_args()
    if arguments.keep:
        arguments.keep.mkdir(parents=True, exist_ok=True)
        run(arguments, arguments.keep)
    else:
        with tempfile.TemporaryDirectory(prefix="klamm-application-") as home:
            run(arguments, pathlib.Path(home))


def brokers(arguments: argparse.Namespace, home: pathlib.Path, *settings: str) -> Cluster:
    """Started and killed as a context manager."""
    return Cluster(home, BROKERS, [CONTROLLER], {2: KAFKA} if arguments.kafka else {}, [*SETTINGS, *settings],
                   security=Security(home / "certificates", [USER]) if arguments.secure else None)


def give_rights(cluster: Cluster, *rights: str) -> None:
    """To the application, if the cluster has an authorizer."""
    if cluster.security:
        with Connection(cluster.nodes[1].bootstrap, login=cluster.login()) as admin:
            allow(admin, USER, *rights)


def kill_one(cluster: Cluster, chance: random.Random) -> None:
    """Kills a broker and starts it again."""
    broker = cluster.nodes[chance.choice(BROKERS)]
    broker.kill()
    broker.start()
