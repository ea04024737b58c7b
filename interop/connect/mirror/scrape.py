"""A worker with the source and checkpoint connectors shows their metrics, and so does the listener of `mirror-maker`."""
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
import urllib.request

from incidents import Side, cluster, mirror
from nodes import free_port
from wait import wait_for

BYTES = "org.apache.kafka.connect.converters.ByteArrayConverter"
SOURCE, CHECKPOINT = (f"kafka_connect_mirror_mirror{kind}connector" for kind in ("source", "checkpoint"))


def in_worker(home: pathlib.Path, source: Side, target: Side) -> None:
    source.create("t")
    source.write("t", ["four"] * 500)
    source.commit("g", "t", 500)
    url = f"http://127.0.0.1:{free_port()}"
    files = {"worker": [f"bootstrap.servers={target.bootstrap}", f"listeners={url}", f"offset.storage.file.filename={home}/offsets",
                        *(f"{part}.converter={BYTES}" for part in ("key", "value", "header"))]}
    for kind in ("Source", "Checkpoint"):
        files[kind] = [f"name={kind}", f"connector.class=org.apache.kafka.connect.mirror.Mirror{kind}Connector", "source.cluster.alias=A",
                       f"source.cluster.bootstrap.servers={source.bootstrap}", f"target.cluster.bootstrap.servers={target.bootstrap}",
                       "emit.checkpoints.interval.seconds=1",
                       *(f"{topic}replication.factor=1" for topic in ("", "offset-syncs.topic.", "checkpoints.topic."))]
    for name, lines in files.items():
        (home / f"{name}.properties").write_text("\n".join(lines))

    def value(name: str) -> float:
        with urllib.request.urlopen(f"{url}/metrics", timeout=60) as response:
            lines = [line for line in response.read().decode().splitlines() if line.startswith(name + "{") and 'topic="A.t"' in line]
        return float(lines[0].split()[-1]) if lines else float("nan")

    with subprocess.Popen([os.environ["KLAMM_CONNECT_BIN"], "standalone", *(home / f"{name}.properties" for name in files)],
                          env=os.environ | {"CONNECT_LOG4J_ROOT_LOGLEVEL": "WARN"}) as process:
        try:
            wait_for("the records are counted", lambda: value(f"{SOURCE}_record_count") == 500, retried=OSError)
            assert (value(f"{SOURCE}_byte_count"), value("klamm_connect_mirror_lag_records")) == (2000, 0)
            assert 0 <= value(f"{SOURCE}_record_age_ms_max") <= value(f"{SOURCE}_replication_latency_ms_max")
            wait_for("a checkpoint has a latency", lambda: value(f"{CHECKPOINT}_checkpoint_latency_ms_avg") >= 0)
        finally:
            process.terminate()


def dedicated(home: pathlib.Path, source: Side, target: Side) -> None:
    address = f"127.0.0.1:{free_port()}"

    def get(path: str) -> str:
        with urllib.request.urlopen(f"http://{address}{path}", timeout=60) as response:
            return str(response.read().decode())

    with mirror(home, source, target, f"klamm.connect.metrics.listener = {address}", "B->A.emit.heartbeats.enabled = true"):
        wait_for("all flows are healthy", lambda: bool(get("/health")), retried=OSError)
        assert {flow: health["status"] for flow, health in json.loads(get("/health")).items()} == {"A->B": "healthy", "B->A": "healthy"}
        wait_for("the records are counted", lambda: any(
            line.startswith(f'{SOURCE}_record_count{{flow="A->B",') and line.endswith(" 500") for line in get("/metrics").splitlines()))
        lines = get("/metrics").splitlines()
        series = [line.rsplit(" ", 1)[0] for line in lines if not line.startswith("#")]
        families = [name for name, _ in itertools.groupby(one.split("{")[0] for one in series)]
        assert families == [line.split()[2] for line in lines if line.startswith("# TYPE")]
        assert len(set(series)) == len(series) and len(set(families)) == len(families)
        assert {f'kafka_connect_worker_task_count{{flow="{flow}"}}' for flow in ("A->B", "B->A")} <= set(series)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(prefix="klamm-mirror-") as folder, cluster() as first, cluster() as second:
        in_worker(pathlib.Path(folder), first, second)
        dedicated(pathlib.Path(folder), first, second)
    print("the metrics are shown", flush=True)
