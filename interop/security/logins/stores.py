"""Key stores and trust stores as keytool and openssl write them."""
import concurrent.futures
import os
import pathlib
import ssl
from collections.abc import Callable

from cases import Cases, raises
from certificates import STORE_PASSWORD, Authority, Identity, run
from connection import Connection
from nodes import KLAMM, Cluster, Program, variables
from secured import Login, lines, password, store
from users import output, tool
from users import run as run_program

KEY_PASSWORD = password("key")
Settings = dict[str, str]


def escaped(file: pathlib.Path) -> str:
    """The content as the value of a property."""
    return file.read_text().replace("\n", "\\n")


def with_text(file: pathlib.Path) -> pathlib.Path:
    """As `openssl pkcs12 -nodes` converts a store: with attributes between the blocks, and the key last."""
    converted = file.with_suffix(".converted.pem")
    converted.write_bytes(run("openssl", "pkcs12", "-in", file, "-nodes", "-passin", f"pass:{STORE_PASSWORD}"))
    return converted


def with_crlf(file: pathlib.Path) -> pathlib.Path:
    file.write_bytes(file.read_bytes().replace(b"\n", b"\r\n"))
    return file


def traditional(identity: Identity) -> pathlib.Path:
    """The key in PKCS #1 or SEC 1."""
    file = identity.key.with_suffix(".traditional.pem")
    file.write_bytes(run("openssl", "pkey", "-traditional", "-in", identity.key) + identity.certificate.read_bytes())
    return file


def encrypted(*options: str) -> Callable[[Identity], Settings]:
    return lambda one: store("keystore", "PEM", one.pem(*options)) | {"ssl.key.password": STORE_PASSWORD}


# The kind of key, and the settings for a store with it.
KEYSTORES: dict[str, tuple[str, Callable[[Identity], Settings]]] = {
    "JKS": ("rsa", lambda one: store("keystore", "JKS", one.keystore("JKS", KEY_PASSWORD)) | {"ssl.key.password": KEY_PASSWORD}),
    # keytool writes PKCS12 whatever the name of the file is, and the default type of Kafka is JKS.
    "PKCS12_AS_JKS": ("ec", lambda one: store("keystore", "JKS", one.keystore("PKCS12"))),
    "PKCS12": ("rsa", lambda one: store("keystore", "PKCS12", one.pkcs12())),
    "PKCS12_ED25519": ("ed25519", lambda one: store("keystore", "PKCS12", one.pkcs12())),
    "PKCS12_LEGACY": ("ec-384", lambda one: store("keystore", "PKCS12", one.pkcs12("-legacy"))),
    "PEM": ("ec", lambda one: store("keystore", "PEM", one.pem())),
    "PEM_CRLF": ("rsa", lambda one: store("keystore", "PEM", with_crlf(one.pem()))),
    "PEM_CONVERTED": ("rsa", lambda one: store("keystore", "PEM", with_text(one.pkcs12()))),
    "PEM_3DES": ("rsa", encrypted("-v1", "PBE-SHA1-3DES")),
    "PEM_INLINE": ("ec", lambda one: {"ssl.keystore.type": "PEM", "ssl.keystore.key": escaped(one.key),
                                      "ssl.keystore.certificate.chain": escaped(one.certificate)})}
# Kafka on Java 17 does not read these.
ONLY_KLAMM: dict[str, tuple[str, Callable[[Identity], Settings]]] = {
    "PEM_AES": ("ec", encrypted("-v2", "aes-256-cbc")),
    "PEM_PKCS1": ("rsa", lambda one: store("keystore", "PEM", traditional(one))),
    "PEM_SEC1": ("ec", lambda one: store("keystore", "PEM", traditional(one)))}


def truststores(root: Authority, other: Authority) -> list[Settings]:
    bundle = root.folder / "bundle.pem"
    bundle.write_text(f"# Two authorities\n{other.certificate.read_text()}\n{root.certificate.read_text()}")
    return [store("truststore", "JKS", root.truststore("JKS")), store("truststore", "PKCS12", root.truststore("PKCS12")),
            {"ssl.truststore.location": str(root.truststore("JKS"))}, store("truststore", "PEM", bundle),
            {"ssl.truststore.type": "PEM", "ssl.truststore.certificates": escaped(root.certificate)}]


