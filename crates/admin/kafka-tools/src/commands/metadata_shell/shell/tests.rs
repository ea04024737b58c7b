//! The expected lines were printed by Kafka's shell for the same records.

use klamm_base::Uuid;
use klamm_metadata::records::{
    AccessControlEntryRecord, ClientQuotaRecord, ConfigRecord, DelegationTokenRecord, FeatureLevelRecord,
    PartitionRecord, RegisterBrokerRecord, TopicRecord, UserScramCredentialRecord, quota::EntityData,
};
use klamm_metadata::{ImageHistory, LogBatch, MetadataRecord};

use super::*;

/// An image with a topic of one partition, and one object of each other kind.
fn image() -> MetadataImage {
    let topic_id = Uuid::from_halves(1, 2);
    let part = |kind: &str, name: Option<&str>| EntityData {
        entity_type: kind.to_owned(),
        entity_name: name.map(str::to_owned),
    };
    let records: [MetadataRecord; 9] = [
        FeatureLevelRecord { name: "metadata.version".to_owned(), feature_level: 33 }.into(),
        RegisterBrokerRecord { broker_id: 1, rack: Some("r".to_owned()), ..Default::default() }.into(),
        TopicRecord { name: "a.b".to_owned(), topic_id }.into(),
        PartitionRecord {
            topic_id,
            partition_id: 0,
            replicas: vec![1],
            isr: vec![1],
            leader: 1,
            leader_epoch: 0,
            partition_epoch: 0,
            ..Default::default()
        }
        .into(),
        ConfigRecord {
            resource_type: 4,
            name: "log.retention.ms".to_owned(),
            value: Some("99999".to_owned()),
            ..Default::default()
        }
        .into(),
        ClientQuotaRecord {
            entity: vec![part("user", Some("al(ice")), part("client-id", None)],
            key: "producer_byte_rate".to_owned(),
            value: 1e7,
            remove: false,
        }
        .into(),
        AccessControlEntryRecord {
            resource_type: 2,
            resource_name: "pre".to_owned(),
            pattern_type: 4,
            principal: "User:bob".to_owned(),
            host: "10.0.0.1".to_owned(),
            operation: 2,
            permission_type: 2,
            ..Default::default()
        }
        .into(),
        UserScramCredentialRecord {
            name: "bob".to_owned(),
            mechanism: 2,
            salt: vec![1, 0xab].into(),
            iterations: 4096,
            ..Default::default()
        }
        .into(),
        DelegationTokenRecord { token_id: "t".to_owned(), owner: "User:al".to_owned(), ..Default::default() }
            .into(),
    ];
    let batch = LogBatch {
        base_offset: 0,
        last_offset: 8,
        epoch: 1,
        append_time_ms: 1_766_384_515_600,
        records: &records,
    };
    let mut images = ImageHistory::default();
    images.load(&batch).expect("valid records");
    MetadataImage::clone(images.latest())
}

/// The output of these lines.
fn printed(lines: &[&str], screen_width: Option<usize>) -> String {
    let image = image();
    let (mut shell, mut out) = (Shell::new(&image, screen_width), Vec::new());
    for line in lines {
        let command = Command::read(&command::split(line), true).expect("a command");
        shell.run(command, &mut out).expect("written");
    }
    String::from_utf8(out).expect("text")
}

#[test]
fn directories_and_files_are_listed() {
    assert_eq!(printed(&["ls"], None), "image\nlocal\n");
    assert_eq!(
        printed(&["ls /image/{acls,topics} /nope local/version"], None),
        "ls: /nope: no such file or directory.\nversion\n\nacls:\nbyId\n\ntopics:\nbyId\nbyName\n"
    );
    assert_eq!(printed(&["ls image/topics"], Some(80)), "byId  byName\n");
}

#[test]
fn the_directory_changes() {
    let lines = ["cd image/topics/byName/a.?", "pwd", "cat name ../../../local", "cd name", "cd", "pwd"];
    let expected = "/image/topics/byName/a.b\na.b\ncat: ../../../local: No such file or directory.\ncd: name: not a \
                    directory.\n/\n";
    assert_eq!(printed(&lines, None), expected);
    assert_eq!(
        printed(&["cat /image /x"], None),
        "cat: /image: Is a directory\ncat: /x: No such file or directory.\n"
    );
}

#[test]
fn all_nodes_below_are_found() {
    let expected = "\
image/scram
image/scram/SCRAM-SHA-256
image/scram/SCRAM-SHA-512
image/scram/SCRAM-SHA-512/bob
find: /x: no such file or directory.
";
    assert_eq!(printed(&["find image/scram /x"], None), expected);
    assert!(printed(&["find /"], None).starts_with("/\n/image\n/image/acls\n"));
}

#[test]
fn contents_are_those_of_java() {
    for (path, expected) in [
        ("provenance", "offset 8, epoch 1, time 2025-12-22T06:21:55.6Z[UTC]\n"),
        ("features", "metadataVersion:\n  Optional[4.4-IV2]\n"),
        ("producerIds", "nextProducerId:\n  -1\n"),
        ("configs", "BROKER:\n  log.retention.ms:\n    99999\n"),
        ("clientQuotas", "clientId(<default>)_user(al\\(ice):\n  producer_byte_rate:\n    1.0E7\n"),
        (
            "acls/byId/*",
            "StandardAcl[resourceType=TOPIC, resourceName=pre, patternType=PREFIXED, principal=User:bob, \
             host=10.0.0.1, operation=ALL, permissionType=DENY]\n",
        ),
        ("scram/*/bob", "ScramCredentialData(salt=01ab, storedKey=, serverKey=, iterations=4096)\n"),
        (
            "topics/byName/a.b/0",
            "PartitionRegistration(replicas=[1], directories=[AAAAAAAAAAAAAAAAAAAAAA], isr=[1], removingReplicas=[], \
             addingReplicas=[], elr=[], lastKnownElr=[], leader=1, leaderRecoveryState=RECOVERED, leaderEpoch=0, \
             partitionEpoch=0)\n",
        ),
        (
            "delegationToken/t",
            "DelegationTokenDatatokenId=t(owner=User:al(tokenRequester=(renewers=, issueTimestamp=0, \
             maxTimestamp=0), expiryTimestamp=0\n",
        ),
    ] {
        assert_eq!(printed(&[&format!("tree /image/{path}")], None), expected, "{path}");
    }
}
