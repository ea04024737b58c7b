"""kafka-python's own integration tests against Klamm, or against Kafka as the baseline (`--kafka`).

Every test must pass but for those that `left_out.json` names with their reasons: none of them may pass. `--named` runs
only those that must pass.
"""
import argparse
import dataclasses
import json
import os
import pathlib
import shutil
import subprocess
import sys
import xml.etree.ElementTree

import upstream
from nodes import AUTHORIZER, single
from secured import Security
from upstream import FAILED, PASSED, SKIPPED

HERE = pathlib.Path(__file__).resolve().parent
SOURCES = pathlib.Path(os.environ["KAFKA_PYTHON"])
# The newest that this version of kafka-python knows.
VERSION = "4.3.0"
# Sessions of 3 s; partitions of a topic by default.
SETTINGS = ["num.partitions=4", "group.min.session.timeout.ms=1000", *AUTHORIZER]
# Some tests assign replicas to broker 0.
NODE = 0
VERDICTS = {"failure": FAILED, "error": FAILED, "skipped": SKIPPED}


def pytest_name(name: str) -> str:
    """For a test of the report, such as `test_file.Class::test`, the name that pytest accepts."""
    place, _, test = name.partition("::")
    file, *classes = place.split(".")
    return "::".join([f"test/integration/{file}.py", *classes, test])


def variables_of(secured: upstream.SecuredNode, port: int) -> dict[str, str]:
    """For running.py, whose files it writes. `port` is that of the node without security."""
    login = secured.login()
    shutil.copy(str(login.ca), secured.home / "ca-cert")
    for mechanism in Security.MECHANISMS:
        dataclasses.replace(login, ca=None, mechanism=mechanism).write(secured.home / f"{mechanism}.properties")
    return {"LISTENERS": json.dumps({"PLAINTEXT": port, **secured.ports[1]}), "SECURED": str(secured.home),
            "SASL_USER": login.user, "SASL_PASSWORD": login.password}


def run(options: argparse.Namespace, home: pathlib.Path) -> upstream.Results:
    tree = home / "tests"
    shutil.copytree(SOURCES / "test", tree / "test")
    shutil.copy(SOURCES / "pyproject.toml", tree)
    # Without it Python's own package of that name would be found.
    (tree / "test" / "__init__.py").touch()
    shutil.copy(HERE / "service.py", tree / "test")
    report = home / "report.xml"
    line = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "no:warnings", "-p", "bootstrapped", "-p", "running",
            "--tb=short", "--show-capture=no", f"--junit-xml={report}", *(options.tests or ["test/integration"])]
    line += [f"--deselect={pytest_name(name)}" for name in upstream.reasons() if options.named]
    with single(home, options.program, SETTINGS, NODE) as broker, upstream.SecuredNode(home / "secured", options.program) as secured:
        variables = {**os.environ, **variables_of(secured, broker.port), "KAFKA_VERSION": VERSION,
                     "KAFKA_ROOT": str(upstream.archive(home, options.program)), "PYTHONPATH": f"{tree}:{HERE}"}
        subprocess.run(line, cwd=tree, env=variables, stdin=subprocess.DEVNULL)
    found = {}
    for case in xml.etree.ElementTree.parse(report).iter("testcase"):
        name = f"{case.get('classname', '').removeprefix('test.integration.')}::{case.get('name')}"
        ends = [child for child in case if child.tag in VERDICTS]
        found[name] = (VERDICTS[ends[0].tag], ends[0].get("message", "").partition("\n")[0]) if ends else (PASSED, "")
    return found


if __name__ == "__main__":
    parser = upstream.parser(__doc__)
    parser.add_argument("--named", action="store_true", help="only what must pass")
    parser.add_argument("tests", nargs="*", help="as pytest names them, test/integration/...::...")
    upstream.main("kafka-python", parser.parse_args(), run, upstream.reasons())
