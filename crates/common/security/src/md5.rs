//! MD5 (RFC 1321), for formats and protocols that prescribe it. It does not resist collisions.

use ::md5::{Digest, Md5};

/// The digest as a big-endian number: `{:032x}` prints its usual form.
pub fn md5(bytes: &[u8]) -> u128 {
    u128::from_be_bytes(Md5::digest(bytes).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn digests_are_those_of_md5sum() {
        for (len, expected) in [
            (0, 0xd41d8cd98f00b204e9800998ecf8427e),
            (55, 0x04364420e25c512fd958a70738aa8f72),
            (56, 0x668a72d5ba17f08e62dabcafad6db14b),
            (64, 0xc1bb4f81d892b2d57947682aeb252456),
            (1000, 0x398533d48111e9f664b1f64cb10c4b63),
        ] {
            assert_eq!(md5("x".repeat(len).as_bytes()), expected, "{len} bytes");
        }
    }
}
