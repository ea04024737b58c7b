//! Records of Kafka's own topics.

use bytes::{BufMut, Bytes, BytesMut};
use klamm_base::Uuid;
use klamm_base::codec::Message;
use klamm_coordinator::group::records::classic::MemberMetadata;
use klamm_coordinator::group::records::{GroupMetadataKey, GroupMetadataValue};
use klamm_coordinator::txn::records::{TransactionLogKey, TransactionLogValue};
use klamm_metadata::records::RemotePartitionDeleteMetadataRecord;
use klamm_metadata::records::remote_log::remote_partition_delete_metadata_record::TopicIdPartitionEntry;
use klamm_raft::ControlRecord;
use klamm_raft::records::VotersRecord;
use klamm_raft::records::voters_record::{Endpoint, KRaftVersionFeature, Voter};
use klamm_records::BatchOptions;
use klamm_wire::group::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};

use super::{Folder, KeyValue, batch};

/// A message behind one or more numbers.
fn behind(numbers: &[u8], message: &impl Message, version: i16) -> Bytes {
    let mut bytes = BytesMut::from(numbers);
    bytes.put_slice(&message.to_bytes(version).expect("the message has this version"));
    bytes.freeze()
}

/// What `flag` prints of keys and values.
fn shown(flag: &str, records: &[KeyValue<'_>]) -> String {
    let log = Folder::new(&[("0.log", &batch(BatchOptions::default(), records))]);
    let out = log.prints(&format!("--files /d/0.log --skip-record-metadata {flag}"));
    out.lines().skip(2).collect::<Vec<_>>().join("\n")
}

#[test]
fn members_of_classic_groups_have_subscriptions_and_assignments() {
    let subscription = ConsumerProtocolSubscription { topics: vec!["t".to_owned()], ..Default::default() };
    let member = MemberMetadata {
        member_id: "m".to_owned(),
        subscription: behind(&[0, 1], &subscription, 1),
        assignment: behind(&[0, 0], &ConsumerProtocolAssignment::default(), 0),
        ..Default::default()
    };
    let opaque = MemberMetadata { subscription: Bytes::from_static(b"??"), ..member.clone() };
    let group = GroupMetadataValue {
        protocol_type: "consumer".to_owned(),
        members: vec![member.clone(), opaque],
        ..Default::default()
    };
    let connect =
        GroupMetadataValue { protocol_type: "connect".to_owned(), members: vec![member], ..group.clone() };
    let key = behind(&[0, 2], &GroupMetadataKey { group: "g".to_owned() }, 0);
    let [group, connect] = [group, connect].map(|value| behind(&[0, 3], &value, 3));
    let text = shown(
        "--offsets-decoder",
        &[
            (Some(&key), Some(&group)),
            (Some(&key), Some(&connect)),
            (Some(&key), None),
            (Some(&[0, 99]), None),
        ],
    );
    let shown: Vec<&str> = text.lines().collect();
    let parsed = r#""subscription":{"topics":["t"],"userData":null,"ownedPartitions":[]},"assignment":{"assignedPartitions":[],"userData":null}}"#;
    assert_eq!(shown.len(), 4);
    assert!(shown[0].starts_with(r#"| key: {"type":"2","data":{"group":"g"}} payload: {"version":"3","data":{"protocolType":"consumer","#));
    assert!(shown[0].contains(parsed) && shown[0].contains(r#""subscription":"Pz8=","assignment":{"#));
    assert!(
        shown[1]
            .ends_with(r#""subscription":"AAEAAAABAAF0/////wAAAAA=","assignment":"AAAAAAAA/////w=="}]}}"#)
    );
    assert_eq!(shown[2], r#"| key: {"type":"2","data":{"group":"g"}} payload: <DELETE>"#);
    assert_eq!(shown[3], "| key: Unknown record type 99 at offset 3, skipping.");
}

#[test]
fn transactions_have_states() {
    let key = behind(&[0, 0], &TransactionLogKey { transactional_id: "t".to_owned() }, 0);
    let value = TransactionLogValue { transaction_status: 1, ..Default::default() };
    let value = behind(&[0, 0], &value, 0);
    let records: [KeyValue<'_>; 2] = [(Some(&key), Some(&value)), (Some(&key), Some(&[0, 9]))];
    let text = shown("--transaction-log-decoder", &records);
    assert!(
        text.contains(
            r#""transactionTimeoutMs":0,"transactionStatus":"Ongoing","transactionPartitions":[],"#
        )
    );
    assert!(
        text.ends_with("\n| key: Error at offset 1, skipping. Found an unknown record version 9 for 0 type")
    );
}

#[test]
fn segments_in_remote_storage() {
    let topic_id_partition = TopicIdPartitionEntry { name: "t".to_owned(), id: Uuid([1; 16]), partition: 2 };
    let record = RemotePartitionDeleteMetadataRecord {
        topic_id_partition,
        broker_id: 5,
        event_timestamp_ms: 6,
        remote_partition_delete_state: 1,
    };
    let value = behind(&[1, 2, 0], &record, 0);
    assert_eq!(
        shown("--remote-log-metadata-decoder", &[(None, Some(&value)), (None, Some(&[1, 9, 0]))]),
        "| payload: RemotePartitionDeleteMetadata{topicPartition=AQEBAQEBAQEBAQEBAQEBAQ:t-2, state=DELETE_PARTITION_STARTED, \
         eventTimestampMs=6, brokerId=5}\n\
         | payload: Error at offset 1, skipping. org.apache.kafka.common.errors.UnsupportedVersionException: Unknown \
         metadata id 9"
    );
}

#[test]
fn voters_of_the_quorum() {
    let voter = Voter {
        voter_id: 1,
        voter_directory_id: Uuid([1; 16]),
        endpoints: vec![Endpoint { name: "C".to_owned(), host: "h".to_owned(), port: 9093 }],
        k_raft_version_feature: KRaftVersionFeature { min_supported_version: 0, max_supported_version: 1 },
    };
    let record = ControlRecord::KRaftVoters(VotersRecord { version: 0, voters: vec![voter] });
    let options = BatchOptions { control: true, ..Default::default() };
    let records: [KeyValue<'_>; 2] =
        [(Some(&record.key()), Some(&record.value())), (Some(&[0, 0, 0, 77]), Some(b""))];
    let log = Folder::new(&[("00000000000000000009-0000000002.checkpoint", &batch(options, &records))]);
    let out = log.prints("--files /d/00000000000000000009-0000000002.checkpoint --cluster-metadata-decoder");
    let lines: Vec<&str> = out.lines().collect();
    assert_eq!(lines[0], "Snapshot end offset: 9, epoch: 2");
    assert!(lines[2].ends_with(
        r#" KRaftVoters {"version":0,"voters":[{"voterId":1,"voterDirectoryId":"AQEBAQEBAQEBAQEBAQEBAQ","endpoints":[{"name":"C","host":"h","port":9093}],"kRaftVersionFeature":{"minSupportedVersion":0,"maxSupportedVersion":1}}]}"#
    ));
    assert!(lines[3].ends_with(" headerKeys: [] controlType: UNKNOWN(77)"));
}
