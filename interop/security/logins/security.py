"""Tests TLS, SASL and ACLs with the clients, tools and nodes of other projects.

    run.sh                               all scenarios
    run.sh logins refusals               some; --list prints them
    run.sh --part clusters               those with several nodes; `clients` are the others
    run.sh --clients java,sarama logins  fewer clients
    run.sh --kafka                       the same expectations for Kafka 4.4.0, one node at a time
    run.sh --keep FOLDER                 keeps settings, certificates and logs

The first scenarios share one node that logs at its most verbose level. The others start nodes of their own.
"""
import argparse
import contextlib
import pathlib
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Callable

import exchanges
import handover
import handshakes
import lifetimes
import logins
import mirror
import oauth
import planted
import renewal
import stores
from broker import Broker
from nodes import KAFKA, KLAMM, Program
from users import CLIENTS

ON_SHARED_NODE: dict[str, Callable[[Broker], None]] = {
    "exchanges": exchanges.mechanisms, "bearers": exchanges.bearers, "accounts": exchanges.accounts,
    "handshakes": handshakes.certificates, "unfinished": handshakes.unfinished, "sessions": lifetimes.sessions,
    "logins": logins.accepted, "refusals": logins.refused, "reauthentication": lifetimes.clients, "tools": logins.tools,
    "secrets": planted.search}
ON_OWN_NODES: dict[str, Callable[[pathlib.Path, Program], None]] = {
    "stores": stores.readable, "bad-stores": stores.unreadable, "renewal": renewal.run, "handover": handover.run,
    "oauth": oauth.run, "mirror": mirror.run}
SCENARIOS: dict[str, Callable] = {**ON_SHARED_NODE, **ON_OWN_NODES}
CLUSTERS = ["renewal", "handover", "oauth", "mirror"]
PARTS = {"clusters": CLUSTERS, "clients": [name for name in SCENARIOS if name not in CLUSTERS]}


def passes(name: str, *arguments: object) -> bool:
    began = time.monotonic()
    try:
        SCENARIOS[name](*arguments)
    except Exception:
        print(f"{name}: FAILED\n{traceback.format_exc()}", flush=True)
        return False
    print(f"{name}: passed in {time.monotonic() - began:.0f} s", flush=True)
    return True


def run(options: argparse.Namespace, home: pathlib.Path) -> list[str]:
    """Returns the scenarios that failed."""
    def folder(name: str) -> pathlib.Path:
        (home / name).mkdir(parents=True)
        return home / name

    chosen, failed = options.scenarios or PARTS.get(options.part, SCENARIOS), []
    if shared := [name for name in ON_SHARED_NODE if name in chosen]:
        with Broker(folder("shared"), options.program, options.clients.split(",")) as broker:
            failed += [name for name in shared if not passes(name, broker)]
    return failed + [name for name in ON_OWN_NODES if name in chosen and not passes(name, folder(name), options.program)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenarios", nargs="*", choices=[[], *SCENARIOS], metavar="scenario")
    parser.add_argument("--part", choices=PARTS, help="one half of the scenarios, as in continuous integration")
    parser.add_argument("--list", action="store_true", help="print the scenarios")
    parser.add_argument("--clients", default=",".join(CLIENTS), help="names of clients (default: %(default)s)")
    parser.add_argument("--kafka", dest="program", action="store_const", const=KAFKA, default=KLAMM,
                        help="test Kafka 4.4.0 instead of Klamm")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER", help="a new folder for all files, which is kept")
    options = parser.parse_args()
    if unknown := set(options.clients.split(",")) - set(CLIENTS):
        parser.error(f"unknown clients: {', '.join(sorted(unknown))}")
    if options.list:
        for name, scenario in SCENARIOS.items():
            print(f"{name:17} {(scenario.__doc__ or '').splitlines()[0]}")
        return 0
    # `cargo xtask ci` ends a suite that takes too long with SIGTERM. Leaving `run` stops the nodes too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with contextlib.ExitStack() as stack:
        home = options.keep or pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="klamm-security-")))
        failed = run(options, home.resolve())
    print(f"security: FAILED: {', '.join(failed)}" if failed else "security: all scenarios passed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
