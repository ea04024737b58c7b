//! The stream of the binary log. A connection that has begun it can do nothing else.

use bytes::{Buf, Bytes};
use mysql_common::proto::MySerialize;

use crate::client::{Connection, State};
use crate::error::Error;
use crate::packets::{OK, is_end};
use crate::socket::serialized;

impl Connection {
    /// Sends `ComBinlogDump` or `ComBinlogDumpGtid`. A refusal arrives in place of the first event.
    pub async fn start_binlog(&mut self, request: &dyn MySerialize) -> Result<(), Error> {
        self.send(serialized(request)).await?;
        self.state = State::Events;
        Ok(())
    }

    /// The next event, from its header to its checksum. `None` means that the server has ended the stream.
    /// Dropping the future loses no event, and the timeout keeps running.
    pub async fn next_event(&mut self) -> Result<Option<Bytes>, Error> {
        if self.state != State::Events {
            return Ok(None);
        }
        let packet = self.socket.next().await?;
        self.event(packet)
    }

    fn event(&mut self, mut packet: Bytes) -> Result<Option<Bytes>, Error> {
        if is_end(&packet) {
            self.state = State::Idle;
            return Ok(None);
        }
        if packet.try_get_u8() != Ok(OK) {
            return Err(Error::violation("a packet that is no event of the binary log"));
        }
        Ok(Some(packet))
    }
}
