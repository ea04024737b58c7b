//! Effects of a writer's turn: log ends advance, metadata is committed, the image is published, a directory fails.
//!
//! ```text
//! directory online ── a write, sync or other call fails ──► offline until the next start
//!   its partitions answer KAFKA_STORAGE_ERROR, the controller is notified at once, other directories stay online
//!   the metadata log was in it, or no other is online ──► the node has a fault and must end
//! directory online ── no descriptor or no space is left ──► online; the logs that have failed are opened again
//! ```

use std::sync::Arc;
use std::sync::atomic::Ordering;

use klamm_base::Now;
use klamm_log::{Done, LogFault, Progress};
use klamm_node_data::partitions::{Directory, LogOwner};
use klamm_node_host::events::{DiskEvent, StorageEvent};
use klamm_node_host::fault::NodeFault;
use klamm_node_host::waiting::gather::Wakes;
use klamm_node_quorum::MetadataManager;

use super::{Node, inspection};
use crate::lifecycle::replicas::{DirectoryFault, PendingActions};

impl Node {
    #[inline]
    pub(super) fn all_progressed(&self, mut done: Vec<Done<LogOwner>>, now: Now) {
        // Partitions first, because publishing an image with thousands of new topics would delay producers.
        let metadata: Vec<_> = done.extract_if(.., |done| matches!(done.owner, LogOwner::Metadata)).collect();
        for done in [&done, &metadata].into_iter().filter(|done| !done.is_empty()) {
            let mut wakes = Wakes::default();
            for Done { owner, progress } in done {
                self.progressed(owner, progress, now, &mut wakes);
            }
            wakes.wake_all();
            let written = done.iter().filter_map(|done| match &done.owner {
                LogOwner::Partition(partition) => Some(partition.id),
                LogOwner::Metadata => None,
            });
            for id in self.broker.replicas.fetchers.pairs_of(written) {
                self.broker.replicas.fetch_turn_of(id, now);
            }
        }
    }

    #[inline]
    fn progressed(&self, owner: &LogOwner, progress: &Progress, now: Now, wakes: &mut Wakes) {
        match owner {
            LogOwner::Partition(partition) => {
                partition.on_progress(progress, wakes);
                if let Some(fault) = &progress.fault {
                    self.directory_failed(&partition.directory, fault.clone(), wakes);
                }
                self.broker.replicas.high_watermark_moved(partition, now, wakes);
            }
            LogOwner::Metadata => {
                let progressed = self.broker.metadata.raft.on_progress(progress, now, wakes);
                if let Err(fault) = progressed.and_then(|()| self.follow_metadata_log(now)) {
                    self.fault.get_or_init(|| fault);
                }
            }
        }
    }

    /// Applies the changes of the metadata log: to the images, then to the controller, then to this broker.
    pub(super) fn follow_metadata_log(&self, now: Now) -> Result<(), NodeFault> {
        let MetadataManager { raft, loader, controller, .. } = &*self.broker.metadata;
        let mut wakes = Wakes::default();
        let followed = loader.catch_up(raft).and_then(|()| controller.follow_quorum(now, &mut wakes));
        wakes.wake_all();
        followed.map_err(|fault| NodeFault::Metadata(fault.into()))?;
        if loader.has_unpublished() {
            self.publish_steps(now);
        }
        Ok(())
    }

    /// Publishes the committed steps of the image.
    fn publish_steps(&self, now: Now) {
        let MetadataManager { raft, loader, controller, .. } = &*self.broker.metadata;
        let mut pending_actions = PendingActions::default();
        let mut wakes = Wakes::default();
        while loader.publish_next(|step| {
            pending_actions.add(self.publisher.publish(&self.broker, step, now, &mut wakes));
            raft.image_published(&step.image, now.mono);
        }) {
            controller.image_published(&mut wakes);
        }
        self.deal_with(pending_actions, now, &mut wakes);
        wakes.wake_all();
        self.follow_controller_registration();
        self.phase_changed();
        self.report_image();
    }

    /// Handles the consequences of an applied image: partitions to copy, failed directories, misplaced replicas, parts to
    /// repeat.
    pub(super) fn deal_with(&self, pending_actions: PendingActions, now: Now, wakes: &mut Wakes) {
        self.broker.replicas.fetch_turn(now);
        let PendingActions { faults, misplaced, not_created, must_repeat, must_tell } = pending_actions;
        for DirectoryFault { directory, fault } in faults {
            self.directory_failed(&directory, fault, wakes);
        }
        if !not_created.is_empty() {
            self.broker.common.log(StorageEvent::NotCreated { replicas: not_created });
        }
        if must_repeat {
            self.must_repeat.store(true, Ordering::Release);
        }
        if must_tell {
            self.heartbeat_at_once();
        }
        self.assignments.report(&misplaced);
    }

    /// Applies again the parts of the image that have failed; false when nothing is due.
    pub(super) fn repeat_turn(&self, now: Now) -> bool {
        let restores_stray = self.broker.replicas.strays.take_work();
        if !self.repeat_is_due.swap(false, Ordering::AcqRel) && !restores_stray {
            return false;
        }
        // Log starts that could not be written: DeleteRecords requests claim them only once.
        self.broker.replicas.directories.iter().for_each(|directory| directory.claim_start());
        let mut wakes = Wakes::default();
        let publish = || self.publisher.publish_all(&self.broker, now, &mut wakes);
        let pending_actions = self.broker.metadata.loader.between_steps(publish);
        self.deal_with(pending_actions, now, &mut wakes);
        wakes.wake_all();
        true
    }

    /// Takes a directory with all its partitions out of use. Without the metadata log, or without any directory, the
    /// node cannot continue.
    pub(super) fn directory_failed(&self, directory: &Arc<Directory>, fault: LogFault, wakes: &mut Wakes) {
        if fault.is_temporary() {
            if fault.is_out_of_space() {
                directory.space.ran_out();
            }
            inspection::report_postponed(&self.broker.common, directory.path(), &fault);
            // Tried again with the next heartbeat.
            self.must_repeat.store(true, Ordering::Release);
        } else if fault.is_name_taken() {
            self.broker.common.log(DiskEvent::NameTaken { fault });
            self.must_repeat.store(true, Ordering::Release);
        } else if directory.fail(fault.clone()) {
            self.take_offline(directory, fault, wakes);
        }
        // Failed logs have to leave the fetch sessions: each further fetch would tell the leaders that they are in sync.
        self.broker.replicas.fetchers.all_changed();
    }

    fn take_offline(&self, directory: &Arc<Directory>, fault: LogFault, wakes: &mut Wakes) {
        inspection::report_offline(&self.broker.common, directory.path(), &fault);
        for partition in self.broker.replicas.partitions.all() {
            if Arc::ptr_eq(&partition.directory, directory) {
                partition.fail(wakes);
            }
        }
        self.broker.update_coordinators(wakes);
        if Arc::ptr_eq(directory, &self.broker.metadata.raft.directory()) {
            self.fault.get_or_init(|| NodeFault::MetadataLog(fault));
        } else if self.broker.replicas.directories.iter().all(|directory| directory.is_offline()) {
            self.fault.get_or_init(|| NodeFault::AllDirectories(fault));
        }
        self.heartbeat_at_once();
    }

    /// Makes the next heartbeat due now.
    pub(super) fn heartbeat_at_once(&self) {
        self.must_heartbeat.store(true, Ordering::SeqCst);
        self.next_chore.store(0, Ordering::SeqCst);
    }
}
