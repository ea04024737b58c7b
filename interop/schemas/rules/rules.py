"""Sends random pairs of related schemas to the registry of `klamm dev` and compares its verdicts with references.

Each format is a module with `run(registry, rng, pairs, tally)`. The same seed gives the same schemas.
"""
import argparse
import random
import sys
import time

import avro_rules
import json_rules
import protobuf_rules
from tally import Tally
from verdicts import running_registry

FORMATS = {"avro": avro_rules.run, "json": json_rules.run, "protobuf": protobuf_rules.run}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("formats", nargs="*", metavar="FORMAT", help=f"{', '.join(FORMATS)}; the default is all")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--pairs", type=int, default=3000, help="number of pairs for each format")
    arguments = parser.parse_args()
    if unknown := set(arguments.formats) - set(FORMATS):
        parser.error(f"unknown format: {', '.join(unknown)}")
    failures = 0
    with running_registry() as registry:
        registry.call("PUT", "/config", {"compatibilityPolicy": "EXACT"})
        for name in arguments.formats or FORMATS:
            tally, start = Tally(), time.monotonic()
            FORMATS[name](registry, random.Random(arguments.seed), arguments.pairs, tally)
            print(f"{name}, seed {arguments.seed}, {time.monotonic() - start:.0f} s: {tally}", flush=True)
            failures += tally.failures
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
