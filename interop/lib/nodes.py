"""Starts nodes of Klamm and Kafka: one alone, or clusters with combined or separate controllers."""
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping
from types import MappingProxyType
from typing import Self

from children import Child
from jvm import FRUGAL, INTEROP, tool
from secured import ADMIN, Login, Security
from wait import wait_for

CLUSTER_ID = "5L6g3nShT-eMCtK--X86sw"
# Settings of every node unless a suite has others.
DEFAULTS = ("offsets.topic.replication.factor=1", "transaction.state.log.replication.factor=1",
            "transaction.state.log.min.isr=1", "group.initial.rebalance.delay.ms=0")
# For share groups on one broker.
SHARE_GROUPS = ("share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1")
# For clusters without authentication.
AUTHORIZER = ("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
              "super.users=User:ANONYMOUS")
# Settings of `single_node`.
FEW_PARTITIONS = ("offsets.topic.num.partitions=5", "transaction.state.log.num.partitions=5",
                  *SHARE_GROUPS, "share.coordinator.state.topic.num.partitions=5", "group.initial.rebalance.delay.ms=100")
# Selects the cluster of `three_brokers`, and the broker whose address the clients get: 1, 2 or 3.
SWITCH = "KLAMM_CLUSTER"
# Linux takes no ports below 32768 for outgoing connections, so these stay free while a node is down.
PORTS = range(20_000, 32_768)
taken: set[int] = set()


def free_port(count: int = 1) -> int:
    """The first of `count` consecutive free ports. No port is returned twice."""
    while True:
        ports = range(first := random.choice(PORTS[:-count]), first + count)
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
            for port in ports:
                stack.enter_context(socket.socket()).bind(("127.0.0.1", port))
            if taken.isdisjoint(ports):
                taken.update(ports)
                return first


def server_properties(node: int, listeners: Mapping[str, str], voters: Mapping[int, str], log_dirs: Iterable[object],
                      settings: Iterable[str] = (), advertised: Mapping[str, str] = MappingProxyType({}),
                      has_dynamic_voters: bool = False) -> str:
    """The text of server.properties. The node is a controller if it has the listener CONTROLLER, and a broker if it has
    another one. `settings` are further lines, of which the last one with a name counts. `advertised` are the addresses of
    listeners that others reach elsewhere."""
    def addresses(of: Mapping[str, str]) -> str:
        return ",".join(f"{name}://{address}" for name, address in of.items())

    shown = {name: address for name, address in {**listeners, **advertised}.items() if name in advertised or name != "CONTROLLER"}
    roles = {"controller" if name == "CONTROLLER" else "broker": None for name in listeners}
    quorum = (f"bootstrap.servers={','.join(voters.values())}" if has_dynamic_voters
              else f"voters={','.join(f'{voter}@{address}' for voter, address in voters.items())}")
    lines = (f"process.roles={','.join(roles)}", f"node.id={node}", f"controller.quorum.{quorum}",
             f"listeners={addresses(listeners)}", f"advertised.listeners={addresses(shown or listeners)}",
             "controller.listener.names=CONTROLLER",
             f"log.dirs={','.join(map(str, log_dirs))}", *DEFAULTS, *settings)
    return "".join(f"{name}={value}\n" for name, value in dict(line.split("=", 1) for line in lines).items())


@dataclasses.dataclass(frozen=True)
class Program:
    """What a node runs: Klamm, or Kafka with the jars in the folder that the variable `jars` names."""
    name: str
    jars: str = ""
    options: tuple[str, ...] = ()
    # Maximum number of seconds until a node has started.
    patience: int = 120
    # The variable that has the path of Klamm's program.
    variable: str = "KLAMM_BIN"


KLAMM = Program("klamm")
KAFKA = Program("kafka", "INTEROP_BROKER", ("-Xmx512M", "-Xms128M", *FRUGAL))
# The release that the suite has chosen with need_older_broker.
OLDER_KAFKA = dataclasses.replace(KAFKA, name="older-kafka", jars="INTEROP_BROKER_OLDER")


def variables() -> dict[str, str]:
    """The environment without the variables that Klamm reads settings from."""
    return {name: value for name, value in os.environ.items() if not name.startswith("KAFKA_")}


def processors() -> list[str]:
    """The arguments that give a node of Klamm the threads of a machine with `KLAMM_PROCESSORS` processors."""
    count = os.environ.get("KLAMM_PROCESSORS")
    return ["--override", f"klamm.processors={count}"] if count else []


