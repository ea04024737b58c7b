"""The faults of a run, which follow from its seed."""
import dataclasses
import random
from collections.abc import Callable, Iterator

from links import Link

BROKERS = (1, 2, 3)
# Number of seconds without a fault between two faults of the same kind.
PAUSE = (5, 15)
OF_NODES = ("kill one", "kill two", "kill brokers", "kill all", "kill controller", "pause one", "pause two",
            "pause controller", "restart brokers", "restart controller")
OF_LINKS = ("one way", "both ways", "to controller", "from controller", "isolated")


@dataclasses.dataclass(frozen=True)
class Fault:
    """`kill` and `pause` (SIGSTOP) last for `seconds`; `restart` stops and starts the nodes one after the other."""
    # The earliest second at which it begins.
    second: int
    action: str
    nodes: tuple[int, ...] = ()
    links: tuple[Link, ...] = ()
    seconds: int = 0

    def __str__(self) -> str:
        targets = [str(node) for node in self.nodes] + [f"{source}>{target}" for source, target in self.links]
        length = f" for {self.seconds} s" if self.seconds else ""
        return f"{self.second:5} s  {self.action} {' '.join(targets)}{length}"


def both(first: int, second: int) -> tuple[Link, ...]:
    return (first, second), (second, first)


class Plan:
    """Two sequences, so that nodes fail while links are cut."""

    def __init__(self, seed: int, duration: int, controllers: tuple[int, ...], session: int) -> None:
        """`session`: number of seconds after which a broker without heartbeats is fenced."""
        self.session, self.controllers = session, controllers
        self.of_nodes = list(self.sequence(random.Random(f"nodes {seed}"), duration, OF_NODES, self.node_fault))
        self.of_links = list(self.sequence(random.Random(f"links {seed}"), duration, OF_LINKS, self.link_fault))

    def __str__(self) -> str:
        faults = sorted([*self.of_nodes, *self.of_links], key=lambda fault: fault.second)
        return "\n".join(map(str, faults))

    def sequence(self, chance: random.Random, duration: int, kinds: tuple[str, ...],
                 make: Callable[[random.Random, int, str, int], Fault]) -> Iterator[Fault]:
        """Every kind of fault comes once before any comes again."""
        second = chance.randint(*PAUSE)
        left: list[str] = []
        while second < duration:
            left = left or chance.sample(kinds, len(kinds))
            fault = make(chance, second, left.pop(), self.length(chance))
            yield fault
            second += fault.seconds + chance.randint(*PAUSE)

    def length(self, chance: random.Random) -> int:
        """Half of the faults are shorter than the session of a broker."""
        return chance.randint(1, 6) if chance.random() < 0.5 else self.session + chance.randint(2, 12)

    def node_fault(self, chance: random.Random, second: int, kind: str, seconds: int) -> Fault:
        action, _, targets = kind.partition(" ")
        nodes = {"one": chance.sample(BROKERS, 1), "two": chance.sample(BROKERS, 2), "brokers": BROKERS,
                 "all": sorted({*BROKERS, *self.controllers}), "controller": [self.controller(chance)]}[targets]
        return Fault(second, action, tuple(sorted(nodes)), seconds=0 if action == "restart" else seconds)

    def controller(self, chance: random.Random, besides: int = 0) -> int:
        others = [controller for controller in self.controllers if controller != besides]
        return others[0] if len(others) == 1 else chance.choice(others)

    def link_fault(self, chance: random.Random, second: int, kind: str, seconds: int) -> Fault:
        one, two = chance.sample([broker for broker in BROKERS if (broker,) != self.controllers], 2)
        others = sorted({*BROKERS, *self.controllers} - {one})
        controller = self.controller(chance, one)
        links = {"one way": both(one, two)[:1], "both ways": both(one, two),
                 "to controller": both(one, controller)[:1], "from controller": both(one, controller)[1:],
                 "isolated": tuple(link for other in others for link in both(one, other))}[kind]
        return Fault(second, "cut", links=links, seconds=seconds)
