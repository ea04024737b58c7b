//! The configs of tiered topics. The messages are those in `LogConfig` of Kafka 4.4.

use klamm_settings::topic::TopicTiering;

use super::*;

/// The configs of a tiered topic, with others that are separated by spaces.
fn tiered(others: &str) -> Properties {
    properties(&format!("remote.storage.enable=true {others}").replace(' ', "\n"))
}

#[test]
fn a_topic_is_tiered_only_on_a_broker_with_tiered_storage() {
    let (on, off) = (settings(&[URL]), settings(&[]));
    let flags = |settings: &Settings, others| {
        let TopicTiering { is_enabled, copies, deletes_on_disable, .. } =
            settings.topic_config(&tiered(others)).tiering;
        [is_enabled, copies, deletes_on_disable]
    };
    assert_eq!(flags(&on, ""), [true, true, false]);
    assert_eq!(flags(&on, "remote.log.copy.disable=true"), [true, false, false]);
    let compacted = on.topic_config(&tiered("cleanup.policy=delete,compact"));
    assert!(
        compacted.tiering.is_enabled && compacted.tiering.ignores_compaction && !compacted.cleanup_compact
    );
    assert_eq!(
        flags(&on, "remote.storage.enable=false remote.log.delete.on.disable=true"),
        [false, false, true]
    );
    assert_eq!(flags(&off, "remote.log.delete.on.disable=true"), [false; 3]);
    assert!(!off.topic_config(&tiered("")).tiering.is_enabled && !on.topic_defaults.tiering.is_enabled);
}

#[test]
fn limits_that_refer_to_others_are_resolved() {
    let limits = |settings: &Settings, others| {
        let it = settings.topic_config(&tiered(others)).tiering;
        [it.local_retention_ms, it.local_retention_bytes, it.copy_lag_ms, it.copy_lag_bytes]
    };
    let on = settings(&[URL]);
    assert_eq!(limits(&on, ""), [604_800_000, -1, 0, -1]);
    assert_eq!(limits(&on, "retention.ms=9 retention.bytes=8 remote.copy.lag.ms=-1"), [9, 8, 9, 8]);
    assert_eq!(
        limits(&on, "local.retention.ms=7 local.retention.bytes=6 remote.copy.lag.ms=-1"),
        [7, 6, 7, 6]
    );
    let stored = properties(
        "log.local.retention.ms=5\nlog.local.retention.bytes=4\nlog.remote.copy.lag.ms=3\nlog.remote.copy.lag.bytes=2",
    );
    assert_eq!(limits(&on.with_dynamic(&stored, &Properties::new()).0, ""), [5, 4, 3, 2]);
}

#[test]
fn conflicting_configs_are_refused_with_kafkas_messages_in_its_order() {
    let cases = [
        (
            "cleanup.policy=delete,compact local.retention.ms=-1",
            "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list.",
        ),
        (
            "retention.bytes=0 local.retention.bytes=1 local.retention.ms=-1",
            "Invalid value 1 for configuration local.retention.bytes: Value must not be more than retention.bytes \
             property value: 0",
        ),
        (
            "local.retention.ms=-1 retention.bytes=1 remote.copy.lag.bytes=2",
            "Invalid value -1 for configuration local.retention.ms: Value must not be -1 as retention.ms value is set \
             as 604800000.",
        ),
        (
            "retention.bytes=1 remote.copy.lag.bytes=2 local.retention.ms=3 remote.copy.lag.ms=4",
            "Invalid value 2 for configuration remote.copy.lag.bytes: Value must not exceed local.retention.bytes \
             (effective value: 1)",
        ),
        (
            "local.retention.ms=3 remote.copy.lag.ms=4 remote.log.copy.disable=true",
            "Invalid value 4 for configuration remote.copy.lag.ms: Value must not exceed local.retention.ms \
             (effective value: 3)",
        ),
        (
            "remote.log.copy.disable=true local.retention.ms=3 local.retention.bytes=3",
            "When `remote.log.copy.disable` is set to true, the `local.retention.bytes` and `retention.bytes` must be \
             set to the identical value because there will be no more logs copied to the remote storage.",
        ),
    ];
    let on = settings(&[URL]);
    for (others, message) in cases {
        assert_eq!(on.check_topic_configs(&tiered(others)).expect_err(others).java_message(), message);
        let untiered = tiered(&format!("{others} remote.storage.enable=false"));
        assert_eq!(on.check_topic_configs(&untiered), Ok(()), "{others}");
    }
}

#[test]
fn configs_at_the_limits_are_accepted() {
    let on = settings(&[URL]);
    for others in [
        "cleanup.policy=",
        "retention.ms=5 local.retention.ms=5 remote.copy.lag.ms=5 remote.log.copy.disable=true",
        "retention.ms=-1 local.retention.ms=-1 remote.copy.lag.ms=9 local.retention.bytes=-1 remote.copy.lag.bytes=9",
        "local.retention.ms=0 local.retention.bytes=0",
        "remote.log.copy.disable=true",
    ] {
        assert_eq!(on.check_topic_configs(&tiered(others)), Ok(()), "{others}");
    }
}

#[test]
fn a_controller_without_the_switch_lets_a_topic_stay_tiered() {
    let (on, off, none) = (settings(&[URL]), settings(&[]), Properties::new());
    assert!(off.check_topic_change(&none, &tiered("")).is_err());
    assert_eq!(on.check_topic_change(&none, &tiered("")), Ok(()));
    for settings in [on, off] {
        let change =
            |others| settings.check_topic_change(&tiered(""), &tiered(others)).map_err(|it| it.to_string());
        assert_eq!(change("retention.ms=5"), Ok(()));
        assert!(
            change("cleanup.policy=compact").is_err_and(|text| text.starts_with("Remote log storage only"))
        );
        assert!(
            change("remote.storage.enable=false")
                .is_err_and(|text| text.starts_with("It is invalid to disable"))
        );
        assert_eq!(change("remote.storage.enable=false remote.log.delete.on.disable=true"), Ok(()));
    }
}
