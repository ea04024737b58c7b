//! Chooses the directory of a new log (Kafka: `Partition.createLogInAssignedDirectoryId`, `LogManager.createLog`,
//! `LogManager.nextLogDirs`).
//!
//! | The metadata says | The new log is created |
//! |---|---|
//! | a directory that is online here | there, cordoned or not |
//! | anything else, and no directory can have a log of this replica | where there are fewest logs |
//! | anything else, all configured directories are online | where there are fewest logs |
//! | anything else, one is offline | nowhere: the log may be in that one |
//!
//! Full and stalled directories come after the others.
//! A directory that AlterReplicaLogDirs has chosen is tried first, unless the log may exist already. Cordoned directories
//! (KIP-1066) get only logs for which they are named; the first of them also gets those that no other directory can take.

use std::path::PathBuf;
use std::sync::Arc;

use klamm_base::Uuid;
use klamm_metadata::directory_id;
use klamm_metadata::image::PartitionRegistration;

use crate::partitions::Directory;

/// Whether the log of a replica holds no committed records, as far as the metadata knows, and no directory was ever
/// reported for it. If it does exist in an offline directory, another one can replace it.
pub fn is_dispensable(registration: &PartitionRegistration, node_id: i32) -> bool {
    !is_electable(registration, node_id) && registration.directory(node_id) == Some(directory_id::UNASSIGNED)
}

/// Whether the controller relies on a replica to have all committed records.
pub fn is_electable(registration: &PartitionRegistration, node_id: i32) -> bool {
    let PartitionRegistration { isr, elr, last_known_elr, .. } = registration;
    [isr, elr, last_known_elr].iter().any(|members| members.contains(&node_id))
}

/// Whether a configured directory has failed, or could not be used at the start.
pub fn some_offline(directories: &[Arc<Directory>], some_unusable: bool) -> bool {
    some_unusable || directories.iter().any(|directory| directory.is_offline())
}

/// Directories in the order in which the creation of a new log is attempted; empty if it must not be created.
/// `assigned` is the directory in the metadata. `is_new` means that no directory can have the log already.
pub fn candidates(
    directories: &[Arc<Directory>],
    some_unusable: bool,
    cordoned: &[PathBuf],
    assigned: Option<Uuid>,
    is_new: bool,
) -> Vec<Arc<Directory>> {
    let online = || directories.iter().filter(|directory| !directory.is_offline());
    let named = online().find(|directory| Some(directory.id) == assigned);
    if some_offline(directories, some_unusable) && !is_new {
        return named.cloned().into_iter().collect();
    }
    let is_cordoned = |directory: &&Arc<Directory>| cordoned.iter().any(|dir| dir == directory.path());
    let mut candidates: Vec<_> = online().filter(|directory| !is_cordoned(directory)).cloned().collect();
    // Stable: among equals the order of `log.dirs` decides.
    candidates.sort_by_cached_key(|directory| {
        (directory.is_stalled(), directory.space.is_full(), directory.logs())
    });
    candidates.extend(online().find(is_cordoned).cloned());
    prefer(named, &mut candidates);
    candidates
}

/// Moves a directory to the front of the candidates, if there are any.
pub fn prefer(first: Option<&Arc<Directory>>, candidates: &mut Vec<Arc<Directory>>) {
    if let Some(first) = first.filter(|first| !candidates.is_empty() && !first.is_offline()) {
        candidates.retain(|other| !Arc::ptr_eq(other, first));
        candidates.insert(0, first.clone());
    }
}

#[cfg(test)]
mod tests {
    use klamm_log::disk::sim::SimDisk;
    use klamm_log::{LogDir, LogFault};
    use klamm_metadata::image::LeaderRecoveryState;

    use super::*;

    const A: Uuid = Uuid([7; 16]);
    const B: Uuid = Uuid([8; 16]);

