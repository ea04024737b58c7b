//! The bytes of keys and values. `interop/clients/rustclient` compares them with Java's serializers.

use std::fmt::Debug;

use klamm_client::{Bytes, Deserializer, Json, Serializer, Standard};

fn check<T: PartialEq + Debug>(data: T, bytes: &'static [u8])
where
    Standard: Serializer<T> + Deserializer<T>,
{
    assert_eq!(Standard.serialize("t", &data).unwrap(), bytes);
    assert_eq!(Deserializer::<T>::deserialize(&Standard, "t", &Bytes::from_static(bytes)).unwrap(), data);
}

fn is_refused<T>(bytes: &'static [u8]) -> bool
where
    Standard: Deserializer<T>,
{
    Standard.deserialize("t", &Bytes::from_static(bytes)).is_err()
}

#[test]
fn standard_types_have_the_formats_of_java() {
    check(-2_i16, b"\xff\xfe");
    check(258_i32, b"\0\0\x01\x02");
    check(1_i64 << 32, b"\0\0\0\x01\0\0\0\0");
    check(1.5_f32, b"\x3f\xc0\0\0");
    check(-2.0_f64, b"\xc0\0\0\0\0\0\0\0");
    check(true, b"\x01");
    check("\u{e9}".to_owned(), b"\xc3\xa9");
    check(vec![0, 255], b"\0\xff");
    check(uuid::Uuid::from_u128(0xab), b"00000000-0000-0000-0000-0000000000ab");
    assert!(is_refused::<i64>(b"\0\0\0\x01") && is_refused::<bool>(b"\x02"));
    assert!(is_refused::<String>(b"\xff") && is_refused::<uuid::Uuid>(b"ab"));
}

#[test]
fn json_may_begin_with_a_byte_order_mark() {
    let read: Vec<u8> = Json.deserialize("t", &Bytes::from("\u{feff} [1, 2]\r\n")).unwrap();
    assert_eq!(Json.serialize("t", &read).unwrap(), &b"[1,2]"[..]);
}
