//! Finds new records that lack the schema which the consumers of their topic expect.

use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::registry::{Cause, Registry, header_name};
use klamm_operations::{Fault, LocalBoxFuture, Result};

use super::writer::Draft;
use crate::content::decode::Part;
use crate::read::browse::first_records;
use crate::selection::Selection;

/// Maximum time for the registry's answer.
const TIME_MAX: Duration = Duration::from_secs(3);
/// Number of the newest records that show whether a topic's producers use its subject.
const SAMPLES: usize = 10;

pub struct Subjects {
    cluster: Cluster,
    topic: String,
    /// The parts that may need a schema, until the user has been warned.
    parts: Vec<Expected>,
}

struct Expected {
    part: Part,
    /// What happens to a record whose part has no schema id.
    message: String,
    has_subject: bool,
    /// Whether the topic's newest records have no ids either; `None` until that matters.
    is_unused: Option<bool>,
}

impl Subjects {
    /// Without a registry, all records pass.
    pub fn of<'a>(
        cluster: &'a Cluster,
        topic: &'a str,
        registry: Option<&'a Registry>,
    ) -> LocalBoxFuture<'a, Subjects> {
        Box::pin(async move {
            let ask = async |part| expected(part, topic, registry?).await;
            let (of_value, of_key) = tokio::join!(ask(Part::Value), ask(Part::Key));
            let parts = of_value.into_iter().chain(of_key).collect();
            Subjects { cluster: cluster.clone(), topic: topic.to_owned(), parts }
        })
    }

    /// Warns once for each part that may have a subject, but has no schema id in this record.
    pub fn warnings(&mut self, draft: &Draft) -> Vec<String> {
        self.parts.extract_if(.., |it| it.is_missing_in(draft)).map(|it| it.message).collect()
    }

    /// As [`Subjects::warnings`].
    ///
    /// # Errors
    /// The subject exists, and the topic's newest records do not show that its consumers read plain bytes.
    pub fn check<'a>(&'a mut self, draft: &'a Draft) -> LocalBoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            for expected in self.parts.iter_mut().filter(|it| it.has_subject && it.is_missing_in(draft)) {
                if expected.is_unused.is_none() {
                    // The user may lack the right to read.
                    let newest = newest(&self.cluster, &self.topic).await.unwrap_or_default();
                    expected.is_unused = Some(are_plain(expected.part, &newest));
                }
                if expected.is_unused == Some(false) {
                    let flag = if expected.part == Part::Key { "--key-subject" } else { "--subject" };
                    return Err(Fault::invalid(&expected.message).with_remedy(format!(
                        "Encode it with {flag} {}-{}, or allow plain bytes with --plain.",
                        self.topic,
                        expected.part.name()
                    )));
                }
            }
            Ok(self.warnings(draft))
        })
    }
}

impl Expected {
    fn is_missing_in(&self, draft: &Draft) -> bool {
        let bytes = if self.part == Part::Key { &draft.key } else { &draft.value };
        bytes.as_ref().is_some_and(|bytes| is_plain(self.part, bytes, &draft.headers))
    }
}

fn is_plain<T: AsRef<[u8]>>(part: Part, bytes: &[u8], headers: &[(T, Option<T>)]) -> bool {
    let has_header =
        headers.iter().any(|(name, _)| name.as_ref() == header_name(part == Part::Key).as_bytes());
    !has_header && !matches!(bytes, [0 | 1, _, _, _, _, ..])
}

/// Whether some of the records have this part, and none has a schema id for it.
fn are_plain(part: Part, records: &[ConsumedRecord]) -> bool {
    let each = records.iter().filter_map(|record| {
        let bytes = if part == Part::Key { &record.key } else { &record.value };
        Some(is_plain(part, bytes.as_ref()?, &record.headers))
    });
    each.reduce(|all, next| all && next).unwrap_or(false)
}

async fn newest(cluster: &Cluster, topic: &str) -> Result<Vec<ConsumedRecord>> {
    let selection = Selection { name: topic.to_owned(), limit: Some(SAMPLES), ..Selection::default() };
    first_records(cluster, &selection).await
}

/// Returns `None` only if the registry says that it has no subject for this part.
async fn expected(part: Part, topic: &str, registry: &Registry) -> Option<Expected> {
    let name = part.name();
    let subject = format!("{topic}-{name}");
    let unknown = |cause: String| {
        format!(
            "It is not known whether the {name} needs a schema: {cause}. If the subject {subject} exists, consumers that use the registry will fail at this record. Name the subject to encode it."
        )
    };
    let answer = tokio::time::timeout(TIME_MAX, registry.versions(&subject)).await;
    let message = match &answer {
        Ok(Ok(_)) => format!(
            "The {name} is not encoded with the schema of subject {subject}, so consumers that use the registry cannot read it."
        ),
        Ok(Err(fault)) if fault.cause == Cause::Status(404) => return None,
        Ok(Err(fault)) => unknown(fault.to_string()),
        Err(_) => unknown(format!("the Schema Registry did not answer within {} s", TIME_MAX.as_secs())),
    };
    Some(Expected { part, message, has_subject: matches!(answer, Ok(Ok(_))), is_unused: None })
}
