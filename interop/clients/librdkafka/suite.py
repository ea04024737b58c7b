"""librdkafka's own regression tests against Klamm, or against Kafka as the baseline.

Each number of the suite runs by itself, so that a hanging one costs only its own time. Tests that need no broker, or
those that `left_out.json` names with their reasons, are not run. Tests that fail while others run are repeated alone,
since many of these tests measure time.
"""
import argparse
import concurrent.futures
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import time
from collections.abc import Mapping

import upstream
from nodes import AUTHORIZER, FEW_PARTITIONS, Cluster, is_cluster, single
from secured import OPEN, Security, lines
from upstream import FAILED, SKIPPED
from verified import CLIENT_AUTH, ISSUERS, LateRelay, VerifyingNode

HERE = pathlib.Path(__file__).resolve().parent
TESTS = pathlib.Path(os.environ["LIBRDKAFKA"]) / "tests"
VERSION = "4.4.0"
# Of the broker: what the tests expect of a cluster for tests.
SETTINGS = ["auto.create.topics.enable=true", "num.partitions=4", "connections.max.idle.ms=40000",
            "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"]
# The scenarios of the suite, with the settings of the broker that they need.
# `shares` is not a scenario of the runner: the tests of share groups fail when the broker closes an idle connection.
SCENARIOS = {"default": [], "noautocreate": ["auto.create.topics.enable=false"],
             "shares": ["connections.max.idle.ms=1200000", "group.share.min.record.lock.duration.ms=1000"]}
# Of a single node: tests create ACLs for the only user.
ACLS = [*AUTHORIZER, "super.users=", "allow.everyone.if.no.acl.found=true"]
# The tests of SASL, and their parts after a colon. The other parts need share groups or tokens without a signature.
OF_SASL = ["0135:do_test:", *(f"0142:do_test_{part}" for part in ("consumer", "producer", "txn_producer", "reauth_failure"))]
SESSIONS = ["connections.max.reauth.ms=5000", "num.partitions=4", *FEW_PARTITIONS]
VERDICT = re.compile(r"\| *(\d{4}_\w+) *\| *(PASSED|FAILED|SKIPPED) *\| *([\d.]+)s *\| *(.*)")
# The place and the message of a failure, which the runner prints before it aborts.
FAILURE = re.compile(r'### Test ".*" (failed at .*\n.*)')
COLOUR = re.compile(r"\x1b\[[0-9;]*m")
# Verdict, seconds and message by the name of the test.
Timed = dict[str, tuple[str, float, str]]


def left_out(options: argparse.Namespace) -> dict[str, str]:
    """The tests that do not run, with the reasons. Some cannot pass when all groups have the protocol of KIP-848."""
    if options.all:
        return {}
    reasons = upstream.reasons()
    of_consumers = reasons.pop("--protocol consumer")
    return ({} if options.tests else reasons) | (of_consumers if options.protocol == "consumer" else {})


def numbers(options: argparse.Namespace) -> dict[str, list[str]]:
    """The numbers of the tests that talk to a broker, in order, by the scenario they are for. Tests with the same number run
    together, so a number is left out with any of them.
    """
    rows = re.findall(r"^\s+_TEST\((\d{4}_\w+),(.*?)(?=^\s+_TEST\(|^\};)", (TESTS / "test.c").read_text(),
                      re.MULTILINE | re.DOTALL)
    found: dict[str, set[str]] = {name: set() for name in SCENARIOS}
    skipped: dict[str, set[str]] = {name: set() for name in SCENARIOS}
    reasons = left_out(options)
    for name, flags in rows:
        if not ("TEST_F_LOCAL" in flags or "TEST_F_MANUAL" in flags or name[:4] >= "8000"):
            scenario = "noautocreate" if '"noautocreate"' in flags else "shares" if "_share_" in name else "default"
            (skipped if name in reasons else found)[scenario].add(name[:4])
    return {scenario: sorted(members - skipped[scenario]) for scenario, members in found.items()}


def configure(home: pathlib.Path, bootstrap: str, security: Mapping[str, str] = OPEN) -> None:
    settings = {"metadata.broker.list": bootstrap, "test.topic.random": "true", "test.timeout.multiplier": 2, **security}
    (home / "test.conf").write_text("".join(f"{line}\n" for line in lines(settings)))


def add_java(root: pathlib.Path) -> None:
    """What tests need to build and run Java programs of their own."""
    shutil.rmtree(root / "libs", ignore_errors=True)
    (root / "libs").symlink_to(os.environ["INTEROP_BROKER"])
    script = root / "bin" / "kafka-run-class.sh"
    script.unlink(missing_ok=True)
    script.write_text(f'#!/bin/sh\nexec java -Xmx256M -cp "$CLASSPATH:{root}/libs/*" "$@"\n')
    script.chmod(0o755)


def run_number(number: str, home: pathlib.Path, bootstrap: str, root: pathlib.Path, scenario: str,
               options: argparse.Namespace, **more: str) -> Timed:
    """The verdict of each test with this number. The scenario's folder, above `home`, has the configuration. `more` are
    further variables."""
    digits, colon, part = number.partition(":")
    variables = {
        **os.environ, **more, "TESTS": f"{digits}_", "SUBTESTS": part, "BROKERS": bootstrap, "KAFKA_PATH": str(root),
        "TEST_KAFKA_VERSION": VERSION, "RDKAFKA_TEST_CONF": str(home.parent / "test.conf"),
        "LD_LIBRARY_PATH": f"{TESTS}/../src:{TESTS}/../src-cpp", "TEST_CONSUMER_GROUP_PROTOCOL": options.protocol}
    log = home / f"{number}.log"
    began = time.monotonic()
    with open(log, "w") as out:
        line = ["timeout", "--kill-after=10", "1200", "./test-runner", "-L", "-K", "-p1", "-s", scenario]
        line += ["-Q"] if options.quick else []
        ended = subprocess.run(line, cwd=TESTS, env=variables, stdin=subprocess.DEVNULL, stdout=out, stderr=out)
    text = COLOUR.sub("", log.read_text(errors="replace"))
    found = {name + colon + part: (verdict.lower(), float(took), why.strip().rstrip("|").strip())
             for name, verdict, took, why in VERDICT.findall(text)}
    if not found:
        first = FAILURE.search(text)
        why = " ".join(first[1].split()) if first else f"no summary, exit code {ended.returncode}"
        found = {f"{number}_": (FAILED, time.monotonic() - began, why)}
    return found


