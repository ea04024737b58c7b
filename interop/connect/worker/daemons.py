"""Connect's three scripts with `-daemon`."""
import argparse
import contextlib
import os
import pathlib
import shutil
import signal
import subprocess

from connect_workers import PATIENCE, Worker, worker_settings
from nodes import Dev
from wait import wait_for


def processes_of(program: pathlib.Path) -> list[int]:
    """The scripts write no file with the process id."""
    found = []
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if file.read_bytes().startswith(bytes(program) + b"\0"):
                found.append(int(file.parent.name))
    return found


def run_daemon(home: pathlib.Path, script: str, output: str, file: pathlib.Path, worker: Worker | None = None) -> None:
    program, logs = home / "bin/klamm-connect", home / "logs"
    (home / "bin" / script).symlink_to("klamm")
    variables = {name: value for name, value in os.environ.items() if name != "LOG_DIR"}
    try:
        # It would not return if the worker kept its output open.
        started = subprocess.run([home / "bin" / script, "-daemon", file], env=variables, capture_output=True, timeout=PATIENCE,
                                 check=False)
        assert (started.returncode, started.stdout, started.stderr) == (0, b"", b""), started
        wait_for(f"{script} has started", lambda: "Kafka Connect started" in (logs / output).read_text(), PATIENCE)
        (process,) = processes_of(program)
        os.kill(process, signal.SIGHUP)
        assert not worker or worker.call("GET", "/health")[0] == 200
        assert "Kafka Connect stopping" not in (logs / output).read_text()
        os.kill(process, signal.SIGTERM)
        wait_for(f"{script} has ended", lambda: not processes_of(program), PATIENCE)
        for log in (output, "connect.log"):
            assert "Kafka Connect stopped" in (logs / log).read_text(), log
    finally:
        for process in processes_of(program):
            os.kill(process, signal.SIGKILL)
    shutil.rmtree(logs)


def daemons(home: pathlib.Path, _: argparse.Namespace) -> None:
    (home / "bin").mkdir()
    # A copy, since it looks for the worker next to its own file.
    shutil.copy(os.environ["KLAMM_BIN"], home / "bin/klamm")
    (home / "bin/klamm-connect").symlink_to(os.environ["KLAMM_CONNECT_BIN"])
    with Dev() as broker, Dev() as target:
        worker = Worker(home, "worker", {**worker_settings(broker.bootstrap), "offset.storage.file.filename": str(home / "offsets")})
        run_daemon(home, "connect-distributed.sh", "connectDistributed.out", worker.properties, worker)
        run_daemon(home, "connect-standalone.sh", "connectStandalone.out", worker.properties, worker)
        topics = ("", "config.storage.", "offset.storage.", "status.storage.", "checkpoints.topic.", "heartbeats.topic.",
                  "offset-syncs.topic.")
        mirror = home / "mm2.properties"
        mirror.write_text(f"clusters=A,B\nA.bootstrap.servers={broker.bootstrap}\nB.bootstrap.servers={target.bootstrap}\n"
                          "A->B.enabled=true\n" + "".join(f"{topic}replication.factor=1\n" for topic in topics))
        run_daemon(home, "connect-mirror-maker.sh", "mirrorMaker.out", mirror)
