//! The private parsers that the targets in `fuzz/` call.

use bytes::{Bytes, BytesMut};
use mysql_common::constants::CapabilityFlags;
use mysql_common::io::ParseBuf;
pub use mysql_common::packets::AuthPlugin;
use mysql_common::packets::{CommonOkPacket, HandshakePacket, OkPacketDeserializer, OldEofPacket};
use mysql_common::proto::codec::packet_to_chunks;

pub use crate::login::{Credentials, Login};
pub use crate::packets::Input;
use crate::packets::is_end;
use crate::{Column, RawRow, Server};

/// A packet as it is sent.
pub fn framed(mut packet: &[u8]) -> BytesMut {
    let mut output = BytesMut::new();
    packet_to_chunks(0, &mut packet, &mut output);
    output
}

/// The server, its nonce, and the plug-in with which the login begins.
pub fn greeting(packet: &[u8]) -> Option<(Server, Vec<u8>, AuthPlugin<'static>)> {
    let greeting: HandshakePacket<'_> = ParseBuf(packet).parse(()).ok()?;
    Some((Server::new(&greeting), greeting.nonce(), crate::startup::first_plugin(&greeting)))
}

pub fn column(packet: &[u8]) -> Option<Column> {
    ParseBuf(packet).parse(()).ok()
}

pub fn row(packet: Bytes, columns: usize) -> RawRow {
    RawRow { packet, columns }
}

/// Whether a packet can end a result.
pub fn is_completion(packet: &[u8]) -> bool {
    let format = CapabilityFlags::CLIENT_PROTOCOL_41;
    if is_end(packet) {
        ParseBuf(packet).parse::<OkPacketDeserializer<'_, OldEofPacket>>(format).is_ok()
    } else {
        ParseBuf(packet).parse::<OkPacketDeserializer<'_, CommonOkPacket>>(format).is_ok()
    }
}
