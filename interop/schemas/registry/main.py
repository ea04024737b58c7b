"""Runs the scenarios that the arguments name, or all."""
import argparse
import pathlib
import tempfile
import time

import failover
import logins

SCENARIOS = {"brokers": failover.in_brokers, "kafka": failover.on_kafka, "logins": logins.run}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="|".join(SCENARIOS))
    for name in parser.parse_args().names or SCENARIOS:
        begin = time.monotonic()
        with tempfile.TemporaryDirectory(prefix="klamm-registry-") as home:
            SCENARIOS[name](pathlib.Path(home))
        print(f"ok {name} ({time.monotonic() - begin:.0f} s)", flush=True)


if __name__ == "__main__":
    main()
