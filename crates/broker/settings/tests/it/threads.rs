//! The numbers of threads for machines and clusters of different sizes.

use std::path::Path;

use klamm_config::Properties;
use klamm_settings::{DynamicLevel, Settings};

const GIB: u64 = 1 << 30;

fn on_machine(processors: usize, memory: u64, overrides: &[(&str, &str)]) -> Settings {
    let overrides: Vec<_> =
        overrides.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect();
    let settings = Settings::dev(Path::new("/data"), 9092, 9093, &overrides).expect("valid settings");
    settings.with_memory(Some(memory)).for_process(processors, None)
}

/// The threads for the network, for replication, and for compaction.
fn counts(settings: &Settings) -> [usize; 3] {
    [settings.threads.network_of("PLAINTEXT"), settings.threads.replication, settings.threads.cleaner]
}

#[test]
fn defaults_follow_the_processors_as_far_as_the_memory_allows() {
    assert_eq!(counts(&on_machine(1, 64 * GIB, &[])), [1, 1, 1]);
    assert_eq!(counts(&on_machine(2, 64 * GIB, &[])), [2, 1, 1]);
    assert_eq!(counts(&on_machine(32, 64 * GIB, &[])), [32, 16, 16]);
    assert_eq!(counts(&on_machine(32, GIB, &[])), [16, 4, 1]);
    assert_eq!(counts(&on_machine(2, GIB, &[("klamm.processors", "32")])), [32, 4, 1]);
    assert_eq!(counts(&on_machine(2, 64 * GIB, &[("klamm.processors", "32")])), [32, 16, 16]);
}

#[test]
fn a_large_cluster_has_fewer_fetchers_for_each_leader() {
    let threads = on_machine(32, 64 * GIB, &[]).threads;
    assert_eq!(
        [0, 1, 3, 4, 17, 100].map(|brokers| threads.fetchers_per_leader(brokers)),
        [16, 16, 8, 6, 1, 1]
    );
}

#[test]
fn numbers_that_are_set_apply_also_if_they_are_kafkas_defaults() {
    let set = [("num.network.threads", "3"), ("num.replica.fetchers", "1"), ("log.cleaner.threads", "1")];
    let threads = on_machine(32, 64 * GIB, &set).threads;
    assert_eq!([threads.network_max(), threads.fetchers_per_leader(3), threads.cleaner], [3, 1, 1]);
    assert!(
        threads.warning().is_some_and(|text| text.starts_with("num.network.threads is 3, but there are 32"))
    );
    assert_eq!(on_machine(4, 64 * GIB, &set).threads.warning(), None);
    assert_eq!(on_machine(2, GIB, &[("num.replica.fetchers", "8")]).threads.replication, 8);
}

#[test]
fn a_listener_may_have_its_own_number_and_an_invalid_one_is_reported() {
    let invalid = "listener.name.controller.num.network.threads";
    let settings =
        on_machine(4, GIB, &[("listener.name.plaintext.num.network.threads", " 6"), (invalid, "0")]);
    assert_eq!(["PLAINTEXT", "CONTROLLER"].map(|name| settings.threads.network_of(name)), [6, 4]);
    assert_eq!(settings.threads.network_max(), 6);
    assert_eq!(settings.without_effect, [invalid]);
}

#[test]
fn the_default_returns_when_a_dynamic_number_is_deleted() {
    let none = Properties::new();
    let own: Properties = [("log.cleaner.threads".to_owned(), "2".to_owned())].into();
    let (changed, _) = on_machine(32, 64 * GIB, &[]).with_dynamic(&none, &own);
    assert_eq!(counts(&changed), [32, 16, 2]);
    assert_eq!(counts(&changed.with_dynamic(&none, &none).0), [32, 16, 16]);
}

#[test]
fn a_first_dynamic_number_is_compared_with_the_threads_in_effect_and_can_be_deleted() {
    let none = Properties::new();
    let settings = on_machine(32, 64 * GIB, &[]);
    for (name, highest) in
        [("num.network.threads", 64), ("num.replica.fetchers", 32), ("log.cleaner.threads", 32)]
    {
        let own = |count: i32| Properties::from([(name.to_owned(), count.to_string())]);
        assert!(settings.check_dynamic(&own(highest), DynamicLevel::Broker).is_ok(), "{name}");
        assert!(settings.check_dynamic(&own(highest + 1), DynamicLevel::Broker).is_err(), "{name}");
        let (changed, _) = settings.with_dynamic(&none, &own(highest));
        assert!(changed.check_dynamic(&none, DynamicLevel::Broker).is_ok(), "{name}");
        assert!(changed.check_dynamic(&own(2), DynamicLevel::Broker).is_err(), "{name}: less than half");
    }
}
