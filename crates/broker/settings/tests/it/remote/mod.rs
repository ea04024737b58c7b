//! Tiered storage: the settings of a node, of its store, and of topics.

mod node;
mod plug_in;
mod services;
mod short_way;
mod topics;

use std::path::Path;

use klamm_config::store::{Backend, S3Settings};
use klamm_config::{Properties, parse_properties};
use klamm_settings::remote::StoreSettings;
use klamm_settings::{Settings, SettingsFindings, dev_properties};

const URL: &str = "klamm.remote.storage.url=s3://archive/prod\n";
const AIVEN: &str = "
    remote.log.storage.system.enable=true
    remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager
    rsm.config.chunk.size=1048576
    rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage
    rsm.config.storage.s3.bucket.name=archive
    rsm.config.storage.s3.region=eu-north-1
";
const CONTROLLER: &str = "process.roles=controller\nlisteners=CONTROLLER://localhost:9093
    advertised.listeners=CONTROLLER://localhost:9093\n";

fn properties(text: &str) -> Properties {
    parse_properties(text.as_bytes()).expect("valid escapes")
}

/// The file of a combined node with these texts at its end.
fn file(texts: &[&str]) -> Properties {
    let mut file = dev_properties(Path::new("/data"), 9092, 9093);
    file.extend(properties(&texts.join("\n")));
    file
}

#[track_caller]
fn settings(texts: &[&str]) -> Settings {
    let settings = Settings::from_properties(&file(texts), &[]).expect("valid settings");
    let found = SettingsFindings::of(&file(texts), &[]);
    assert_eq!((found.refused, &found.without_effect), (vec![], &settings.without_effect));
    assert_eq!(settings.unknown, [""; 0]);
    settings
}

#[track_caller]
fn store(texts: &[&str]) -> StoreSettings {
    settings(texts).remote.store.expect("a store")
}

#[track_caller]
fn bucket(texts: &[&str]) -> S3Settings {
    let Backend::S3(bucket) = store(texts).backend else { panic!("no bucket") };
    *bucket
}

/// Why a node does not start. Tools accept the file.
#[track_caller]
fn refusals(file: &Properties) -> Vec<String> {
    let refused = SettingsFindings::of(file, &[]).refused;
    assert_eq!(refused.first(), Settings::from_properties(file, &[]).err().as_ref());
    Settings::for_tool(file).expect("valid for a tool");
    refused.iter().map(ToString::to_string).collect()
}

/// Each line, after the texts of `base`, causes one refusal that contains its text.
#[track_caller]
fn assert_refused(base: &str, cases: &[(&str, &str)]) {
    for (line, expected) in cases {
        let refused = refusals(&file(&[base, line]));
        assert!(matches!(&refused[..], [text] if text.contains(expected)), "{line}: {refused:?}");
    }
}
