"""Settings of nodes with TLS, SASL and the authorizer, and of their clients."""
import dataclasses
import hashlib
import pathlib
import ssl
from collections.abc import Iterable, Mapping
from types import MappingProxyType

from certificates import STORE_PASSWORD, Authority, Identity

PLAIN, SCRAM_256, SCRAM_512, OAUTHBEARER = "PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"
PACKAGE = "org.apache.kafka.common.security"
MODULES = {PLAIN: f"{PACKAGE}.plain.PlainLoginModule", SCRAM_256: f"{PACKAGE}.scram.ScramLoginModule",
           SCRAM_512: f"{PACKAGE}.scram.ScramLoginModule", OAUTHBEARER: f"{PACKAGE}.oauthbearer.OAuthBearerLoginModule"}
# The super users.
ADMIN, NODE = "admin", "node"
# Users of every secured cluster. The last two have no rights until a suite gives them some.
USERS = (ADMIN, NODE, "writer", "reader")
# The settings that a client needs for a cluster without security.
OPEN: Mapping[str, str] = MappingProxyType({})


def password(user: str) -> str:
    """It occurs in no other text, so that logs can be searched for it."""
    return f"password-{hashlib.sha256(user.encode()).hexdigest()[:16]}"


def jaas(mechanism: str, **options: str) -> str:
    return " ".join([MODULES[mechanism], "required", *(f'{name}="{value}"' for name, value in options.items())]) + ";"


def lines(settings: Mapping[str, object], prefix: str = "") -> list[str]:
    return [f"{prefix}{name}={value}" for name, value in settings.items()]


def store(role: str, kind: str, file: pathlib.Path) -> dict[str, str]:
    """The settings for a `keystore` or a `truststore` of the type JKS, PKCS12 or PEM."""
    return {f"ssl.{role}.type": kind, f"ssl.{role}.location": str(file),
            **({} if kind == "PEM" else {f"ssl.{role}.password": STORE_PASSWORD})}


@dataclasses.dataclass(frozen=True)
class Login:
    """How a client connects: with TLS if it has a `ca`, with SASL if it has a `mechanism`.

    For OAUTHBEARER, `user` and `password` are the client's credentials at `token_url`. For a delegation token, they are its
    id and its HMAC."""
    ca: pathlib.Path | None = None
    mechanism: str = ""
    user: str = ""
    password: str = ""
    identity: Identity | None = None
    token_url: str = ""
    is_delegated: bool = False

    @property
    def protocol(self) -> str:
        return ("SASL_" if self.mechanism else "") + ("SSL" if self.ca else "PLAINTEXT")

    def context(self) -> ssl.SSLContext:
        context = ssl.create_default_context(cafile=self.ca)
        if self.identity:
            context.load_cert_chain(self.identity.certificate, self.identity.key)
        return context

    def librdkafka(self) -> dict[str, str]:
        settings = {"security.protocol": self.protocol} | ({"ssl.ca.location": str(self.ca)} if self.ca else {})
        if self.identity:
            settings |= {"ssl.certificate.location": str(self.identity.certificate),
                         "ssl.key.location": str(self.identity.key)}
        if self.mechanism == OAUTHBEARER:
            oauth = {"method": "oidc", "client.id": self.user, "client.secret": self.password,
                     "token.endpoint.url": self.token_url}
            settings |= {f"sasl.oauthbearer.{name}": value for name, value in oauth.items()}
        elif self.mechanism:
            settings |= {"sasl.username": self.user, "sasl.password": self.password}
        return settings | ({"sasl.mechanism": self.mechanism} if self.mechanism else {})

    def java(self) -> dict[str, str]:
        """For Kafka's clients and tools, and for Klamm's."""
        settings = {"security.protocol": self.protocol} | (store("truststore", "PEM", self.ca) if self.ca else {})
        if self.identity:
            settings |= store("keystore", "PEM", self.identity.pem())
        if self.mechanism == OAUTHBEARER:
            settings |= {"sasl.jaas.config": jaas(OAUTHBEARER), "sasl.oauthbearer.token.endpoint.url": self.token_url,
                         "sasl.oauthbearer.client.credentials.client.id": self.user,
                         "sasl.oauthbearer.client.credentials.client.secret": self.password,
                         "sasl.login.callback.handler.class": f"{PACKAGE}.oauthbearer.OAuthBearerLoginCallbackHandler"}
        elif self.mechanism:
            delegated = {"tokenauth": "true"} if self.is_delegated else {}
            settings["sasl.jaas.config"] = jaas(self.mechanism, username=self.user, password=self.password, **delegated)
        return settings | ({"sasl.mechanism": self.mechanism} if self.mechanism else {})

    def write(self, file: pathlib.Path) -> pathlib.Path:
        """A file for `--command-config`."""
        file.write_text("".join(f"{line}\n" for line in lines(self.java())))
        return file


class Security:
    """An authority, and what nodes need for SASL_SSL on all listeners: PLAIN and SCRAM for `users`, delegation tokens and
    the authorizer."""

    MECHANISMS = (PLAIN, SCRAM_256, SCRAM_512)
    TOKEN_KEY = "token-key-5be0a47c13"

    def __init__(self, folder: pathlib.Path, users: Iterable[str] = ()) -> None:
        self.folder, self.users, self.authority = folder, [*USERS, *users], Authority(folder)

    def login(self, user: str = ADMIN, mechanism: str = SCRAM_512) -> Login:
        return Login(self.authority.certificate, mechanism, user, password(user))

    def format_arguments(self) -> list[str]:
        return [word for user in self.users for mechanism in (SCRAM_256, SCRAM_512)
                for word in ("--add-scram", f"{mechanism}=[name={user},password={password(user)}]")]

    def keystore(self, node: int) -> pathlib.Path:
        return self.folder / f"node-{node}.p12"

    def sasl(self, listener: str) -> list[str]:
        """The JAAS entries of a listener."""
        own = {"username": NODE, "password": password(NODE)}
        known = {f"user_{user}": password(user) for user in self.users}
        return [f"listener.name.{listener.lower()}.{mechanism.lower()}.sasl.jaas.config="
                + jaas(mechanism, **own, **(known if mechanism == PLAIN else {})) for mechanism in self.MECHANISMS]

    def settings(self, node: int, listeners: list[str]) -> list[str]:
        """Issues the certificate of a node. Brokers reach each other through the first listener.

        Controllers use PLAIN, because Kafka's voters know SCRAM users only after they have elected a leader."""
        names = dict.fromkeys([*listeners, "CONTROLLER"])
        between = {} if listeners == ["CONTROLLER"] else {"inter.broker.listener.name": listeners[0]}
        return [*(line for name in names for line in self.sasl(name)), *lines({
            "listener.security.protocol.map": ",".join(f"{name}:SASL_SSL" for name in names), **between,
            **store("keystore", "PKCS12", self.authority.issue(f"node-{node}").pkcs12()),
            **store("truststore", "PEM", self.authority.certificate),
            "sasl.enabled.mechanisms": ",".join(self.MECHANISMS), "sasl.mechanism.inter.broker.protocol": SCRAM_512,
            "sasl.mechanism.controller.protocol": PLAIN, "delegation.token.secret.key": self.TOKEN_KEY,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:{ADMIN};User:{NODE}",
            # On a busy machine a process can wait longer than the default for the processor.
            "klamm.authentication.max.ms": 30_000})]
