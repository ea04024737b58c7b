"""Quorums of controllers, each with a broker.

    run.sh             all of them
    run.sh klamm       three nodes of Klamm, whose active controller is killed or stopped again and again
    run.sh reset       all connections between three nodes of Klamm are reset; they keep their active controller
    run.sh mixed       two nodes of Kafka 4.4.0 and one of Klamm, each of them active in turn
    run.sh replaced    two nodes of Klamm replace two of Kafka 4.4.0 as voters, and these come back
    run.sh rolled      three nodes of Klamm are restarted one after the other
    run.sh upgraded    nodes of Kafka 4.3.1, Kafka 4.4.0 and Klamm; features rise when the oldest one is replaced

Meanwhile a client creates topics and changes their configs, and in `replaced` and `rolled` another one writes records.
Every change and record that was acknowledged must be there at the end, on all nodes.
"""
import argparse
import contextlib

import upgrades
from controllers import Quorum
from confluent_kafka.admin import AdminClient, NewTopic
from acknowledged import Changes, Records, check

ROUNDS = 4
RESETS = 5


def klamm() -> None:
    """The active controller is killed and stopped in turn."""
    with Quorum() as quorum:
        with Changes(quorum.bootstrap) as changes:
            for number in range(ROUNDS):
                epoch, leader = quorum.epoch(), quorum.leader()
                node = quorum.nodes[leader]
                node.stop() if number % 2 else node.kill()
                quorum.leader(after=epoch)
                node.start()
        check(quorum, changes.answered)
        print(f"  {ROUNDS} active controllers killed or stopped: {len(changes.answered)} topics with their configs on all "
              f"nodes, longest pause {changes.longest_s:.1f} s")


def reset() -> None:
    """The connections carry requests all the time."""
    with Quorum(relayed=True) as quorum:
        epoch = quorum.epoch()
        with Changes(quorum.bootstrap) as changes:
            for _ in range(RESETS):
                quorum.reset_connections()
                changes.wait_for(10)
        found = quorum.epoch()
        assert found == epoch, f"{RESETS} resets led to {found - epoch} new epochs"
        check(quorum, changes.answered)
        print(f"  all connections reset {RESETS} times, and no election: {len(changes.answered)} topics with their configs on "
              f"all nodes, longest pause {changes.longest_s:.1f} s")


def mixed() -> None:
    """Each node leads once: as long as one has not, the active one is stopped.

    A leader that resigns prefers the same successor each time, so two nodes could alternate without end. The one that has
    led before is therefore paused during the stop: its log is shorter then, and only the third node can be elected.
    """
    with Quorum({1, 2}) as quorum:
        led: set[int] = set()
        with Changes(quorum.bootstrap) as changes:
            while led != set(quorum.nodes):
                epoch, leader = quorum.epoch(), quorum.leader()
                led.add(leader)
                rival = min(led - {leader}) if len(led) == 2 else None
                with quorum.nodes[rival].paused() if rival else contextlib.nullcontext():
                    quorum.nodes[leader].stop()
                quorum.leader(after=epoch)
                quorum.nodes[leader].start()
        check(quorum, changes.answered)
        print(f"  two nodes of Kafka and one of Klamm, each active in turn: {len(changes.answered)} topics with their "
              f"configs on all nodes, longest pause {changes.longest_s:.1f} s")


def replaced() -> None:
    """The voters are Kafka's nodes, then Klamm's while Kafka's are dead, then Kafka's again."""
    kafka, klamm = {1, 2}, {3, 4}
    with Quorum(kafka, count=4, first=1) as quorum:
        quorum.add(2)
        admin = AdminClient({"bootstrap.servers": quorum.bootstrap, "log_level": 0})
        admin.create_topics([NewTopic(Records.TOPIC, 1, 4)])[Records.TOPIC].result()
        with Changes(quorum.bootstrap) as changes, Records(quorum.bootstrap) as records:
            for new, old in ((klamm, kafka), (kafka, klamm)):
                for node in new:
                    quorum.add(node)
                for node in old:
                    quorum.remove(node)
                quorum.wait_for_voters(new)
                for node in old:
                    quorum.nodes[node].kill()
                changes.wait_for(20)
                for node in old:
                    quorum.nodes[node].start()
        check(quorum, changes.answered)
        records.check()
        print(f"  two nodes of Klamm replaced two of Kafka as voters, and the way back: {len(changes.answered)} topics and "
              f"{records.count} records are there, longest pause {changes.longest_s:.1f} s")


def main() -> None:
    scenarios = {"klamm": klamm, "reset": reset, "mixed": mixed, "replaced": replaced, "rolled": upgrades.rolled,
                 "upgraded": upgrades.upgraded}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenario", nargs="?", choices=scenarios)
    chosen = parser.parse_args().scenario
    for name, scenario in scenarios.items():
        if chosen in (None, name):
            print(f"{name}:")
            scenario()


if __name__ == "__main__":
    main()
