//! A batch whose large values stay in the buffers of their owners, so that a producer sends them without a copy.

use bytes::{Bytes, BytesMut};

/// The bytes of a batch, in pieces.
#[derive(Clone, Debug, Default)]
pub struct SplicedBatch {
    /// The batch without `values`.
    pub(crate) bytes: Bytes,
    /// Each with its position in `bytes`, ascending.
    pub(crate) values: Vec<(usize, Bytes)>,
}

impl SplicedBatch {
    /// Smaller values are cheaper to copy than to send as pieces of their own.
    pub const VALUE_BYTES_MIN: usize = 64 << 10;

    pub fn size(&self) -> usize {
        self.bytes.len() + self.values.iter().map(|(_, value)| value.len()).sum::<usize>()
    }

    /// The bytes in their order.
    pub fn pieces(&self) -> Vec<Bytes> {
        let mut pieces = Vec::with_capacity(2 * self.values.len() + 1);
        let mut from = 0;
        for (at, value) in &self.values {
            pieces.extend([self.bytes.slice(from..*at), value.clone()]);
            from = *at;
        }
        pieces.push(self.bytes.slice(from..));
        pieces
    }

    /// The batch in one piece. This copies it, if it has several.
    pub fn joined(self) -> Bytes {
        if self.values.is_empty() { self.bytes } else { self.pieces().concat().into() }
    }

    /// The batch's own buffer, unless something else still uses it.
    pub fn into_buffer(self) -> Option<BytesMut> {
        self.bytes.try_into_mut().ok()
    }
}

impl From<Bytes> for SplicedBatch {
    fn from(bytes: Bytes) -> SplicedBatch {
        SplicedBatch { bytes, values: Vec::new() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{BatchBuilder, BatchOptions, Compression, CompressionType, Header, Scratch};

    #[test]
    fn shared_values_give_the_same_bytes_as_copied_ones() {
        let sizes = [10, SplicedBatch::VALUE_BYTES_MIN, 70_000, 0, 60_000, 60_000, 100_000, 5];
        let headers = [Header { key: b"name", value: Some(b"value") }];
        for (codec, count) in
            CompressionType::ALL.into_iter().flat_map(|codec| (1..=8).map(move |count| (codec, count)))
        {
            let options = BatchOptions { compression: Compression::of(codec), ..BatchOptions::default() };
            let (mut copied, mut shared) = (BatchBuilder::new(options), BatchBuilder::new(options));
            for (number, size) in sizes.into_iter().enumerate().take(count) {
                let (value, headers) = (Bytes::from(vec![number as u8; size]), &headers[..number % 2]);
                copied.append(7, Some(b"key"), Some(&value), headers).expect("small");
                shared.append_shared(7, Some(b"key"), &value, headers).expect("small");
            }
            assert_eq!(shared.uncompressed_size(), copied.uncompressed_size());
            let (copied, shared) =
                (copied.build(&mut Scratch::new()), shared.build_spliced(&mut Scratch::new()));
            let large = sizes[..count].iter().filter(|size| **size >= SplicedBatch::VALUE_BYTES_MIN).count();
            assert_eq!(shared.values.len(), if codec == CompressionType::None { large } else { 0 });
            assert_eq!(shared.size(), copied.len());
            assert!(shared.joined() == copied, "{codec:?}, {count} records");
        }
    }
}
