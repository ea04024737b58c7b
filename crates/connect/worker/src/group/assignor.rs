//! The leader's division of connectors and tasks. Each of the two kinds is balanced separately, and as few jobs as possible move.
//!
//! | Job | In this round | In the next |
//! |---|---|---|
//! | has one owner, which has no more than its share | stays | |
//! | has one owner with more than its share, or several owners | revoked | assigned |
//! | no longer exists | revoked | |
//! | its owner has left the group | waits until the delay is over or a member has that owner's URL | |
//! | has no owner | assigned to a member with less than its share | |

use std::cmp::Reverse;

use klamm_base::{Mono, SortedMap, sorting};

use crate::job::{Job, Jobs};

/// A member, and the jobs that it says it has.
#[derive(Clone, Debug)]
pub struct Claim {
    pub url: String,
    pub jobs: Jobs,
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
    pub owners: SortedMap<Job, String>,
    /// The jobs of members that have left: their URL, and until when the job waits for it.
    waiting: SortedMap<Job, (String, Mono)>,
}

impl Assignor {
    /// Returns the change for each of `members`, and the milliseconds after which waiting jobs need another round, or 0.
    pub fn assign(&mut self, jobs: &Jobs, members: &[Claim], now: Mono, delay_ms: i64) -> (Vec<Change>, i64) {
        let mut claimants: SortedMap<&Job, Vec<usize>> = jobs.iter().map(|job| (job, Vec::new())).collect();
        for (index, member) in members.iter().enumerate() {
            member
                .jobs
                .iter()
                .for_each(|job| claimants.get_mut(job).into_iter().for_each(|all| all.push(index)));
        }
        let left = std::mem::take(&mut self.owners).into_iter();
        self.waiting.extend(left.map(|(job, url)| (job, (url, now.plus_ms(delay_ms)))));
        self.waiting.retain(|job, (url, until)| {
            now < *until
                && claimants.get(job).is_some_and(Vec::is_empty)
                && members.iter().all(|member| member.url != *url)
        });
        claimants.retain(|job, _| !self.waiting.contains_key(*job));

        let mut planned = vec![Jobs::new(); members.len()];
        for are_tasks in [false, true] {
            let takers: Vec<usize> =
                (0..members.len()).filter(|index| are_tasks || members[*index].takes_connectors).collect();
            let of_kind = claimants.iter().filter(|(job, _)| job.task.is_some() == are_tasks);
            let of_kind: Vec<(&Job, &[usize])> = of_kind.map(|(job, all)| (*job, all.as_slice())).collect();
            for share in divide(&of_kind, &takers) {
                planned[share.member].extend(share.jobs.into_iter().cloned());
            }
        }
        let mut changes = Vec::new();
        for (member, planned) in members.iter().zip(&planned) {
            self.owners.extend(planned.iter().map(|job| (job.clone(), member.url.clone())));
            let assigned = planned.difference(&member.jobs).cloned().collect();
            changes.push(Change { assigned, revoked: member.jobs.difference(planned).cloned().collect() });
        }
        let next = self.waiting.values().map(|(_, until)| until.ms_since(now) + 1).min();
        (changes, next.unwrap_or(0))
    }
}

/// The jobs of one kind that a member has after this round.
struct Share<'a> {
    member: usize,
    size: usize,
    jobs: Vec<&'a Job>,
}

impl Share<'_> {
    /// The number of its jobs that belong to the same connector.
    fn siblings(&self, job: &Job) -> usize {
        self.jobs.iter().filter(|other| other.connector == job.connector).count()
    }

    /// Keeps as many different connectors as possible. The jobs are sorted.
    fn shrink(&mut self) {
        let groups = self.jobs.chunk_by(|a, b| a.connector == b.connector);
        let mut ranked: Vec<(usize, &Job)> =
            groups.flat_map(|group| group.iter().copied().enumerate()).collect();
        sorting::sort(&mut ranked);
        self.jobs = ranked.into_iter().take(self.size).map(|(_, job)| job).collect();
    }
}

/// Divides jobs, each with the members that claim it, among `takers`.
fn divide<'a>(jobs: &[(&'a Job, &[usize])], takers: &[usize]) -> Vec<Share<'a>> {
    let owned_by =
        |member: usize| jobs.iter().filter(|(_, all)| *all == [member]).map(|(job, _)| *job).collect();
    let mut shares: Vec<Share<'a>> =
        takers.iter().map(|&member| Share { member, size: 0, jobs: owned_by(member) }).collect();
    // The larger shares go to the members that have most.
    sorting::sort_by_key(&mut shares, |share| Reverse(share.jobs.len()));
    for (rank, share) in shares.iter_mut().enumerate() {
        share.size = jobs.len() / takers.len() + usize::from(rank < jobs.len() % takers.len());
        share.shrink();
    }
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
