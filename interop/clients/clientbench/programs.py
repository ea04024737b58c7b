"""Runs jobs with the clients: each in a new process, except that one JVM runs all jobs of a case."""
import contextlib
import json
import os
import subprocess
from collections.abc import Iterator

from jvm import INTEROP

# Maximum number of seconds for a job of the Rust program.
PATIENCE = 300
Figures = dict[str, float]


class Programs:
    def __init__(self, jvm: subprocess.Popen) -> None:
        self.jvm = jvm

    def run(self, job: dict[str, object]) -> Figures:
        words = [f"{name}={value}" for name, value in job.items()]
        if job["client"] != "java":
            variables = os.environ | {"LD_LIBRARY_PATH": os.environ["CLIENTBENCH_LIBRARIES"]}
            done = subprocess.run([os.environ["CLIENTBENCH_BIN"], *words], env=variables, stdout=subprocess.PIPE,
                                  timeout=PATIENCE, check=True)
            return json.loads(done.stdout)
        assert self.jvm.stdout
        print(*words, sep="\t", file=self.jvm.stdin, flush=True)
        answer = self.jvm.stdout.readline()
        assert answer, f"the Java client has failed in the mode {job['mode']}"
        return json.loads(answer)


@contextlib.contextmanager
def started() -> Iterator[Programs]:
    # The parallel collector needs less processor time than the default one.
    line = ["java", "-Xms512M", "-Xmx512M", "-XX:+UseParallelGC", f"-Dlog4j2.configurationFile={INTEROP}/lib/kafka-tools/log4j2.xml",
            "-cp", f"{os.environ['CLIENTBENCH_CLASSES']}:{os.environ['INTEROP_BROKER']}/*", "Bench"]
    with subprocess.Popen(line, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as jvm:
        try:
            yield Programs(jvm)
        finally:
            jvm.kill()
