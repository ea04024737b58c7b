"""Runs the tests of another project against Klamm, or against Kafka as the baseline, and compares the results with the
expected ones: every test passes except those that `left_out.json` of the suite names with their reasons."""
import argparse
import collections
import json
import os
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable, Mapping

from jvm import tool
from nodes import FEW_PARTITIONS, KAFKA, KLAMM, Cluster, Program
from secured import Security

PASSED, FAILED, SKIPPED = "passed", "failed", "skipped"
# Begins the reason of a test that does not pass on Kafka either.
KAFKA_TOO = "Kafka too"
# Verdict and message by the name of the test.
Results = dict[str, tuple[str, str]]


def parser(description: str | None) -> argparse.ArgumentParser:
    made = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    made.add_argument("--kafka", dest="program", action="store_const", const=KAFKA, default=KLAMM,
                      help="test Kafka 4.4.0 instead of Klamm")
    return made


def reasons() -> dict:
    """The content of `left_out.json`."""
    return json.loads(pathlib.Path(sys.argv[0]).with_name("left_out.json").read_text())


def archive(home: pathlib.Path, program: Program) -> pathlib.Path:
    """A folder as Kafka's archive unpacks to, since some tests call `bin/kafka-topics.sh`."""
    root = home / "root"
    if program is KLAMM:
        subprocess.run([os.environ["KLAMM_BIN"], "install-links", str(root)], check=True, stdout=subprocess.DEVNULL)
        return root
    (root / "bin").mkdir(parents=True)
    for name, main in (("topics", "org.apache.kafka.tools.TopicCommand"), ("acls", "org.apache.kafka.tools.AclCommand"),
                       ("configs", "org.apache.kafka.tools.ConfigCommand")):
        script = root / "bin" / f"kafka-{name}.sh"
        script.write_text("#!/bin/sh\nexec " + " ".join(f"'{word}'" for word in tool(main)) + ' "$@"\n')
        script.chmod(0o755)
    return root


class SecuredNode(Cluster):
    """A second node, for the tests of TLS and SASL. Its listeners have the names of their protocols."""

    MORE_LISTENERS = ("SASL_PLAINTEXT", "SSL")

    def __init__(self, home: pathlib.Path, program: Program) -> None:
        protocols = "SASL_SSL:SASL_SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SSL:SSL,CONTROLLER:SASL_SSL"
        super().__init__(home, [1], [1], {1: program}, FEW_PARTITIONS, {1: [f"listener.security.protocol.map={protocols}"]},
                         security=Security(home))


def problems(results: Results, left_out: Mapping[str, str], program: Program, may_skip: bool) -> list[str]:
    """Tests with unexpected results. With `may_skip`, any test may skip itself."""
    found = []
    for name, (verdict, message) in sorted(results.items()):
        reason = left_out.get(name, "")
        is_expected = reason.startswith(KAFKA_TOO) if program is KAFKA else bool(reason)
        if verdict == PASSED:
            if reason and program is KLAMM:
                found.append(f"{name} passes: remove it from left_out.json")
        elif not is_expected and not (may_skip and verdict == SKIPPED):
            found.append(f"{verdict}: {name}: {message}")
    return found


def main(project: str, options: argparse.Namespace, run: Callable[[argparse.Namespace, pathlib.Path], Results],
         left_out: Mapping[str, str], may_skip: bool = False) -> None:
    """Calls `run` with the options and a temporary folder, prints what is unexpected, and exits with 1 in that case."""
    with tempfile.TemporaryDirectory(prefix=f"klamm-{project}-") as home:
        results = run(options, pathlib.Path(home))
    found = problems(results, left_out, options.program, may_skip)
    counts = collections.Counter(verdict for verdict, _ in results.values())
    print("\n".join([*found, f"{project}: " + ", ".join(f"{counts[verdict]} {verdict}" for verdict in (PASSED, FAILED, SKIPPED))
                     + f"; {len(found)} unexpected"]))
    sys.exit(1 if found or not counts[PASSED] else 0)
