//! MD5 (RFC 1321), for formats and protocols that prescribe it. It does not resist collisions.

use std::sync::LazyLock;

const BLOCK: usize = 64;
const SHIFTS: [[u32; 4]; 4] = [[7, 12, 17, 22], [5, 9, 14, 20], [4, 11, 16, 23], [6, 10, 15, 21]];
static SINES: LazyLock<[u32; 64]> =
    LazyLock::new(|| std::array::from_fn(|step| (((step + 1) as f64).sin().abs() * 4_294_967_296.0) as u32));

/// The digest as a big-endian number: `{:032x}` prints its usual form.
pub fn md5(bytes: &[u8]) -> u128 {
    let (blocks, rest) = bytes.as_chunks::<BLOCK>();
    let mut end = [rest, &[0x80]].concat();
    end.resize((end.len() + 8).next_multiple_of(BLOCK) - 8, 0);
    end.extend((bytes.len() as u64 * 8).to_le_bytes());
    let start = [0x6745_2301, 0xefcd_ab89, 0x98ba_dcfe, 0x1032_5476];
    let words = blocks.iter().chain(end.as_chunks().0).fold(start, digest_block);
    words.iter().fold(0, |bits, word| bits << 32 | u128::from(word.swap_bytes()))
}

fn digest_block(state: [u32; 4], block: &[u8; BLOCK]) -> [u32; 4] {
    let words = block.as_chunks::<4>().0;
    let [mut a, mut b, mut c, mut d] = state;
    for (step, sine) in SINES.iter().enumerate() {
        let (mixed, word) = match step / 16 {
            0 => (b & c | !b & d, step),
            1 => (d & b | !d & c, 5 * step + 1),
            2 => (b ^ c ^ d, 3 * step + 5),
            _ => (c ^ (b | !d), 7 * step),
        };
        let sum =
            a.wrapping_add(mixed).wrapping_add(*sine).wrapping_add(u32::from_le_bytes(words[word % 16]));
        (a, b, c, d) = (d, b.wrapping_add(sum.rotate_left(SHIFTS[step / 16][step % 4])), b, c);
    }
    std::array::from_fn(|at| state[at].wrapping_add([a, b, c, d][at]))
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
