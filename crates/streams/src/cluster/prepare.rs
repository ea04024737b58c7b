//! What happens before threads start: the cluster is checked, and without a group, internal topics are created.

use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::{ClientFault, Cluster, CompressionType};
use klamm_streams_task::Application;
use klamm_streams_task::task::TaskId;

use super::partitions;
use super::survey::Survey;
use super::topics::{self, TopicFacts, failure};
use crate::error::{Error, ErrorKind, Result};
use crate::graph::Topology;
use crate::settings::{Protocol, Settings};

/// An application that can start.
#[derive(Clone)]
pub struct Prepared {
    pub application: Arc<Application>,
    /// Number of partitions of each topic of the plan, also of those that the broker has yet to create.
    pub partitions: Vec<i32>,
    /// Each topic of the plan at the start. `None` for those that the broker has yet to create: see [`topics::describe`].
    pub topics: Vec<Option<TopicFacts>>,
    /// Number of tasks of each subtopology; 0 for those of global tables.
    pub task_counts: Vec<i32>,
}

impl Prepared {
    /// All tasks of the group, sorted.
    pub fn tasks(&self) -> impl Iterator<Item = TaskId> + '_ {
        let counts = self.task_counts.iter().enumerate();
        counts.flat_map(|(subtopology, count)| {
            (0..*count).map(move |partition| TaskId { subtopology, partition })
        })
    }
}

/// `cluster` is that of `settings.clients.admin`. Warnings are logged.
///
/// # Errors
/// One error names all reasons why the application cannot start.
pub fn prepare<'a>(
    cluster: &'a Cluster,
    settings: &'a Settings,
    topology: &'a Topology,
) -> BoxFuture<'a, Result<Prepared>> {
    Box::pin(async move {
        let mut application =
            Application::new(&settings.application_id, topology.plan.clone(), settings.options.clone());
        let mut survey = Survey::of(cluster, settings, &application).await?;
        survey.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        refuse(&application, &survey)?;
        let limits = create_missing(cluster, settings, &application, &survey).await?;
        if settings.protocol == Protocol::None && survey.facts.contains(&None) {
            survey = Survey::of_topics(&application, created(cluster, &application).await?);
            refuse(&application, &survey)?;
        }
        // The limit of a topic applies after compression.
        if settings.clients.producer.options.compression.codec == CompressionType::None {
            for (index, limit) in application.record_bytes_max.iter_mut().enumerate() {
                let planned =
                    limits.iter().find(|(name, _)| **name == *application.topics[index]).map(|it| it.1);
                let of_topic = survey.facts[index].and_then(|facts| facts.batch_bytes_max).or(planned);
                *limit = of_topic.unwrap_or(usize::MAX).min(*limit);
            }
        }
        let tasks = application.plan.subtopologies.iter().map(|subtopology| {
            partitions::tasks(subtopology, &survey.counts).filter(|_| !subtopology.is_global).unwrap_or(0)
        });
        Ok(Prepared {
            task_counts: tasks.collect(),
            partitions: survey.counts.iter().map(|count| count.unwrap_or(0)).collect(),
            topics: survey.facts,
            application: Arc::new(application),
        })
    })
}

fn refuse(application: &Application, survey: &Survey) -> Result<()> {
    let problems = match &survey.problems[..] {
        [] => return Ok(()),
        [only] => format!(" {only}"),
        all => format!("\n- {}", all.join("\n- ")),
    };
    Err(Error::new(ErrorKind::Cluster, format!("{} cannot start:{problems}", application.id)))
}

/// In a group the broker creates them. Then they are only validated, so that a wrong setting is an error at the start.
async fn create_missing(
    cluster: &Cluster,
    settings: &Settings,
    application: &Application,
    survey: &Survey,
) -> Result<Vec<(String, usize)>> {
    let wanted = survey.missing_internal(application).filter_map(|topic| {
        let name = application.topic(topic);
        let kind = application.plan.topics[topic.0].kind;
        Some(topics::creatable(name, kind, survey.counts[topic.0]?, &settings.internal_topics))
    });
    let wanted: Vec<_> = wanted.collect();
    match wanted.is_empty() {
        true => Ok(Vec::new()),
        false => topics::create(cluster, wanted, settings.protocol == Protocol::Streams).await,
    }
}

/// Waits until a broker knows all topics.
async fn created(cluster: &Cluster, application: &Application) -> Result<Vec<Option<TopicFacts>>> {
    let attempt = || async {
        match topics::describe(cluster, &application.topics).await {
            Ok(facts) if facts.contains(&None) => {
                Err(ClientFault::refused(ErrorCode::UnknownTopicOrPartition))
            }
            other => Ok(other),
        }
    };
    cluster
        .retry(attempt)
        .await
        .map_err(|fault| failure("find the internal topics after their creation", &fault))?
}
