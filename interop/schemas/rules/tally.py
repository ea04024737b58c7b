"""Counts the outcomes of one format and prints the first failures."""
import collections

MAX_PRINTED = 5


class Tally:
    def __init__(self) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self.failures = 0

    def count(self, outcome: str) -> None:
        self.counts[outcome] += 1

    def fail(self, what: str, **details: object) -> None:
        self.failures += 1
        if self.failures <= MAX_PRINTED:
            print(f"FAILED: {what}", *(f"  {name}: {value}" for name, value in details.items()), sep="\n", flush=True)

    def demand(self, outcome: str, least: int) -> None:
        """Fails if the random schemas hardly ever have this outcome, because the run would then show nothing."""
        if self.counts[outcome] < least:
            self.fail(f"only {self.counts[outcome]} times {outcome}, expected at least {least}")

    def __str__(self) -> str:
        outcomes = [f"{count} {outcome}" for outcome, count in sorted(self.counts.items())]
        return ", ".join([*outcomes, f"{self.failures} failures"])
