//! What the connector's settings mean for a task.

use std::collections::BTreeSet;

use klamm_connect_api::{Context, Failure, Problem, Settings, TopicPartition};

use super::deliveries::RecordHandling;
use super::selection::is_routed;
use super::syncs::OtherWriters;
use crate::clients::{ClientConfig, ClientKind, Side};
use crate::settings::source::ASSIGNED_PARTITIONS;
use crate::settings::{EMITS_SYNCS, ENABLED};

/// Derives from the connector's settings what the worker does with the records.
pub fn handling(settings: &Settings, context: &Context) -> RecordHandling {
    let given = |name: &str| settings.properties().get(name).map_or("", |value| value.trim());
    let may_drop = !given("transforms").is_empty() || given("errors.tolerance").eq_ignore_ascii_case("all");
    let others = if context.is_exactly_once {
        OtherWriters::Fenced
    } else if may_drop {
        OtherWriters::Hidden
    } else {
        OtherWriters::Counted
    };
    RecordHandling { others, is_routed: is_routed(settings), has_syncs: settings.flag(&EMITS_SYNCS) }
}

pub fn consumer_config(settings: &Settings) -> ClientConfig<'_> {
    ClientConfig::new(settings, Side::Source, ClientKind::Consumer)
}

pub fn used_clients(settings: &Settings) -> Vec<(Side, ClientKind)> {
    if !settings.flag(&ENABLED) {
        return Vec::new();
    }
    let mut used = vec![
        (Side::Source, ClientKind::Consumer),
        (Side::Source, ClientKind::Admin),
        (Side::Target, ClientKind::Admin),
    ];
    if settings.flag(&EMITS_SYNCS) {
        used.push((Side::with_syncs_topic(settings), ClientKind::Producer));
    }
    used
}

/// The partitions of this task, sorted and without repetitions.
pub fn assigned_partitions(settings: &Settings) -> Result<Vec<TopicPartition>, Failure> {
    let mut partitions = BTreeSet::new();
    for text in settings.list(&ASSIGNED_PARTITIONS) {
        let Some(partition) = parse_partition(text) else {
            return Err(Problem::invalid(&ASSIGNED_PARTITIONS, text, "expected TOPIC-PARTITION").into());
        };
        partitions.insert(partition);
    }
    Ok(partitions.into_iter().collect())
}

fn parse_partition(text: &str) -> Option<TopicPartition> {
    let (topic, index) = text.rsplit_once('-')?;
    Some(TopicPartition::new(topic, index.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use klamm_connect_api::plugin::MemoryHost;

    use super::*;
    use crate::settings::SOURCE_TABLE;

    #[test]
    fn transforms_may_drop_records_and_routers_choose_the_topic() {
        let of = |pairs: &[(&str, &str)]| {
            let context = Context::new("mirror", Rc::new(MemoryHost::default()));
            let handling = handling(&crate::tests::settings(SOURCE_TABLE, pairs), &context);
            (handling.others, handling.is_routed)
        };
        let router = ("transforms.b.type", "org.apache.kafka.connect.transforms.RegexRouter");
        assert_eq!(of(&[router]), (OtherWriters::Counted, false));
        assert_eq!(of(&[("errors.tolerance", "ALL")]), (OtherWriters::Hidden, false));
        assert_eq!(of(&[("transforms", "a"), router]), (OtherWriters::Hidden, false));
        assert_eq!(of(&[("transforms", "a, b"), router]), (OtherWriters::Hidden, true));
    }
}
