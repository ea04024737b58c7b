"""Clusters with a quorum of several controllers. Each node is Klamm's or Kafka's, and can change from one to the other."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
from collections.abc import Collection, Iterable
from typing import Self

from jvm import tool
from nodes import KAFKA, OLDER_KAFKA, Cluster
from relay import Relay
from secured import Security
from wait import wait_for

SETTINGS = ("broker.session.timeout.ms=6000", "broker.heartbeat.interval.ms=1000", "min.insync.replicas=2")
# Id of the first controller that is a node of its own.
FIRST_CONTROLLER = 101


class Quorum(Cluster):
    """`count` brokers, which are also the controllers unless there are `controllers` of their own.

    `with Quorum(...)` starts them in a temporary folder. Those in `kafka` are of Kafka 4.4.0, those in
    `older` of the `release` before, whose metadata.version the cluster has then. With `relayed`, the controllers reach each other
    through relays. With `is_secure`, all listeners use SASL_SSL."""

    def __init__(self, kafka: Collection[int] = (), count: int = 3, first: int | None = None,
                 older: Collection[int] = (), controllers: int = 0, settings: Iterable[str] = (),
                 relayed: bool = False, is_secure: bool = False, release: str = "4.3") -> None:
        brokers = range(1, count + 1)
        voters = range(FIRST_CONTROLLER, FIRST_CONTROLLER + controllers) if controllers else brokers
        self.is_relayed, self.relays, self.release = relayed, list[Relay](), ["--release-version", release] if older else []
        programs = dict.fromkeys(kafka, KAFKA) | dict.fromkeys(older, OLDER_KAFKA)
        home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-quorum-"))
        super().__init__(home, brokers, voters, programs, [*SETTINGS, *settings], first=first,
                         security=Security(home / "certificates") if is_secure else None)

    def format(self, *arguments: str) -> Self:
        return super().format(*self.release, *arguments)

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            if kind is None:
                # Only one: the controlled shutdown of the last broker would need a majority of the controllers.
                self.nodes[1].stop()
        finally:
            super().__exit__(kind)
            shutil.rmtree(self.home, ignore_errors=True)

    def forwarded(self, node: int, port: int) -> int:
        if not self.is_relayed:
            return port
        self.relays.append(Relay(port))
        return self.relays[-1].port

    def wait_for_voters(self, expected: set[int]) -> None:
        """The tool finds no leader when the last one has just been removed."""
        def are_expected() -> bool:
            voters = json.loads(self.status().get("CurrentVoters", "[]"))
            return {voter["id"] for voter in voters} == expected

        wait_for(f"the voters are {expected}", are_expected)

    def change_voters(self, *arguments: str) -> None:
        """Calls Klamm's tool until the leader accepts the change: a new voter must have copied the log."""
        line = [os.environ["KLAMM_BIN"], "kafka-metadata-quorum", "--bootstrap-server", self.bootstrap, *arguments]

        def is_done() -> bool:
            done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True)
            assert done.returncode == 0 or "TimeoutException" in done.stderr, done.stderr
            return done.returncode == 0

        wait_for(" ".join(arguments), is_done)

    def add(self, node: int) -> None:
        self.change_voters("--command-config", str(self.nodes[node].properties), "add-controller")

    def remove(self, node: int) -> None:
        meta = (self.data(node) / "meta.properties").read_text()
        directory = re.findall(r"^directory.id=(.*)$", meta, re.MULTILINE)[0]
        self.change_voters("remove-controller", "-i", str(node), "-d", directory)

    def status(self) -> dict[str, str]:
        """The output of Kafka's tool about the quorum."""
        line = tool("org.apache.kafka.tools.MetadataQuorumCommand", "--bootstrap-server", self.bootstrap,
                    *self.command_config(), "describe", "--status")
        printed = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True).stdout
        return dict(re.findall(r"^(\w+):\s+(.*)$", printed, re.MULTILINE))

    def leader(self, after: int = 0) -> int:
        """Returns the active controller in a later epoch than `after`."""
        found: dict[str, str] = {}

        def is_known() -> bool:
            found.update(self.status())
            return int(found.get("LeaderEpoch", 0)) > after

        wait_for("a new controller is active", is_known)
        return int(found["LeaderId"])

    def epoch(self) -> int:
        return int(self.status()["LeaderEpoch"])

    def reset_connections(self) -> None:
        """Those between the controllers, at both ends."""
        for relay in self.relays:
            relay.reset()
