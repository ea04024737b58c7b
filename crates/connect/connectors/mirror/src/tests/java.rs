//! Compares with the files in `golden`, which Kafka's classes have written.

use klamm_connect_api::{Connector, Fields, Plugins, Properties, Setting, Settings, TopicPartition};

use super::settings;
use crate::clients::{ClientConfig, ClientKind, Side};
use crate::dedicated::{REQUEST_SIZE, flows};
use crate::formats::{Checkpoint, Encoded, OffsetPair, OffsetSync, heartbeat};
use crate::offsets;
use crate::source::MirrorSource;
use crate::source::selection::Selection;

fn lines(golden: &str) -> impl Iterator<Item = &str> {
    golden.lines().skip(1)
}

fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

/// Encodes the inputs of a line, and checks that only the whole bytes can be decoded.
fn record(words: &[&str]) -> (Encoded, Fields) {
    let number = |place: usize| words[place].parse::<i64>().expect("a number");
    let partition = TopicPartition::new(words[1], number(4) as i32);
    let pair = OffsetPair { upstream: number(5), downstream: number(6) };
    let copy_id = klamm_base::Uuid::ZERO;
    match words[0] {
        "sync" => {
            let sync = OffsetSync { partition: partition.clone(), offsets: pair, copy_id };
            let (mut key, mut value) = (Vec::new(), Vec::new());
            sync.append_key(&mut key).expect("short texts");
            sync.append_value(&mut value);
            let encoded = Encoded { key: key.into(), value: value.into() };
            assert_eq!(OffsetSync::decode(&encoded.key, &encoded.value), Some(sync));
            assert!(
                (0..encoded.key.len())
                    .all(|end| OffsetSync::decode(&encoded.key[..end], &encoded.value).is_none())
            );
            (encoded, offsets::partition_for_records(words[2], &partition))
        }
        "checkpoint" => {
            let fields = offsets::partition_for_checkpoints(words[2], &partition);
            let checkpoint = Checkpoint {
                group: words[2].into(),
                partition,
                offsets: pair,
                metadata: words[3].into(),
                copy_id,
            };
            let Encoded { key, value } = checkpoint.encode().expect("short texts");
            assert_eq!(Checkpoint::decode(&key, &value), Some(checkpoint));
            assert!((0..value.len()).all(|end| Checkpoint::decode(&key, &value[..end]).is_none()));
            (Encoded { key, value }, fields)
        }
        _ => (
            heartbeat(words[1], words[2], number(5)).expect("short texts"),
            offsets::partition_for_heartbeats(words[1], words[2]),
        ),
    }
}

#[test]
fn internal_records_and_source_partitions_equal_those_of_java() {
    for line in lines(include_str!("golden/records.txt")) {
        let words: Vec<&str> = line.splitn(8, ' ').collect();
        let (Encoded { key, value }, partition) = record(&words);
        let fields: Vec<String> = partition.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(format!("{} {} {{{}}}", hex(&key), hex(&value), fields.join(", ")), words[7], "{line}");
    }
}

#[test]
fn topics_are_selected_and_named_as_in_java() {
    for case in include_str!("golden/policies.txt").split("\nsettings ").skip(1) {
        let mut lines = case.lines();
        let given = lines.next().expect("the settings");
        let pairs: Vec<_> = given.split(';').filter_map(|pair| pair.split_once('=')).collect();
        let selection = Selection::new(&settings(MirrorSource::SETTINGS, &pairs)).expect("valid patterns");
        let policy = &selection.policy;
        let internal =
            format!("internal {} {}", Side::Source.syncs_topic(policy), policy.checkpoints_topic());
        assert_eq!(lines.next(), Some(internal.as_str()), "{given}");
        for line in lines {
            let topic = line.split(' ').nth(1).expect("a topic");
            let copies = selection.copies(topic).expect("simple patterns");
            assert_eq!(format!("topic {topic} {} {copies}", policy.remote_topic(topic)), line, "{given}");
        }
    }
}

#[test]
fn every_setting_of_java_has_its_type_and_default() {
    let plugins = crate::register(Plugins::default());
    for line in lines(include_str!("golden/settings.txt")) {
        let words: Vec<&str> = line.split(' ').collect();
        let class = plugins.get(&format!("org.apache.kafka.connect.mirror.{}", words[0])).expect("a class");
        let row = Setting::find(class.settings, words[1]).expect(line);
        assert!(!row.is_internal, "{line}");
        let default =
            row.default.unwrap_or(if row.is_required { "required" } else { "null" }).replace(", ", ",");
        assert_eq!(format!("{} {} {} {default}", words[0], row.name, row.kind.name()), line);
    }
}

fn shown_flows(file: &str) -> Vec<String> {
    let (properties, mut lines) =
        (klamm_java::properties::parse(file.as_bytes()).expect("properties"), Vec::new());
    for mut flow in flows(&properties, &[]).expect("some flows") {
        assert_eq!(flow.worker.remove(REQUEST_SIZE.0).as_deref(), Some(REQUEST_SIZE.1), "Java lacks it");
        let mut section = |title: &str, properties: &Properties| {
            lines.push(format!("[{}->{} {title}]", flow.source, flow.target));
            lines.extend(properties.iter().map(|(name, value)| format!("{name}={value}")));
        };
        section("worker", &flow.worker);
        flow.connectors.iter().for_each(|(name, config)| section(name, config));
        let source =
            Settings::new(MirrorSource::SETTINGS, flow.connectors[0].1.clone()).expect("valid settings");
        for side in [Side::Source, Side::Target] {
            for kind in [ClientKind::Admin, ClientKind::Consumer, ClientKind::Producer] {
                let client = ClientConfig::new(&source, side, kind);
                section(&format!("{} {}", side.name(), kind.name()), &client.properties("role"));
            }
        }
    }
    lines
}

#[test]
fn workers_connectors_and_clients_of_the_dedicated_mode_equal_those_of_java() {
    for (file, golden) in [
        (include_str!("golden/simple.properties"), include_str!("golden/simple.txt")),
        (include_str!("golden/secured.properties"), include_str!("golden/secured.txt")),
        (include_str!("golden/three.properties"), include_str!("golden/three.txt")),
    ] {
        let shown = shown_flows(file);
        for (number, (own, expected)) in shown.iter().zip(lines(golden)).enumerate() {
            assert_eq!(own, expected, "line {} for {}", number + 2, &file[..20]);
        }
        assert_eq!(shown.len(), lines(golden).count());
    }
}
