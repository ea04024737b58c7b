"""All combinations by name: which broker writes first, the number of log directories, and how each broker ends."""
import dataclasses
import itertools


@dataclasses.dataclass(frozen=True)
class Combination:
    """`stops`: how the first broker ends, and how the second."""
    first: str
    dirs: int
    stops: tuple

    @property
    def second(self):
        return "klamm" if self.first == "jvm" else "jvm"

    @property
    def name(self):
        return f"{self.first}-{self.stops[0]}-{self.second}-{self.stops[1]}-{self.dirs}"


COMBINATIONS = [Combination(first, dirs, (one, two)) for first, dirs, one, two in itertools.product(
    ("jvm", "klamm"), (1, 2), ("stopped", "killed"), ("stopped", "killed"))]
# Half of them, in which any three of the four choices occur in all their combinations.
QUICK = [combination.name for number, combination in enumerate(COMBINATIONS) if number.bit_count() % 2 == 0]
