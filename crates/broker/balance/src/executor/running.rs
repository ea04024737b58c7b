//! Follows the moves that have started: cleans up after them, cancels them, and reports those without progress.

use super::{Executor, Turn};
use crate::spread::Spread;
use crate::{BrokerState, Cause, Move, Obstacle, Partition, Run, RunningMove};

/// Time after which a move to a broker that is down is cancelled. A restart usually takes less.
const TARGET_DOWN_MAX_MS: i64 = 60_000;
/// Time without progress after which a move is reported.
const STALL_MS: i64 = 300_000;

/// How far a running move has come.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    /// The fewest bytes that it has lacked, and since when.
    least: i64,
    since: klamm_base::Mono,
    copied: i64,
    has_restarted: bool,
}

impl Progress {
    /// A new replica of a tiered partition drops its copy if the leader's disk no longer has the next records. It is then
    /// measured again, but only once: a replica that does so again and again is too slow ever to catch up.
    fn next(self, lacking: i64, copied: i64, now: klamm_base::Mono) -> Progress {
        if lacking < self.least {
            Progress { least: lacking, since: now, copied, ..self }
        } else if copied < self.copied && !self.has_restarted {
            Progress { least: lacking, copied, has_restarted: true, ..self }
        } else {
            Progress { copied, ..self }
        }
    }
}

impl Executor {
    pub(super) fn follow_running(&mut self, turn: &mut Turn<'_>) {
        let cluster = turn.cluster;
        let before = std::mem::take(&mut self.progress);
        let is_cancelled = turn.step.state.run == Some(Run::Cancelled);
        let mut has_optional = false;
        for mut running in std::mem::take(&mut turn.step.state.moves) {
            let Some(partition) = cluster.partition(&running.partition) else {
                // The command may have written the throttles to a new topic of the same name.
                turn.lists.remove(cluster, &running);
                continue;
            };
            if !partition.is_moving() {
                turn.lists.remove(cluster, &running);
                if partition.replicas == running.to && partition.leader != running.to.first().copied() {
                    turn.step.elect.push(running.partition);
                } else if is_cancelled {
                    restore_order(running, partition, turn);
                }
                continue;
            }
            // If another tool has replaced the reassignment, only the throttles are left to remove when it ends.
            if running.is_running_in(partition) {
                let is_optional = !running.from.iter().any(|id| turn.goal.leaving.contains_key(id));
                has_optional |= is_optional;
                let is_harmful = self.has_lost_target(&running, turn) || weakens_spread(&running, turn);
                if (is_cancelled && is_optional) || is_harmful {
                    self.cancel(&running, partition, !is_optional, turn);
                }
                // Tools remove all throttles of a topic.
                let adding = Vec::from_iter(running.adding());
                let added = turn.lists.add(cluster, &running.partition, [&running.from, &adding]);
                for (own, added) in running.throttled.iter_mut().zip(added) {
                    own.extend(Vec::from_iter(added.into_iter().filter(|id| !own.contains(id))));
                }
                self.note_progress(&running, partition, before.get(&running.partition).copied(), turn);
            }
            turn.step.state.moves.push(running);
        }
        if is_cancelled && !has_optional {
            turn.step.state.run = None;
        }
    }

    /// A cancellation removes the new replicas, also those that are in sync. If former replicas are not in sync, the new ones
    /// make up for them, and the move goes on.
    fn cancel(&self, running: &RunningMove, partition: &Partition, is_required: bool, turn: &mut Turn<'_>) {
        let id = running.partition.clone();
        let kept = running.from.iter().filter(|id| partition.isr.contains(id)).count();
        let needed = partition.isr.len().min(running.from.len()).max(1);
        if kept >= needed {
            turn.step.cancel.push(id);
        } else if let Some(broker) =
            running.adding().find(|id| self.triggers.down_ms(*id, turn.now).is_some())
        {
            let cause = Cause::TargetLost { broker };
            turn.step.status.obstacles.push(Obstacle { partition: Some(id), cause, is_required });
        }
    }

    fn has_lost_target(&self, running: &RunningMove, turn: &Turn<'_>) -> bool {
        running.adding().any(|id| {
            turn.goal.leaving.contains_key(&id)
                || self.triggers.down_ms(id, turn.now) >= Some(TARGET_DOWN_MAX_MS)
        })
    }

    fn note_progress(
        &mut self,
        running: &RunningMove,
        partition: &Partition,
        before: Option<Progress>,
        turn: &mut Turn<'_>,
    ) {
        let lacking = partition.bytes.unwrap_or(0) * partition.adding.len() as i64 - partition.copied_bytes;
        let copied = partition.copied_bytes;
        let first = Progress { least: lacking, since: turn.now, copied, has_restarted: false };
        let progress = before.map_or(first, |before| before.next(lacking, copied, turn.now));
        self.progress.insert(running.partition.clone(), progress);
        if turn.now.ms_since(progress.since) < STALL_MS {
            return;
        }
        let down = running.adding().find(|id| self.triggers.down_ms(*id, turn.now).is_some());
        let cause = match (partition.leader, down) {
            (None, _) => Some(Box::new(Cause::NoLeader)),
            (_, Some(broker)) => Some(Box::new(Cause::Down { broker })),
            // Kafka's brokers report no sizes to the controller, so their progress is unknown.
            _ if partition.bytes.is_none() || running.adding().any(|id| !has_sizes(id, turn)) => return,
            _ => None,
        };
        let partition = Some(running.partition.clone());
        turn.step.status.obstacles.push(Obstacle { partition, ..Obstacle::general(Cause::Stalled(cause)) });
    }
}

/// No move starts like that without the user's consent. But a broker may return with another rack, and recommissioning
/// takes the consent back.
fn weakens_spread(running: &RunningMove, turn: &Turn<'_>) -> bool {
    // A broker that has been unregistered meanwhile has no known rack, so the spreads cannot be compared.
    let is_registered =
        |id: &i32| turn.cluster.broker(*id).is_some_and(|it| it.state != BrokerState::Unregistered);
    let before = Spread::of(turn.cluster, running.from.iter().copied());
    let after = Spread::of(turn.cluster, running.to.iter().copied());
    running.to.iter().all(is_registered)
        && after.is_weaker_than(&before)
        && !turn.goal.allows_weaker_spread(&running.from)
}

/// A cancellation leaves the former replicas in another order, and so with another preferred leader.
fn restore_order(
    RunningMove { partition: id, from: to, .. }: RunningMove,
    partition: &Partition,
    turn: &mut Turn<'_>,
) {
    let from = partition.replicas.clone();
    let is_allowed = |id: &i32| {
        from.contains(id)
            && !turn.goal.leaving.contains_key(id)
            && turn.cluster.broker(*id).is_some_and(|it| !it.is_cordoned)
    };
    if from != to && from.len() == to.len() && to.iter().all(is_allowed) {
        turn.step.start.push(Move { partition: id, from, to, bytes: 0, is_required: false });
    }
}

fn has_sizes(broker: i32, turn: &Turn<'_>) -> bool {
    turn.cluster.broker(broker).is_some_and(|broker| !broker.disks.is_empty())
}
