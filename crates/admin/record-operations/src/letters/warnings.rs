//! What an operator should know before a redrive.

use klamm_client_core::Cluster;
use klamm_operations::groups::read;

use super::job::Job;
use super::report::Redriven;
use super::target::Target;

/// Maximum number of groups that a warning names.
const READERS_MAX: usize = 10;

/// Numbers of jobs that are sent although something may be wrong with them.
#[derive(Default)]
pub struct Doubts {
    may_lack_headers: usize,
    may_die_again: usize,
    wait_again: usize,
}

impl Doubts {
    pub fn count(&mut self, job: &Job) {
        self.may_lack_headers += usize::from(job.may_lack_headers);
        self.may_die_again += usize::from(job.may_die_again);
        self.wait_again += usize::from(job.waits_again);
    }

    pub fn warnings(&self, target: &Target) -> Vec<String> {
        let backlog = target.queue.group.records.and_then(|records| records.backlog).unwrap_or_default();
        let all = [
            (
                self.may_die_again,
                "Jobs that have died for their klamm.deliver.at",
                "They keep this time, and die again if it is still too late for the group or the topic. With --now they \
                 run at once.",
            ),
            (
                self.wait_again,
                "Jobs that were started before their klamm.deliver.at",
                "They wait for this time again. With --now they run at once.",
            ),
            (
                self.may_lack_headers,
                "Jobs without headers whose original records are not found",
                "If Kafka or an older version of Klamm has written their letters, they may have had headers.",
            ),
            (
                usize::try_from(backlog.pending_dead).unwrap_or(0),
                "Dead jobs whose letters are not written yet",
                "A later redrive sends them.",
            ),
        ];
        let present = all.into_iter().filter(|(count, ..)| *count > 0);
        present.map(|(count, what, effect)| format!("{what}: {count}. {effect}")).collect()
    }
}

/// A job is a new record of its topic, so all readers of the topic get it.
pub async fn other_readers(cluster: &Cluster, report: &Redriven) -> Vec<String> {
    const UNKNOWN: &str = "Other groups may read these topics, and would get the jobs again too";
    if report.sent == 0 {
        return Vec::new();
    }
    let (groups, missing) = match read::all(cluster).await {
        Ok(found) => found,
        Err(fault) => return vec![format!("{UNKNOWN}: cannot list the groups: {fault}.")],
    };
    let mut warnings = Vec::new();
    for topic in report.sent_by_topic.keys() {
        let readers = groups.iter().filter(|group| group.id != report.group && group.topic(topic).is_some());
        let mut ids = Vec::from_iter(readers.map(|group| group.id.clone()));
        if ids.len() > READERS_MAX {
            let others = ids.split_off(READERS_MAX).len();
            ids.push(format!("and {others} more"));
        }
        if !ids.is_empty() {
            warnings.push(format!(
                "Other groups read {topic}, and get these jobs again too: {}.",
                ids.join(", ")
            ));
        }
    }
    warnings.extend(missing.first().map(|it| format!("{UNKNOWN}: cannot read {}: {}.", it.what, it.fault)));
    warnings
}
