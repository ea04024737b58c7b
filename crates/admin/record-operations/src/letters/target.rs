//! The group whose letters are sent back, and those of its settings that matter for that.

use std::collections::BTreeSet;

use klamm_client_core::{Cluster, TopicPartition};
use klamm_operations::brokers::layout::{Layout, TopicLayout};
use klamm_operations::configs::{self, ConfigKind};
use klamm_operations::groups::jobs::Queue;
use klamm_operations::{Fault, Result};

const LETTERS_TOPIC: &str = "errors.deadletterqueue.topic.name";

pub struct Target {
    pub queue: Queue,
    /// The dead-letter topic.
    pub letters: TopicLayout,
    /// The partitions in which the group has a start offset. It might skip a job that is sent to another one.
    pub partitions: BTreeSet<TopicPartition>,
    pub reads_committed: bool,
    /// The group obeys the header `klamm.deliver.at`.
    pub keeps_schedules: bool,
}

impl Target {
    /// # Errors
    /// The group is not a share group, has no dead-letter topic, or is not known completely.
    pub async fn open(cluster: &Cluster, id: &str) -> Result<Target> {
        let queue = Queue::open(cluster, id).await?;
        if let Some(missing) = queue.group.missing.first() {
            return Err(missing.fault.clone().context(format!("cannot read {}", missing.what)));
        }
        let settings = configs::describe(cluster, ConfigKind::Group, id).await?;
        let text = |name| settings.get(name).and_then(|setting| setting.text()).unwrap_or_default().trim();
        let name = text(LETTERS_TOPIC);
        if name.is_empty() {
            return Err(Fault::not_found(format!("group {id} has no dead-letter topic")).with_remedy(
                format!("Its dead jobs are dropped until {LETTERS_TOPIC} is set for the group."),
            ));
        }
        let layout = Layout::of(cluster, [name]).await?;
        let letters =
            layout.topic(name).map_err(|fault| fault.context("cannot read the dead letters"))?.clone();
        let mut partitions = BTreeSet::new();
        for topic in &queue.group.topics {
            let begun = topic.partitions.iter().filter(|at| at.offset.is_some());
            partitions.extend(begun.map(|at| TopicPartition::new(topic.name.as_str(), at.partition)));
        }
        Ok(Target {
            queue,
            letters,
            partitions,
            reads_committed: text("share.isolation.level").eq_ignore_ascii_case("read_committed"),
            keeps_schedules: text("klamm.share.schedule.enable").eq_ignore_ascii_case("true"),
        })
    }

    pub fn group(&self) -> &str {
        &self.queue.group.id
    }

    /// It begins with the name of the dead-letter topic, so an ACL for that prefix covers both.
    pub fn progress_topic(&self) -> String {
        format!("{}.redrives", self.letters.name)
    }

    pub fn transactional_id(&self) -> String {
        format!("klamm-redrive-{}", self.group())
    }
}
