"""The node that most scenarios share, with a listener for each way to connect."""
import dataclasses
import itertools
import pathlib
from typing import Self

import asks
from administration import allow
from certificates import EXPIRED, Authority
from connection import Connection
from nodes import FEW_PARTITIONS, KLAMM, Cluster, Program, free_port
from provider import AUDIENCE, ISSUER, Provider
from secured import ADMIN, OAUTHBEARER, PACKAGE, PLAIN, SCRAM_256, SCRAM_512, Login, Security, jaas, lines, password

# Ways to authenticate besides the mechanisms.
CERTIFICATE, DELEGATION = "certificate", "delegation"
MAIN = "SASL_SSL"
LISTENERS = {
    MAIN: "SASL_SSL",
    # A client certificate is required, requested, and required in addition to SASL.
    "MUTUAL": "SSL", "REQUESTED": "SSL", "BOTH": "SASL_SSL",
    # Only PLAIN and SCRAM-SHA-256.
    "CLEAR": "SASL_PLAINTEXT",
    # Sessions last LIFETIME_MS.
    "SHORT": "SASL_SSL",
    # The node's certificate has expired, or is for another host.
    "EXPIRED": "SASL_SSL", "ELSEWHERE": "SASL_SSL",
    "CONTROLLER": "SASL_SSL"}
LIFETIME_MS = 4000
# The user `writer` may write to topics with this prefix. `reader` may read them, in groups with this prefix.
PREFIX = "open-"
# Only super users may use this topic.
CLOSED = "closed-none"
RULES = "RULE:^CN=([^,]*),OU=people,.*$/$1/L,DEFAULT"


class Broker(Cluster):
    """`clients` are those that the scenarios use. `secrets` collects what must appear in no output."""

    MORE_LISTENERS = tuple(name for name in LISTENERS if name not in (MAIN, "CONTROLLER"))
    security: Security

    def __init__(self, home: pathlib.Path, program: Program, clients: list[str]) -> None:
        self.security, self.provider = Security(home / "certificates"), Provider(home)
        self.authority, self.foreign = self.security.authority, Authority(home / "foreign", "foreign")
        self.clients, self.is_klamm, self.http, self.numbers = clients, program is KLAMM, free_port(), itertools.count()
        self.identities = {user: self.authority.issue(user, self.subject(user), hosts="") for user in ("writer", "reader")}
        self.secrets: set[str] = set()
        self.tokens: dict[str, Login] = {}
        super().__init__(home, [1], [1], {1: program}, FEW_PARTITIONS, {1: self.settings()}, security=self.security)
        self.node = self.nodes[1]
        self.node.variables = self.provider.variables | {"KAFKA_LOG4J_ROOT_LOGLEVEL": "TRACE"}

    @staticmethod
    def subject(user: str) -> str:
        """RULES map it to the user."""
        return f"/O=Klamm, Inc./OU=people/CN={user.title()}"

    def settings(self) -> list[str]:
        own: dict[str, dict[str, object]] = {
            MAIN: {"sasl.enabled.mechanisms": ",".join([*Security.MECHANISMS, OAUTHBEARER]),
                   "oauthbearer.sasl.jaas.config": jaas(OAUTHBEARER, unsecuredLoginStringClaim_sub="unused"),
                   "oauthbearer.sasl.server.callback.handler.class": f"{PACKAGE}.oauthbearer.OAuthBearerValidatorCallbackHandler"},
            "MUTUAL": {"ssl.client.auth": "required"}, "REQUESTED": {"ssl.client.auth": "requested"},
            "BOTH": {"ssl.client.auth": "required"}, "CLEAR": {"sasl.enabled.mechanisms": f"{PLAIN},{SCRAM_256}"},
            "SHORT": {f"{name.lower()}.connections.max.reauth.ms": LIFETIME_MS for name in Security.MECHANISMS},
            "EXPIRED": {"ssl.keystore.location": self.authority.issue("expired-node", validity=EXPIRED).pkcs12()},
            "ELSEWHERE": {"ssl.keystore.location": self.authority.issue("elsewhere", hosts="DNS:elsewhere.invalid").pkcs12()}}
        klamm = {"klamm.http.listener": f"127.0.0.1:{self.http}", "klamm.log.lines.per.second": 100_000}
        return [*(line for name, settings in own.items() for line in lines(settings, f"listener.name.{name.lower()}.")), *lines({
            "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in LISTENERS.items()),
            "sasl.mechanism.controller.protocol": SCRAM_256, "ssl.principal.mapping.rules": RULES,
            "sasl.oauthbearer.jwks.endpoint.url": self.provider.keys_url, "sasl.oauthbearer.expected.audience": AUDIENCE,
            "sasl.oauthbearer.expected.issuer": ISSUER, "auto.create.topics.enable": "false",
            "group.initial.rebalance.delay.ms": 0, **(klamm if self.is_klamm else {})})]

    def __enter__(self) -> Self:
        super().__enter__()
        try:
            with self.connect() as admin:
                allow(admin, "writer", f"Write Topic {PREFIX}*")
                allow(admin, "reader", f"Read Topic {PREFIX}*", f"Read Group {PREFIX}*")
                asks.create_topics(admin, CLOSED, f"{PREFIX}probe")
        except BaseException:
            self.__exit__(True)
            raise
        return self

    def address(self, listener: str = MAIN) -> str:
        return f"127.0.0.1:{self.ports[1][listener]}"

    def connect(self, login: Login | None = None, listener: str = MAIN) -> Connection:
        return Connection(self.address(listener), login=login or self.login())

    def login(self, user: str = ADMIN, way: str = SCRAM_512) -> Login:
        """`way` is a mechanism, CERTIFICATE or DELEGATION."""
        if way == CERTIFICATE:
            return Login(self.authority.certificate, identity=self.identities[user])
        if way == DELEGATION:
            if user not in self.tokens:
                self.tokens[user] = asks.create_token(self.address(), self.login(user))
                self.secrets.add(self.tokens[user].password)
            return self.tokens[user]
        self.secrets.add(password(user))
        return dataclasses.replace(self.security.login(user, way), token_url=self.provider.token_url)

    def anonymous(self) -> Login:
        """TLS without SASL and without a certificate."""
        return Login(self.authority.certificate)

    def wrong_password(self, way: str) -> Login:
        self.secrets.add(password("mistyped"))
        return dataclasses.replace(self.login("writer", way), password=password("mistyped"))

    def file(self, suffix: str) -> pathlib.Path:
        """A name that is not used yet."""
        return self.home / f"client-{next(self.numbers)}.{suffix}"

    def check_is_writer(self, connection: Connection) -> None:
        assert asks.may_write(connection, f"{PREFIX}probe"), "the connection lacks the rights of writer"
        assert not asks.may_write(connection, CLOSED), "the connection has more rights than writer"
