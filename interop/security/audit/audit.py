"""Checks the audit log; see README.md."""
import argparse
import pathlib

import apis
import outages
import routes
import visits
from ledger import LOCAL, Event, Ledger, code_of, matches, request, resource
from parts import Part, run_parts
from secured import NODE
from stage import ALLOWED, DENIED, WEB_ALLOWED, started


def check_nodes_address(ledger: Ledger, found: list[Event]) -> None:
    """No request is recorded a second time with the address or the name of a node that has forwarded it."""
    local = [event for event in found if "actor" in event and event["src_endpoint"]["ip"] == LOCAL]
    for event in local:
        user, first = event["actor"]["user"]["name"], event["resources"][0]
        is_own_work = first["name"].startswith("_") or (
            first["type"] == "link" and first["data"]["action"] not in apis.LINK_ACTIONS.values())
        ledger.check(user not in (ALLOWED, DENIED) and (user != NODE or is_own_work), f"with a node's address: {event}")
        ledger.check(code_of(event) != "access" or first["name"].startswith("cards-"), f"the topic is not audited: {event}")
    passed_on = request("change", WEB_ALLOWED, "controller", "CreateTopics", resources=[resource("topic", "made")])
    ledger.check(sum(matches(passed_on, event) for event in local) == 1, "the controller must name the console's user once")


def events(home: pathlib.Path, _: argparse.Namespace) -> None:
    ledger = Ledger()
    try:
        with started(home, ledger) as site:
            for step in (visits.logins, visits.uses, apis.changes, routes.changes):
                step(site)
        found = ledger.read(sorted((home / "audit").iterdir()))
        check_nodes_address(ledger, found)
    finally:
        for fault in ledger.faults:
            print(fault)
    print(f"{len(ledger.expected)} addresses of clients, {len(found)} events, {len(ledger.secrets)} secrets")
    assert not ledger.faults, f"{len(ledger.faults)} faults"


PARTS: dict[str, Part] = {"events": events, "disk": outages.disk, "pipe": outages.pipe, "warnings": outages.warnings}

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", choices=list(PARTS), help="by default all")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for the files of parts that fail")
    run_parts("audit", PARTS, list(PARTS), parser.parse_args())
