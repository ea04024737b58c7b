"""Each client writes all flights out of New York in 2013 with each codec, and each client reads them.

`--quick`: only Kafka's console producer writes, only the flights of January to mid April, and one client reads each
topic. The suite `clients` tests the other producers.

Compared are counts, hashes of the values of each key in order, and whether each key is in the partition that the Java
client chooses.
"""
import argparse
import contextlib
import subprocess
import tempfile
import time

import clients
import dataset
from clients import confluent
from jvm import tool
from nodes import klamm

CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
PARTITIONS = 3
# Number of flights with `--quick`.
QUICK = 100_000


def round_trips(bootstrap, records, lines, codecs, writers, readers_of):
    wanted = dataset.expected(records).contents()
    placement = None
    passed = 0
    for writer in writers:
        for codec in codecs:
            topic = f"flights-{writer}-{codec}"
            confluent.create_topic(bootstrap, topic, PARTITIONS)
            started = time.monotonic()
            clients.ALL[writer].write(bootstrap, topic, codec, records, lines)
            wrote = time.monotonic() - started
            ends = confluent.ends(bootstrap, topic, PARTITIONS)
            assert sum(ends.values()) == len(records), (topic, ends)
            report = []
            for reader in readers_of(writer, codec):
                started = time.monotonic()
                got = clients.ALL[reader].read(bootstrap, topic, ends)
                assert got.total() == len(records), (topic, reader, got.total())
                assert got.contents() == wanted, f"{topic} read by {reader}: contents differ"
                placement = placement or got.placement()
                assert got.placement() == placement, f"{topic} read by {reader}: {got.placement()}"
                report.append(f"{reader} {time.monotonic() - started:.1f} s")
                passed += 1
            print(f"{writer:16}{codec:8}in {wrote:.1f} s; out by {', '.join(report)}", flush=True)
    return passed


def perf_tool(bootstrap, lines):
    """Runs Kafka's producer-perf-test, which sends random lines of the file, and compares the number of records."""
    topic, count = "flights-perf", 100_000
    confluent.create_topic(bootstrap, topic, PARTITIONS)
    done = subprocess.run(
        tool("org.apache.kafka.tools.ProducerPerformance", "--topic", topic, "--num-records", str(count),
             "--payload-file", lines, "--throughput", "-1", "--command-property",
             f"bootstrap.servers={bootstrap}", "acks=all"),
        capture_output=True, text=True, timeout=180)
    assert done.returncode == 0, done.stdout + done.stderr
    ends = confluent.ends(bootstrap, topic, PARTITIONS)
    assert sum(ends.values()) == count, ends
    got = clients.ALL["kcat"].read(bootstrap, topic, ends)
    assert got.total() == count, got.total()
    print(f"perf tool       {done.stdout.strip().splitlines()[-1]}", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bootstrap", help="use this running broker")
    parser.add_argument("--quick", action="store_true", help="use fewer flights, writers and readers")
    args = parser.parse_args()
    records = dataset.load()[:QUICK if args.quick else None]
    # The console producer comes first, since the partitions of the others are compared with its own.
    names = ["console", *(name for name in clients.ALL if name != "console")]

    def readers_of(writer, codec):
        if not args.quick:
            return names
        return [names[CODECS.index(codec) % len(names)]]

    with contextlib.ExitStack() as stack:
        lines = stack.enter_context(tempfile.NamedTemporaryFile("w", suffix=".tsv"))
        lines.writelines(f"{key}\t{value}\n" for key, value in records)
        lines.flush()
        bootstrap = args.bootstrap or stack.enter_context(klamm()).bootstrap
        passed = round_trips(bootstrap, records, lines.name, CODECS,
                             names[:1] if args.quick else names, readers_of)
        perf_tool(bootstrap, lines.name)
    print(f"flights: {passed + 1} passed, 0 failed")


if __name__ == "__main__":
    main()
