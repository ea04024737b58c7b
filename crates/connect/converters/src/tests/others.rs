//! Settings and limits of the converters for strings and headers.

use klamm_connect_api::{Role, Value};

use super::{converter, converter_for, decode};

#[test]
fn other_character_sets_are_refused_with_the_name_of_the_setting() {
    for name in ["converter.encoding", "value.serializer.encoding"] {
        let failure = converter_for(Role::Key, "StringConverter", &[(name, "Shift_JIS")]).err().unwrap();
        assert!(failure.message.contains(name) && failure.message.contains("support"), "{failure}");
    }
}

#[test]
fn a_header_with_more_than_100_levels_stays_bytes() {
    let header = &mut *converter("SimpleHeaderConverter", &[]);
    let nested = |depth: usize| format!("{}1{}", "[".repeat(depth), "]".repeat(depth));
    assert_eq!(decode(header, nested(100)).unwrap().value.to_string(), nested(100));
    for depth in [101, 100_000] {
        assert_eq!(decode(header, nested(depth)).unwrap().value, Value::Bytes(nested(depth).into()));
    }
}

#[test]
fn large_exponents_in_headers_are_not_expanded() {
    let header = &mut *converter("SimpleHeaderConverter", &[]);
    let found = ["1e2000000000", "1e-2000000000", "0e2000000000"]
        .map(|text| decode(header, text).unwrap().value.to_string());
    assert_eq!(found, ["1E+2000000000", "0.0", "0"]);
}
