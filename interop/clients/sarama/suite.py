"""Runs sarama's own test of quotas against three brokers of Klamm, or of Kafka as the baseline (`--kafka`).

It is the only one of sarama's functional tests that is about security: those of TLS, SASL, ACLs and SCRAM users talk to a
mock broker. `--run` selects other functional tests; those that need Docker, Toxiproxy or five brokers cannot pass.
"""
import argparse
import os
import pathlib
import re
import subprocess

import upstream
from nodes import FEW_PARTITIONS, Cluster
from upstream import FAILED, PASSED, SKIPPED

# The topics of the tests have three replicas.
BROKERS = (1, 2, 3)
SETTINGS = [*FEW_PARTITIONS, "auto.create.topics.enable=false"]
VERDICTS = {"PASS": PASSED, "FAIL": FAILED, "SKIP": SKIPPED}


def run(options: argparse.Namespace, home: pathlib.Path) -> upstream.Results:
    line = [os.environ["SARAMA_TESTS"], "-test.v", "-test.timeout=300s", f"-test.run={options.run}"]
    with Cluster(home, BROKERS, [1], dict.fromkeys(BROKERS, options.program), SETTINGS) as cluster:
        done = subprocess.run(line, cwd=home, env={**os.environ, "BROKERS": cluster.bootstrap, "KAFKA_VERSION": "4.4.0"},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    results = {name: (VERDICTS[verdict], "") for verdict, name in re.findall(r"--- (PASS|FAIL|SKIP): (\S+)", done.stdout)}
    if done.returncode == 0:
        return results
    print(done.stdout[-8000:])
    return results | {"test program": (FAILED, f"exit code {done.returncode}")}


if __name__ == "__main__":
    parser = upstream.parser(__doc__)
    parser.add_argument("--run", default="^TestFuncAdminQuotas$", help="regular expression for names of tests")
    upstream.main("sarama", parser.parse_args(), run, {})