def run_all(chosen: list[str], home: pathlib.Path, bootstrap: str, root: pathlib.Path, scenario: str,
            options: argparse.Namespace) -> upstream.Results:
    def run(number: str) -> Timed:
        (home / number).mkdir(exist_ok=True)
        return run_number(number, home / number, bootstrap, root, scenario, options)

    results: upstream.Results = {}
    again = []
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for number, found in zip(chosen, pool.map(run, chosen), strict=True):
            if any(verdict == FAILED for verdict, _, _ in found.values()):
                again.append(number)
            else:
                results |= told(found)
    for number in again:
        found = run(number)
        results |= told(found)
        if options.keep and any(verdict == FAILED for verdict, _, _ in found.values()):
            shutil.copy(home / number / f"{number}.log", pathlib.Path(options.keep) / f"{number}.log")
    return results


def told(found: Timed) -> upstream.Results:
    """Prints results; returns them without the times."""
    for name, (verdict, took, why) in sorted(found.items()):
        print(f"{verdict:8} {took:6.1f} s  {name}  {why}", flush=True)
    return {name: (verdict, why) for name, (verdict, _, why) in found.items()}


def run_tls(options: argparse.Namespace, home: pathlib.Path, root: pathlib.Path) -> upstream.Results:
    """Runs 0097 for all listeners and issuers at once, because it mostly waits."""
    def run(listener: str, issuer: str) -> upstream.Results:
        case = f"{listener}-{issuer}"
        folder, bootstrap = home / case / "0097", f"127.0.0.1:{LateRelay(node.ports[1][listener]).port}"
        folder.mkdir(parents=True)
        configure(folder.parent, bootstrap, node.client_settings(listener, issuer))
        found = run_number("0097", folder, bootstrap, root, "default", options, SSL_client_auth=CLIENT_AUTH[listener],
                           **files[issuer])
        if options.keep and any(verdict == FAILED for verdict, _, _ in found.values()):
            shutil.copy(folder / "0097.log", pathlib.Path(options.keep) / f"0097-{case}.log")
        return told({f"{name}:{case}": result for name, result in found.items() if not name.endswith("_local")})

    cases = list(itertools.product(CLIENT_AUTH, ISSUERS))
    with VerifyingNode(home, options.program) as node, concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        files = {issuer: node.client_files(issuer) for issuer in ISSUERS}
        return {name: result for found in pool.map(lambda case: run(*case), cases) for name, result in found.items()}


def run(options: argparse.Namespace, home: pathlib.Path) -> upstream.Results:
    """Each scenario has a broker of its own."""
    chosen = set(options.tests or ((HERE / "ci.txt").read_text().split() if options.ci else ()))
    root = upstream.archive(home, options.program)
    add_java(root)
    if options.tls:
        return run_tls(options, home, root)
    if options.secure:
        programs = dict.fromkeys([1, 2, 3], options.program)
        with Cluster(home, programs, [1], programs, SESSIONS, security=Security(home / "certificates")) as cluster:
            configure(home, cluster.bootstrap, cluster.login().librdkafka())
            return run_all(OF_SASL, home, cluster.bootstrap, root, "default", options)
    results: upstream.Results = {}
    for scenario, members in numbers(options).items():
        members = [number for number in members if not chosen or number in chosen]
        if not members:
            continue
        folder = home / scenario
        folder.mkdir()
        settings = [*SETTINGS, *SCENARIOS[scenario], *([] if is_cluster() else ACLS)]
        with single(folder, options.program, settings) as broker:
            configure(folder, broker.bootstrap)
            found = run_all(members, folder, broker.bootstrap, root, scenario.replace("shares", "default"), options)
        results |= {name: result for name, result in found.items() if result[0] != SKIPPED or name not in results}
    if options.save:
        verdicts = {name: verdict.upper() for name, (verdict, _) in results.items()}
        pathlib.Path(options.save).write_text(json.dumps(verdicts, indent=1, sort_keys=True) + "\n")
    return results


if __name__ == "__main__":
    parser = upstream.parser(__doc__)
    parser.add_argument("tests", nargs="*", help="numbers such as 0011; without any all that talk to one broker")
    parser.add_argument("--ci", action="store_true", help="only those that ci.txt names")
    parser.add_argument("--secure", action="store_true", help="only the tests of SASL, on three brokers with TLS")
    parser.add_argument("--tls", action="store_true", help="only the test of certificates, with each ssl.client.auth")
    parser.add_argument("--all", action="store_true", help="those left out as well")
    parser.add_argument("--quick", action="store_true", help="less data")
    parser.add_argument("--protocol", choices=("classic", "consumer"), default="classic", help="of all groups")
    parser.add_argument("--jobs", type=int, default=2)
    parser.add_argument("--keep", help="a folder for the logs of tests that fail")
    parser.add_argument("--save", help="a file for the verdicts, as JSON")
    # Tests that are left out do not run, so that any result of one is unexpected.
    upstream.main("librdkafka", parser.parse_args(), run, {}, may_skip=True)
