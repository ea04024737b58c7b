//! Requests and responses as frames with their headers.

use bytes::{BufMut, Bytes};
use klamm_base::codec::{EncodeError, Message, Reader, Writer};
use klamm_records::SplicedBatch;
use klamm_wire::{ApiKey, RequestHeader, ResponseHeader};

use crate::fault::{ClientFault, Unsupported};

/// Correlation ids of callers' requests have only these bits.
pub const CALL_ID_MASK: i32 = i32::MAX >> 1;
/// Correlation id of the requests of SASL, which overtake those that wait in the queue.
pub const SASL_ID: i32 = i32::MAX;

/// Encodes the body of a request in the given version.
pub type Encode<'a> = dyn Fn(&mut Writer, i16) -> Result<(), EncodeError> + 'a;

/// An encoded request with its size in front. Record batches are not copied into it.
pub struct Frame {
    bytes: Bytes,
    /// The pieces of the record batches, each with its position in `bytes`.
    batches: Vec<(usize, Bytes)>,
}

impl Frame {
    #[inline]
    pub fn size(&self) -> usize {
        self.bytes.len() + self.batches.iter().map(|(_, batch)| batch.len()).sum::<usize>()
    }

    /// The bytes in the order in which they are sent.
    #[inline]
    pub fn pieces(&self) -> Vec<&[u8]> {
        let mut pieces = Vec::with_capacity(2 * self.batches.len() + 1);
        let mut from = 0;
        for (at, batch) in &self.batches {
            pieces.extend([&self.bytes[from..*at], &batch[..]]);
            from = *at;
        }
        pieces.push(&self.bytes[from..]);
        pieces
    }
}

/// `batches` fill the gaps that `encode` leaves, in their order.
#[inline]
pub fn request(
    key: ApiKey,
    version: i16,
    correlation_id: i32,
    client_id: &str,
    encode: &Encode<'_>,
    batches: Vec<SplicedBatch>,
) -> Result<Frame, ClientFault> {
    let header = RequestHeader {
        request_api_key: key.key(),
        request_api_version: version,
        correlation_id,
        client_id: Some(client_id.to_owned()),
    };
    let mut writer = Writer::new();
    writer.buf.put_i32(0);
    header
        .encode(&mut writer, key.request_header_version(version))
        .and_then(|()| encode(&mut writer, version))
        .map_err(|error| ClientFault::UnsupportedVersion {
            api: key,
            why: Unsupported::Inexpressible(error),
        })?;
    let size = writer.total_len() - size_of::<i32>();
    let size = i32::try_from(size).unwrap_or_else(|_| panic!("a request of {size} bytes"));
    (&mut writer.buf[..size_of::<i32>()]).put_i32(size);
    assert!(
        writer.gaps.iter().map(|gap| gap.len).eq(batches.iter().map(SplicedBatch::size)),
        "a batch for each gap"
    );
    let placed = writer.gaps.iter().zip(batches);
    let batches =
        placed.flat_map(|(gap, batch)| batch.pieces().into_iter().map(|piece| (gap.at, piece))).collect();
    Ok(Frame { bytes: writer.buf.freeze(), batches })
}

/// The correlation id and the body of a response.
#[inline]
pub fn response(key: ApiKey, version: i16, frame: Bytes) -> Result<(i32, Bytes), ClientFault> {
    let mut reader = Reader::new(frame);
    let header = ResponseHeader::decode(&mut reader, key.response_header_version(version))
        .map_err(|error| ClientFault::Malformed { api: key, error })?;
    Ok((header.correlation_id, reader.rest()))
}