    fn directories() -> Vec<Arc<Directory>> {
        let disk = Arc::new(SimDisk::new());
        let open = |path: &str| LogDir::open(disk.clone(), path).expect("a new disk takes a directory");
        [("/a", A), ("/b", B)].map(|(path, id)| Arc::new(Directory::new(open(path), id))).into()
    }

    fn chosen(directories: &[Arc<Directory>], assigned: Option<Uuid>, is_new: bool) -> Vec<Uuid> {
        candidates(directories, false, &[], assigned, is_new).iter().map(|directory| directory.id).collect()
    }

    #[test]
    fn a_named_directory_is_taken_and_else_the_emptiest() {
        let directories = directories();
        assert_eq!(chosen(&directories, Some(B), false), [B, A]);
        assert_eq!(chosen(&directories, Some(directory_id::UNASSIGNED), true), [A, B]);
        directories[0].log_added();
        assert_eq!(chosen(&directories, Some(directory_id::UNASSIGNED), true), [B, A]);
        assert_eq!(
            chosen(&directories, Some(Uuid([9; 16])), false),
            [B, A],
            "a directory that was taken out"
        );
    }

    #[test]
    fn a_log_that_may_be_in_an_offline_directory_is_not_created_again() {
        let directories = directories();
        directories[0].fail(LogFault::Offline { path: std::path::Path::new("/a").into() });
        assert_eq!(chosen(&directories, Some(A), false), []);
        assert_eq!(chosen(&directories, Some(directory_id::UNASSIGNED), false), []);
        assert_eq!(chosen(&directories, Some(directory_id::UNASSIGNED), true), [B]);
        assert_eq!(chosen(&directories, Some(B), false), [B]);
        assert!(candidates(&directories[1..], true, &[], Some(A), false).is_empty());
    }

    #[test]
    fn a_cordoned_directory_comes_last() {
        let directories = directories();
        directories[1].log_added();
        let chosen = |cordoned: &[&str], assigned| {
            let cordoned: Vec<PathBuf> = cordoned.iter().map(PathBuf::from).collect();
            let found = candidates(&directories, false, &cordoned, assigned, true);
            found.iter().map(|directory| directory.id).collect::<Vec<_>>()
        };
        assert_eq!(chosen(&["/a"], None), [B, A]);
        assert_eq!(chosen(&["/a"], Some(A)), [A, B]);
        assert_eq!(chosen(&["/a", "/b"], None), [A]);
    }

    #[test]
    fn a_chosen_directory_comes_first_while_it_is_online() {
        let directories = directories();
        let order = |first: &Arc<Directory>, mut candidates: Vec<Arc<Directory>>| {
            prefer(Some(first), &mut candidates);
            candidates.iter().map(|directory| directory.id).collect::<Vec<_>>()
        };
        assert_eq!(order(&directories[1], directories.clone()), [B, A]);
        assert_eq!(order(&directories[1], Vec::new()), [], "the log may exist");
        directories[1].fail(LogFault::Offline { path: std::path::Path::new("/b").into() });
        assert_eq!(order(&directories[1], directories[..1].to_vec()), [A]);
    }

    #[test]
    fn only_a_replica_that_no_election_counts_on_is_dispensable() {
        let registration = |directory, isr, elr| PartitionRegistration {
            replicas: vec![1, 2],
            directories: vec![A, directory],
            isr,
            removing_replicas: Vec::new(),
            adding_replicas: Vec::new(),
            elr,
            last_known_elr: Vec::new(),
            leader: 1,
            leader_recovery_state: LeaderRecoveryState::Recovered,
            leader_epoch: 0,
            partition_epoch: 0,
        };
        let unassigned = directory_id::UNASSIGNED;
        assert!(is_dispensable(&registration(unassigned, vec![1], vec![]), 2));
        assert!(!is_dispensable(&registration(unassigned, vec![1, 2], vec![]), 2));
        assert!(!is_dispensable(&registration(unassigned, vec![1], vec![2]), 2));
        assert!(!is_dispensable(&registration(B, vec![1], vec![]), 2), "its directory is known");
    }
}
