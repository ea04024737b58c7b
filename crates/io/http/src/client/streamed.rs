//! A response's body that is read while it arrives, such as a stream of events.

use bytes::{Bytes, BytesMut};
use klamm_transport::Stream;

use super::fault::FetchFault;
use super::response::{Fetched, Framing, Input, chunk_size, framing};

/// The connection of a response whose head has been read. Dropping it closes the connection.
pub struct StreamedBody {
    input: Input<Stream>,
    expected: Expected,
}

/// What the next bytes are.
#[derive(Clone, Copy)]
enum Expected {
    /// This number of bytes, and then the end of the body.
    Last(u64),
    ChunkSize,
    /// This number of bytes, and then the end of the chunk.
    Chunk(u64),
    UntilClose,
}

impl StreamedBody {
    pub(super) async fn after_head(stream: Stream) -> Result<(Fetched, StreamedBody), FetchFault> {
        let mut input = Input { stream, buffer: BytesMut::new() };
        let (head, _) = input.final_head().await?;
        let expected = match framing(&head)? {
            Framing::Length(length) => Expected::Last(length as u64),
            Framing::Chunks => Expected::ChunkSize,
            Framing::Close => Expected::UntilClose,
        };
        Ok((head, StreamedBody { input, expected }))
    }

    /// Waits for the next bytes, also for a part of a chunk; `None` at the end. Dropping the future loses no bytes.
    ///
    /// # Errors
    /// The connection has failed or ended too early, or a chunk is malformed.
    pub async fn next_part(&mut self) -> Result<Option<Bytes>, FetchFault> {
        loop {
            self.expected = match self.expected {
                Expected::Last(0) => return Ok(None),
                Expected::ChunkSize => match self.input.parse(chunk_size).await? {
                    0 => Expected::Last(0),
                    size => Expected::Chunk(size),
                },
                Expected::Chunk(0) => match &self.input.take(2).await?[..] {
                    b"\r\n" => Expected::ChunkSize,
                    _ => return Err(FetchFault::Malformed("chunk")),
                },
                _ => return self.data().await,
            };
        }
    }

    async fn data(&mut self) -> Result<Option<Bytes>, FetchFault> {
        let has_ended = self.input.buffer.is_empty() && !self.input.fill().await?;
        let mut length = self.input.buffer.len();
        match &mut self.expected {
            Expected::UntilClose if has_ended => return Ok(None),
            _ if has_ended => return Err(FetchFault::Incomplete),
            Expected::Last(missing) | Expected::Chunk(missing) => {
                length = length.min(usize::try_from(*missing).unwrap_or(usize::MAX));
                *missing -= length as u64;
            }
            Expected::ChunkSize | Expected::UntilClose => {}
        }
        Ok(Some(self.input.buffer.split_to(length).freeze()))
    }
}
