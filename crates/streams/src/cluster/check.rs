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
    /// Each existing topic that the topology reads or restores from, with the number of its records that were checked.
    pub samples: Vec<(String, usize)>,
}

impl Report {
    /// Whether the application can continue with all state: no problem was found, and no internal topic is missing or
    /// unclaimed. Before the first start, all internal topics are missing.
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
            lines.iter().try_for_each(|line| writeln!(formatter, "{kind}: {line}"))?;
        }
        self.samples
            .iter()
            .try_for_each(|(topic, count)| writeln!(formatter, "checked: {count} records of {topic}"))
    }
}

pub fn check<'a>(settings: &'a Settings, topology: &'a Topology) -> BoxFuture<'a, Result<Report>> {
    Box::pin(async move {
        let cluster = settings.clients.admin.cluster("admin");
        let application =
            Application::new(&settings.application_id, topology.plan.clone(), settings.options.clone());
        let survey = Survey::of(&cluster, settings, &application).await?;
        let is_read = |topic: &TopicId| {
            matches!(topology.plan.topics[topic.0].kind, TopicKind::Changelog { .. })
                || topology.plan.nodes.iter().any(|node| node.kind == NodeKind::Source(*topic))
        };
        let read: Vec<TopicId> = (0..survey.facts.len()).map(TopicId).filter(is_read).collect();
        let existing =
            |topic: &TopicId| Some((application.topic(*topic).clone(), survey.facts[topic.0]?.partitions));
        let topics: Vec<_> = read.iter().filter_map(existing).collect();
        let records =
            samples::read(&settings.clients.restore.cluster("check"), &topics, SAMPLE_TIMEOUT).await;
        let records = records.map_err(|fault| failure("read samples of the topics", &fault))?;
        let missing_topics =
            survey.missing_internal(&application).map(|it| application.topic(it).to_string()).collect();
        let Survey { facts, unclaimed: unclaimed_topics, problems, warnings, .. } = survey;
        let mut report = Report { missing_topics, unclaimed_topics, problems, warnings, samples: Vec::new() };
        let mut with_state = None;
        for topic in read.into_iter().filter(|topic| facts[topic.0].is_some()) {
            let name = application.topic(topic);
            let of_topic = || records.iter().filter(|record| record.partition.topic == *name);
            report.samples.push((name.to_string(), of_topic().count()));
            report.problems.extend(of_topic().find_map(|record| problem(topology, topic, record)));
            if matches!(topology.plan.topics[topic.0].kind, TopicKind::Changelog { .. })
                && of_topic().next().is_some()
            {
                with_state = Some(name);
            }
        }
        if let Some(changelog) = with_state
            && !has_offsets(&cluster, &application).await?
        {
            report.warnings.push(format!(
                "the group has no committed offsets, but {changelog} has records, so input would be lost or counted twice"
            ));
        }
        Ok(report)
    })
}

fn problem(topology: &Topology, topic: TopicId, record: &ConsumedRecord) -> Option<String> {
    let ConsumedRecord { partition, offset, timestamp_ms, key, value, headers, .. } = record.clone();
    let input = InputRecord { offset, timestamp_ms, key, value, headers: headers.into() };
    let (DataFault::Bad(cause) | DataFault::Transient(cause) | DataFault::Refused(cause)) =
        decode(topology, topic, &partition.topic, &input).err()?;
    Some(format!("topic {}, partition {}, offset {offset}: {cause}", partition.topic, partition.partition))
}

fn decode(topology: &Topology, topic: TopicId, name: &str, record: &InputRecord) -> Result<(), DataFault> {
    for store in topology.plan.stores.iter().filter(|store| store.log == StoreLog::Changelog(topic)) {
        if let Some(key) = &record.key {
            store.layout.restore(key, record.offset, &mut Restored::default())?;
        }
        if let Some(value) = &record.value {
            store.values.decode(name, value, &record.headers)?;
        }
    }
    topology.probes.iter().filter(|(of, _)| *of == topic).try_for_each(|(_, probe)| probe(name, record))
}
