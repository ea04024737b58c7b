"""Runs programs that use the crate klamm-client, as a new user would write them, on a broker of Klamm or of Kafka.

The Java client and librdkafka check their results. With RUST_PROFILE=dev, run.sh builds them without optimisation.
"""
import argparse
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import traceback

from broker import Broker
from formats import batches, partitions, values
from groups import groups
from resources import consumer_memory, idle, producer_memory
from telemetry import telemetry
from transactions import transactions

SOURCES = pathlib.Path(__file__).parent / "programs/src/bin"
# These have fewer lines than the limit.
SHORT, LINES_LIMIT = ("keyed_producer", "group_member", "transactional_copy", "print_topic"), 40


def lengths(_: Broker) -> str:
    done = subprocess.run(["rustfmt", "--check", "--edition", "2024", *SOURCES.glob("*.rs")], capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    counts = {name: len((SOURCES / f"{name}.rs").read_text().splitlines()) for name in SHORT}
    assert max(counts.values()) < LINES_LIMIT, counts
    return ", ".join(f"{name} has {count} lines" for name, count in counts.items())


CHECKS = {check.__name__: check for check in (
    lengths, partitions, values, batches, groups, transactions, consumer_memory, idle, telemetry, producer_memory)}


def passes(name: str, broker: Broker) -> bool:
    started = time.monotonic()
    try:
        result = CHECKS[name](broker)
    except Exception:
        print(f"{name}: FAILED\n{traceback.format_exc()}", flush=True)
        return False
    print(f"{name}: {result} ({time.monotonic() - started:.0f} s)", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help=f"some of {', '.join(CHECKS)}; default: all")
    parser.add_argument("--kafka", action="store_true", help="on Kafka 4.4.0 instead of Klamm, which telemetry needs")
    arguments = parser.parse_args()
    possible = [name for name in CHECKS if arguments.kafka or name != "telemetry"]
    if unknown := set(arguments.names) - set(possible):
        parser.error(f"no such check for this broker: {', '.join(unknown)}")
    # Leaving `main` ends the broker too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    started = time.monotonic()
    with (tempfile.TemporaryDirectory(prefix="klamm-rustclient-") as home,
          Broker(pathlib.Path(home), arguments.kafka) as broker):
        failed = [name for name in arguments.names or possible if not passes(name, broker)]
    print(f"rustclient: {time.monotonic() - started:.0f} s, failed: {', '.join(failed) or 'none'}")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
