"""Compares Klamm's client with librdkafka and the Java client on one broker; README.md describes the method."""
import argparse
import dataclasses
import json
import random
import sys
import tempfile
import time

import confluent_kafka

import broker
import programs
from programs import Figures
from settings import Settings
from tables import Result, print_tables

CLIENTS = {"produce": ("klamm", "librdkafka", "java"),
           "consume": ("klamm", "klamm-recv", "librdkafka", "java"),
           "latency": ("klamm", "librdkafka", "java")}
LATENCY_SECONDS = 2
# Number of jobs of a mode that the JVM runs before it is measured.
WARM_UPS = {"produce": 3, "consume": 3, "latency": 1}


@dataclasses.dataclass(frozen=True)
class Case:
    # Bytes of a value.
    size: int
    # Number of records that are produced or consumed.
    records: int
    # Records per second while latencies are measured.
    rate: int
    has_tls: bool = False
    codec: str = "none"


SMALL, LARGE = Case(100, 600_000, 5_000), Case(100_000, 3_000, 400)
CASES = {"small": SMALL, "small-tls": dataclasses.replace(SMALL, has_tls=True),
         "large": LARGE, "large-tls": dataclasses.replace(LARGE, has_tls=True),
         "lz4": Case(1_000, 150_000, 5_000, codec="lz4"), "zstd": Case(1_000, 100_000, 5_000, codec="zstd")}
# Size of the text from which the values are cut.
VALUES_BYTES = 2_000_000


def events() -> bytes:
    """JSON whose names repeat and whose numbers do not. It compresses to about a third."""
    chance, text = random.Random(1), bytearray()
    while len(text) < VALUES_BYTES:
        event = {"user": f"{chance.getrandbits(40):x}", "event": chance.choice(["click", "view", "purchase", "search"]),
                 "price": chance.randrange(10_000), "session": chance.randrange(1_000_000)}
        text += json.dumps(event).encode()
    return bytes(text[:VALUES_BYTES])


class Comparison:
    """The jobs of one case."""

    def __init__(self, server: broker.Broker, clients: programs.Programs, case: Case, options: argparse.Namespace) -> None:
        self.server, self.clients, self.case, self.options = server, clients, case, options
        self.settings = Settings(*server.listener(case.has_tls), options.linger_ms, options.batch_size, case.codec)

    def records(self, mode: str) -> int:
        usual = self.case.rate * LATENCY_SECONDS if mode == "latency" else self.case.records
        return max(2, round(usual * self.options.scale))

    def run(self, client: str, mode: str, topic: str | None) -> Figures:
        """Without a topic, the job gets a new one."""
        records = self.records(mode)
        if topic is None:
            with self.server.topic(records) as new:
                return self.run(client, mode, new)
        figures = self.clients.run({"client": client, "mode": mode, "topic": topic, "partitions": broker.PARTITIONS,
                                    "records": records, "size": self.case.size, "rate": self.case.rate,
                                    "values": self.options.values,
                                    **self.settings.words(client)})
        if mode == "latency":
            return figures
        # The JVM counts processor time in steps of 10 ms.
        cpu_seconds = figures["cpu_seconds"] or 0.01
        return figures | {"per_cpu_second": records / cpu_seconds, "per_second": records / figures["seconds"]}

    def rounds(self, mode: str, topic: str | None = None) -> list[dict[str, Figures]]:
        """Each round begins with another client."""
        if mode == "consume" and topic is None:
            with self.server.topic(self.records(mode)) as filled:
                self.run("java", "produce", filled)
                return self.rounds(mode, filled)
        for _ in range(WARM_UPS[mode]):
            self.run("java", mode, topic)
        clients, rounds = CLIENTS[mode], []
        for number in range(self.options.rounds):
            first = number % len(clients)
            measured = {client: self.run(client, mode, topic) for client in clients[first:] + clients[:first]}
            rounds.append({client: measured[client] for client in clients})
        return rounds


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="run.sh", description=__doc__)
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES), help="default: all")
    parser.add_argument("--modes", nargs="+", choices=CLIENTS, default=list(CLIENTS), help="default: all")
    parser.add_argument("--rounds", type=int, default=3, help="number of rounds (default: 3)")
    parser.add_argument("--scale", type=float, default=1, help="factor for the number of records (default: 1)")
    parser.add_argument("--linger-ms", type=int, default=5, help="linger.ms of all producers (default: 5)")
    parser.add_argument("--batch-size", type=int, default=1_000_000, help="batch.size of all producers (default: 1000000)")
    parser.add_argument("--check", action="store_true", help="exit with 1 if Klamm's client misses a target")
    options = parser.parse_args()
    if options.rounds < 1 or options.scale <= 0:
        parser.error("--rounds and --scale must be positive")
    return options


def main() -> int:
    options, results, started = parse_options(), [], time.monotonic()
    with broker.running() as server, tempfile.NamedTemporaryFile(prefix="klamm-values-") as values:
        values.write(events())
        values.flush()
        options.values = values.name
        for name in options.cases:
            with programs.started() as clients:
                comparison = Comparison(server, clients, CASES[name], options)
                for mode in options.modes:
                    results.append(Result(name, mode, comparison.rounds(mode)))
                    print(f"{time.monotonic() - started:4.0f} s: {name}, {mode}", file=sys.stderr)
    print(f"librdkafka {confluent_kafka.libversion()[0]}, linger.ms={options.linger_ms}, batch.size={options.batch_size}, "
          f"rounds: {options.rounds}. Medians; ratios to librdkafka in the same round, with their range.")
    print_tables(results)
    misses = [miss for result in results for miss in result.misses()]
    print("\nMissed targets:" if misses else "\nAll targets are met.", *misses, sep="\n- ")
    return int(options.check and bool(misses))


if __name__ == "__main__":
    sys.exit(main())
