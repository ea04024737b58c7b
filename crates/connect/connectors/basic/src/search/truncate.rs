//! Deletes the documents of a table that was truncated.
//!
//! Each delete has the offset of the event as its version, and later documents are kept. So the event can be
//! repeated, which a delete by query would not allow. Offsets order only the records of one partition.

use std::collections::BTreeSet;

use klamm_connect_api::{Failure, Origin, TopicPartition};

use super::action::write_item;
use super::cluster::Cluster;
use super::options::{IdSource, Options};
use super::outcome::Operation;
use super::sender::Sender;
use super::stored::Page;

pub const NOT_ENABLED: &str = "the table was truncated. If its index has only the current rows of this table, set \
                               klamm.truncate.enabled=true, which deletes all earlier documents of that index";

/// Fails if a topic has several partitions. The only task of a connector is assigned all of them.
pub fn check_order(partition: &TopicPartition, assigned: &BTreeSet<TopicPartition>) -> Result<(), Failure> {
    if !assigned.iter().any(|other| other.topic == partition.topic && other.partition > 0) {
        return Ok(());
    }
    Err(Failure::fatal(format!(
        "a TRUNCATE in {} cannot be applied, because it has no order with the changes in the topic's other \
         partitions; capture the table into a topic with one partition, and fill a new index from that",
        partition.topic
    )))
}

pub async fn delete_documents(
    index: &str,
    origin: &Origin,
    sender: &mut Sender,
    cluster: &Cluster<'_>,
    options: &Options,
) -> Result<(), Failure> {
    sender.send(cluster, options).await?;
    // Upserts have no versions. The records that follow a repeated event write their documents again.
    let version = if options.is_upsert { None } else { Some(origin.offset) };
    let mut page = Page::first(cluster, index).await?;
    let total = page.total();
    let mut listed = 0;
    loop {
        let documents = page.documents();
        if documents.is_empty() {
            break;
        }
        for (address, stored_version) in documents {
            listed += 1;
            if version.is_none_or(|version| stored_version <= version) {
                let item =
                    write_item(&mut sender.bulk.text, Operation::Delete, &address, version, b"", options);
                sender.push(item, origin.clone(), IdSource::Key, None);
            }
        }
        sender.send(cluster, options).await?;
        page = page.following(cluster).await?;
    }
    page.close(cluster).await;
    // The server skips a page if its request is repeated.
    if listed < total {
        return Err(Failure::transient(format!("only {listed} of {total} documents of {index} were listed")));
    }
    sender.unconfirmed.forget(&origin.partition);
    Ok(())
}
