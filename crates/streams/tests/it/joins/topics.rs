//! The names and bytes of a join's topics.

use klamm_streams::{Builder, Bytes, JoinWindow, TestDriver, Topic};

use super::setup::{Kind, LEFT, RIGHT, join, play, topology, window};

fn describe(kind: Kind, name: &str, window: JoinWindow) -> String {
    let app = Builder::new();
    drop(join(kind, name, [app.stream(&LEFT), app.stream(&RIGHT)], window));
    app.build().map_or_else(|error| error.to_string(), |topology| topology.to_string())
}

#[test]
fn a_generated_name_determines_the_others() {
    let stores = "[KSTREAM-JOINTHIS-0000000009-store] [KSTREAM-OUTEROTHER-0000000010-store] \
                  [KSTREAM-OUTERSHARED-0000000009-store]";
    assert!(describe(Kind::Left, "KSTREAM-JOINTHIS-0000000009-store", window(1, 1, 0)).contains(stores));
}

#[test]
fn unusable_names_and_windows_are_refused() {
    for (name, window, expected) in [
        ("", window(1, 1, 0), "a join has an empty name"),
        ("KSTREAM-JOINTHIS-0000000009-store", window(1, 1, 0), "such as KSTREAM-OUTERTHIS-0000000004-store"),
        ("j", window(0, 0, 0), "the join j would keep no record"),
    ] {
        let text = describe(Kind::Outer, name, window);
        assert!(text.contains(expected), "{text}");
    }
}

/// Keys and values in hexadecimal, and timestamps.
fn changelog(driver: &mut TestDriver, store: &str) -> Vec<String> {
    let hex = |bytes: &[u8]| bytes.iter().fold(String::new(), |text, byte| text + &format!("{byte:02x}"));
    let records = driver.take_records(&Topic::<Bytes, Bytes>::named(format!("test-{store}-changelog")));
    let records = records.unwrap().into_iter();
    records
        .map(|it| {
            format!("{} {} {}", hex(&it.key), it.value.map_or("~".into(), |it| hex(&it)), it.timestamp_ms)
        })
        .collect()
}

#[test]
fn changelogs_have_the_bytes_of_java() {
    let mut driver = TestDriver::new(topology(Kind::Left, window(5, 5, 0)));
    play(&mut driver, "k:a@2 k:null@2 k:b@2 k:A@3");
    assert_eq!(
        changelog(&mut driver, "j-this-join-store"),
        [
            "6b000000000000000200000001 61 2",
            "6b000000000000000200000002 ~ 2",
            "6b000000000000000200000003 62 2"
        ]
    );
    assert_eq!(changelog(&mut driver, "j-outer-other-join-store"), ["6b000000000000000300000001 41 3"]);
    assert_eq!(
        changelog(&mut driver, "j-left-shared-join-store"),
        [
            "0000000000000002016b 0100000001000000020161 2",
            "0000000000000002016b 0100000002000000020161000000020162 2",
            "0000000000000002016b ~ 3"
        ]
    );
}
