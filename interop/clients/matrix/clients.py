"""Runs seven Kafka clients against one broker: every client reads what every client wrote, and group scenarios,
in which Klamm's own client takes part.

`--only java,kcat` and `--codecs none,lz4` restrict the clients and codecs.
"""
import argparse
import contextlib
import pathlib
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "python"))

import groups
import programs
from matrix import CODECS, Matrix
from nodes import klamm

# The delay is long enough for both members of a group to join its first generation. Members of the new protocol get their
# heartbeat interval from the broker.
SETTINGS = ["group.initial.rebalance.delay.ms=1000", "group.consumer.min.heartbeat.interval.ms=300",
            "group.consumer.heartbeat.interval.ms=300"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap", help="use this running broker")
    parser.add_argument("--only", default=",".join(programs.LINES), help="names of clients, separated by commas")
    parser.add_argument("--codecs", default=",".join(CODECS))
    parser.add_argument("--part", choices=["matrix", "groups"], help="run one part only")
    parser.add_argument("--scenario", default="", help="run group scenarios with this in their names")
    args = parser.parse_args()
    started = time.monotonic()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-clients-")))
        bootstrap = args.bootstrap or stack.enter_context(klamm(SETTINGS)).bootstrap
        clients = args.only.split(",")
        if args.part != "groups":
            able = [client for client in clients if client not in programs.ONLY_MEMBERS]
            count = Matrix(bootstrap, able, args.codecs.split(","), folder).everything()
            print(f"matrix: {count:,} records by {len(able)} clients, each read by {len(able)} clients: "
                  f"{time.monotonic() - started:.0f} s", flush=True)
        if args.part != "matrix":
            started = time.monotonic()
            count = groups.run(bootstrap, clients, args.scenario)
            print(f"groups: {count} passed, 0 failed: {time.monotonic() - started:.0f} s", flush=True)


if __name__ == "__main__":
    main()
