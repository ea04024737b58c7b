//! Damaged copies of the files of offsets that Java has written.

use crate::offsets::file::{decode, encode};

/// The limits of lengths, and the markers of an array, a reference, null and the end.
const BYTES: [u8; 9] = [0, 1, 0x7f, 0x80, 0xff, b'u', b'q', b'p', b'x'];

#[test]
fn a_file_with_any_damaged_byte_is_refused_or_can_be_written_again() {
    let valid: &[u8] = include_bytes!("data/many-offsets.bin");
    let mut accepted = 0;
    for at in 0..valid.len() {
        assert_eq!(decode(&valid[..at]), None);
        let (before, after) = (&valid[..at], &valid[at + 1..]);
        let replaced = BYTES.map(|byte| [before, &[byte], after].concat());
        let inserted = BYTES.map(|byte| [before, &[byte], &valid[at..]].concat());
        for bytes in replaced.into_iter().chain(inserted).chain([[before, after].concat()]) {
            let Some(entries) = decode(&bytes) else { continue };
            assert!(encode(&entries).len() <= bytes.len(), "byte {at}");
            assert_eq!(decode(&encode(&entries)), Some(entries), "byte {at}");
            accepted += 1;
        }
    }
    assert!(accepted > valid.len(), "{accepted}");
}
