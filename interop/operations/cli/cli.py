"""Runs, compares and records scenarios of Kafka's command line tools. run.sh describes the arguments."""
import argparse
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

HERE = pathlib.Path(__file__).parent
sys.path.insert(0, str(HERE.parents[1] / "lib"))

import planted
import tools
from nodes import SHARE_GROUPS
from prepare import GroupPreparer, Local, Preparer
from running import Way
from scenario import File
from servers import SecuredServer, Server

WAYS = ("ours-klamm", "jvm-klamm", "ours-jvm", "jvm-jvm")
# Tools that run without a broker. They are compared only where tool and broker have the same origin.
ALONE = ("kafka-storage", "kafka-metadata-shell", "kafka-server-start", "kafka-server-stop")
# Sessions that need new brokers, and how many.
FRESH = {"course": 1, "three-brokers": 3}
# Files whose broker has TLS, SASL and the authorizer.
SECURED = ("kafka-acls", "kafka-delegation-tokens", "security")
# Files with a broker of their own, since share groups create an internal topic, which other scenarios would list.
OF_GROUPS = ("kafka-client-metrics", "kafka-console-share-consumer", "kafka-share-consumer-perf-test", "kafka-share-groups",
             "kafka-streams-application-reset", "kafka-streams-groups", "kafka-verifiable-share-consumer")
# Tools that run in their own process namespace, since kafka-server-stop stops every server that it finds.
APART = ("kafka-server-start", "kafka-server-stop")


def parse():
    parser = argparse.ArgumentParser()
    parser.add_argument("--ways", default="ours-klamm",
                        help=f"of {', '.join(WAYS)}, or all; NAME/3 is every third scenario of each tool")
    parser.add_argument("--tool", action="append", default=[])
    parser.add_argument("--scenario", action="append", default=[])
    parser.add_argument("--record", action="store_true")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    arguments.ways = list(WAYS) if arguments.ways == "all" else arguments.ways.split(",")
    assert {way.split("/")[0] for way in arguments.ways} <= set(WAYS), f"the ways are {', '.join(WAYS)}"
    return arguments


def chosen(file, arguments, way):
    """The scenarios to run. Those of a session depend on each other, so it runs completely or not at all."""
    found = [s for s in file.scenarios if not arguments.scenario or s.name in arguments.scenario]
    every = int((way.split("/") + ["1"])[1])
    return [] if file.tool in FRESH and every > 1 else found[::every]


def run_way(name, files, arguments):
    """Runs all files with one combination of tools and broker. Returns the number of failed scenarios."""
    owner, broker = name.split("/")[0].split("-")
    home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-cli-"))
    counts = {"passed": 0, "failed": 0, "left out": 0}
    try:
        kit = (tools.Ours if owner == "ours" else tools.Jvm)(home)
        files = [file for file in files if chosen(file, arguments, name)]
        alone = [file for file in files if file.tool in ALONE]
        if alone and owner == {"klamm": "ours", "jvm": "jvm"}[broker]:
            run_files(Way(kit, None, Local(kit), broker, home), name, alone, arguments, counts)
        sessions = [[file] for file in files if file.tool in FRESH]
        sessions.append([file for file in files if file.tool in SECURED])
        sessions.append([file for file in files if file.tool in OF_GROUPS])
        sessions.append([file for file in files if file.tool not in (*ALONE, *FRESH, *SECURED, *OF_GROUPS)])
        for number, some in enumerate(filter(None, sessions)):
            place, tool = home / f"server-{number}", some[0].tool
            settings = (*SHARE_GROUPS, "share.coordinator.state.topic.num.partitions=3") if tool in OF_GROUPS else ()
            with SecuredServer(broker, place) if tool in SECURED else Server(broker, place, FRESH.get(tool, 1), settings) as server:
                preparer = (GroupPreparer if tool in OF_GROUPS else Preparer)(server.bootstrap)
                if tool not in FRESH:
                    preparer.warm()
                run_files(Way(kit, server, preparer, broker, home), name, some, arguments, counts)
    finally:
        shutil.rmtree(home, ignore_errors=True)
    print(f"cli: {name}: " + ", ".join(f"{count} {what}" for what, count in counts.items()))
    return counts["failed"]


def run_files(way, name, files, arguments, counts):
    for file in files:
        start = time.monotonic()
        for scenario in chosen(file, arguments, name):
            counts[run_scenario(way, name, scenario, arguments)] += 1
            if way.broker_is_gone():
                raise RuntimeError(f"the broker ended by itself:\n{way.server.nodes[1].log()[-6000:]}")
        if arguments.record:
            file.write()
        print(f"cli: {name}: {file.tool}: {time.monotonic() - start:.1f} s", flush=True)
    took = sorted(way.took)
    if took:
        print(f"cli: {name}: {len(took)} calls, median {took[len(took) // 2][0] * 1000:.0f} ms, maximum "
              f"{took[-1][0] * 1000:.0f} ms: {took[-1][1]}")


def run_scenario(way, name, scenario, arguments):
    if not way.can(scenario):
        return "left out"
    if arguments.record:
        record(way, scenario)
        return "passed"
    lines = way.differences(scenario)
    if not lines:
        return "passed"
    print(f"cli: {name}: {scenario.tool}: {scenario.name}: DIFFERS")
    for line in lines:
        print(f"    {line}")
    return "failed"


def record(way, scenario):
    for step, ran in way.run(scenario):
        if not way.is_comparable(step):
            print(f"$ {step.command}\n    not recorded: set INTEROP_KAFKA for the output of the shell script")
            continue
        step.stdout, step.stderr, step.code = ran.stdout, ran.stderr, ran.code
        print(f"$ {step.command}")
        for line in ran.lines():
            print(f"    {line}")


def run_apart(arguments, tool):
    """Runs this program for one tool in its own process namespace. All processes of the namespace end with it."""
    line = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, __file__, "--inside",
            "--tool", tool, "--ways", ",".join(arguments.ways)]
    line += [word for name in arguments.scenario for word in ("--scenario", name)]
    line += ["--record"] if arguments.record else []
    return subprocess.run(line, stdin=subprocess.DEVNULL).returncode


def can_be_apart():
    probe = subprocess.run(["unshare", "--pid", "--fork", "--mount-proc", "true"], stderr=subprocess.DEVNULL)
    return probe.returncode == 0


def main():
    arguments = parse()
    planted.check()
    if not arguments.record:
        planted.check_files(HERE / "scenarios", FRESH)
    files = [File(path) for path in sorted((HERE / "scenarios").glob("*.txt"))]
    unknown = set(arguments.tool) - {file.tool for file in files}
    assert not unknown, f"no scenarios of {', '.join(unknown)}"
    files = [file for file in files if not arguments.tool or file.tool in arguments.tool]
    ways = ["jvm-jvm"] if arguments.record else arguments.ways
    failed = 0
    apart = [] if arguments.inside else [file.tool for file in files if file.tool in APART]
    here = [file for file in files if file.tool not in apart]
    for way in ways:
        if any(chosen(file, arguments, way) for file in here):
            failed += run_way(way, here, arguments)
    if apart and not can_be_apart():
        print(f"cli: LEFT OUT: this machine does not allow a process namespace for {', '.join(apart)}")
        apart = []
    failed += sum(run_apart(arguments, tool) != 0 for tool in apart)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
