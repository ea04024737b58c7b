//! Validation of settings and of offsets that users set.

use klamm_connect_api::settings::{check, remarks};
use klamm_connect_api::{Connector, Fields, Plugins, SourceOffset};

use super::server::{context, properties, run, settings};
use crate::PostgresSource;
use crate::offset::partition;
use crate::settings::{Options, SETTINGS};

#[test]
fn settings_that_would_change_the_output_are_refused_by_name() {
    for (name, value) in [
        ("plugin.name", "decoderbufs"),
        ("time.precision.mode", "structured"),
        ("snapshot.mode", "custom"),
        ("column.mask.with.12.chars", "public.users.card"),
        ("column.truncate.to.5.chars", "public.users.name"),
        ("snapshot.select.statement.overrides.public.users", "SELECT 1"),
        ("signal.data.collection", "public.signals"),
        ("database.socketFactory", "com.example.Sockets"),
        ("slot.name", "Upper"),
        ("topic.prefix", "a b"),
        ("table.include.list", "public.(a"),
        ("message.key.columns", "public.users"),
        ("skipped.operations", "r"),
        ("unavailable.value.placeholder", "hex:abc"),
    ] {
        let problems = check(SETTINGS, &properties(&[(name, value)]));
        assert_eq!(problems.iter().map(|problem| problem.name.as_str()).collect::<Vec<_>>(), [name]);
    }
    let mut without_plugin = properties(&[]);
    without_plugin.remove("plugin.name");
    assert!(check(SETTINGS, &without_plugin)[0].message.contains("decoderbufs"));
    let both = settings(properties(&[("table.include.list", "a"), ("table.exclude.list", "b")]));
    assert_eq!(PostgresSource::check(&both)[0].name, "table.exclude.list");
}

#[test]
fn tuning_is_accepted_with_a_remark() {
    let properties =
        properties(&[("max.queue.size", "1"), ("snapshot.max.threads", "4"), ("database.server.name", "a")]);
    assert_eq!((check(SETTINGS, &properties).len(), remarks(SETTINGS, &properties).len()), (0, 3));
    assert!(
        SETTINGS
            .iter()
            .all(|setting| SETTINGS.iter().filter(|other| other.name == setting.name).count() == 1)
    );
    assert!(crate::register(Plugins::default()).classes()[0].task_class.ends_with("PostgresConnectorTask"));
}

#[test]
fn filters_match_whole_names_in_any_case_and_may_contain_commas() {
    let lists = [("table.include.list", r"public\.a{1\,2}, .*\.B"), ("schema.exclude.list", "old")];
    let options = Options::new(&settings(properties(&lists))).expect("valid");
    let tables = [("public", "aa"), ("public", "aaa"), ("new", "b"), ("old", "b"), ("pg_catalog", "b")];
    assert_eq!(
        tables.map(|(schema, table)| options.captures(schema, table) == Ok(true)),
        [true, false, true, false, false]
    );
}

#[test]
fn only_valid_offsets_of_the_connectors_partition_can_be_set() {
    run(async {
        let lsn = Some(Fields::default().with("lsn", 5));
        let cases = [
            ("shop", lsn.clone(), true),
            ("old", None, true),
            ("old", lsn, false),
            ("shop", Some(Fields::default()), false),
        ];
        for (server, offset, is_valid) in cases {
            let changes = [SourceOffset { partition: partition(server), offset }];
            let outcome =
                PostgresSource::alter_offsets(&settings(properties(&[])), &context(None), &changes).await;
            assert_eq!(outcome.is_ok(), is_valid, "{changes:?}");
        }
    });
}
