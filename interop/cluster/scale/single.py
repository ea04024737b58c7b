#!/usr/bin/env python3
"""Many partitions on one node: time, CPU and memory of starts and stops, as a Markdown table. Run by hand, not in CI.

A start lasts from exec until a response to Metadata has the leaders of all partitions. KLAMM_BIN names the binary.
100,000 partitions need 700,000 inodes and 3 GB.
"""
import time

from measuring import Cluster, empty_page_cache, measured_cluster


def measure(cluster: Cluster) -> None:
    node, leaders = cluster.nodes[1], dict.fromkeys(cluster.partitions, 1)
    cluster.step("create the topics", cluster.create)
    cluster.step("write a record to each partition", lambda: cluster.write(leaders, 0))
    cluster.step("clean stop", lambda: cluster.terminate(1))
    node.process.wait()
    if cluster.is_cold:
        empty_page_cache()
    cluster.step("start after the clean stop", lambda: cluster.launch(1))
    cluster.step("write another record to each partition", lambda: cluster.write(leaders, 1))
    node.kill()
    if cluster.is_cold:
        empty_page_cache()
    cluster.step("start after `kill -9`", lambda: cluster.launch(1))
    cluster.step("write a third record to each partition", lambda: cluster.write(leaders, 2))
    cluster.step("no requests", lambda: time.sleep(10))


if __name__ == "__main__":
    with measured_cluster(1, __doc__) as running:
        measure(running)
