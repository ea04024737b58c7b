//! Tables of transactions and producers.

use klamm_operations::transactions::hanging::{self, HangingQuery};
use klamm_operations::transactions::list::{TransactionQuery, Transactions};
use klamm_operations::transactions::producers::{self, PartitionProducer, ProducerQuery};
use klamm_operations::transactions::transaction::{self, Transaction};

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{millis, time};
use crate::output::{Cell, Page, Tone};

pub async fn list(query: &TransactionQuery, context: &Context) -> Done {
    let list = Transactions::load(&context.cluster().await?, query.open).await?.list(query);
    context.show(&list, |page| {
        page.table(&list.page.items)
            .column("TRANSACTIONAL-ID", |one| &one.transactional_id)
            .column("STATE", |one| &one.state)
            .column("PRODUCER-ID", |one| Cell::number(&one.producer_id))
            .wide("COORDINATOR", |one| one.coordinator)
            .column("OPEN-FOR", duration)
            .column("TOPICS", |one| Cell::list(one.topics.iter().map(|topic| &topic.topic)));
        page.missing(&list.missing);
        if list.page.items.is_empty() {
            page.note(if query.open { "no open transactions found" } else { "no transactional ids found" });
        }
    })
}

pub async fn describe(id: &str, context: &Context) -> Done {
    let found = transaction::describe(&context.cluster().await?, id).await?;
    context.show(&found, |page| {
        page.field("Transactional id", &found.transactional_id)
            .field("State", &found.state)
            .field("Coordinator", found.coordinator)
            .field("Producer id", &found.producer_id)
            .field("Producer epoch", found.producer_epoch)
            .field("Timeout", found.timeout_ms.map(millis))
            .field("Started", found.start_time_ms.map(time))
            .field("Open for", duration(&found));
        partitions(page, &found);
    })
}

pub fn terminated(page: &mut Page, before: &Transaction) {
    let verb = page.tense("Terminated", "Would terminate");
    let id = &before.transactional_id;
    let effect = match before.state.as_str() {
        "Ongoing" => "its transaction is aborted, and its producer is fenced",
        _ => "there is no transaction to abort; its producer is fenced",
    };
    partitions(page.line(format!("{verb} {id}: {effect}")).names([id]), before);
}

fn partitions(page: &mut Page, transaction: &Transaction) {
    if !transaction.topics.is_empty() {
        page.gap()
            .table(&transaction.topics)
            .column("TOPIC", |topic| &topic.topic)
            .column("PARTITIONS", |topic| &topic.partitions);
    }
}

fn duration(transaction: &Transaction) -> Cell {
    Cell::from(transaction.duration_ms.map(millis)).tone_if(transaction.is_long_running, Tone::Warning)
}

pub async fn producers(query: &ProducerQuery, context: &Context) -> Done {
    let found = producers::of_topic(&context.cluster().await?, query).await?;
    context.show(&found, |page| {
        producer_table(page, &found.items);
        page.missing(&found.missing);
        if found.items.is_empty() {
            page.note("no idempotent or transactional producers found");
        }
    })
}

pub async fn hanging(query: &HangingQuery, context: &Context) -> Done {
    let found = hanging::find(&context.cluster().await?, query).await?;
    context.show(&found, |page| {
        producer_table(page, &found.items);
        page.missing(&found.missing).note(match found.items.is_empty() {
            true => "no hanging transactions found",
            false => {
                "abort one with `klamm transaction abort --topic TOPIC --partition N --start-offset OFFSET`"
            }
        });
    })
}

pub fn aborted(page: &mut Page, open: &PartitionProducer) {
    page.line(page.tense("Aborted this transaction", "Would abort this transaction"));
    producer_table(page, std::slice::from_ref(open));
}

fn producer_table(page: &mut Page, producers: &[PartitionProducer]) {
    page.table(producers)
        .column("TOPIC", |one| &one.topic)
        .column("PARTITION", |one| one.partition)
        .column("PRODUCER-ID", |one| Cell::number(&one.producer_id))
        .column("EPOCH", |one| one.producer_epoch)
        .wide("COORDINATOR-EPOCH", |one| one.coordinator_epoch)
        .wide("LAST-SEQUENCE", |one| one.last_sequence)
        .column("START-OFFSET", |one| one.transaction_start_offset)
        .column("LAST-WRITE", |one| one.last_timestamp_ms.map(time));
}
