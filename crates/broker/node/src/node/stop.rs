//! The clean stop: controlled shutdown, logs closed, checkpoints, and the clean-shutdown markers last.

use std::sync::atomic::Ordering;

use klamm_base::{Mono, Now};
use klamm_metadata::durability::has_unconfirmed_isr;
use klamm_metadata::image::BrokerRegistration;
use klamm_node_data::partitions::directory::checkpoints;
use klamm_node_host::fault::NodeFault;
use klamm_node_host::waiting::gather::Wakes;
use klamm_raft::Event;

use super::Node;

/// Maximum number of deleted logs whose files a stop removes. Each may take the disk milliseconds; the next start removes
/// the others.
const REMOVALS_MAX: usize = 16;
/// Number of files of a deleted log after which a stop begins no further segment.
const REMOVED_FILES_MAX: usize = 16;

/// A further thread closes logs for each of this number.
const LOGS_PER_THREAD: usize = 500;

impl Node {
    /// Begins the controlled shutdown: other brokers become leaders of the partitions while this node still serves
    /// clients. The host keeps calling [`Node::advance`] until the phase is [`Phase::Stopped`](crate::Phase::Stopped),
    /// and then calls [`Node::stop`].
    pub fn begin_controlled_shutdown(&self, now: Now) {
        self.lifecycle.lock().begin_controlled_shutdown(now.mono);
        self.broker.queues.shares.begin_stop();
        self.heartbeat_at_once();
    }

    /// Whether other brokers of the cluster are running.
    pub fn has_other_brokers(&self) -> bool {
        self.any_other_broker(|_| true)
    }

    /// Whether another broker waits for the active controller: it is in controlled shutdown, or must confirm an ISR.
    pub fn has_brokers_that_need_a_controller(&self) -> bool {
        let common = &self.broker.common;
        self.any_other_broker(|broker| broker.in_controlled_shutdown)
            || has_unconfirmed_isr(&common.settings(), &common.image.get())
    }

    /// A broker that this controller has allowed to stop counts until that is committed, because it has no response before.
    fn any_other_broker(&self, is_such: impl Fn(&BrokerRegistration) -> bool) -> bool {
        let committed = self.broker.common.image.get();
        let has_stopped = |id| committed.cluster.broker(id).is_some_and(|broker| broker.fenced);
        self.broker.metadata.loader.with_images(|images| {
            let others =
                images.latest().cluster.brokers().filter(|broker| broker.id != self.broker.common.node_id);
            others.filter(|broker| !has_stopped(broker.id)).any(|broker| broker.fenced || is_such(broker))
        })
    }

    /// Ends compaction, which may take minutes. The host calls it before it waits for the threads that do disk work.
    pub fn prepare_stop(&self) {
        self.broker.common.is_stopping.store(true, Ordering::SeqCst);
        self.broker.replicas.partitions.all().iter().for_each(|partition| partition.end_cleaning());
    }

    /// Closes the logs and writes checkpoints and clean-shutdown markers; dropping the node unlocks the directories.
    /// The caller has called [`Node::begin_controlled_shutdown`] and closed the listeners, and no other call is
    /// running. Blocks on the disk.
    ///
    /// # Errors
    /// [`NodeFault`]; then no directory gets a marker. Without one, a directory has failed alone and gets no marker.
    pub fn stop(&self, now: Now) -> Result<(), NodeFault> {
        self.lifecycle.lock().end_controlled_shutdown();
        self.settle(now);
        if let Some(fault) = self.fault() {
            return Err(fault);
        }
        let mut wakes = Wakes::default();
        self.remove_deleted(&mut wakes);
        let partitions = self.broker.replicas.partitions.all();
        let threads = self
            .broker
            .common
            .static_settings
            .threads
            .processors
            .min(partitions.len().div_ceil(LOGS_PER_THREAD));
        let on_threads = |work: &(dyn Fn() + Sync)| self.workers.run(threads.max(1), work);
        let mut closed = Vec::new();
        if self.has_open_logs.load(Ordering::Acquire) {
            for directory in
                self.broker.replicas.directories.iter().filter(|directory| !directory.is_offline())
            {
                match checkpoints::close_logs(directory, &partitions, &on_threads) {
                    Ok(()) => closed.push(directory),
                    Err(fault) => self.directory_failed(directory, fault, &mut wakes),
                }
            }
        }
        self.broker
            .metadata
            .raft
            .step(Event::Shutdown, now)
            .map_err(|fault| NodeFault::Metadata(fault.into()))?;
        self.follow_metadata_log(now)?;
        let raft = &self.broker.metadata.raft;
        let common = &self.broker.common;
        let snapshot = raft.snapshot_at_stop(common.image.get().into_inner(), now, &common.host.events);
        snapshot.and_then(|()| raft.close()).map_err(NodeFault::MetadataLog)?;
        if let Err(fault) =
            self.broker.replicas.log_states.write(&raft.directory().log_dir, &common.image.get())
        {
            self.directory_failed(&raft.directory(), fault, &mut wakes);
        }
        let broker_epoch = self.broker.common.epoch();
        // A directory with only the metadata log gets no marker: Kafka neither reads nor removes one there.
        for directory in closed {
            let left = checkpoints::leave_clean(directory, &partitions, broker_epoch, &on_threads);
            if let Err(fault) = left {
                self.directory_failed(directory, fault, &mut wakes);
            }
        }
        self.restore_markers(&mut wakes);
        wakes.wake_all();
        self.fault().map_or(Ok(()), Err)
    }

    /// Writes the clean-shutdown markers again that the start has removed, if the broker stops before it opens the logs.
    /// Otherwise the next start would have to recover all of them.
    pub(super) fn restore_markers(&self, wakes: &mut Wakes) {
        let Some(starting) = self.starting.lock().take() else { return };
        let Some(epoch) = self.registered_epoch() else { return };
        for (directory, is_clean) in self.broker.replicas.directories.iter().zip(starting.markers.clean) {
            if is_clean
                && !directory.is_offline()
                && let Err(fault) = directory.log_dir.write_clean_shutdown(epoch)
            {
                self.directory_failed(directory, fault, wakes);
            }
        }
    }

    /// Removes some files of deleted logs without the usual delay, because no request reads them any more.
    fn remove_deleted(&self, wakes: &mut Wakes) {
        // Kafka loads these before it removes them, and logs an error for the index that their last segment lacks.
        self.publisher.deletion_queue.put_folders_first();
        let removals =
            std::iter::from_fn(|| self.publisher.deletion_queue.turn(Mono::NEVER, REMOVED_FILES_MAX));
        for removed in removals.take(REMOVALS_MAX) {
            if let Err((directory, fault)) = removed {
                self.directory_failed(&directory, fault, wakes);
            }
        }
    }
}