def node_with(home: pathlib.Path, program: Program, listeners: dict[str, Settings]) -> Cluster:
    """Each listener requires client certificates."""
    class WithListeners(Cluster):
        MORE_LISTENERS = tuple(listeners)

    protocols = ",".join(["PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT", *(f"{name}:SSL" for name in listeners)])
    own = [line for name, settings in listeners.items() for line in lines(settings, f"listener.name.{name.lower()}.")]
    return WithListeners(home, [1], [1], {1: program}, [f"listener.security.protocol.map={protocols}", "ssl.client.auth=required", *own])


def serves(address: str, identity: Identity, client: Login, stranger: Identity) -> None:
    with Connection(address, login=client) as connection:
        assert connection.socket.getpeercert(True) == identity.der(), "the node presents another certificate"
    with raises((ssl.SSLError, ConnectionError)):
        Connection(address, login=Login(client.ca, identity=stranger))


def tool_reads(address: str, file: pathlib.Path, settings: Settings) -> None:
    file.write_text("\n".join(["security.protocol=SSL", *lines(settings)]))
    assert "ApiVersions" in output(tool("kafka-broker-api-versions", address, file))


def readable(home: pathlib.Path, program: Program) -> None:
    """A node and Klamm's tools read JKS, PKCS12 and PEM, with chains and encrypted keys."""
    root, other = Authority(home), Authority(home, "other")
    middle, kinds = Authority(home, "middle", root), KEYSTORES | (ONLY_KLAMM if program is KLAMM else {})
    identities = {name: middle.issue(name, key=key) for name, (key, _) in kinds.items()}
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        trusted = pool.submit(truststores, root, other)
        keys = {name: make(identities[name]) for name, (_, make) in kinds.items()}
    settings = {name: keys[name] | trusted.result()[number % len(trusted.result())] for number, name in enumerate(kinds)}
    client, stranger = Login(root.certificate, identity=root.issue("client")), Authority(home, "foreign").issue("stranger")
    with node_with(home, program, settings) as cluster, Cases() as case:
        for name, identity in identities.items():
            address = f"127.0.0.1:{cluster.ports[1][name]}"
            case(f"node with {name}", serves, address, identity, client, stranger)
            case(f"tool with {name}", tool_reads, address, home / f"{name}.properties", settings[name])


def does_not_start(home: pathlib.Path, settings: Settings, named: str) -> None:
    home.mkdir()
    node = node_with(home, KLAMM, {"BAD": settings}).format().nodes[1]
    done = run_program([os.environ["KLAMM_BIN"], "serve", str(node.properties)], variables())
    printed = done.stdout + done.stderr
    cause = "\n".join(line for line in printed.splitlines() if " INFO " not in line and not line.startswith("\t"))
    assert done.returncode == 1 and named in cause, f"exit code {done.returncode}, expected {named}: {printed[-1000:]}"
    assert STORE_PASSWORD not in printed and KEY_PASSWORD not in printed, printed


def unreadable(home: pathlib.Path, program: Program) -> None:
    """Klamm does not start with a store that it cannot use, and names the setting."""
    if program is not KLAMM:
        return
    root = Authority(home)
    one, other = root.issue("one"), root.issue("other")
    trusted, good = store("truststore", "PEM", root.certificate), store("keystore", "PKCS12", one.pkcs12())
    (home / "cut.p12").write_bytes(one.pkcs12().read_bytes()[:500])
    (home / "empty").touch()
    bad = {"wrong password": (good | {"ssl.keystore.password": KEY_PASSWORD}, "ssl.keystore.password"),
           "wrong password of the key": (encrypted("-v2", "aes-256-cbc")(other) | {"ssl.key.password": KEY_PASSWORD}, "ssl.key.password"),
           "missing file": (good | {"ssl.keystore.location": str(home / "missing")}, "ssl.keystore.location"),
           "cut file": (good | {"ssl.keystore.location": str(home / "cut.p12")}, "ssl.keystore.location"),
           "no key": (store("keystore", "PEM", one.certificate), "ssl.keystore."),
           "key of another certificate": (store("keystore", "PEM", Identity(one.key, other.certificate).pem()), "ssl.keystore."),
           "no store": ({}, "ssl.keystore."),
           "unknown type": (good | {"ssl.keystore.type": "PKCS11"}, "ssl.keystore.type"),
           "empty trust store": (good | store("truststore", "PEM", home / "empty"), "ssl.truststore.")}
    with Cases() as case:
        for name, (settings, named) in bad.items():
            case(name, does_not_start, home / name.replace(" ", "-"), trusted | settings, named)
