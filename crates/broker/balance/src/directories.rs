//! Chooses moves between the log directories of one broker: it empties some, keeps the others below the limit, and makes
//! them equally full.

use std::cmp::Reverse;

use klamm_settings::BalanceSettings;

use crate::Disk;

/// Minimum of the difference from its share that a directory is allowed, in bytes.
const TOLERANCE_BYTES_MIN: i64 = 1 << 20;

#[derive(Clone, Copy, Debug)]
pub struct Directory {
    /// `None` if it is unknown.
    pub disk: Option<Disk>,
    /// Bytes on it that wait for their deletion.
    pub deleting: i64,
    pub role: Role,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// It takes and gives replicas.
    Open,
    /// It is cordoned or offline, and keeps its replicas.
    Closed,
    Leaving,
}

#[derive(Clone, Copy, Debug)]
pub struct Replica {
    /// Position in the list of directories; for a replica that is moving, that of its target.
    pub directory: usize,
    pub bytes: i64,
    pub is_moving: bool,
    /// Its topic matches `klamm.balance.exclude.topics`.
    pub is_excluded: bool,
}

/// Replicas and directories are positions in the lists.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct DirectoryPlan {
    /// Replicas with their new directories; those of directories that leave come first.
    pub moves: Vec<(usize, usize)>,
    /// Number of moves out of directories that leave.
    pub required: usize,
    /// Replicas of directories that leave, for which no other directory has room.
    pub stuck: Vec<usize>,
}

/// An open directory with its planned replicas.
struct Target {
    directory: usize,
    replicas: usize,
    /// Bytes above its share.
    surplus: i64,
    tolerance: i64,
    /// Bytes until the limit.
    room: i64,
    deleting: i64,
}

impl Target {
    fn add(&mut self, bytes: i64) {
        self.surplus += bytes;
        self.room -= bytes;
    }
}

pub fn plan(directories: &[Directory], replicas: &[Replica], settings: &BalanceSettings) -> DirectoryPlan {
    let mut targets = targets(directories, replicas, settings);
    let mut order = Vec::from_iter((0..replicas.len()).filter(|replica| !replicas[*replica].is_moving));
    order.sort_by_cached_key(|replica| Reverse(replicas[*replica].bytes));
    let mut plan = DirectoryPlan::default();
    for &replica in order.iter().filter(|it| directories[replicas[**it].directory].role == Role::Leaving) {
        let bytes = replicas[replica].bytes;
        let with_room = targets.iter_mut().filter(|target| bytes <= target.room);
        match with_room.min_by_key(|target| (target.surplus.div_euclid(target.tolerance), target.replicas)) {
            Some(target) => {
                target.add(bytes);
                target.replicas += 1;
                plan.moves.push((replica, target.directory));
            }
            None => plan.stuck.push(replica),
        }
    }
    plan.required = plan.moves.len();
    let is_uneven = targets.iter().any(|target| target.surplus.abs() > target.tolerance);
    for &replica in order.iter().filter(|it| replicas[**it].bytes > 0 && !replicas[**it].is_excluded) {
        plan.moves.extend(improve(&mut targets, &replicas[replica], is_uneven).map(|to| (replica, to)));
    }
    plan
}

/// Moves a replica if its directory is above the limit, or if that makes two directories more even.
fn improve(targets: &mut [Target], replica: &Replica, is_uneven: bool) -> Option<usize> {
    let from = targets.iter().position(|target| target.directory == replica.directory)?;
    let with_room = (0..targets.len()).filter(|to| *to != from && replica.bytes <= targets[*to].room);
    let to = with_room.min_by_key(|to| targets[*to].surplus)?;
    let source = &targets[from];
    let target = &targets[to];
    let is_outside = source.surplus > source.tolerance / 2 || -target.surplus > target.tolerance / 2;
    let evens_out = is_uneven && is_outside && replica.bytes <= (source.surplus - target.surplus) / 4 * 3;
    if source.room + source.deleting >= 0 && !evens_out {
        return None;
    }
    targets[from].add(-replica.bytes);
    targets[to].add(replica.bytes);
    Some(targets[to].directory)
}

/// The open directories. The capacity of one is what its replicas and its free space add up to.
fn targets(directories: &[Directory], replicas: &[Replica], settings: &BalanceSettings) -> Vec<Target> {
    let mut targets = Vec::new();
    let mut capacities = Vec::new();
    for (directory, found) in directories.iter().enumerate().filter(|(_, it)| it.role == Role::Open) {
        let own = || replicas.iter().filter(|replica| replica.directory == directory);
        let deleting = found.deleting;
        let bytes: i64 = own().map(|replica| replica.bytes).sum();
        let arriving: i64 = own().filter(|replica| replica.is_moving).map(|replica| replica.bytes).sum();
        let room = found.disk.map_or(i64::MAX / 2, |disk| disk.room(settings.disk_max_percent)) - arriving;
        capacities
            .push(found.disk.map(|disk| (disk.usable_bytes + deleting + bytes - arriving).max(1) as f64));
        targets.push(Target {
            directory,
            replicas: own().count(),
            surplus: bytes,
            tolerance: 0,
            room,
            deleting,
        });
    }
    let capacities: Vec<f64> =
        capacities.into_iter().collect::<Option<_>>().unwrap_or(vec![1.0; targets.len()]);
    let divided = replicas.iter().filter(|replica| directories[replica.directory].role != Role::Closed);
    let per_capacity =
        divided.map(|replica| replica.bytes as f64).sum::<f64>() / capacities.iter().sum::<f64>();
    for (target, capacity) in targets.iter_mut().zip(capacities) {
        let share = (capacity * per_capacity) as i64;
        target.surplus -= share;
        target.tolerance = (share / 100 * settings.tolerance_percent).max(TOLERANCE_BYTES_MIN);
    }
    targets
}
