//! Broker properties: transactions.

use klamm_config::definition::{Definition, boolean, int, short};

pub(super) const ROWS: &[Definition] = &[
    int("add.partitions.to.txn.retry.backoff.max.ms", 100)
        .at_least(0)
        .works("Maximum time for which adding partitions to a transaction waits for the end of the transaction before."),
    int("add.partitions.to.txn.retry.backoff.ms", 20)
        .at_least(1)
        .works("Pause before a coordinator on another broker is asked again to add partitions to a transaction."),
    int("transaction.abort.timed.out.transaction.cleanup.interval.ms", 10_000)
        .at_least(1)
        .doc("Interval of the check for transactions that have timed out."),
    int("transaction.max.timeout.ms", 900_000)
        .at_least(1)
        .works("Maximum timeout that a transactional producer may request."),
    boolean("transaction.partition.verification.enable", true)
        .cluster()
        .works("Whether a partition asks the coordinator if a transaction is open before it accepts records."),
    int("transaction.remove.expired.transaction.cleanup.interval.ms", 3_600_000)
        .at_least(1)
        .doc("Interval of the check for expired transactional ids."),
    int("transaction.state.log.load.buffer.size", 5_242_880)
        .at_least(1)
        .works("Number of bytes per read when transactions are loaded."),
    int("transaction.state.log.min.isr", 2)
        .at_least(1)
        .works("`min.insync.replicas` of `__transaction_state` when it is created."),
    int("transaction.state.log.num.partitions", 50)
        .at_least(1)
        .works("Number of partitions of `__transaction_state` when it is created."),
    short("transaction.state.log.replication.factor", 3)
        .at_least(1)
        .works("Replication factor of `__transaction_state` when it is created."),
    int("transaction.state.log.segment.bytes", 104_857_600)
        .at_least(1)
        .works("Segment size of `__transaction_state` when it is created."),
    boolean("transaction.two.phase.commit.enable", false).doc("Whether clients may use two-phase commit."),
    int("transactional.id.expiration.ms", 604_800_000)
        .at_least(1)
        .works("Time without transactions after which a transactional id expires."),
];
