//! This broker's part in balancing: it reports its sizes to the controller, and moves replicas between its directories.
//!
//! Each response to a heartbeat may cause one turn on the storage thread, which prepares the report for the next heartbeats.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use klamm_balance::directories::{self, DirectoryPlan, Replica, Role};
use klamm_balance::{Deletions, Disk};
use klamm_base::owned::Mutex;
use klamm_base::{Mono, TopicIdPartition};
use klamm_settings::Settings;
use klamm_wire::broker_heartbeat::{BalanceRequest, DiskUsage, TopicUsage, UsageReport};

use super::moves::Moves;
use crate::partitions::{Directory, Partition};

/// Maximum number of replicas in one heartbeat.
const REPLICAS_PER_PART: usize = 10_000;
/// Maximum number of small replicas that move at a time.
const MOVES_MAX: usize = 100;
/// Time for which a replica stays where it is after its copy has failed. The log has the cause.
const RETRY_MS: i64 = 3_600_000;

#[derive(Default)]
pub struct Balancer {
    state: Mutex<State>,
    has_work: AtomicBool,
}

#[derive(Default)]
struct State {
    /// What the controller has asked for last.
    request: BalanceRequest,
    /// The next report is the first one since the controller asks for them.
    is_awaited: bool,
    /// The parts of a report that are not sent yet.
    parts: VecDeque<UsageReport>,
    history: History,
}

/// What one turn leaves to the next.
#[derive(Clone, Default)]
struct History {
    /// The moves that balancing has begun, with the positions of their targets.
    moving: BTreeMap<TopicIdPartition, usize>,
    /// When moves have failed.
    failed: BTreeMap<TopicIdPartition, Mono>,
    deletions: Deletions,
}

/// What a turn reads and changes.
pub struct Local<'a> {
    pub directories: &'a [Arc<Directory>],
    pub partitions: &'a [Arc<Partition>],
    pub moves: &'a Moves,
    pub settings: &'a Settings,
    pub is_paused: bool,
}

impl Local<'_> {
    fn place_of(&self, directory: &Arc<Directory>) -> usize {
        self.directories.iter().position(|other| Arc::ptr_eq(other, directory)).unwrap_or(0)
    }
}

impl Balancer {
    /// Takes the response to a heartbeat. Returns whether the next heartbeat is due at once.
    pub fn responded(&self, request: BalanceRequest, settings: &Settings) -> bool {
        let mut state = self.state.lock();
        state.is_awaited |= request.report_usage && !state.request.report_usage;
        state.parts.retain(|_| request.report_usage);
        let has_moves = !settings.balance.leaving_dirs.is_empty() || !state.history.moving.is_empty();
        if state.parts.is_empty() && (request.report_usage || has_moves) {
            self.has_work.store(true, Ordering::Release);
        }
        state.request = request;
        !state.parts.is_empty()
    }

    pub fn next_part(&self) -> Option<UsageReport> {
        self.state.lock().parts.pop_front()
    }

    /// One atomic read.
    pub fn has_work(&self) -> bool {
        self.has_work.load(Ordering::Acquire)
    }

    pub fn take_work(&self) -> bool {
        self.has_work.swap(false, Ordering::AcqRel)
    }

    /// Asks the file systems for their space. Returns whether the next heartbeat is due at once.
    pub fn turn(&self, local: &Local<'_>, now: Mono) -> bool {
        let (request, mut history) = {
            let state = self.state.lock();
            (state.request.clone(), state.history.clone())
        };
        let mut directories =
            Vec::from_iter(local.directories.iter().map(|directory| describe(directory, local, now)));
        let replicas = Vec::from_iter(local.partitions.iter().map(|partition| replica(partition, local)));
        history.follow(&mut directories, &replicas, local, now);
        let plan = match directories.len() {
            1 => DirectoryPlan::default(),
            _ => directories::plan(&directories, &replicas, &local.settings.balance),
        };
        let is_possible =
            |(replica, _): &&(usize, usize)| !history.failed.contains_key(&local.partitions[*replica].id);
        let left = history.moving.len() + plan.moves.iter().filter(is_possible).count();
        let allowed = if request.even_out_directories { plan.moves.len() } else { plan.required };
        let allowed = plan.moves[..if local.is_paused { 0 } else { allowed }].iter().filter(is_possible);
        start(&Vec::from_iter(allowed.copied()), &replicas, local, &mut history.moving, now);
        let mut state = self.state.lock();
        state.history = history;
        if request.report_usage {
            state.parts = report(local.partitions, &replicas, &directories, left);
        }
        request.report_usage && std::mem::take(&mut state.is_awaited)
    }
}

