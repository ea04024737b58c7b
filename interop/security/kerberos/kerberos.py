"""Tests GSSAPI against a KDC of MIT Kerberos.

    run.sh                    all scenarios
    run.sh clients refusals   some

All but `mixed` share one node of Klamm, on which only the user `kafka` is a super user.
"""
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from jvm import tool
from nodes import KAFKA, KLAMM, Cluster, Program, single_node
from realm import MODULE, REALM, Realm
from wait import PATIENCE, wait_for

SERVICE = "kafka/localhost"
TARGET_ID = "dGFyZ2V0X29mX2FfbGluaw"
RULES = "RULE:[2:$1-$2](app-.*)s/app-(.*)/$1/U,RULE:[2:$1](kafka),RULE:[1:$1](alice|brief)"


class Site:
    """A realm, and the clusters in it."""

    def __init__(self, realm: Realm) -> None:
        self.realm = realm
        self.shared = self.cluster("shared", {}, [1], [1])

    def cluster(self, name: str, programs: dict[int, Program], brokers: list[int], controllers: list[int]) -> Cluster:
        home = self.realm.folder / name
        home.mkdir()
        (home / "jaas.conf").write_text(f"KafkaServer {{ {self.realm.jaas(SERVICE)} }};")
        cluster = Cluster(home, brokers, controllers, programs, [
            "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            "inter.broker.listener.name=PLAINTEXT", "sasl.kerberos.service.name=kafka",
            f"sasl.kerberos.principal.to.local.rules={RULES}", "super.users=User:kafka", "connections.max.reauth.ms=3000",
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"])
        for node in cluster.nodes.values():
            node.properties.write_text(node.properties.read_text().replace("127.0.0.1", "localhost"))
            node.variables["KAFKA_OPTS"] = f"-Djava.security.auth.login.config={home}/jaas.conf {self.java_option}"
        return cluster

    @property
    def java_option(self) -> str:
        return f"-Djava.security.krb5.conf={self.realm.config}"

    def properties(self, jaas: str, service: str = "kafka") -> str:
        """The path of a new file for a client."""
        with tempfile.NamedTemporaryFile("w", dir=self.realm.folder, delete=False) as file:
            file.write(f"security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name={service}\nsasl.jaas.config={jaas}\n")
        return file.name

    def options(self, cluster: Cluster, jaas: str, service: str = "kafka") -> list[str]:
        return ["--bootstrap-server", address(cluster), "--command-config", self.properties(jaas, service)]

    def klamm(self, name: str, *words: str, jaas: str = "", service: str = "kafka", cluster: Cluster | None = None) -> list[str]:
        options = self.options(cluster or self.shared, jaas or self.realm.jaas(SERVICE), service)
        return [os.environ["KLAMM_BIN"], name, *options, *words]

    def kcat(self, principal: str, *words: str, cluster: Cluster | None = None) -> list[str]:
        return ["env", f"KRB5CCNAME=FILE:{self.realm.kinit(principal)}", "kcat", "-b", address(cluster or self.shared),
                "-X", "security.protocol=SASL_PLAINTEXT", "-X", "sasl.kerberos.min.time.before.relogin=0", *words]


def address(cluster: Cluster) -> str:
    return cluster.bootstrap.replace("127.0.0.1", "localhost")


def run(line: list[str], given: str = "") -> str:
    done = subprocess.run(line, input=given, capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"
    return done.stdout


def fails(line: list[str], *texts: str) -> None:
    done = subprocess.run(line, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=PATIENCE)
    told = done.stdout + done.stderr
    assert done.returncode != 0 and all(text in told for text in texts), f"{line}\n{told}"


def clients(site: Site) -> None:
    """Klamm's tools, Java and librdkafka log in, under the names that the rules give them."""
    realm = site.realm
    for topic, user in [("of-alice", "alice"), ("of-app", "WEB")]:
        run(site.klamm("kafka-topics", "--create", "--topic", topic))
        run(site.klamm("kafka-acls", "--add", "--allow-principal", f"User:{user}", "--operation", "All", "--topic", topic))
    cached = f'{MODULE} useTicketCache=true ticketCache="{realm.kinit("alice")}";'
    for jaas, topic in [(realm.jaas("alice"), "of-alice"), (cached, "of-alice"), (realm.jaas("app/web"), "of-app")]:
        assert run(site.klamm("kafka-topics", "--list", jaas=jaas)).split() == [topic]
    java = tool("org.apache.kafka.tools.TopicCommand", "--list", *site.options(site.shared, realm.jaas("app/web")))
    assert run([java[0], site.java_option, *java[1:]]).split() == ["of-app"]
    run(site.kcat("alice", "-P", "-t", "of-alice"), "one\ntwo\n")
    assert run(site.kcat("alice", "-C", "-t", "of-alice", "-e", "-q")) == "one\ntwo\n"


def renewal(site: Site) -> None:
    """A client with a keytab authenticates again and again, also after its ticket has expired."""
    run(site.klamm("kafka-topics", "--create", "--topic", "long"))
    run(site.klamm("kafka-acls", "--add", "--allow-principal", "User:brief", "--operation", "All", "--topic", "long"))
    line = site.klamm("kafka-console-producer", "--topic", "long", "--sync", jaas=site.realm.jaas("brief"))
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, text=True, bufsize=1) as producer:
        sent = 0

        def has_second_ticket() -> bool:
            nonlocal sent
            print(sent := sent + 1, file=producer.stdin)
            return site.realm.tickets_issued("brief") >= 2

        wait_for("the client has its second ticket", has_second_ticket)
    assert producer.returncode == 0
    assert run(site.kcat(SERVICE, "-C", "-t", "long", "-e", "-q")).split() == [str(n + 1) for n in range(sent)]


def refusals(site: Site) -> None:
    """Clients and nodes without the right keys fail, and the messages name the cause."""
    realm, node = site.realm, site.shared.nodes[1]
    invalid = "invalid credentials with SASL mechanism GSSAPI"
    fails(site.klamm("kafka-topics", "--list", jaas=realm.jaas("stranger")), invalid)
    wait_for("the log names the principal", lambda: f'"stranger@{REALM}": no rule applies' in node.log())
    fails(site.klamm("kafka-topics", "--list", service="other"), invalid)
    wait_for("the log names the service", lambda: "other/localhost" in node.log())
    fails(site.klamm("kafka-topics", "--list", service="missing"), "not found in Kerberos database")
    fails(site.klamm("kafka-topics", "--list", jaas=realm.jaas("absent")), "cannot read the keytab")
    fails(site.klamm("kafka-topics", "--list", jaas=f"{MODULE} useTicketCache=true;"), "No Kerberos credentials")
    unstarted = site.cluster("unstarted", {}, [1], [1]).format().nodes[1]
    wrong = realm.jaas(SERVICE).replace("kafka.keytab", "alice.keytab")
    start = ["env", f"KAFKA_OPTS={unstarted.variables['KAFKA_OPTS']}", *unstarted.line()]
    fails([*start, "--override", f"listener.name.plaintext.gssapi.sasl.jaas.config={wrong}"], "No key table entry")
    fails([*start[:1], "KRB5_CONFIG=/dev/null", *start[1:]], f"KRB5_CONFIG={realm.config}")


def mixed(site: Site) -> None:
    """A node of Kafka and a node of Klamm vote and replicate over GSSAPI, in both directions. A link copies from both."""
    with site.cluster("mixed", {2: KAFKA}, [1, 2], [1, 2]) as cluster:
        run(site.klamm("kafka-topics", "--create", "--topic", "both", "--replica-assignment", "1:2,2:1",
                       "--config", "min.insync.replicas=2", cluster=cluster))
        for partition in "01":
            run(site.kcat(SERVICE, "-P", "-t", "both", "-p", partition, "-X", "acks=all", cluster=cluster), f"{partition}\n")
        assert sorted(run(site.kcat(SERVICE, "-C", "-t", "both", "-e", "-q", cluster=cluster)).split()) == ["0", "1"]
        link(site, cluster)


def link(site: Site, source: Cluster) -> None:
    """A link logs in with a keytab from its target's folder, and with no other. It continues after a restart."""
    (home := site.realm.folder / "target").mkdir()
    (keytabs := home / "keytabs").mkdir()
    target = single_node(home, KLAMM, [f"klamm.links.keytab.dir={keytabs}"])
    target.nodes[1].cluster_id = TARGET_ID
    run(site.klamm("kafka-acls", "--add", "--allow-principal", "User:brief", "--operation", "Read",
                   "--operation", "DescribeConfigs", "--topic", "both", cluster=source))
    create = [os.environ["KLAMM_BIN"], "link", "create", "old", "-b", target.bootstrap, "--from", address(source),
              "--from-config", site.properties(site.realm.jaas("brief")), "--topic", "both", "--yes"]
    consume = ["kcat", "-b", target.bootstrap, "-C", "-t", "both", "-e", "-q"]

    def has_copied(*values: str) -> bool:
        return sorted(subprocess.run(consume, capture_output=True, text=True, timeout=PATIENCE).stdout.split()) == list(values)

    with target:
        fails(create, f"cannot read the keytab {keytabs / 'brief.keytab'}", "only from the folder klamm.links.keytab.dir")
        shutil.copy(site.realm.keytab("brief"), keytabs)
        run(create)
        wait_for("the link has copied both partitions", lambda: has_copied("0", "1"))
        assert target.nodes[1].stop() == 0
        target.start()
        for partition, value in enumerate("23"):
            run(site.kcat(SERVICE, "-P", "-t", "both", "-p", str(partition), cluster=source), f"{value}\n")
        wait_for("the link has continued", lambda: has_copied("0", "1", "2", "3"))


SCENARIOS: dict[str, Callable[[Site], None]] = {scenario.__name__: scenario for scenario in (clients, renewal, refusals, mixed)}


def main() -> None:
    if not set(sys.argv[1:]) <= set(SCENARIOS):
        sys.exit(__doc__)
    # `cargo xtask ci` ends a suite that takes too long with SIGTERM. Leaving the blocks stops the processes too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory(prefix="klamm-kerberos-") as home, Realm(pathlib.Path(home)) as realm:
        for principal in (SERVICE, "other/localhost", "alice", "app/web", "stranger"):
            realm.add(principal)
        realm.add("brief", "-maxlife", "6 seconds")
        site = Site(realm)
        with site.shared:
            for name in sys.argv[1:] or SCENARIOS:
                began = time.monotonic()
                SCENARIOS[name](site)
                print(f"{name}: passed in {time.monotonic() - began:.0f} s", flush=True)


if __name__ == "__main__":
    main()
