"""A broker's turn with the data directory: it starts, is compared with the previous one, continues its work, and ends."""
import contextlib

import admin
import consumer_groups
import groups
import open_transactions
import served
import workload
from administration import create_topics, new_topic
from compare import differences
from connection import Connection
from dump import dump
from jvm_log import complaints
from topics import COMPACTED, INTERNAL, RETAINED, WRITTEN


@contextlib.contextmanager
def opened(broker):
    """Starts the broker and opens a connection; kills the broker after an error."""
    broker.start()
    try:
        with Connection(broker.bootstrap) as connection:
            yield connection
    except BaseException:
        lines = [line for line in broker.log().splitlines() if line.startswith(("WARN", "ERROR")) or " WARN " in line]
        print("\n".join(lines[-20:]))
        raise
    finally:
        if broker.is_running():
            broker.kill()


def end(broker, how):
    if how == "killed":
        broker.kill()
    else:
        assert broker.stop() == 0


def must_be_equal(what, lines):
    assert not lines, f"{what}: {len(lines)} differences\n" + "\n".join(line[:600] for line in lines[:12])


def fill(folder, who, many):
    """The first broker fills the data directory, and stops cleanly."""
    broker, life = folder.broker(who), workload.Life(who, many)
    with opened(broker) as connection:
        workload.fill(connection, broker.bootstrap, life, "fill")
        workload.fill_coordinators(connection, broker.bootstrap, "fill")
        if who == "jvm":
            workload.fill_jvm(connection, broker.bootstrap)
        resume_with_members(connection, broker, life)
        workload.remove(connection)
        remember(folder, connection, who, life)
        end(broker, "stopped")
    return life


def follow(folder, who, life, left, how):
    """A broker on what the last one left `stopped` or `killed`: it serves all of it, continues, and ends."""
    broker = folder.broker(who)
    with opened(broker) as connection:
        found = served.record(connection)
        if who == "jvm":
            must_be_equal("Kafka's log", complaints(broker.log(), left))
        name = {"jvm": "Kafka", "klamm": "Klamm"}[who]
        must_be_equal(f"{name} on what was {left}",
                      differences(life.served, found, compacted=COMPACTED, retained=RETAINED))
        must_be_equal(f"groups on {name}", admin.differences(life.groups, groups.record(connection)))
        told = admin.record(connection)
        must_be_equal(f"what {name} tells administrators", admin.differences(life.told, life.told | told))
        resume(connection, broker, who, life)
        gone = {"doomed"} & {*found.topics} if who != life.first else set()
        for topic in gone:
            workload.delete_topic(connection, topic)
        made = f"made-by-{who}-{life.round}"
        create_topics(connection, new_topic(made, 2, {"retention.ms": "-1"}))
        workload.change_settings(connection)
        remember(folder, connection, who, life)
        new = {made} | INTERNAL - {*found.topics}
        must_be_equal(f"{name} having gone on", differences(
            *map(workload.without_changed_settings, (found, life.served)), WRITTEN | INTERNAL, gone,
            new & {*life.served.topics}, COMPACTED | INTERNAL, RETAINED))
        end(broker, how)


def resume(connection, broker, who, life):
    """Members, producers and transactions continue on the new broker."""
    resume_with_members(connection, broker, life)
    workload.check_sequences(connection, life)
    workload.write_everywhere(broker.bootstrap, life, who)
    workload.resume_with_coordinators(connection, broker.bootstrap, who)
    if who == "jvm" and not life.told.get("acls"):
        workload.fill_jvm(connection, broker.bootstrap)


def resume_with_members(connection, broker, life):
    """What outlives a broker: members of groups, and open transactions."""
    groups.resume(connection, life)
    offset = 1000 * life.group_rounds
    life.members = consumer_groups.next_round(broker.bootstrap, life.members, offset)
    life.transactions = open_transactions.resume(connection, broker.bootstrap, life.transactions, offset)


def remember(folder, connection, who, life):
    """What the next broker must serve."""
    workload.settle(folder, connection, who)
    life.groups = groups.record(connection)
    life.told = {"acls": []} | life.told | admin.record(connection)
    life.served = served.record(connection)


def audit(folder):
    """kafka-dump-log reads every file that was left after the clean stop."""
    gaps = [file for file in folder.files("*/*.log") if file.parent.name.rpartition("-")[0] in COMPACTED]
    whole = [file for file in folder.files("*/*.log") if file not in gaps and not is_marked(file.parent)]
    dump(whole, "--deep-iteration")
    dump(gaps, "--deep-iteration", gaps=True)
    indexes = [file for file in folder.files("*/*.index") if not is_marked(file.parent)]
    dump(indexes, "--index-sanity-check")
    dump([file for kind in ("index", "timeindex", "txnindex", "snapshot") for file in folder.files(f"*/*.{kind}")
          if not is_marked(file.parent)], gaps=True)
    dump(folder.files("__cluster_metadata-0/*.checkpoint"), "--cluster-metadata-decoder")


def is_marked(folder):
    return folder.name.endswith(("-delete", "-stray"))