impl History {
    /// Notes the moves that have ended, and tells the directories what waits for its deletion.
    fn follow(
        &mut self,
        directories: &mut [directories::Directory],
        replicas: &[Replica],
        local: &Local<'_>,
        now: Mono,
    ) {
        self.failed.retain(|_, at| now.ms_since(*at) < RETRY_MS);
        let mut bytes = vec![0; directories.len()];
        for (partition, replica) in local.partitions.iter().zip(replicas) {
            let source = local.place_of(&partition.directory);
            bytes[source] += replica.bytes;
            if replica.is_moving {
                directories[source].deleting += replica.bytes;
                let copied = local.moves.of(partition.id).map_or(0, |wanted| wanted.progress.1);
                bytes[replica.directory] += i64::try_from(copied).unwrap_or(0);
            } else if self.moving.get(&partition.id).is_some_and(|target| *target != replica.directory) {
                self.failed.insert(partition.id, now);
            }
        }
        self.moving.retain(|id, _| local.moves.of(*id).is_some());
        let known = (0..)
            .zip(&*directories)
            .filter_map(|(place, it)| Some((place, it.disk?.usable_bytes + bytes[place as usize])));
        for (place, bytes) in self.deletions.observe(known.collect(), now) {
            directories[place as usize].deleting += bytes;
        }
    }
}

fn describe(directory: &Directory, local: &Local<'_>, now: Mono) -> directories::Directory {
    let is_in = |paths: &[std::path::PathBuf]| paths.iter().any(|path| path == directory.path());
    // A file system that hangs would block the thread.
    let works = !directory.is_offline() && !directory.is_slow(now);
    let space = works.then(|| directory.log_dir.space().ok()).flatten();
    let signed = |bytes: u64| i64::try_from(bytes).unwrap_or(i64::MAX);
    let role = match is_in(&local.settings.log.cordoned_dirs) {
        true if works && is_in(&local.settings.balance.leaving_dirs) => Role::Leaving,
        false if works => Role::Open,
        _ => Role::Closed,
    };
    directories::Directory {
        disk: space.and_then(|it| Disk::new(signed(it.total), signed(it.usable))),
        deleting: 0,
        role,
    }
}

fn replica(partition: &Partition, local: &Local<'_>) -> Replica {
    let target = local.moves.of(partition.id).map(|wanted| wanted.target);
    let own = target.as_ref().unwrap_or(&partition.directory);
    Replica {
        directory: local.place_of(own),
        bytes: i64::try_from(partition.size_in_bytes()).unwrap_or(0),
        is_moving: target.is_some(),
        is_excluded: local.settings.balance.excludes(&partition.topic),
    }
}

/// Begins as many moves as the setting allows, or more if they take less than a second together.
fn start(
    moves: &[(usize, usize)],
    replicas: &[Replica],
    local: &Local<'_>,
    moving: &mut BTreeMap<TopicIdPartition, usize>,
    now: Mono,
) {
    let settings = &local.settings.balance;
    let mut bytes: i64 =
        replicas.iter().filter(|replica| replica.is_moving).map(|replica| replica.bytes).sum();
    let limit = if moves.is_empty() && moving.is_empty() { i64::MAX } else { settings.bytes_per_second };
    local.moves.set_limit(limit, local.settings.log.move_bytes_per_second, now);
    for &(replica, directory) in moves {
        bytes += replicas[replica].bytes;
        if moving.len() >= if bytes <= limit { MOVES_MAX } else { settings.moves_per_broker } {
            break;
        }
        local.moves.want(&local.partitions[replica], &local.directories[directory]);
        moving.insert(local.partitions[replica].id, directory);
    }
}

/// `partitions` are sorted by topic.
fn report(
    partitions: &[Arc<Partition>],
    replicas: &[Replica],
    directories: &[directories::Directory],
    directory_moves: usize,
) -> VecDeque<UsageReport> {
    let mut parts = VecDeque::new();
    let mut part = UsageReport::default();
    for (count, (partition, replica)) in partitions.iter().zip(replicas).enumerate() {
        if count > 0 && count % REPLICAS_PER_PART == 0 {
            let next = UsageReport { part: part.part + 1, ..UsageReport::default() };
            parts.push_back(std::mem::replace(&mut part, next));
        }
        if part.topics.last().is_none_or(|topic| topic.topic_id != partition.id.topic_id) {
            part.topics.push(TopicUsage { topic_id: partition.id.topic_id, ..TopicUsage::default() });
        }
        if let Some(topic) = part.topics.last_mut() {
            topic.partitions.push(partition.id.partition);
            topic.sizes.push(replica.bytes);
        }
    }
    let disks = directories.iter().filter(|it| it.role == Role::Open).filter_map(|it| it.disk);
    let disks =
        disks.map(|Disk { total_bytes, usable_bytes }| DiskUsage { total_bytes, usable_bytes }).collect();
    let directory_moves = i32::try_from(directory_moves).unwrap_or(i32::MAX);
    parts.push_back(UsageReport { is_last: true, disks, directory_moves, ..part });
    parts
}
