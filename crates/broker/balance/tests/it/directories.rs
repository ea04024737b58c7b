//! Moves between the directories of a broker.

use klamm_balance::Disk;
use klamm_balance::directories::{Directory, DirectoryPlan, Replica, Role, plan};

use crate::build::{GB, settings};

/// Directories with their role, their size and the sizes of their replicas, in GB. Returns also the GB of each afterwards.
fn planned(layout: &[(Role, i64, &[i64])]) -> (DirectoryPlan, Vec<i64>) {
    let disk = |total: i64, sizes: &[i64]| Disk::new(total * GB, (total - sizes.iter().sum::<i64>()) * GB);
    let directories = Vec::from_iter(layout.iter().map(|(role, total, sizes)| Directory {
        disk: disk(*total, sizes),
        deleting: 0,
        role: *role,
    }));
    let replica =
        |directory, size: &i64| Replica { directory, bytes: size * GB, is_moving: false, is_excluded: false };
    let mut replicas = Vec::from_iter(
        layout.iter().enumerate().flat_map(|(at, it)| it.2.iter().map(move |size| replica(at, size))),
    );
    let planned = plan(&directories, &replicas, &settings(&[]));
    planned.moves.iter().for_each(|(replica, to)| replicas[*replica].directory = *to);
    let sum =
        |directory| replicas.iter().filter(|it| it.directory == directory).map(|it| it.bytes / GB).sum();
    (planned, (0..layout.len()).map(sum).collect())
}

#[test]
fn a_directory_is_emptied_into_the_open_ones() {
    let (plan, sizes) = planned(&[
        (Role::Leaving, 100, &[5; 4]),
        (Role::Open, 100, &[10]),
        (Role::Open, 100, &[]),
        (Role::Closed, 100, &[]),
    ]);
    assert_eq!((plan.required, sizes), (4, vec![0, 15, 15, 0]));
}

#[test]
fn a_replica_without_room_stays() {
    let (plan, sizes) = planned(&[(Role::Leaving, 100, &[9, 3]), (Role::Open, 10, &[])]);
    assert_eq!((plan.stuck, sizes), (vec![0], vec![9, 3]));
}

#[test]
fn directories_become_equally_full_and_then_stay() {
    assert_eq!(planned(&[(Role::Open, 100, &[2; 15]), (Role::Open, 200, &[])]).1, [10, 20]);
    assert_eq!(planned(&[(Role::Open, 100, &[1; 21]), (Role::Open, 100, &[1; 19])]).0.moves, []);
    assert_eq!(planned(&[(Role::Open, 100, &[50]), (Role::Open, 100, &[])]).0.moves, []);
}
