"""Two processes of transactional_copy.rs are killed in the middle of transactions: each record is copied once."""
import concurrent.futures
import contextlib
from typing import Any

import administration
from broker import Broker
from connection import Connection
from programs import Program, rust

PARTITIONS = 4
KILLS = 4
# The partitions of a killed process are read again when its session has expired.
SESSION_MS = 3000
PROTOCOLS: dict[str, dict[str, object]] = {
    "classic": {"session.timeout.ms": SESSION_MS, "heartbeat.interval.ms": 300},
    "consumer": {"group.protocol": "consumer"},
}


def kill_in_transaction(broker: Broker, copier: Program, transactional_id: str, killed_epoch: int) -> int:
    """Returns the producer epoch of the transaction. That of the last killed process may still be open."""
    def describe() -> Any:
        return connection.ask("DescribeTransactions", transactional_ids=[transactional_id]).transaction_states[0]

    def is_stopped_in_transaction() -> bool:
        copier.pause()
        # A request to commit that was on its way arrives meanwhile.
        states = [describe() for _ in range(3)]
        if all(it.transaction_state == "Ongoing" and it.producer_epoch > killed_epoch for it in states):
            return True
        copier.resume()
        return False

    with Connection(broker.bootstrap) as connection:
        copier.wait_for("a transaction is open", is_stopped_in_transaction)
        copier.kill()
        return describe().producer_epoch


def copy(broker: Broker, protocol: str) -> str:
    def start(number: int) -> Program:
        settings = {"group.id": target, "transactional.id": f"{target}-{number}", "auto.offset.reset": "earliest",
                    "isolation.level": "read_committed", **PROTOCOLS[protocol]}
        return stack.enter_context(Program(rust("transactional_copy"), broker.settings(settings), source, target))

    def values(topic: str, isolation: str = "read_committed") -> list[int]:
        """Sorted by key, and in the order of its partition for each key."""
        partitions = broker.values(topic, PARTITIONS, isolation)
        return sorted((int(value) for values in partitions for value in values), key=lambda it: it % PARTITIONS)

    broker.create(PARTITIONS, source := f"source-{protocol}", target := f"copy-{protocol}")
    with Connection(broker.bootstrap) as connection:
        administration.alter(connection, administration.GROUP, target, {"consumer.session.timeout.ms": str(SESSION_MS)})
    with contextlib.ExitStack() as stack:
        copiers, epochs = [start(0), start(1)], [-1, -1]
        with broker.load(source, PARTITIONS):
            for number in (kill % 2 for kill in range(KILLS)):
                epochs[number] = kill_in_transaction(broker, copiers[number], f"{target}-{number}", epochs[number])
                copiers[number] = start(number)
        expected = values(source)
        copiers[0].wait_for("all records are copied", lambda: set(values(target)) >= set(expected))
        copiers[1].check_is_running()
    found = values(target)
    assert found == expected, f"{target} has {len(found)} records for {len(expected)}, or another order"
    aborted = len(values(target, "read_uncommitted")) - len(found)
    assert aborted > 0, f"{target}: no kill has interrupted a transaction"
    return f"{protocol}: {len(found)} records once, {aborted} aborted"


def transactions(broker: Broker) -> str:
    with concurrent.futures.ThreadPoolExecutor() as pool:
        return f"{KILLS} kills each; " + "; ".join(pool.map(lambda protocol: copy(broker, protocol), PROTOCOLS))