class Node(Child):
    """A process with the properties file NAME.properties in `home`. The next start uses the current `program`."""

    def __init__(self, home: pathlib.Path, name: object, port: int, program: Program = KLAMM) -> None:
        self.properties, self.port, self.program = home / f"{name}.properties", port, program
        self.cluster_id = CLUSTER_ID
        # Further variables of the process. Kafka gets the words of KAFKA_OPTS as options, as from its start script.
        self.variables: dict[str, str] = {}

    @property
    def bootstrap(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def log_file(self) -> pathlib.Path:
        return self.properties.with_suffix(f".{self.program.name}.log")

    def log(self) -> str:
        return self.log_file.read_text() if self.log_file.exists() else ""

    def format(self, *arguments: str) -> None:
        """Formats the log directories that are not formatted yet."""
        words = ["format", "-t", self.cluster_id, "-c", str(self.properties), "--ignore-formatted", *arguments]
        line = (tool("kafka.tools.StorageTool", *words, jars=self.program.jars) if self.program.jars
                else [os.environ[self.program.variable], "kafka-storage", *words])
        done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=variables())
        assert done.returncode == 0, done.stdout + done.stderr

    def line(self) -> list[str]:
        if not self.program.jars:
            return [os.environ[self.program.variable], "serve", str(self.properties), *processors()]
        return ["java", *self.program.options, *self.variables.get("KAFKA_OPTS", "").split(),
                f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-broker/log4j2.xml", f"-Dbroker.log={self.log_file}",
                "-cp", f"{os.environ[self.program.jars]}/*", "kafka.Kafka", str(self.properties)]

    def launch(self) -> None:
        """Starts the process and does not wait for it."""
        output = self.log_file
        if self.program.jars:
            output.unlink(missing_ok=True)
            output = output.with_suffix(".out")
        with open(output, "a") as log:
            self.process = subprocess.Popen(self.line(), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                            env=variables() | self.variables)

    def start(self) -> Self:
        self.launch()
        try:
            wait_for(f"{self.properties.stem} has started", self.has_started, self.program.patience)
        except BaseException:
            self.kill()
            print(f"--- {self.log_file}\n{self.log()[-4000:]}", flush=True)
            raise
        return self

    def has_started(self) -> bool:
        assert self.is_running(), f"{self.properties.stem} ended during its start"
        if self.program.jars:
            return "Kafka Server started" in self.log()
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop(self) -> int:
        """A clean stop. Returns the exit code of Klamm; that of Kafka must be the one for SIGTERM."""
        if self.is_running():
            self.process.send_signal(signal.SIGTERM)
            try:
                self.process.wait(90)
            except subprocess.TimeoutExpired:
                self.kill()
                raise RuntimeError(f"{self.properties.stem} did not stop within 90 s:\n{self.log()[-4000:]}") from None
        if not self.program.jars:
            return self.process.returncode
        assert self.process.returncode in (0, 143), self.process.returncode
        return 0


class Dev(Node):
    """`klamm dev` in a temporary folder: `with Dev() as broker:` starts it."""

    def __init__(self, overrides: Iterable[str] = ()) -> None:
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-interop-"))
        self.data, self.overrides = self.home / "data", list(overrides)
        super().__init__(self.home, "dev", free_port())

    def line(self) -> list[str]:
        overrides = [word for override in self.overrides for word in ("--override", override)]
        return [os.environ["KLAMM_BIN"], "dev", "--dir", str(self.data), "--port", str(self.port), *processors(),
                *overrides]

    def __enter__(self) -> Self:
        return self.start()

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            code = self.stop()
            if kind is not None:
                print(self.log()[-4000:])
            elif code != 0:
                raise RuntimeError(f"klamm stopped with exit code {code}:\n{self.log()}")
        finally:
            shutil.rmtree(self.home, ignore_errors=True)


