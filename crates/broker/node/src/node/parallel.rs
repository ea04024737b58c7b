//! The kinds of work that grow with the load and belong to no request. Any number of threads may do their turns.

use std::sync::atomic::Ordering;

use klamm_base::Now;
use klamm_log::Writes;
use klamm_node_data::partitions::Directory;
use klamm_node_queues::leader::upkeep;

use super::Node;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Parallel {
    /// [`Node::write_turn`] for a log directory.
    Writes(usize, Writes),
    /// [`Node::sync_turn`] for a log directory.
    Syncs(usize),
    /// Finishing the rolled segments of a log directory.
    Flushes(usize),
    /// Transaction markers, the upkeep of share partitions, and reads of remote segments.
    Tasks,
}

impl Parallel {
    /// The number of turns that could begin now. It takes a few atomic reads.
    #[inline]
    pub fn ready(self, node: &Node) -> usize {
        let broker = &node.broker;
        match self {
            Parallel::Writes(dir, writes) => node.directories[dir].writer.ready_turns(writes),
            Parallel::Syncs(dir) => {
                let directory = &node.directories[dir];
                let turns = directory
                    .writer
                    .ready_syncs()
                    .saturating_sub(directory.ending_syncs.load(Ordering::SeqCst));
                turns.max(directory.waits_for_measurement().into())
            }
            Parallel::Flushes(dir) => node.directories[dir].writer.ready_flushes(),
            Parallel::Tasks => {
                broker.common.host.tasks.ready()
                    + broker.coordinators.transactions.shards_with_tasks()
                    + broker.queues.shares.ready()
            }
        }
    }

    /// The maximum number of threads that are worth starting.
    pub fn threads_max(self, node: &Node) -> usize {
        match self {
            Parallel::Syncs(dir) => node.directories[dir].writer.syncs_max(),
            _ => node.broker.common.static_settings.threads.workers,
        }
    }

    /// Does some of the work; false when there was none.
    pub fn turn(self, node: &Node, now: Now) -> bool {
        match self {
            Parallel::Writes(dir, writes) => {
                node.write_work(dir, writes) && node.write_turn(dir, writes, now)
            }
            Parallel::Syncs(dir) => node.sync_work(dir) && node.sync_turn(dir, now),
            Parallel::Flushes(dir) => flush_turn(node, &node.directories[dir], now),
            Parallel::Tasks => {
                markers_turn(node, now) | shares_turn(node, now) | node.broker.common.host.tasks.turn()
            }
        }
    }
}

fn flush_turn(node: &Node, directory: &Directory, now: Now) -> bool {
    let Some(done) = directory.writer.flush_turn() else { return false };
    node.all_progressed(vec![done], now);
    true
}

/// Writes the markers of one coordinator. A task for each transaction waits for their commit.
fn markers_turn(node: &Node, now: Now) -> bool {
    let transactions = &node.broker.coordinators.transactions;
    let host = &node.broker.common.host;
    if transactions.shards_with_tasks() == 0 {
        return false;
    }
    for transaction in transactions.write_markers(&node.broker.coordinators.marker_writer(now), &host.events)
    {
        let common = node.broker.common.clone();
        host.tasks.spawn(Box::pin(async move {
            transaction.complete(&common.settings, &common.image, &common.host.events, || common.now()).await;
        }));
    }
    true
}

fn shares_turn(node: &Node, now: Now) -> bool {
    let is_due = node.broker.queues.shares.ready() > 0;
    if is_due {
        upkeep::turn(&node.broker.queues, now);
    }
    is_due
}
