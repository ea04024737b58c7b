//! CRC-32C over a batch, from its attributes to its end.

use crc_fast::{CrcAlgorithm, Digest};

/// CRC-32C (Castagnoli) of `bytes`.
#[inline]
pub fn crc32c(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iscsi(bytes)
}

/// CRC-32 as in zlib, which messages of magic 0 and 1 have.
pub fn crc32(bytes: &[u8]) -> u32 {
    crc_fast::crc32_iso_hdlc(bytes)
}

/// Continues a CRC-32C: `crc32c_append(crc32c(a), b) == crc32c(a ++ b)`.
pub fn crc32c_append(crc: u32, bytes: &[u8]) -> u32 {
    let mut digest = Digest::new_with_init_state(CrcAlgorithm::Crc32Iscsi, u64::from(!crc));
    digest.update(bytes);
    digest.finalize() as u32
}

/// The CRC-32C of two byte strings after each other, from the CRCs of both and the size of the second.
pub(crate) fn crc32c_join(first: u32, second: u32, second_size: usize) -> u32 {
    // Each following byte multiplies a CRC by x⁸. crc-fast does this with matrices, which is much slower.
    let mut shifted = first;
    let mut power = 1 << (31 - 8);
    let mut size = second_size;
    while size > 0 {
        if size & 1 == 1 {
            shifted = multiply(shifted, power);
        }
        power = multiply(power, power);
        size >>= 1;
    }
    shifted ^ second
}

/// The product of two polynomials modulo that of CRC-32C. The highest bit stands for x⁰.
fn multiply(mut one: u32, other: u32) -> u32 {
    const POLYNOMIAL: u32 = 0x82f6_3b78;
    let mut product = 0;
    for bit in (0..u32::BITS).rev() {
        product ^= one * (other >> bit & 1);
        one = (one >> 1) ^ (POLYNOMIAL * (one & 1));
    }
    product
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn check_value_of_the_polynomial() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(b""), 0);
    }

    #[test]
    fn appending_and_joining_equal_the_whole() {
        let bytes: Vec<u8> = (0..1000u32).map(|i| (i * 7) as u8).collect();
        for cut in [0, 1, 15, 16, 500, 999, 1000] {
            assert_eq!(crc32c_append(crc32c(&bytes[..cut]), &bytes[cut..]), crc32c(&bytes), "{cut}");
            let (first, second) = bytes.split_at(cut);
            assert_eq!(crc32c_join(crc32c(first), crc32c(second), second.len()), crc32c(&bytes), "{cut}");
        }
    }
}
