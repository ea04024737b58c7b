//! Schemas, values and decimals.

use super::*;

fn point() -> Schema {
    let y = SchemaBuilder::new(Type::Int32).with_default(Value::Int32(7));
    Schema::required(Type::Struct(vec![Field::new("x", Schema::required(Type::Int32)), Field::new("y", y)]))
}

#[test]
fn a_missing_field_has_its_default() {
    let value = Value::from(Struct::new(point(), vec![1.into(), Value::Null]));
    assert_eq!(point().validate(&value), Ok(()));
    assert_eq!([value.get("y"), value.get("z")], [Some(&Value::Int32(7)), None]);
    assert_eq!(value.to_string(), "Struct{x=1}");
}

#[test]
fn a_wrong_value_is_named_with_its_field() {
    let message =
        |x: Value| point().validate(&Struct::new(point(), vec![x, 2.into()]).into()).unwrap_err().message;
    assert_eq!(message(Value::Null), "field x: null used for a required INT32");
    assert_eq!(message(Value::Date(1)), "field x: Date used instead of INT32");
}

#[test]
fn decimals_are_printed_like_those_of_java() {
    for (text, printed) in [
        ("-1.50", "-1.50"),
        (".000001", "0.000001"),
        ("0.00000012", "1.2E-7"),
        ("3e2", "3E+2"),
        ("0.00", "0.00"),
        ("+12", "12"),
    ] {
        assert_eq!(Decimal::parse(text).unwrap().to_string(), printed);
    }
    for text in ["", "-", ".", "1e", "1_0", "--1", "1.2.3", "NaN"] {
        assert_eq!(Decimal::parse(text), None, "{text}");
    }
}

#[test]
fn a_change_of_the_scale_loses_no_digit() {
    let number = Decimal::new(-1280, 2);
    assert_eq!([number.with_scale(1), number.with_scale(0)], [Some(Decimal::new(-128, 1)), None]);
    assert_eq!(Decimal::new(-128, 1).to_bytes(), [0x80]);
    assert_eq!((number.wrapping_i64(), number.to_f64()), (-12, -12.8));
    assert_eq!(Decimal::new(1, i32::MIN).with_scale(0), None);
}

#[test]
fn the_bytes_of_a_decimal_are_the_shortest_of_its_integer() {
    let powers = (0..127).map(|bit| 1_i128 << bit).chain((0..39).map(|digits| 10_i128.pow(digits)));
    for number in powers.flat_map(|power| [power - 1, power, -power, -power - 1]) {
        let bits = 129 - (number ^ (number >> 127)).leading_zeros() as usize;
        let bytes = &number.to_be_bytes()[16 - bits.div_ceil(8)..];
        assert_eq!(Decimal::new(number, 2).to_bytes(), bytes, "{number}");
        assert_eq!(Decimal::from_bytes(bytes, 2), Some(Decimal::new(number, 2)));
    }
}

#[test]
fn maps_have_the_order_of_java() {
    for count in [3, 12, 13, 100] {
        let mut keys: Vec<String> = (0..count).map(|number| format!("key{}", number * 37)).collect();
        let twice = [1, 2]
            .into_iter()
            .flat_map(|round| keys.iter().map(move |key| (key.as_str().into(), round.into())));
        let ordered = in_hash_order(twice.collect());
        klamm_java::hash_order(&mut keys);
        assert_eq!(ordered, keys.iter().map(|key| (key.as_str().into(), 2.into())).collect::<Vec<_>>());
    }
}

#[test]
fn many_keys_with_one_hash_keep_their_order() {
    let keys = || (0..100_000_u32).map(|number| Value::Bytes(number.to_be_bytes().to_vec().into()));
    let entries = |value: i32| keys().map(move |key| (key, Value::from(value)));
    assert!(in_hash_order(entries(1).chain(entries(2)).collect()).into_iter().eq(entries(2)));
    assert_eq!(in_hash_order(vec![(f64::NAN.into(), Value::Null); 3]).len(), 1);
}
