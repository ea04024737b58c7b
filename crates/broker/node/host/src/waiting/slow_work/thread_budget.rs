//! How much of one Produce request a network thread validates. The rest is slow work, so that a small request with
//! batches that decompress to many bytes, or that a topic recompresses with a strong codec, delays only its own client.
//!
//! | | Counts |
//! |---|---|
//! | a batch | as one of 2,000 |
//! | its decompressed bytes | once |
//! | its recompressed bytes | multiplied by how much slower compression is, roughly |

use klamm_records::{Compression, CompressionType};

/// Number of batches, and of bytes in them, that the network thread may still validate.
#[derive(Debug)]
pub struct ThreadBudget {
    batches: usize,
    bytes: u64,
}

impl ThreadBudget {
    /// The budget of a request with `records_bytes` bytes of batches. Requests of usual producers stay within it.
    pub fn of_request(records_bytes: usize) -> ThreadBudget {
        const BYTES_MIN: u64 = 1 << 20;
        const BYTES_MAX: u64 = 4 << 20;
        ThreadBudget { batches: 2_000, bytes: (4 * records_bytes as u64).clamp(BYTES_MIN, BYTES_MAX) }
    }

    /// Counts a batch. Returns false if the network thread may not validate it.
    pub fn begin_batch(&mut self) -> bool {
        let has_room = self.batches > 0;
        self.batches = self.batches.saturating_sub(1);
        has_room
    }

    /// Maximum decompressed bytes of the next batch, given the compression that it is rewritten with.
    pub fn bytes_max(&self, rewritten: Option<Compression>) -> u64 {
        self.bytes / weight(rewritten)
    }

    /// Counts the decompressed bytes of a batch.
    pub fn spend(&mut self, bytes: u64, rewritten: Option<Compression>) {
        self.bytes = self.bytes.saturating_sub(bytes.saturating_mul(weight(rewritten)));
    }
}

/// How many times a byte counts.
fn weight(rewritten: Option<Compression>) -> u64 {
    let Some(Compression { codec, level }) = rewritten else { return 1 };
    match codec {
        CompressionType::None | CompressionType::Snappy | CompressionType::Lz4 => 2,
        CompressionType::Zstd if level <= 3 => 4,
        CompressionType::Zstd if level <= 9 => 16,
        CompressionType::Gzip => 32,
        CompressionType::Zstd => 512,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_share_the_bytes() {
        let mut budget = ThreadBudget::of_request(1_000);
        assert_eq!(budget.bytes_max(None), 1 << 20);
        (0..3).for_each(|_| budget.spend(300_000, None));
        assert_eq!(budget.bytes_max(None), (1 << 20) - 900_000);
        budget.spend(300_000, None);
        assert_eq!(budget.bytes_max(None), 0);
    }

    #[test]
    fn strong_codecs_count_more() {
        let budget = ThreadBudget::of_request(1 << 20);
        let bytes_max = |level| budget.bytes_max(Some(Compression { codec: CompressionType::Zstd, level }));
        assert_eq!((bytes_max(3), bytes_max(9), bytes_max(22)), (1 << 20, 1 << 18, 1 << 13));
    }
}
