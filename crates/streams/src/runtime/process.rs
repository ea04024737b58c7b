//! What all threads of an instance share.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Instant;

use klamm_base::Uuid;
use klamm_streams_state::State;
use klamm_streams_task::plan::{StoreId, StoreLog, TopicId, TopicKind};
use klamm_streams_task::task::{Operators, TaskId};
use klamm_streams_task::{Application, Fault, Storage};
use tokio::sync::watch;

use super::board::{Board, ThreadReport};
use super::extent::Shape;
use super::idle::Advance;
use super::leases::{Leases, Storages};
use super::survey::FirstOffsets;
use crate::cluster::Prepared;
use crate::error::{Error, ErrorKind, Result};
use crate::group::{Seat, TaskOffsets};
use crate::query::{Partition, Partitions};
use crate::settings::Settings;

/// Kafka's default of `delete.retention.ms`, for topics whose settings are not known.
const DELETE_RETENTION_MS: i64 = 86_400_000;

pub struct Process {
    pub settings: Settings,
    pub prepared: Arc<Prepared>,
    /// With `group.protocol=none`.
    pub seat: Option<Seat>,
    pub application: Arc<Application>,
    pub operators: Operators,
    pub state: State,
    pub leases: Arc<Leases>,
    /// The storages of all global tables.
    pub globals: Storages,
    pub board: watch::Sender<Board>,
    /// Separate from the board, whose changes must not wake every thread.
    closing: watch::Sender<bool>,
    pub advance: watch::Sender<Arc<Advance>>,
    /// The positions of the local state, for the group.
    pub offsets: watch::Sender<TaskOffsets>,
    pub first_offsets: FirstOffsets,
    /// The first id that each topic was seen with.
    topic_ids: Vec<OnceLock<Uuid>>,
    failure: Mutex<Option<Error>>,
}

pub async fn sleep_until(due: Option<Instant>) {
    match due {
        Some(due) => tokio::time::sleep_until(due.into()).await,
        None => std::future::pending().await,
    }
}

impl Process {
    pub fn new(
        settings: Settings,
        prepared: Prepared,
        operators: Operators,
        state: State,
    ) -> Result<Process> {
        let application = prepared.application.clone();
        let board = Board { workers: vec![ThreadReport::default(); settings.threads], ..Board::default() };
        let ids = prepared.topics.iter().map(|facts| facts.map(|it| it.id).filter(|id| *id != Uuid::ZERO));
        let mut process = Process {
            topic_ids: ids.map(|id| id.map_or_else(OnceLock::new, OnceLock::from)).collect(),
            settings,
            prepared: Arc::new(prepared),
            seat: None,
            application,
            operators,
            state,
            leases: Leases::new(),
            globals: Vec::new(),
            board: watch::Sender::new(board),
            closing: watch::Sender::new(false),
            advance: watch::Sender::default(),
            offsets: watch::Sender::default(),
            first_offsets: FirstOffsets::default(),
            failure: Mutex::default(),
        };
        for store in (0..process.application.plan.stores.len()).map(StoreId) {
            if let StoreLog::Global(_) = process.application.store(store).log {
                let storage = process.storage(store, 0).map_err(Error::of_task)?;
                process.globals.push((store, storage));
            }
        }
        Ok(process)
    }

    /// The caller must hold the lease of the store's task.
    pub fn storage(&self, store: StoreId, partition: i32) -> Result<Arc<dyn Storage>, Fault> {
        let name = &self.application.store(store).name;
        let opened = self.state.storage(name, partition, self.application.is_in_memory(store));
        opened.map_err(|cause| Fault::of_store(name, cause))
    }

    /// `None` for a global table.
    pub fn subtopology_of(&self, store: StoreId) -> Option<usize> {
        self.application.plan.subtopologies.iter().position(|it| !it.is_global && it.stores.contains(&store))
    }

    /// `None` if the topic keeps its tombstones as long as its other records.
    pub fn delete_retention_ms(&self, topic: TopicId) -> Option<i64> {
        let kind = self.application.plan.topics[topic.0].kind;
        let known = self.prepared.topics[topic.0].and_then(|facts| facts.delete_retention_ms);
        let is_compacted = !matches!(kind, TopicKind::Changelog { compact: false, .. });
        is_compacted.then_some(known.unwrap_or(DELETE_RETENTION_MS))
    }

    pub fn has_seen(&self, topic: TopicId) -> bool {
        self.topic_ids[topic.0].get().is_some() || self.prepared.topics[topic.0].is_some()
    }

    /// Fails if an input or a changelog has changed since the start, so that offsets and state no longer fit it.
    pub fn check_topic(&self, topic: TopicId, shape: Shape) -> Result<()> {
        let name = self.application.topic(topic);
        let before = self.prepared.partitions[topic.0];
        let is_changelog = matches!(self.application.plan.topics[topic.0].kind, TopicKind::Changelog { .. });
        let problem = if shape.id.is_some_and(|id| id != *self.topic_ids[topic.0].get_or_init(|| id)) {
            "was deleted and created again while the application ran".to_owned()
        } else if shape.partitions > before && !is_changelog {
            format!(
                "has grown from {before} to {} partitions, which moves its keys to other tasks",
                shape.partitions
            )
        } else {
            return Ok(());
        };
        Err(Error::new(ErrorKind::Cluster, format!("topic {name} {problem}")))
    }

    pub fn close(&self) {
        self.closing.send_replace(true);
        self.board.send_modify(|board| board.is_closing = true);
    }

    pub fn is_closing(&self) -> bool {
        *self.closing.borrow()
    }

    pub async fn closing(&self) {
        // The sender is part of `self`, so the wait cannot fail.
        let _ = self.closing.subscribe().wait_for(|is_closing| *is_closing).await;
    }

    pub async fn wait_for(&self, is_reached: fn(&Board) -> bool) {
        let _ = self.board.subscribe().wait_for(is_reached).await;
    }

    /// Stops all threads. The first error is returned to the user.
    pub fn fail(&self, error: Error) {
        tracing::error!("Application {} stops: {error}", self.application.id);
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(error);
        self.close();
    }

    pub fn has_failed(&self) -> bool {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    pub fn take_failure(&self) -> Option<Error> {
        self.failure.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    fn partition(&self, store: StoreId, task: TaskId) -> Partition {
        if let Some(storage) = self.leases.storage(task, store) {
            return Partition::Local(storage);
        }
        let board = self.board.borrow();
        let own = self.settings.member.endpoint.as_ref();
        let mut sources = self.application.plan.subtopologies[task.subtopology].sources.iter();
        match sources
            .find_map(|(_, topic)| board.endpoints.active(self.application.topic(*topic), task.partition))
        {
            _ if !board.lacks(task) => Partition::Restoring,
            Some(other) if Some(other) != own => Partition::Elsewhere(Some(other.to_string())),
            // Instances with an address have named their tasks, so this one is moving.
            _ if own.is_some() => Partition::Restoring,
            _ => Partition::Elsewhere(None),
        }
    }
}

impl Partitions for Process {
    fn of(&self, store: StoreId) -> Vec<Partition> {
        if let Some(subtopology) = self.subtopology_of(store) {
            let tasks = (0..self.prepared.task_counts[subtopology])
                .map(|partition| TaskId { subtopology, partition });
            return tasks.map(|task| self.partition(store, task)).collect();
        }
        let board = self.board.borrow();
        let global =
            self.globals.iter().find(|it| it.0 == store && board.are_globals_loaded && !board.is_closing);
        vec![global.map_or(Partition::Restoring, |(_, storage)| Partition::Local(storage.clone()))]
    }
}
