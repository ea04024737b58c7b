//! The buffer of received packets, and the limits of their sizes.

use bytes::{Bytes, BytesMut};
use mysql_common::proto::codec::{ChunkDecoder, ChunkInfo};

use crate::error::Error;

/// The first byte of a successful response, and of a packet with an event of the binary log.
pub const OK: u8 = 0;
/// The first byte of the end of a list, and of the request for another kind of login.
pub const END: u8 = 0xfe;
const ERROR: u8 = 0xff;

/// Maximum length of a packet before the login has ended.
const LOGIN_BYTES_MAX: usize = 64 << 10;
/// Maximum length of a packet: the largest `max_allowed_packet`, and room for the header of an event.
pub const PACKET_BYTES_MAX: usize = (1 << 30) + (1 << 20);
/// Usual room for one read.
const READ_BYTES: usize = 128 << 10;
/// A buffer that has grown beyond this size is not used again.
const KEPT_BYTES_MAX: usize = 4 << 20;

/// Received bytes. The buffers grow with the bytes that have arrived, not with the length that a packet claims.
pub struct Input {
    bytes: BytesMut,
    decoder: ChunkDecoder,
    /// The chunks of the next packet. A packet has one for each 16 MiB.
    packet: BytesMut,
    /// The sequence number for a response to the last packet.
    pub sequence: u8,
    pub length_max: usize,
}

impl Default for Input {
    fn default() -> Input {
        Input::new()
    }
}

impl Input {
    pub fn new() -> Input {
        Input {
            bytes: BytesMut::new(),
            decoder: ChunkDecoder::Idle,
            packet: BytesMut::new(),
            sequence: 0,
            length_max: LOGIN_BYTES_MAX,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.bytes.is_empty()
    }

    /// The next packet, if it has arrived completely. A packet with an error is returned as `Err`.
    ///
    /// Sequence numbers are not checked, because the error with which a server ends an idle session has a wrong one.
    pub fn take(&mut self) -> Result<Option<Bytes>, Error> {
        // Small packets share one allocation.
        make_room(&mut self.packet);
        let last_sequence = loop {
            let chunk = self.decoder.decode(&mut self.bytes, &mut self.packet, self.length_max);
            match chunk.map_err(Error::malformed)? {
                None => return Ok(None),
                Some(ChunkInfo::Middle(_)) => {}
                Some(ChunkInfo::Last(sequence)) => break sequence,
            }
        };
        self.sequence = last_sequence.wrapping_add(1);
        let packet = self.packet.split().freeze();
        if packet.len() > KEPT_BYTES_MAX {
            self.bytes = BytesMut::from(&self.bytes[..]);
            self.packet = BytesMut::new();
        }
        if packet.first() == Some(&ERROR) { Err(Error::from_packet(&packet)) } else { Ok(Some(packet)) }
    }

    /// The buffer, with room for a read.
    pub fn room(&mut self) -> &mut BytesMut {
        make_room(&mut self.bytes);
        &mut self.bytes
    }
}

fn make_room(buffer: &mut BytesMut) {
    if buffer.capacity() - buffer.len() < READ_BYTES / 8 {
        buffer.reserve(READ_BYTES);
    }
}

/// Whether a packet ends a list. A row with a huge first value has the same first byte, but is longer.
pub fn is_end(packet: &[u8]) -> bool {
    packet.first() == Some(&END) && packet.len() < 9
}
