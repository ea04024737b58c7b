//! The leader's division of connectors and tasks. Each of the two kinds is balanced separately, and as few
//! jobs as possible move.
//!
//! | Job | In this round | In the next |
//! |---|---|---|
//! | has one owner, which has no more than its share | stays | |
//! | has one owner with more than its share, or several owners | revoked | assigned |
//! | no longer exists | revoked | |
//! | its owner has left the group | waits until the delay is over or a member has that owner's URL | |
//! | has no owner | assigned to a member with less than its share | |

use std::cmp::Reverse;
use std::collections::BTreeMap;

use klamm_base::Mono;

use crate::job::{Job, Jobs};

/// A member, and the jobs that it says it has.
#[derive(Clone, Debug)]
pub struct Claim {
    pub url: String,
    pub jobs: Jobs,
    /// If false, the member gets only tasks.
    pub takes_connectors: bool,
}

/// What changes for a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Change {
    pub assigned: Jobs,
    pub revoked: Jobs,
}

/// What a leader remembers between its generations.
#[derive(Default)]
pub struct Assignor {
    /// The URL of each job's owner.
    pub owners: BTreeMap<Job, String>,
    /// The jobs of members that have left. They stay unassigned for a while, because their owner may return.
    waiting: BTreeMap<Job, AbsentOwner>,
}

/// The former owner of a job.
struct AbsentOwner {
    url: String,
    /// At this time, the job goes to another member.
    deadline: Mono,
}

/// For each job, the indexes of the members that claim it.
type Claimants<'a> = BTreeMap<&'a Job, Vec<usize>>;

impl Assignor {
    /// Returns the change for each of `members`, and the milliseconds after which waiting jobs need another
    /// round, or 0.
    pub fn assign(&mut self, jobs: &Jobs, members: &[Claim], now: Mono, delay_ms: i64) -> (Vec<Change>, i64) {
        let mut claimants = find_claimants(jobs, members);
        self.update_waiting(&claimants, members, now, delay_ms);
        claimants.retain(|job, _| !self.waiting.contains_key(*job));

        let mut changes = Vec::new();
        for (member, planned) in members.iter().zip(plan(&claimants, members)) {
            for job in &planned {
                self.owners.insert(job.clone(), member.url.clone());
            }
            let assigned = planned.difference(&member.jobs).cloned().collect();
            let revoked = member.jobs.difference(&planned).cloned().collect();
            changes.push(Change { assigned, revoked });
        }
        // The additional millisecond keeps the result positive, since 0 means that no job waits.
        let next_round_ms = self.waiting.values().map(|owner| owner.deadline.ms_since(now) + 1).min();
        (changes, next_round_ms.unwrap_or(0))
    }

    /// Lets all jobs of the last round wait for their owners, and then keeps only those that have a reason
    /// to. It leaves `owners` empty.
    fn update_waiting(&mut self, claimants: &Claimants<'_>, members: &[Claim], now: Mono, delay_ms: i64) {
        for (job, url) in std::mem::take(&mut self.owners) {
            self.waiting.insert(job, AbsentOwner { url, deadline: now.plus_ms(delay_ms) });
        }
        self.waiting.retain(|job, owner| {
            let exists_unclaimed = claimants.get(job).is_some_and(Vec::is_empty);
            let is_owner_absent = members.iter().all(|member| member.url != owner.url);
            exists_unclaimed && is_owner_absent && now < owner.deadline
        });
    }
}

/// A claim of a job that no longer exists is ignored.
fn find_claimants<'a>(jobs: &'a Jobs, members: &[Claim]) -> Claimants<'a> {
    let mut claimants: Claimants<'a> = jobs.iter().map(|job| (job, Vec::new())).collect();
    for (index, member) in members.iter().enumerate() {
        for job in &member.jobs {
            if let Some(indexes) = claimants.get_mut(job) {
                indexes.push(index);
            }
        }
    }
    claimants
}

/// The jobs that each of `members` has after this round.
fn plan(claimants: &Claimants<'_>, members: &[Claim]) -> Vec<Jobs> {
    let mut connectors: Vec<(&Job, &[usize])> = Vec::new();
    let mut tasks: Vec<(&Job, &[usize])> = Vec::new();
    for (job, indexes) in claimants {
        let same_kind = if job.task.is_some() { &mut tasks } else { &mut connectors };
        same_kind.push((*job, indexes.as_slice()));
    }
    let all_members: Vec<usize> = (0..members.len()).collect();
    let connector_takers: Vec<usize> =
        (0..members.len()).filter(|index| members[*index].takes_connectors).collect();

    let mut shares = divide(&connectors, &connector_takers);
    shares.extend(divide(&tasks, &all_members));
    let mut planned = vec![Jobs::new(); members.len()];
    for share in shares {
        planned[share.member].extend(share.jobs.into_iter().cloned());
    }
    planned
}

/// The jobs of one kind that a member has after this round.
struct Share<'a> {
    member: usize,
    /// Number of jobs that the member has when the group is balanced.
    size: usize,
    jobs: Vec<&'a Job>,
}

impl Share<'_> {
    /// The number of its jobs that belong to the same connector.
    fn siblings(&self, job: &Job) -> usize {
        self.jobs.iter().filter(|other| other.connector == job.connector).count()
    }

    /// Drops the jobs beyond `size`. It keeps the first job of each connector, then the second of each, and
    /// so on. So the tasks of a connector spread over the members. The jobs must be sorted.
    fn shrink(&mut self) {
        let groups = self.jobs.chunk_by(|a, b| a.connector == b.connector);
        let mut ranked: Vec<(usize, &Job)> =
            groups.flat_map(|group| group.iter().copied().enumerate()).collect();
        ranked.sort();
        self.jobs = ranked.into_iter().take(self.size).map(|(_, job)| job).collect();
    }
}

/// Divides jobs, each with the members that claim it, among `takers`.
fn divide<'a>(jobs: &[(&'a Job, &[usize])], takers: &[usize]) -> Vec<Share<'a>> {
    // A member keeps only the jobs that no other member claims.
    let mut shares: Vec<Share<'a>> = Vec::new();
    for &member in takers {
        let owned =
            jobs.iter().filter(|(_, claimants)| *claimants == [member]).map(|(job, _)| *job).collect();
        shares.push(Share { member, size: 0, jobs: owned });
    }
    // If the jobs do not divide evenly, the larger shares go to the members that have most, so that fewer
    // jobs move.
    shares.sort_by_cached_key(|share| Reverse(share.jobs.len()));
    for (rank, share) in shares.iter_mut().enumerate() {
        let gets_extra_job = rank < jobs.len() % takers.len();
        share.size = jobs.len() / takers.len() + usize::from(gets_extra_job);
        share.shrink();
    }
    // A job that was just dropped is still claimed, and may still run. It gets its next owner in the next
    // round.
    for (job, _) in jobs.iter().filter(|(_, claimants)| claimants.is_empty()) {
        let with_room = shares.iter_mut().filter(|share| share.jobs.len() < share.size);
        if let Some(share) = with_room.min_by_key(|share| (share.siblings(job), share.jobs.len())) {
            share.jobs.push(job);
        }
    }
    shares
}

#[cfg(test)]
mod tests;
