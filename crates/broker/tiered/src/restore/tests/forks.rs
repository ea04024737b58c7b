//! Segments of other histories.

use super::{Scene, id, topic};
use crate::backup::log::Head;
use crate::backup::tests::head;

fn end(scene: &Scene) -> i64 {
    scene.only_topic().logs[0].offsets.end
}

#[test]
fn the_segments_of_a_restored_cluster_are_left_out() {
    let mut scene = Scene::aiven();
    scene.upload(&topic(1), (0, 30), &[(0, 0), (2, 15)]);
    scene.upload(&topic(1), (30, 40), &[(0, 0), (2, 15), (3, 30)]);
    scene.upload(&topic(1), (30, 50), &[(0, 0), (2, 15), (1_002, 30)]);
    assert_eq!(end(&scene), 50);
    scene.head = Some(head());
    assert_eq!(end(&scene), 40);
}

#[test]
fn the_head_decides_after_an_unclean_election() {
    let mut scene = Scene::aiven();
    for start in [0, 10, 20, 30] {
        scene.upload(&topic(1), (start, start + 10), &[(0, 0)]);
    }
    scene.head = Some(head());
    assert_eq!(end(&scene), 10);
}

#[test]
fn an_abandoned_segment_is_left_out_although_its_epochs_fit() {
    let mut scene = Scene::aiven();
    scene.upload(&topic(1), (0, 14), &[(0, 0)]);
    scene.upload(&topic(1), (0, 10), &[(0, 0)]);
    scene.head = Some(Head { abandoned: vec![id(1_000)], ..head() });
    assert_eq!(end(&scene), 10);
}
