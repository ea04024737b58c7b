//! MurmurHash3 with 128 bits, in its variant for 64-bit processors (Kafka: `Murmur3.hash128`).

pub type Hash = [u8; 16];

const KAFKA_SEED: u64 = 104_729;
const FACTORS: [u64; 2] = [0x87c3_7b91_1142_53d5, 0x4cf5_ad43_2745_937f];

/// Both halves are big-endian, as in the topics of a join.
pub fn hash(bytes: &[u8]) -> Hash {
    seeded(bytes, KAFKA_SEED).to_be_bytes()
}

/// The steps and constants are those of `MurmurHash3_x64_128`. `first` and `second` are its `h1` and `h2`.
fn seeded(bytes: &[u8], seed: u64) -> u128 {
    let mut first = seed;
    let mut second = seed;
    let (blocks, rest) = bytes.as_chunks::<16>();
    for block in blocks {
        let (low, high) = mix_block(*block);
        first = (first ^ low).rotate_left(27).wrapping_add(second).wrapping_mul(5).wrapping_add(0x52dc_e729);
        second =
            (second ^ high).rotate_left(31).wrapping_add(first).wrapping_mul(5).wrapping_add(0x3849_5ab5);
    }
    // The remaining bytes are padded with zeros. Mixing leaves 0 as it is, so this also works if none remain.
    let mut last = [0; 16];
    last[..rest.len()].copy_from_slice(rest);
    let (low, high) = mix_block(last);
    let length = bytes.len() as u64;
    let (first, second) = add_to_each_other(first ^ low ^ length, second ^ high ^ length);
    let (first, second) = add_to_each_other(final_mix(first), final_mix(second));
    (u128::from(first) << 64) | u128::from(second)
}

fn mix_block(block: [u8; 16]) -> (u64, u64) {
    let block = u128::from_le_bytes(block);
    let [one, other] = FACTORS;
    let low = (block as u64).wrapping_mul(one).rotate_left(31).wrapping_mul(other);
    let high = ((block >> 64) as u64).wrapping_mul(other).rotate_left(33).wrapping_mul(one);
    (low, high)
}

fn add_to_each_other(first: u64, second: u64) -> (u64, u64) {
    let sum = first.wrapping_add(second);
    (sum, sum.wrapping_add(second))
}

/// Lets each bit affect all others (`fmix64`).
fn final_mix(mut half: u64) -> u64 {
    half ^= half >> 33;
    half = half.wrapping_mul(0xff51_afd7_ed55_8ccd);
    half ^= half >> 33;
    half = half.wrapping_mul(0xc4ce_b9fe_1a85_ec53);
    half ^ (half >> 33)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn has_the_published_results() {
        assert_eq!(seeded(b"", 0), 0);
        assert_eq!(seeded(b"hello", 0), 0xcbd8_a7b3_41bd_9b02_5b1e_906a_48ae_1d19);
        let sentence = b"The quick brown fox jumps over the lazy dog";
        assert_eq!(seeded(sentence, 0), 0xe34b_bc7b_bc07_1b6c_7a43_3ca9_c49a_9347);
    }
}
