"""The parameters of an attack, and the list of attacks."""
import dataclasses
import random

from logins import ATTACKER, login_of
from secured import Login

# `klamm.authentication.max.ms`, as by default.
AUTHENTICATION_SECONDS = 10
# Attacks put it after a line end in names; no line of the log may begin with it.
FORGED = "forged-line"


@dataclasses.dataclass
class Target:
    host: str
    port: int
    seed: int
    # Whether the short form runs.
    is_short: bool
    seconds: float
    advertised: dict
    # `socket.request.max.bytes` of the broker.
    frame_max: int
    # The port of the HTTP listener; Kafka has none.
    http: int
    # The certificate of the authority, if the node is secured.
    ca: str = ""
    user: str = ATTACKER

    @property
    def login(self) -> Login:
        return self.login_as(self.user)

    def login_as(self, user: str) -> Login:
        return login_of(self.ca, user)

    def random(self, *names):
        """A random generator that depends only on the seed and the names."""
        return random.Random(f"{self.seed} {names}")

    def size(self, whole, short):
        return short if self.is_short else whole


@dataclasses.dataclass
class Attack:
    name: str
    meaning: str
    run: object
    seconds: float
    # Duration in the short form; 0 if the attack is not part of it.
    short_seconds: float
    # Whether the attack needs a feature that Kafka does not have.
    is_ours: bool
    # Whether it runs only with `--secure`. The log must stay small during these attacks.
    needs_security: bool


ATTACKS: dict[str, Attack] = {}


def attack(name, meaning, seconds=10.0, short=0.0, is_ours=False, needs_security=False):
    """Registers an attack: a function that takes a `Target` and returns its counts as a dict."""
    def register(function):
        assert name not in ATTACKS, name
        ATTACKS[name] = Attack(name, meaning, function, seconds, short, is_ours, needs_security)
        return function
    return register
