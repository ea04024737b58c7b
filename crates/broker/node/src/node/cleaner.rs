//! Compaction and scrubbing. One thread of the host chooses logs, and others compact them.

use klamm_base::Now;
use klamm_node_data::partitions::maintenance::cleaning::{self, Round};
use klamm_node_data::partitions::maintenance::compaction_queue::Compaction;
use klamm_node_host::health::Function;
use klamm_node_host::waiting::gather::Wakes;

use super::Node;
use crate::lifecycle::housekeeping::{Job, Worker};
use crate::lifecycle::jobs;

/// The calls that the host makes for the cleaner of a node.
#[derive(Clone, Copy)]
pub struct Cleaner<'a>(pub &'a Node);

impl Cleaner<'_> {
    /// Whether [`Cleaner::turn`] is due. It becomes due in [`Node::advance`] and [`Cleaner::compact`].
    pub fn has_work(self) -> bool {
        self.0.housekeeping.has_job(Worker::Cleaner)
    }

    /// Applies retention to compacted logs and chooses some for compaction, or scrubs some batches; false when neither was
    /// due. Blocks on the disk. One thread at a time may call it.
    pub fn turn(self, now: Now) -> bool {
        self.0.job_turn(Worker::Cleaner, now)
    }

    /// The next chosen log, if the settings allow one more round. The host must pass it to [`Cleaner::compact`] once.
    /// Ask after each turn and after each round.
    pub fn next_compaction(self) -> Option<Compaction> {
        let settings = self.0.settings();
        self.0.broker.replicas.compactions.lock().begin(&settings)
    }

    /// Compacts a log. It may take minutes; [`Node::prepare_stop`] ends it early.
    pub fn compact(self, compaction: &Compaction, now: Now) {
        let node = self.0;
        let directory = &compaction.partition.directory;
        let round = Round { map_size: compaction.map_size, ..jobs::cleaning_round(&node.broker, now) };
        let deletion_queue = &node.publisher.deletion_queue;
        let discard = |delay_ms, old| deletion_queue.segments_after(delay_ms, directory.clone(), old);
        let mut wakes = Wakes::default();
        let compacted = match directory.is_offline() || directory.is_stalled() {
            true => Ok(false),
            false => cleaning::compact(&compaction.partition, round, &discard, &mut wakes),
        };
        let queue = &node.broker.replicas.compactions;
        if !matches!(compacted, Ok(true)) {
            let end = node.broker.common.host.clock.mono();
            let pause_ms = node.settings().log.cleaner_backoff_ms;
            queue.lock().pause(&compaction.partition, end, pause_ms);
        }
        queue.lock().release(compaction);
        match compacted {
            Ok(true) => {
                node.broker.common.host.health.succeeded(Function::Compaction);
                node.housekeeping.change(|jobs| jobs.again(Job::Clean, now.mono));
            }
            Ok(false) => {}
            Err(fault) => node.directory_failed(directory, fault, &mut wakes),
        }
        wakes.wake_all();
        node.note_next_chore();
    }

    /// A turn and all rounds that it has chosen, for hosts with one thread; false when no turn was due.
    pub fn turn_and_compact(self, now: Now) -> bool {
        let was_due = self.turn(now);
        while let Some(compaction) = self.next_compaction() {
            self.compact(&compaction, now);
        }
        was_due
    }
}
