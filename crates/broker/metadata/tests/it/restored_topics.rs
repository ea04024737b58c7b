//! CreateTopics with the field of `klamm restore`.

use klamm_base::{ErrorCode, Uuid};
use klamm_metadata::TopicRights;
use klamm_wire::CreateTopicsRequest;
use klamm_wire::create_topics::{CreatableTopic, RestoredTopic};

use crate::cluster::Cluster;

fn id(number: u64) -> Uuid {
    Uuid::from_halves(7, number)
}

fn restored(name: &str, topic_id: Uuid, leader_epoch: i32, next_producer_id: i64) -> CreatableTopic {
    let klamm_restore = RestoredTopic { topic_id, leader_epoch, next_producer_id };
    CreatableTopic {
        name: name.to_owned(),
        num_partitions: 2,
        replication_factor: 1,
        klamm_restore,
        ..Default::default()
    }
}

fn create(cluster: &mut Cluster, rights: &TopicRights<'_>, topics: Vec<CreatableTopic>) -> Vec<ErrorCode> {
    let request = CreateTopicsRequest { topics, ..Default::default() };
    let decision = cluster.controller.create_topics(rights, &request, &mut cluster.rng).expect("accepted");
    cluster.apply(decision).0.topics.iter().map(|topic| ErrorCode::from_code(topic.error_code)).collect()
}

#[test]
fn a_topic_gets_its_id_and_epoch_and_producer_ids_only_rise() {
    let mut cluster = Cluster::working(&[]);
    let topics = vec![restored("a", id(1), 5, 9_000), restored("b", id(2), 1, 7_000)];
    assert_eq!(create(&mut cluster, &TopicRights::ALL, topics), [ErrorCode::None; 2]);
    assert_eq!(
        create(&mut cluster, &TopicRights::ALL, vec![restored("c", id(3), 1, 9_000)]),
        [ErrorCode::None]
    );
    let image = cluster.image();
    let topic = image.topics.by_name("a").expect("created");
    assert_eq!(
        (topic.id, Vec::from_iter(topic.partitions().map(|(_, it)| it.leader_epoch))),
        (id(1), vec![5, 5])
    );
    assert_eq!(image.producer_ids.next_producer_id(), 9_000);
}

#[test]
fn refused_topics_change_nothing() {
    let mut cluster = Cluster::working(&[]);
    let topics = vec![restored("a", id(1), 1, 0), restored("twice", id(1), 1, 50)];
    assert_eq!(create(&mut cluster, &TopicRights::ALL, topics), [ErrorCode::None, ErrorCode::InvalidRequest]);
    let invalid = vec![
        restored("used", id(1), 1, 50),
        restored("zero", Uuid::ZERO, 1, 50),
        restored("reserved", Uuid::METADATA_TOPIC_ID, 1, 50),
        restored("first-epoch", id(2), 0, 50),
        restored("last-epoch", id(3), i32::MAX, 50),
        restored("last-producer", id(4), 1, i64::MAX),
    ];
    assert_eq!(create(&mut cluster, &TopicRights::ALL, invalid), [ErrorCode::InvalidRequest; 6]);
    let denied = TopicRights { may_restore: false, ..TopicRights::ALL };
    let errors = create(&mut cluster, &denied, vec![restored("denied", id(5), 1, 50)]);
    assert_eq!(errors, [ErrorCode::ClusterAuthorizationFailed]);
    assert_eq!((cluster.image().topics.len(), cluster.image().producer_ids.next_producer_id()), (1, 0));
}