class Cluster:
    """Nodes by their ids. A node may be a broker and a controller.

    Those in `programs` run another program than Klamm. `settings` are lines of the properties of all nodes, `own` those of
    some. With `first`, the voters are dynamic, and only that node is one at the beginning. With `security`, all
    listeners use SASL_SSL, and the one for clients has that name."""

    # Listeners of brokers besides that for clients.
    MORE_LISTENERS: tuple[str, ...] = ()

    def __init__(self, home: pathlib.Path, brokers: Iterable[int], controllers: Collection[int],
                 programs: Mapping[int, Program] | None = None, settings: Iterable[str] = (),
                 own: Mapping[int, Iterable[str]] | None = None, first: int | None = None,
                 security: Security | None = None) -> None:
        self.home, self.controllers, self.first, self.security = home, controllers, first, security
        self.listener = "SASL_SSL" if security else "PLAINTEXT"
        names = {node: [self.listener, *self.MORE_LISTENERS] for node in brokers}
        for node in controllers:
            names.setdefault(node, []).append("CONTROLLER")
        self.ports = {node: {name: free_port() for name in names[node]} for node in sorted(names)}
        reached = {node: {name: port if name == self.listener else self.forwarded(node, port) for name, port in ports.items()}
                   for node, ports in self.ports.items()}
        voters = {node: f"127.0.0.1:{reached[node]['CONTROLLER']}" for node in controllers}
        self.nodes: dict[int, Node] = {}
        for node, ports in self.ports.items():
            made = Node(home, node, next(iter(ports.values())), (programs or {}).get(node, KLAMM))
            made.properties.write_text(server_properties(
                node, {name: f"127.0.0.1:{port}" for name, port in ports.items()}, voters, [self.data(node)],
                [*settings, *(security.settings(node, names[node]) if security else ()), *(own or {}).get(node, ())],
                {name: f"127.0.0.1:{port}" for name, port in reached[node].items() if port != ports[name]}, first is not None))
            self.nodes[node] = made

    def forwarded(self, node: int, port: int) -> int:
        """The port through which the other nodes reach a port of this one."""
        return port

    def data(self, node: int) -> pathlib.Path:
        return self.home / f"data-{node}"

    def format(self, *arguments: str) -> Self:
        users = self.security.format_arguments() if self.security else []
        for node, made in self.nodes.items():
            voters = [] if self.first is None else ["--standalone" if node == self.first else "--no-initial-controllers"]
            made.format(*voters, *users, *arguments)
        return self

    def start(self, *nodes: int) -> Self:
        """Starts these nodes, or all, at once: one may wait for the others."""
        with concurrent.futures.ThreadPoolExecutor(len(self.nodes)) as pool:
            for started in [pool.submit(self.nodes[node].start) for node in nodes or self.nodes]:
                started.result()
        return self

    @property
    def brokers(self) -> dict[int, Node]:
        return {node: self.nodes[node] for node, ports in self.ports.items() if self.listener in ports}

    @property
    def bootstrap(self) -> str:
        return ",".join(broker.bootstrap for broker in self.brokers.values())

    def login(self, user: str = ADMIN) -> Login:
        return self.security.login(user) if self.security else Login()

    def command_config(self) -> list[str]:
        """The options with which a tool acts as a super user."""
        return ["--command-config", str(self.login().write(self.home / "admin.properties"))] if self.security else []

    def stop(self) -> None:
        """Stops the controllers last, because the controlled shutdown of the brokers needs them."""
        for node in sorted(self.nodes, key=lambda node: node in self.controllers):
            self.nodes[node].stop()

    def kill(self) -> None:
        for node in self.nodes.values():
            if node.is_running():
                node.kill()

    def __enter__(self) -> Self:
        """Formats and starts the nodes, which are killed at the end. After a failure their logs are printed."""
        try:
            return self.format().start()
        except BaseException:
            self.kill()
            raise

    def __exit__(self, kind: object, *_: object) -> None:
        self.kill()
        for node in self.nodes.values() if kind else ():
            print(f"--- {node.log_file.name}\n{node.log()[-3000:]}")


def is_cluster() -> bool:
    return SWITCH in os.environ


@contextlib.contextmanager
def three_brokers(settings: Iterable[str], own: Iterable[str] = (), first: int = 1) -> Iterator[Node]:
    """One of three brokers in three racks: with `KLAMM_CLUSTER=2` the second. `first` is the id of the first."""
    chosen, brokers = first + int(os.environ[SWITCH]) - 1, range(first, first + 3)
    racks = {broker: [f"broker.rack=RACK{broker}", *(own if broker == chosen else ())] for broker in brokers}
    with (tempfile.TemporaryDirectory(prefix="klamm-cluster-") as home,
          Cluster(pathlib.Path(home), brokers, [first + 3], settings=settings, own=racks) as cluster):
        yield cluster.nodes[chosen]
        cluster.stop()


@contextlib.contextmanager
def klamm(settings: Iterable[str] = (), own: Iterable[str] = ()) -> Iterator[Node]:
    """A running node, or with `KLAMM_CLUSTER` one of the brokers of a cluster. `own` are settings of this broker only."""
    with three_brokers(settings, own) if is_cluster() else Dev([*settings, *own]) as broker:
        yield broker


def single_node(home: pathlib.Path, program: Program, settings: Iterable[str] = (), node: int = 1) -> Cluster:
    """A cluster of one node, for the programs of other projects. Kafka has an authorizer."""
    own = [*FEW_PARTITIONS, *(AUTHORIZER if program.jars else ()), *settings]
    return Cluster(home, [node], [node], {node: program}, own)


@contextlib.contextmanager
def single(home: pathlib.Path, program: Program, settings: Iterable[str] = (), node: int = 1) -> Iterator[Node]:
    """The same, running. With `KLAMM_CLUSTER` it is one of Klamm's brokers in a cluster."""
    if is_cluster() and program is KLAMM:
        with three_brokers([*FEW_PARTITIONS, *settings], first=node) as broker:
            yield broker
        return
    with single_node(home, program, settings, node) as cluster:
        yield cluster.nodes[node]
        cluster.stop()
