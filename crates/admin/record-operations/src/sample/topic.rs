//! The forms of all keys and values of a topic.

use klamm_client_core::Cluster;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::registry::{Cause, Registry};
use klamm_operations::connectors::{RecordPart, TopicContent};
use klamm_operations::{Fault, FaultKind, LocalBoxFuture, Result};

use super::form::Form;
use crate::content::decode::{Decoder, FormatChoice, Part};
use crate::content::schemas::Schemas;
use crate::read::browse::first_records;
use crate::selection::{Order, Selection};

/// Number of records that are read at each end of the topic.
const SAMPLES: usize = 20;

struct Sample<'a> {
    topic: &'a str,
    records: Vec<ConsumedRecord>,
    decoder: Decoder,
}

/// If the topic is missing or the user may not read it, both parts of the result have that fault.
///
/// # Errors
/// The brokers cannot be reached.
pub fn content_of<'a>(
    cluster: &'a Cluster,
    topic: &'a str,
    registry: Option<Registry>,
) -> LocalBoxFuture<'a, Result<TopicContent>> {
    Box::pin(async move {
        let urls = registry.as_ref().map(Registry::urls).unwrap_or_default();
        let records = match records_at_both_ends(cluster, topic).await {
            Err(fault) if matches!(fault.kind, FaultKind::NotFound | FaultKind::Forbidden) => {
                let key = Err(fault.clone());
                return Ok(TopicContent { key, value: Err(fault), has_change_events: None, registry: urls });
            }
            read => read?,
        };
        let decoder = Decoder { schemas: Schemas { registry, ..Schemas::default() }, ..Decoder::default() };
        let sample = Sample { topic, records, decoder };
        let values = sample.forms(Part::Value).await;
        let seen = values.as_ref().ok().filter(|forms| !forms.is_empty());
        let has_change_events = seen.map(|forms| forms.iter().any(|form| form.is_change_event));
        let value = values.and_then(|forms| sample.common(Part::Value, &forms));
        Ok(TopicContent { key: sample.key().await, value, has_change_events, registry: urls })
    })
}

async fn records_at_both_ends(cluster: &Cluster, topic: &str) -> Result<Vec<ConsumedRecord>> {
    let mut records = Vec::new();
    for order in [Order::Oldest, Order::Newest] {
        let name = topic.to_owned();
        let selection =
            Selection { name, order, committed: true, limit: Some(SAMPLES), ..Selection::default() };
        records.extend(first_records(cluster, &selection).await?);
    }
    Ok(records)
}

impl Sample<'_> {
    async fn key(&self) -> Result<Option<RecordPart>> {
        let forms = self.forms(Part::Key).await?;
        let has_no_keys = forms.is_empty() && !self.records.is_empty();
        if has_no_keys { Ok(None) } else { self.common(Part::Key, &forms).map(Some) }
    }

    /// The records take precedence over the subject, which their producers may not use.
    async fn forms(&self, part: Part) -> Result<Vec<Form>> {
        let mut forms = Vec::new();
        for record in &self.records {
            let Some(decoded) = self.decoder.decoded_as(record, part, FormatChoice::Stored).await else {
                continue;
            };
            if let Some(note) = &decoded.note {
                let message = format!(
                    "a {} of topic {} seems to have a schema id, but {note}",
                    part.name(),
                    self.topic
                );
                return Err(Fault::invalid(message).with_remedy("Check --registry."));
            }
            forms.push(Form::of_data(&decoded));
        }
        if forms.is_empty() {
            forms.extend(self.form_of_subject(part).await?);
        }
        Ok(forms)
    }

    async fn form_of_subject(&self, part: Part) -> Result<Option<Form>> {
        let Some(registry) = &self.decoder.schemas.registry else { return Ok(None) };
        let subject = format!("{}-{}", self.topic, part.name());
        match registry.version(&subject, None).await {
            Ok(latest) => Ok(Some(Form::of_schema(&latest.schema))),
            Err(fault) if fault.cause == Cause::Status(404) => Ok(None),
            Err(fault) => Err(Fault::from(fault).context(format!("cannot read the subject {subject}"))),
        }
    }

    /// The form that one converter must read.
    fn common(&self, part: Part, forms: &[Form]) -> Result<RecordPart> {
        let topic = self.topic;
        let name = part.name();
        let Some(first) = forms.first().map(|form| form.part.serialization) else {
            let message =
                format!("topic {topic} has no record with a {name}, and no subject {topic}-{name} was found");
            return Err(Fault::invalid(message).with_remedy("Produce a record first."));
        };
        if let Some(other) = forms.iter().map(|form| form.part.serialization).find(|other| *other != first) {
            let message =
                format!("topic {topic} has {name}s of two formats: {} and {}", first.name(), other.name());
            return Err(Fault::invalid(message));
        }
        Ok(RecordPart { serialization: first, has_fields: forms.iter().all(|form| form.part.has_fields) })
    }
}
