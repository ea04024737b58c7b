"""Runs the commands and programs of the manual, and compares their output with the pages."""

import argparse
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import page
import unexecuted
from page import Block, Instruction
from transcript import PageError, commands

SUITE = Path(__file__).resolve().parent
CHECKOUT = SUITE.parents[2]
PAGES = ["README.md", "docs/**/*.md", "crates/*/GUIDE.md", "crates/*/guide/*.md"]
# Pages spend most of their time waiting.
PAGES_AT_ONCE = 4


def isolated(arguments: list[str | Path], needs: list[str]) -> subprocess.CompletedProcess[str]:
    """Runs Python in the environment of a page."""
    folders = [subprocess.check_output([SUITE / "install.sh", need], text=True).strip() for need in needs]
    variables = os.environ | {"PATH": ":".join([os.environ["PATH"], *folders])}
    command = [SUITE / "isolate.sh", sys.executable, *arguments]
    return subprocess.run(command, env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True)


def check(path: Path, options: argparse.Namespace) -> str:
    """Returns what was done with the page."""
    steps = page.read(path)
    blocks = [step for step in steps if isinstance(step, Block)]
    faults = [f"line {block.line}: {fault}" for block in blocks for fault in unexecuted.faults_of(block)]
    if faults:
        raise PageError("\n".join(faults))
    count = sum(len(commands(block.text)) for block in blocks if block.language == "console")
    needs = [step.argument for step in steps if isinstance(step, Instruction) and step.verb == "needs"]
    if not count and not any(isinstance(step, Instruction) for step in steps):
        return "nothing to run"
    # The usual worker is built without the Iceberg sink.
    if (needs and options.quick) or ("iceberg" in needs and not options.pages):
        return f"not run, because it needs {' and '.join(needs)}"
    if not needs and options.servers:
        return "not run"
    began = time.monotonic()
    done = isolated([SUITE / "reader.py", path.resolve()], needs)
    if options.show:
        print(done.stdout)
    if done.returncode != 0:
        raise PageError(done.stderr)
    return f"{count} commands in {time.monotonic() - began:.0f} s"


def passes(path: Path, options: argparse.Namespace) -> bool:
    name = os.path.relpath(path, CHECKOUT)
    try:
        print(f"ok      {name}: {check(path, options)}\n", end="", flush=True)
    except PageError as error:
        print(f"FAILED  {name}: {error}\n", flush=True)
        return False
    return True


def script_passes(name: str) -> bool:
    done = isolated([SUITE / name], [])
    print(f"ok      {name}" if done.returncode == 0 else f"FAILED  {name}: {done.stdout}{done.stderr}")
    return done.returncode == 0


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("pages", nargs="*", type=Path, help="the pages to check; by default all")
    parser.add_argument("--quick", action="store_true", help="do not run pages that need another server")
    parser.add_argument("--servers", action="store_true", help="run only those pages")
    parser.add_argument("--show", action="store_true", help="print all commands with their output")
    options = parser.parse_args()
    every_page = [path for pattern in PAGES for path in sorted(CHECKOUT.glob(pattern))]
    with ThreadPoolExecutor(PAGES_AT_ONCE) as pool:
        results = list(pool.map(lambda path: passes(path, options), options.pages or every_page))
    if not options.pages and not options.servers:
        results += [script_passes("reference/generate.py"), script_passes("test_suite.py")]
    if not all(results):
        sys.exit(f"{results.count(False)} of {len(results)} checks have failed")


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as installation:
        # install.sh has printed the cause, and its status says whether something is missing on this machine.
        sys.exit(installation.returncode)
