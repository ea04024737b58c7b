//! Follows the moves that have started: cleans up after them, cancels them, and reports those without progress.

use super::{Executor, Turn};
use crate::{Cause, Move, Obstacle, Partition, Run, RunningMove};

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
        let (cluster, before) = (turn.cluster, std::mem::take(&mut self.progress));
        let is_cancelled = turn.step.state.run == Some(Run::Cancelled);
        let mut has_optional = false;
        for mut running in std::mem::take(&mut turn.step.state.moves) {
            // The throttles of a deleted topic are gone with it.
            let Some(partition) = cluster.partition(&running.partition) else { continue };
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
            if partition.target().eq(running.to.iter().copied()) {
                let is_optional = !running.from.iter().any(|id| turn.goal.leaving.contains_key(id));
                has_optional |= is_optional;
                if (is_cancelled && is_optional) || self.has_lost_target(&running, turn) {
                    // A cancellation removes the new replicas, also those that are in sync.
                    let min_isr = cluster.topic(&running.partition.topic).map_or(1, |topic| topic.min_isr);
                    let kept = running.from.iter().filter(|id| partition.isr.contains(id)).count();
                    let is_safe = kept >= min_isr.min(partition.isr.len()).max(1);
                    let down = running.adding().find(|id| self.triggers.down_ms(*id, turn.now).is_some());
                    let id = running.partition.clone();
                    if is_safe {
                        turn.step.cancel.push(id);
                    } else if let Some(broker) = down {
                        let (partition, cause) = (Some(id), Cause::TargetLost { broker });
                        turn.step.status.obstacles.push(Obstacle {
                            partition,
                            cause,
                            is_required: !is_optional,
                        });
                    }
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
