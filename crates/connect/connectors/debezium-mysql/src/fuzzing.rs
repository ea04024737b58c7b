//! The private parsers that the targets in `fuzz/` call.

use klamm_connect_api::{Bytes, Failure};

use crate::binlog::{Assembler, Body, Decoder, Item};
pub use crate::events::{Captured, Events, Stamp};
pub use crate::gtid::GtidSet;
pub use crate::settings::{MARIADB_SETTINGS, MYSQL_SETTINGS, Options};
pub use crate::types::{RowDecoder, json_text};

/// Reads events as the stream does, and counts what their transactions have.
#[derive(Default)]
pub struct Binlog {
    decoder: Decoder,
    assembler: Assembler,
    /// Numbers of the row events that were decoded, and of those in transactions that have ended.
    pub decoded_rows: usize,
    pub assembled_rows: usize,
    /// The GTIDs of these transactions.
    pub gtids: GtidSet,
}

impl Binlog {
    pub fn push(&mut self, packet: &Bytes) -> Result<(), Failure> {
        let mut next = self.decoder.decode(packet)?;
        if next.is_none() {
            next = self.decoder.unpack()?;
        }
        while let Some(event) = next {
            self.decoded_rows += usize::from(matches!(event.body, Body::Rows(_)));
            if let Some(Item::Transaction(transaction)) = self.assembler.push(event)? {
                let events = transaction.content.events.iter();
                self.assembled_rows += events.filter(|event| matches!(event.body, Body::Rows(_))).count();
                if let Some(gtid) = &transaction.gtid {
                    self.gtids.add(gtid);
                }
            }
            next = self.decoder.unpack()?;
        }
        Ok(())
    }
}
