//! What the other clients of a topic expect of a new record.

use std::time::Duration;

use klamm_base::text::listed;
use klamm_client_core::Cluster;
use klamm_client_core::producer::partitioner::partition_for_key;
use klamm_client_core::registry::{Cause, Registry, header_name};
use klamm_operations::{LocalBoxFuture, Result};

use super::writer::Draft;
use crate::content::binary::to_hex;
use crate::content::decode::Part;
use crate::content::encode::Encoding;
use crate::content::schemas::Schemas;
use crate::read::matcher::likely_partitions;
use crate::read::scan::Scan;
use crate::selection::Selection;

/// Maximum time for the registry's answer, and for the search for a key.
const TIME_MAX: Duration = Duration::from_secs(3);

/// The parts of a topic's records that may need a schema, each with its warning, until the user has been warned.
#[derive(Default)]
pub struct Subjects {
    warnings: Vec<(Part, String)>,
}

impl Subjects {
    pub fn of<'a>(topic: &'a str, registry: Option<&'a Registry>) -> LocalBoxFuture<'a, Subjects> {
        Box::pin(async move {
            let Some(registry) = registry else { return Subjects::default() };
            let (of_value, of_key) = tokio::join!(
                warning_for(Part::Value, topic, registry),
                warning_for(Part::Key, topic, registry)
            );
            Subjects { warnings: of_value.into_iter().chain(of_key).collect() }
        })
    }

    /// Warns once for each part that may have a subject, but has no schema id in this record.
    pub fn warnings(&mut self, draft: &Draft) -> Vec<String> {
        let lacks_id = |(part, _): &mut (Part, String)| {
            let bytes = if *part == Part::Key { &draft.key } else { &draft.value };
            let has_header =
                draft.headers.iter().any(|(name, _)| name == header_name(*part == Part::Key).as_bytes());
            bytes.as_ref().is_some_and(|bytes| !has_header && !matches!(bytes[..], [0 | 1, _, _, _, _, ..]))
        };
        self.warnings.extract_if(.., lacks_id).map(|(_, warning)| warning).collect()
    }
}

/// The warning for records whose `part` has no schema id. There is none only if the registry says that it has no such
/// subject.
async fn warning_for(part: Part, topic: &str, registry: &Registry) -> Option<(Part, String)> {
    let name = part.name();
    let subject = format!("{topic}-{name}");
    let unknown = |cause: String| {
        format!(
            "It is not known whether the {name} needs a schema: {cause}. If the subject {subject} exists, consumers that use the registry will fail at this record. Name the subject to encode it."
        )
    };
    let warning = match tokio::time::timeout(TIME_MAX, registry.versions(&subject)).await {
        Ok(Ok(_)) => format!(
            "The {name} is not encoded with the schema of subject {subject}, so consumers that use the registry will fail at this record. Name the subject to encode it."
        ),
        Ok(Err(fault)) if fault.cause == Cause::Status(404) => return None,
        Ok(Err(fault)) => unknown(fault.to_string()),
        Err(_) => unknown(format!("the Schema Registry did not answer within {} s", TIME_MAX.as_secs())),
    };
    Some((part, warning))
}

/// The partition for the tombstone of a key, and a warning if other records of the key may remain. Java, librdkafka and
/// Sarama put the same key into different partitions, and a tombstone deletes only in its own.
pub fn place_tombstone<'a>(
    cluster: &'a Cluster,
    topic: &'a str,
    key: &'a [u8],
    count: i32,
) -> LocalBoxFuture<'a, (i32, Option<String>)> {
    Box::pin(async move {
        let mut found = Vec::new();
        let searched = tokio::time::timeout(TIME_MAX, search(cluster, topic, key, count, &mut found)).await;
        let warning = match (&found[..], searched) {
            ([_], Ok(Ok(()))) => None,
            ([_], _) => Some("Not all other partitions were searched for the key.".to_owned()),
            ([_, others @ ..], _) => Some(format!("The key also has values in the partitions {}. Each needs a tombstone of its own.", listed(others))),
            ([], Ok(Ok(()))) => Some("No partition has a value for this key.".to_owned()),
            ([], Ok(Err(fault))) => Some(format!("The key's partition is not known: {fault}. The tombstone goes where Java's producer puts the key.")),
            ([], Err(_)) => Some("The key was not found in a short search. The tombstone goes where Java's producer puts the key; name the partition if another client wrote it.".to_owned()),
        };
        (found.first().copied().unwrap_or_else(|| partition_for_key(key, count)), warning)
    })
}

/// Adds the partitions in which the newest record of the key has a value. The likely ones are read first.
async fn search(cluster: &Cluster, topic: &str, key: &[u8], count: i32, found: &mut Vec<i32>) -> Result<()> {
    let likely = likely_partitions(key, count);
    for partition in likely.iter().copied().chain((0..count).filter(|other| !likely.contains(other))) {
        let selection = Selection {
            name: topic.to_owned(),
            partitions: Some(partition.to_string()),
            key: Some(to_hex(key)),
            key_encoding: Encoding::Hex,
            committed: true,
            ..Selection::default()
        };
        let mut scan = Scan::stream(cluster, Schemas::default(), &selection).await?;
        let mut newest = None;
        while newest.is_none()
            && let Some(mut records) = scan.next(1).await?
        {
            newest = records.pop();
        }
        scan.check_complete()?;
        found.extend(newest.and_then(|record| record.value).map(|_| partition));
    }
    Ok(())
}
