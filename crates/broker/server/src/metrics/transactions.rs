//! Coordinators of transactions, and what the leaders of partitions ask them (Kafka: `transaction-coordinator-metrics`,
//! `TransactionMarkerChannelManager`, `AddPartitionsToTxnManager`).

use klamm_node::TransactionsMetrics;

use super::groups::write_loads;
use super::text::Text;

pub fn write(text: &mut Text, transactions: &TransactionsMetrics) {
    write_loads(text, "kafka_server_transaction_coordinator_metrics", &transactions.runtime.loads);
    let mut gauge = |name: &str, help: &str, value: u64| {
        let name = format!("kafka_coordinator_transaction_transactionmarkerchannelmanager_{name}");
        text.number(&name, help, value);
    };
    let all = &transactions.all;
    let help = "Transactions whose marker some partitions have not accepted, for example without a leader.";
    gauge("unknowndestinationqueuesize", help, all.refused_markers);
    let help = "Transactions whose markers are written, but whose completion is not yet in the log.";
    gauge("logappendretryqueuesize", help, all.incomplete);
    text.total(
        "kafka_server_addpartitionstotxnmanager_verificationfailurerate_count",
        "Failed requests to verify a partition of a transaction or to add it.",
        transactions.verification_failures,
    );
    let mut family = text.gauge("klamm_transactional_ids", "Number of transactional ids by state.");
    for (state, count) in &all.ids {
        family.add(&[("state", state)], count);
    }
}
