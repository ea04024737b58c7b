//! The next step of a member towards its target assignment (Kafka: `CurrentAssignmentBuilder`).
//!
//! ```text
//! Stable, the target has a newer epoch ─┬─► Unrevoked: partitions must be revoked; the epoch stays
//!                                       ├─► Unreleased: new epoch, other members still have some of the partitions
//!                                       └─► Stable: new epoch, everything is there
//! Unrevoked ── the member no longer reports the partitions ─► as from Stable
//! Unreleased ── each heartbeat ─► as from Stable
//! ```

use std::collections::BTreeMap;

use klamm_base::{ErrorCode, Uuid};
use klamm_wire::consumer_group_heartbeat::request::TopicPartitions;

use super::assignor::Partitions;
use super::member::{Current, MemberState, Owned};

/// What the step depends on.
pub struct Reconciliation<'a> {
    pub target_epoch: i32,
    pub target: &'a Partitions,
    /// Whether the member subscribes to a topic.
    pub reads: &'a dyn Fn(Uuid) -> bool,
    /// The member has changed its subscription with this heartbeat.
    pub has_new_subscription: bool,
    /// Partitions that the member reports; `None` if it reports none because nothing has changed.
    pub reported: Option<&'a [TopicPartitions]>,
    /// Whether no member holds a partition.
    pub is_free: &'a dyn Fn(Uuid, i32) -> bool,
}

impl Reconciliation<'_> {
    /// # Errors
    /// FENCED_MEMBER_EPOCH for a member in an unknown state that still has partitions.
    pub fn step(&self, member: &Current) -> Result<Current, ErrorCode> {
        let next = self.next(member)?;
        // A damaged log may have a target assignment that is older than the member.
        assert!(
            next.epoch >= member.epoch.min(self.target_epoch),
            "invariant 42: the member epoch went from {} back to {}",
            member.epoch,
            next.epoch
        );
        if cfg!(debug_assertions) {
            for (topic, partition) in next.held() {
                assert!(
                    member.assigned_at(topic, partition).is_some() || (self.is_free)(topic, partition),
                    "invariant 40: a member gets {topic}-{partition} in epoch {} while another one holds it",
                    next.epoch
                );
            }
        }
        Ok(next)
    }

    fn next(&self, member: &Current) -> Result<Current, ErrorCode> {
        match member.state {
            MemberState::Stable if member.epoch != self.target_epoch => {
                Ok(self.towards_target(member, member.epoch))
            }
            MemberState::Unrevoked if !self.still_has(&member.revoking) => {
                Ok(self.towards_target(member, member.epoch))
            }
            MemberState::Stable | MemberState::Unrevoked if self.has_new_subscription => {
                Ok(self.without_unsubscribed(member))
            }
            MemberState::Stable | MemberState::Unrevoked => Ok(member.clone()),
            MemberState::Unreleased => Ok(self.towards_target(member, member.epoch)),
            MemberState::Unknown if self.reported.is_none_or(|reported| !reported.is_empty()) => {
                Err(ErrorCode::FencedMemberEpoch)
            }
            MemberState::Unknown => Ok(self.towards_target(member, self.target_epoch)),
        }
    }

    /// Whether the member still has some of these partitions. Without a report it has all.
    fn still_has(&self, revoking: &Owned) -> bool {
        let Some(reported) = self.reported else { return true };
        let has = |topic: &TopicPartitions| {
            let revoking = revoking.get(&topic.topic_id);
            revoking.is_some_and(|revoking| topic.partitions.iter().any(|p| revoking.contains_key(p)))
        };
        reported.iter().any(has)
    }

    /// Revokes topics that the member no longer subscribes to, before there is a new target assignment.
    fn without_unsubscribed(&self, member: &Current) -> Current {
        let (kept, gone): (Owned, Owned) =
            member.assigned.clone().into_iter().partition(|(topic, _)| (self.reads)(*topic));
        if gone.is_empty() {
            return member.clone();
        }
        let mut revoking = member.revoking.clone();
        gone.into_iter()
            .for_each(|(topic, partitions)| revoking.entry(topic).or_default().extend(partitions));
        let previous_epoch = member.epoch;
        match self.still_has(&revoking) {
            true => Current {
                state: MemberState::Unrevoked,
                previous_epoch,
                assigned: kept,
                revoking,
                ..member.clone()
            },
            false => Current { previous_epoch, assigned: kept, ..member.clone() },
        }
    }

    fn towards_target(&self, member: &Current, epoch: i32) -> Current {
        let target = |topic: &Uuid| self.target.get(topic).filter(|_| (self.reads)(*topic));
        let mut assigned = Owned::new();
        let mut revoking = Owned::new();
        for (topic, partitions) in &member.assigned {
            let target = target(topic);
            let (kept, gone): (BTreeMap<i32, i32>, BTreeMap<i32, i32>) =
                partitions.iter().partition(|(partition, _)| target.is_some_and(|t| t.contains(partition)));
            let parts = [(&mut assigned, kept), (&mut revoking, gone)];
            parts.into_iter().filter(|(_, partitions)| !partitions.is_empty()).for_each(
                |(owned, partitions)| {
                    owned.insert(*topic, partitions);
                },
            );
        }
        let previous_epoch = member.epoch;
        if !revoking.is_empty() && self.still_has(&revoking) {
            return Current { epoch, previous_epoch, state: MemberState::Unrevoked, assigned, revoking };
        }
        let mut state = MemberState::Stable;
        for topic in self.target.keys() {
            let had = |partition: &i32| {
                let find = |owned: &Owned| owned.get(topic).is_some_and(|had| had.contains_key(partition));
                (find(&member.assigned), find(&member.revoking))
            };
            for partition in target(topic).into_iter().flatten() {
                match had(partition) {
                    (true, _) => {}
                    (false, is_own) if is_own || (self.is_free)(*topic, *partition) => {
                        assigned.entry(*topic).or_default().insert(*partition, self.target_epoch);
                    }
                    (false, _) => state = MemberState::Unreleased,
                }
            }
        }
        Current { epoch: self.target_epoch, previous_epoch, state, assigned, revoking: Owned::new() }
    }
}
