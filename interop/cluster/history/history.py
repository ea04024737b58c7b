"""Checks what clients see of replicated topics while nodes and links of the cluster fail.

    run.sh                                     brokers and controller of Klamm
    run.sh --kafka                             all nodes of Kafka 4.4.0
    run.sh --nodes kafka,klamm,kafka,klamm     brokers 1 to 3, and the controller
    run.sh --nodes kafka,kafka,kafka           broker 1 is the controller too
    run.sh --quorum --nodes klamm,klamm,kafka  every broker is a controller too
    run.sh --seconds 7200 --seed 5             two hours, another plan
    run.sh --transactions                      the producers write transactions, the readers get committed records
    run.sh --secure                            SASL_SSL on all listeners, and clients that need ACLs
    run.sh --check FILE                        checks the history of an earlier run

Idempotent producers, readers and groups record every operation with its start, end and result in a history file. A plan
of faults, which follows from the seed, kills, stops and restarts nodes and cuts links between them. Afterwards a reader
reads everything, and the history is checked.
"""
import argparse
import collections
import faulthandler
import pathlib
import shutil
import signal
import sys
import tempfile
import time

import planted
from check import Finding, check
from cluster import TIMEOUTS, USER, Cluster, Lane
from operations import Operation, Recorder, load
from plan import BROKERS, Plan
from workload import COMMITTED, CONSUMER, PRODUCER, TRANSACTIONAL, Auditor, Client, Member, Reader, Transactor, Writer

# Number of findings of each rule that are printed.
SHOWN = 3
# Maximum number of seconds until clients end, after those that they wait for the cluster.
PATIENCE = 400


def clients(seed: int, bootstrap: str, recorder: Recorder, has_transactions: bool) -> list[Client]:
    names: dict[type[Client], list[str]] = {
        Transactor if has_transactions else Writer: ["writer-1", "writer-2", "writer-3"], Reader: ["reader-1", "reader-2"],
        Member: ["group-1/a", "group-1/b", "group-2/a", "group-2/b", "group-2/c"]}
    return [kind(name, seed, bootstrap, recorder) for kind, own in names.items() for name in own]


def end(threads: list[Client], cluster: Cluster) -> None:
    deadline = time.monotonic() + PATIENCE
    for thread in threads:
        thread.is_over.set()
    for thread in threads:
        thread.join(max(0.0, deadline - time.monotonic()))
        if thread.is_alive():
            cluster.dump_threads()
            faulthandler.dump_traceback()
            raise AssertionError(f"{thread.name} does not end")
        if thread.failure:
            raise thread.failure


def work(cluster: Cluster, plan: Plan, arguments: argparse.Namespace, recorder: Recorder) -> None:
    """Runs the clients while the plan is applied, and the audit after it."""
    cluster.format().start()
    cluster.create_topic()
    if arguments.secure:
        cluster.give_rights()
        for settings in (PRODUCER, TRANSACTIONAL, CONSUMER):
            settings.update(cluster.login(USER).librdkafka())
    print(f"  {recorder.now():.0f} s: all nodes run", flush=True)
    running = clients(arguments.seed, cluster.bootstrap, recorder, arguments.transactions)
    lanes = [Lane(cluster, faults, recorder) for faults in (plan.of_nodes, plan.of_links)]
    for thread in (*running, *lanes):
        thread.start()
    cluster.is_over.wait(arguments.seconds)
    cluster.is_over.set()
    for lane in lanes:
        lane.join()
        if lane.failure:
            raise lane.failure
    print(f"  {recorder.now():.0f} s: the faults are over", flush=True)
    cluster.wait_until_in_sync()
    print(f"  {recorder.now():.0f} s: all replicas are in sync", flush=True)
    end(running, cluster)
    auditor = Auditor("audit", arguments.seed, cluster.bootstrap, recorder)
    auditor.start()
    auditor.join()
    if auditor.failure:
        raise auditor.failure


def summary(operations: list[Operation]) -> str:
    """Number of operations by their kinds and results."""
    counts = collections.Counter((done.kind, done.result) for done in operations)
    records = sum(len(done.records) for done in operations)
    return ", ".join(f"{count} {kind} {result}" for (kind, result), count in sorted(counts.items())) + (
        f"; {records} records read")


