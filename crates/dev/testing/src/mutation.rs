//! Damaged copies of valid inputs, for the tests of parsers that `cargo test` runs. `fuzz/` searches further.

/// Limits of lengths and counts, in the forms of binary and text formats.
const EXTREMES: [&[u8]; 12] = [
    b"\0",
    b"\xff",
    b"\x7f\xff",
    b"\x7f\xff\xff\xff",
    b"\xff\xff\xff\xff",
    b"\xfe\xff\xff\xff\x0f",
    b"\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01",
    b"-",
    b"2147483647",
    b"9223372036854775808",
    b"e-2147483648",
    "\u{10ffff}".as_bytes(),
];

/// The same seed makes the same inputs.
pub struct Mutator(u64);

impl Mutator {
    pub fn new(seed: u64) -> Mutator {
        Mutator(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15))
    }

    /// One of `choices`, which must not be empty.
    pub fn pick<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        &choices[self.up_to(choices.len() - 1)]
    }

    /// `valid` after one to three changes. Some of them insert a part of `other`.
    pub fn mutated(&mut self, valid: &[u8], other: &[u8]) -> Vec<u8> {
        let mut bytes = valid.to_vec();
        for _ in 0..=self.up_to(1) * self.up_to(2) {
            let start = self.up_to(bytes.len());
            let (length, new) = self.change(&bytes[start..], other);
            bytes.splice(start..bytes.len().min(start + length), new);
        }
        bytes
    }

    /// Like [`Mutator::mutated`]. Bytes that are not UTF-8 are replaced.
    pub fn mutated_text(&mut self, valid: &str, other: &str) -> String {
        String::from_utf8_lossy(&self.mutated(valid.as_bytes(), other.as_bytes())).into_owned()
    }

    /// How many bytes at the beginning of `rest` are replaced, and by what.
    fn change(&mut self, rest: &[u8], other: &[u8]) -> (usize, Vec<u8>) {
        let length = 1 + self.up_to(15);
        let extreme = *self.pick(&EXTREMES);
        let part = |bytes: &[u8]| bytes[..length.min(bytes.len())].to_vec();
        match self.up_to(8) {
            0 => (1, vec![self.up_to(255) as u8]),
            1 => (1, Vec::from_iter(rest.first().map(|byte| byte ^ (1 << self.up_to(7))))),
            2 => (length, Vec::new()),
            3 => (rest.len(), Vec::new()),
            4 => (0, extreme.to_vec()),
            5 => (extreme.len(), extreme.to_vec()),
            6 => (0, part(rest).repeat(*self.pick(&[1, 2, 200]))),
            7 => (0, part(&other[self.up_to(other.len())..])),
            _ => (length, part(&other[self.up_to(other.len())..])),
        }
    }

    /// A linear congruential generator. Only its high bits are used, because the low ones have short periods.
    fn up_to(&mut self, last: usize) -> usize {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.0 >> 33) as usize % (last + 1)
    }
}
