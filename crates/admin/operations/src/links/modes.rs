//! Warns of copied modes that make the registry refuse new schemas. Operators often freeze the source's registry for a
//! migration, and the copy of its topic includes that.

use std::collections::BTreeMap;
use std::time::Duration;

use klamm_client_core::{Cluster, TopicPartition};
use klamm_wire::link::LinkDefinition;
use serde_json::Value;

use super::names::some_of;
use crate::Result;
use crate::brokers::layout::Layout;
use crate::brokers::{ask, offsets};
use crate::schemas::stored;

/// Maximum time for reading the topic. The result of a failover must not wait long for it.
const READ_TIMEOUT: Duration = Duration::from_secs(3);
const REMEDY: &str = "When the topic is writable, send `{\"mode\":\"READWRITE\"}` with PUT to this cluster's registry: to \
                      `/mode`, or for a subject or a context, to `/mode/NAME`.";

/// A warning if `topics` include the schemas, and their modes refuse new ones or are unknown.
pub(super) async fn warning(cluster: &Cluster, link: &LinkDefinition, topics: &[String]) -> Option<String> {
    // From a REST API, a link copies no modes.
    let topic =
        link.schemas_topic.as_ref().filter(|it| link.registry_url.is_none() && topics.contains(it))?;
    match ask::within(READ_TIMEOUT, Modes::read(cluster, topic)).await {
        Ok(modes) => modes.warning(),
        Err(fault) => Some(format!(
            "The modes in {topic} are not checked: {fault}. If the source's registry was read-only, the copy is too. \
             {REMEDY}"
        )),
    }
}

/// The modes other than `READWRITE`, by subject or context. The name of the whole registry is empty.
#[derive(Default)]
struct Modes(BTreeMap<String, String>);

impl Modes {
    async fn read(cluster: &Cluster, topic: &str) -> Result<Modes> {
        let layout = Layout::of(cluster, [topic]).await?;
        let mut modes = Modes::default();
        for (id, range) in offsets::ranges(cluster, &layout, &[TopicPartition::new(topic, 0)]).await {
            stored::read(cluster, &id, range?, &mut |key, value| modes.note(key, value)).await?;
        }
        Ok(modes)
    }

    fn note(&mut self, key: &Value, value: &Value) {
        if key["keytype"] == "MODE" {
            let scope = key["subject"].as_str().unwrap_or_default();
            self.0.remove(scope);
            let mode = value["mode"].as_str().filter(|mode| *mode != "READWRITE");
            self.0.extend(mode.map(|mode| (scope.to_owned(), mode.to_owned())));
        }
    }

    fn warning(&self) -> Option<String> {
        let in_words = |(scope, mode): (&String, &String)| {
            format!("{mode} for {}", if scope.is_empty() { "the registry" } else { scope.as_str() })
        };
        let modes = Vec::from_iter(self.0.iter().map(in_words));
        (!modes.is_empty()).then(|| {
            format!(
                "The link has copied modes of the source in which producers cannot register new schemas: {}. {REMEDY}",
                some_of(&modes)
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_last_mode_of_each_scope_counts() {
        let mut modes = Modes::default();
        let mut set = |subject: Option<&str>, value| {
            modes.note(&json!({"keytype": "MODE", "subject": subject}), &value)
        };
        for subject in [None, Some("a"), Some("b"), Some("c")] {
            set(subject, json!({"mode": "IMPORT"}));
        }
        set(None, json!({"mode": "READONLY"}));
        set(Some("a"), json!({"mode": "READWRITE"}));
        set(Some("b"), Value::Null);
        modes.note(&json!({"keytype": "CONFIG", "subject": "c"}), &Value::Null);
        assert!(modes.warning().unwrap().contains(": READONLY for the registry, IMPORT for c. "));
        assert_eq!(Modes::default().warning(), None);
    }
}