def report(findings: list[Finding], operations: list[Operation]) -> None:
    """Prints the plan, and the findings with their operations and the faults that were active or had just ended."""
    faults = [done for done in operations if done.kind == "fault"]
    if findings:
        print("\n".join(done.detail for done in operations if done.kind == "run"))
    for rule, count in collections.Counter(finding.rule for finding in findings).items():
        print(f"{rule}: {count} findings")
        for finding in [finding for finding in findings if finding.rule == rule][:SHOWN]:
            print(f"  {finding.text}")
            for done in finding.shown_by:
                print(f"    {done.set_fields()}")
            begin = min((done.start for done in finding.shown_by), default=0.0)
            for fault in faults:
                if fault.start <= max((done.end for done in finding.shown_by), default=0.0) and fault.end >= begin - 30:
                    print(f"    during {fault.start:.1f} to {fault.end:.1f} s: {fault.detail}")


def judge(file: pathlib.Path) -> bool:
    """Whether the history has no findings."""
    operations = list(load(file))
    findings = check(operations)
    print(f"  {summary(operations)}")
    report(findings, operations)
    return not findings


def run(arguments: argparse.Namespace, home: pathlib.Path) -> bool:
    nodes = arguments.nodes
    controllers = tuple(range(1, len(nodes) + 1)) if arguments.quorum else (len(nodes) if len(nodes) == 4 else 1,)
    plan = Plan(arguments.seed, arguments.seconds, controllers,
                TIMEOUTS["broker.session.timeout.ms"] * arguments.timeouts // 1000)
    title = f"seed {arguments.seed}, {arguments.seconds} s, nodes {','.join(nodes)}, controllers {controllers}\n{plan}"
    print(title, flush=True)
    recorder = Recorder(home / "history.json")
    recorder.add("run", "plan", recorder.now(), detail=title)
    if arguments.transactions:
        CONSUMER.update(COMMITTED)
    if "kafka" in nodes[:len(BROKERS)]:
        Writer.without_offset = "info"
    cluster = Cluster(home, controllers, nodes, arguments.timeouts, recorder, arguments.secure)
    try:
        work(cluster, plan, arguments, recorder)
    finally:
        cluster.close()
        recorder.close()
    return judge(home / "history.json")


def node_names(text: str) -> list[str]:
    names = text.split(",")
    if len(names) not in (3, 4) or not set(names) <= {"klamm", "kafka"}:
        raise argparse.ArgumentTypeError("three brokers and the controller, each klamm or kafka")
    return names


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=int, default=240, help="duration of the faults (default: 240)")
    parser.add_argument("--seed", type=int, default=1, help="decides the plan and the load (default: 1)")
    parser.add_argument("--nodes", type=node_names, default=["klamm"] * 4, help="brokers 1, 2, 3 and the controller")
    parser.add_argument("--kafka", dest="nodes", action="store_const", const=["kafka"] * 4, help="all nodes of Kafka")
    parser.add_argument("--quorum", action="store_true", help="every node is a controller too")
    parser.add_argument("--transactions", action="store_true", help="the producers write transactions")
    parser.add_argument("--secure", action="store_true", help="with TLS, SASL and ACLs")
    parser.add_argument("--timeouts", type=int, default=3, metavar="FACTOR",
                        help="multiplies Kafka's session and fetch timeouts (default: 3, for two cores)")
    parser.add_argument("--keep", action="store_true", help="keep the history and the logs also without findings")
    parser.add_argument("--check", type=pathlib.Path, metavar="FILE", help="check this history, run nothing")
    parser.add_argument("--planted", action="store_true", help="only check that planted anomalies are found")
    return parser.parse_args()


def main() -> int:
    arguments = parse()
    planted.check_all()
    if arguments.planted:
        return 0
    if arguments.check:
        return 0 if judge(arguments.check) else 1
    # `cargo xtask ci` ends a suite that takes too long with SIGTERM. Leaving `run` stops the nodes too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    home = pathlib.Path(tempfile.mkdtemp(prefix="klamm-history-"))
    try:
        is_good = run(arguments, home)
    except BaseException:
        print(f"FAILED; the history and the logs are in {home}", flush=True)
        raise
    if not is_good:
        print(f"FAILED with seed {arguments.seed}; the history and the logs are in {home}")
        return 1
    if arguments.keep:
        print(f"the history and the logs are in {home}")
    else:
        shutil.rmtree(home)
    print("history: no findings")
    return 0


if __name__ == "__main__":
    sys.exit(main())
