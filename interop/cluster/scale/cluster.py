#!/usr/bin/env python3
"""Many partitions with three replicas on three nodes: failovers, as a Markdown table. Run by hand, not in CI.

A failover lasts from `kill -9` until both other nodes name the new leaders. CPU is the sum of all nodes. KLAMM_BIN
names the binary. 100,000 partitions need 900,000 inodes and 4 GB.
"""
import time

# This import comes first, because it adds the shared library to the path.
from measuring import Cluster, is_whole, measured_cluster

from client import PATIENCE, Partition, states
from wait import wait_for

ACKS_ALL = -1


def leaders_of(cluster: Cluster, node: int) -> dict[Partition, int]:
    return {partition: state.leader for partition, state in states(cluster.client(node).metadata()).items()}


def active_controller(cluster: Cluster) -> int:
    """The node whose quorum-state names itself. Metadata names any broker as the controller."""
    def is_leader(node: int) -> bool:
        return f'"leaderId":{node},' in (cluster.data(node) / "__cluster_metadata-0" / "quorum-state").read_text()

    return next(filter(is_leader, cluster.nodes))


def fail(cluster: Cluster, what: str, victim: int) -> None:
    """The controller changes the partitions in the order of their names, so the last topic shows the end."""
    others = [node for node in cluster.nodes if node != victim]
    before = states(cluster.client(victim).metadata())
    last_moved = {topic: (topic, number) for (topic, number), state in before.items() if state.leader == victim}
    # The next replica becomes the leader.
    probes = {it: next(node for node in before[it].replicas if node != victim) for it in last_moved.values()}

    def has_moved(node: int) -> bool:
        last = states(cluster.client(node).metadata(cluster.topics[-1])).values()
        return all(state.leader in others and victim not in state.isr for state in last)

    def kill() -> None:
        cluster.nodes[victim].process.kill()
        wait_for("the leaders have moved", lambda: all(map(has_moved, others)), PATIENCE)

    cluster.step(f"`kill -9` of {what}, until others lead all partitions", kill)
    cluster.step("then write to a moved partition of each topic, acks=all", lambda: cluster.write(probes, 1, ACKS_ALL))
    cluster.nodes[victim].process.wait()
    assert all(set(leaders_of(cluster, node).values()) <= set(others) for node in others)


def elect(cluster: Cluster, node: int) -> float:
    cluster.client(node).elect_preferred_leaders()
    return cluster.wait(node, lambda state: is_whole(state) and state.leader == state.replicas[0])


def measure(cluster: Cluster) -> None:
    cluster.step("create the topics", cluster.create)
    leaders = leaders_of(cluster, 1)
    cluster.step("write a record to each partition, acks=all", lambda: cluster.write(leaders, 0, ACKS_ALL))
    # The high watermarks are still copied and written.
    time.sleep(10)
    cluster.step("no requests", lambda: time.sleep(10))
    controller = active_controller(cluster)
    victim = next(node for node in cluster.nodes if node != controller)
    fail(cluster, "a node", victim)
    cluster.step("its start, until all replicas are in sync", lambda: cluster.launch(victim))
    cluster.step("election of the preferred leaders", lambda: elect(cluster, victim))
    time.sleep(10)
    assert active_controller(cluster) == controller, "the active controller has changed"
    fail(cluster, "the active controller", controller)


if __name__ == "__main__":
    with measured_cluster(3, __doc__) as running:
        measure(running)
