"""Builds and runs the programs of docs/guides/queue-workers.md."""
import os
import pathlib
import re
import signal
import subprocess
import sys

from children import LoggedChild
from jvm import FRUGAL, INTEROP
from transcript import commands
from wait import PATIENCE

GUIDE = INTEROP.parent / "docs/guides/queue-workers.md"
# The languages as the guide marks its blocks of code, and the headings of their sections.
LANGUAGES = {"python": "Python", "java": "Java", "go": "Go", "rust": "Rust", "js": "Node.js"}


def block(heading: str, language: str) -> str:
    [section] = [text for text in GUIDE.read_text().split("\n## ") if text.startswith(f"{heading}\n")]
    [text] = re.findall(rf"^```{language}\n(.*?)^```", section, re.DOTALL | re.MULTILINE)
    return text


def build(language: str, home: pathlib.Path) -> list[str]:
    """Returns the command that runs the worker."""
    program = block(LANGUAGES[language], language)
    if language == "rust":
        # As an example of the workspace, it needs no build of its own dependencies.
        example = INTEROP.parent / "examples/queue_worker/main.rs"
        assert program == example.read_text(), f"the guide and {example} differ"
        return [os.environ["QUEUE_WORKER"]]
    source = home / {"python": "worker.py", "java": "Worker.java", "go": "worker.go", "js": "worker.mjs"}[language]
    source.write_text(program)
    if language == "java":
        jars = f"{os.environ['INTEROP_BROKER']}/*"
        subprocess.run(["javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", jars, source], check=True)
        return ["java", *FRUGAL, "-cp", f"{jars}:{home}", "Worker"]
    if language == "go":
        subprocess.run(["go", "build", "-o", home / "worker", source], cwd=INTEROP / "clients/matrix/go", check=True)
        return [str(home / "worker")]
    return [sys.executable if language == "python" else "node", str(source)]


def create_queue(bootstrap: str) -> None:
    variables = os.environ | {"KLAMM_BOOTSTRAP": bootstrap}
    for command in commands(block("Create the queue", "console")):
        script = 'klamm() { "$KLAMM_BIN" "$@"; }\n' + command.text
        subprocess.run(["bash", "-ec", script], env=variables, check=True, stdout=subprocess.DEVNULL)


class Worker(LoggedChild):
    def __init__(self, command: list[str], variables: dict[str, str], log: pathlib.Path) -> None:
        self.log_file = log
        self.clean_status = 128 + signal.SIGTERM if command[0] == "java" else 0
        with open(log, "w") as output:
            self.process = subprocess.Popen(command, env=os.environ | variables, stdout=output, stderr=output)

    def wait_for_clean_exit(self) -> None:
        status = self.process.wait(PATIENCE)
        assert status == self.clean_status, f"the worker has ended with {status}"
