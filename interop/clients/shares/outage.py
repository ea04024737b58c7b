"""A new group subscribes while the share coordinator of some partitions is down. It must still begin at the end of all."""
import pathlib

from brokers import OF_GROUP, OF_SHARE, PLAIN, SETTINGS, Broker, member_id
from nodes import FEW_PARTITIONS, Cluster
from producing import batch
from wait import wait_for

PARTITIONS = range(12)
# The start offset until the first fetch chooses it.
NO_START = -1


def run(home: pathlib.Path) -> None:
    # The last setting would slow down the heartbeats.
    with Cluster(home, [1, 2], [1], settings=[*FEW_PARTITIONS, *SETTINGS[:-1]]) as cluster, \
            Broker(cluster.nodes[1].bootstrap) as broker:
        wait_for("both brokers are known", lambda: len(broker.plain.ask("Metadata", topics=[]).brokers) == 2)
        broker.create("jobs", [[1] for _ in PARTITIONS])
        for partition in PARTITIONS:
            broker.produce("jobs", batch([PLAIN]), partition)

        def is_split(group: str) -> bool:
            return {broker.coordinator(OF_SHARE, broker.state_key(group, "jobs", one)) for one in PARTITIONS} == {1, 2}

        group = next(name for name in map(str, range(100)) if broker.coordinator(OF_GROUP, name) == 1 and is_split(name))
        cluster.nodes[2].stop()
        broker.ask_group(group, "ShareGroupHeartbeat", group_id=group, member_id=member_id("member"), subscribed=["jobs"])
        wait_for("the initialization fails", lambda: "initialize the state" in cluster.nodes[1].log())
        cluster.start(2)
        epoch = broker.join(group, "member", "jobs")

        def has_all() -> bool:
            nonlocal epoch
            answer = broker.ask_group(group, "ShareGroupHeartbeat", group_id=group, member_id=member_id("member"),
                                      member_epoch=epoch, subscribed=["jobs"])
            epoch = answer["member_epoch"]
            return len(answer["assignment"]["topics"][0]["partitions"]) == len(PARTITIONS)

        wait_for("the member has all partitions", has_all)
        starts = [broker.offsets(group, "jobs", partition)[0] for partition in PARTITIONS]
        # After ten seconds without a fetch, a leader chooses the end, which is 1.
        assert set(starts) <= {NO_START, 1}, starts
