//! Tells whether a topology can continue what another program has left in a cluster.

use std::fmt;
use std::time::Duration;

use klamm_client_core::consumer::ConsumedRecord;
use klamm_client_core::runtime::BoxFuture;
use klamm_streams_task::plan::{NodeKind, Restored, StoreLog, TopicId, TopicKind};
use klamm_streams_task::{Application, DataFault, InputRecord};

use super::samples;
use super::survey::{Survey, has_offsets};
use super::topics::failure;
use crate::error::Result;
use crate::graph::Topology;
use crate::settings::Settings;

/// Maximum time for reading the samples.
const SAMPLE_TIMEOUT: Duration = Duration::from_secs(20);

/// The result of [`Streams::check`](crate::Streams::check). `Display` prints one finding per line.
///
/// ```
/// # async fn example(topology: klamm_streams::Topology, config: klamm_streams::Config) -> klamm_streams::Result<()> {
/// let report = klamm_streams::Streams::check(&topology, &config).await?;
/// for topic in &report.unclaimed_topics {
///     println!("no store or operator uses {topic}");
/// }
/// # Ok(()) }
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// Internal topics that a start would create. Their stores would begin empty.
    pub missing_topics: Vec<String>,
    /// Internal topics of this `application.id` that the topology does not use.
    pub unclaimed_topics: Vec<String>,
    /// Why a start would be refused, and for each topic the first sample that does not suit its formats.
    pub problems: Vec<String>,
    /// What a start would log.
    pub warnings: Vec<String>,
    /// Each existing topic that the topology reads or restores from, with the number of its records that were
    /// checked.
    pub samples: Vec<(String, usize)>,
}

impl Report {
    /// Whether the application can continue with all state: no problem was found, and no internal topic is
    /// missing or unclaimed. Before the first start, all internal topics are missing.
    ///
    /// ```
    /// # fn example(report: klamm_streams::Report) {
    /// if !report.is_compatible() {
    ///     eprint!("{report}");
    /// }
    /// # }
    /// ```
    pub fn is_compatible(&self) -> bool {
        self.problems.is_empty() && self.missing_topics.is_empty() && self.unclaimed_topics.is_empty()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kinds = [
            ("problem", &self.problems),
            ("missing", &self.missing_topics),
            ("unclaimed", &self.unclaimed_topics),
            ("warning", &self.warnings),
        ];
        for (kind, lines) in kinds {
            for line in lines {
                writeln!(formatter, "{kind}: {line}")?;
            }
        }
        for (topic, count) in &self.samples {
            writeln!(formatter, "checked: {count} records of {topic}")?;
        }
        Ok(())
    }
}

pub fn check<'a>(settings: &'a Settings, topology: &'a Topology) -> BoxFuture<'a, Result<Report>> {
    Box::pin(async move {
        let cluster = settings.clients.admin.cluster("admin");
        let application =
            Application::new(&settings.application_id, topology.plan.clone(), settings.options.clone());
        let survey = Survey::of(&cluster, settings, &application).await?;
        // The existing topics that the application reads, and their names and numbers of partitions.
        let mut read_topics: Vec<TopicId> = Vec::new();
        let mut sampled = Vec::new();
        for (index, facts) in survey.facts.iter().enumerate() {
            let topic = TopicId(index);
            if let Some(facts) = facts
                && (is_changelog(topology, topic) || is_source(topology, topic))
            {
                read_topics.push(topic);
                sampled.push((application.topic(topic).clone(), facts.partitions));
            }
        }
        let records =
            samples::read(&settings.clients.restore.cluster("check"), &sampled, SAMPLE_TIMEOUT).await;
        let records = records.map_err(|fault| failure("read samples of the topics", &fault))?;
        let missing_topics =
            survey.missing_internal(&application).map(|topic| application.topic(topic).to_string()).collect();
        let Survey { unclaimed: unclaimed_topics, problems, warnings, .. } = survey;
        let mut report = Report { missing_topics, unclaimed_topics, problems, warnings, samples: Vec::new() };
        let mut changelog_with_records = None;
        for topic in read_topics {
            let name = application.topic(topic);
            let of_topic: Vec<&ConsumedRecord> =
                records.iter().filter(|record| record.partition.topic == *name).collect();
            report.samples.push((name.to_string(), of_topic.len()));
            if let Some(problem) = of_topic.iter().find_map(|record| problem(topology, topic, record)) {
                report.problems.push(problem);
            }
            if is_changelog(topology, topic) && !of_topic.is_empty() {
                changelog_with_records = Some(name);
            }
        }
        if let Some(changelog) = changelog_with_records
            && !has_offsets(&cluster, &application).await?
        {
            report.warnings.push(format!(
                "the group has no committed offsets, but {changelog} has records, so input would be lost or \
                 counted twice"
            ));
        }
        Ok(report)
    })
}

fn is_changelog(topology: &Topology, topic: TopicId) -> bool {
    matches!(topology.plan.topics[topic.0].kind, TopicKind::Changelog { .. })
}

fn is_source(topology: &Topology, topic: TopicId) -> bool {
    topology.plan.nodes.iter().any(|node| node.kind == NodeKind::Source(topic))
}

/// Why the topology cannot read this record; `None` if it can.
fn problem(topology: &Topology, topic: TopicId, record: &ConsumedRecord) -> Option<String> {
    let ConsumedRecord { partition, offset, timestamp_ms, key, value, headers, .. } = record.clone();
    let input = InputRecord { offset, timestamp_ms, key, value, headers: headers.into() };
    let Err(fault) = decode(topology, topic, &partition.topic, &input) else { return None };
    let (DataFault::Bad(cause) | DataFault::Transient(cause) | DataFault::Refused(cause)) = fault;
    Some(format!("topic {}, partition {}, offset {offset}: {cause}", partition.topic, partition.partition))
}

/// Decodes a record as the stores that are restored from its topic would, and with the probes of the topic.
fn decode(topology: &Topology, topic: TopicId, name: &str, record: &InputRecord) -> Result<(), DataFault> {
    for store in topology.plan.stores.iter().filter(|store| store.log == StoreLog::Changelog(topic)) {
        if let Some(key) = &record.key {
            store.layout.restore(key, record.offset, &mut Restored::default())?;
        }
        if let Some(value) = &record.value {
            store.values.decode(name, value, &record.headers)?;
        }
    }
    for (probed_topic, probe) in topology.probes.iter() {
        if *probed_topic == topic {
            probe(name, record)?;
        }
    }
    Ok(())
}
