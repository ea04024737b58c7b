"""Markdown tables of the results, and the targets."""
import dataclasses
import statistics
from collections.abc import Callable, Iterable, Iterator

from programs import Figures

BASELINE = "librdkafka"
# Minimum of Klamm's records per CPU second, and maximum of its p99, as multiples of the baseline's.
EFFICIENCY, LATENCY = 1.2, 1.0


@dataclasses.dataclass
class Result:
    """The figures of each client in each round."""
    case: str
    mode: str
    rounds: list[dict[str, Figures]]

    def median(self, client: str, figure: str) -> float:
        return statistics.median(figures[client][figure] for figures in self.rounds)

    def ratios(self, client: str, figure: str) -> list[float]:
        return [figures[client][figure] / figures[BASELINE][figure] for figures in self.rounds]

    def ratio(self, client: str, figure: str) -> str:
        ratios = self.ratios(client, figure)
        spread = f" ({min(ratios):.2f}-{max(ratios):.2f})" if len(ratios) > 1 else ""
        return "" if client == BASELINE else f"{statistics.median(ratios):.2f}{spread}"

    def throughput_cells(self, client: str) -> Iterator[str]:
        for figure in ("per_cpu_second", "per_second"):
            yield from (f"{self.median(client, figure):,.0f}", self.ratio(client, figure))
        yield f"{self.median(client, 'peak_kib') / 1024:.0f}"

    def latency_cells(self, client: str) -> Iterator[str]:
        for end in ("ack", "receive"):
            yield from (f"{self.median(client, f'{end}_{percentile}'):.2f}" for percentile in ("p50", "p99"))
            yield self.ratio(client, f"{end}_p99")

    def misses(self) -> Iterator[str]:
        for client in (client for client in self.rounds[0] if client.startswith("klamm")):
            for figure in ("ack_p99", "receive_p99") if self.mode == "latency" else ("per_cpu_second",):
                ratio = statistics.median(self.ratios(client, figure))
                if ratio > LATENCY if self.mode == "latency" else ratio < EFFICIENCY:
                    yield f"{self.case}, {self.mode}, {client}: {figure} is {ratio:.2f} times that of {BASELINE}"


def print_table(results: Iterable[Result], columns: list[str], cells: Callable[[Result, str], Iterator[str]]) -> None:
    rows = [[result.case, result.mode, client, *cells(result, client)] for result in results for client in result.rounds[0]]
    if rows:
        print()
        for row in (["Case", "Mode", "Client", *columns], ["---"] * 3 + ["---:"] * len(columns), *rows):
            print(f"| {' | '.join(row)} |")


def print_tables(results: list[Result]) -> None:
    print_table((result for result in results if result.mode != "latency"),
                ["Records per CPU second", "Ratio", "Records per second", "Ratio", "Peak RSS, MiB"], Result.throughput_cells)
    print_table((result for result in results if result.mode == "latency"),
                ["Acknowledged p50, ms", "p99, ms", "Ratio", "Received p50, ms", "p99, ms", "Ratio"], Result.latency_cells)
