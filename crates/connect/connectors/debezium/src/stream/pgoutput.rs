//! The replication protocol and version 1 of `pgoutput`, whose transactions arrive whole and in the order of their commits.

use klamm_connect_api::Failure;

use crate::events::{Cell, Relation, RelationColumn};
use crate::offset::Lsn;

/// Microseconds from 1970 to 2000, where PostgreSQL's timestamps begin.
const EPOCH_US: i64 = 946_684_800_000_000;

/// What the server sends on a replication connection.
#[derive(Debug, PartialEq)]
pub enum Frame<'a> {
    /// `lsn` is 0 for messages that have no position, such as relations.
    Data { lsn: Lsn, message: &'a [u8] },
    /// All transactions that have committed before `end` have been sent.
    Keepalive { end: Lsn, wants_reply: bool },
}

impl Frame<'_> {
    pub fn decode(bytes: &[u8]) -> Result<Frame<'_>, Failure> {
        let mut reader = Reader(bytes);
        let frame = reader.byte().zip(reader.u64()).and_then(|(tag, lsn)| match tag {
            b'w' => Some(Frame::Data { lsn, message: reader.0.get(16..)? }),
            b'k' => Some(Frame::Keepalive { end: lsn, wants_reply: *reader.0.get(8)? != 0 }),
            _ => None,
        });
        frame.ok_or_else(|| damaged(bytes))
    }
}

/// Tells the server that the log up to `written` has arrived, and that it may discard the log before `confirmed`.
pub fn status_update(written: Lsn, confirmed: Lsn, now_us: i64, wants_reply: bool) -> Vec<u8> {
    let lsn = confirmed.to_be_bytes();
    [&b"r"[..], &written.to_be_bytes(), &lsn, &lsn, &(now_us - EPOCH_US).to_be_bytes(), &[wants_reply.into()]]
        .concat()
}

#[derive(Debug, PartialEq)]
pub enum Message<'a> {
    Begin {
        tx_id: u32,
        time_us: i64,
    },
    Commit {
        end: Lsn,
    },
    /// The transaction is replicated from another server.
    Origin {
        name: &'a str,
        lsn: Lsn,
    },
    /// Precedes the first change of a table, and the first one after its definition has changed.
    Relation(Relation),
    /// The name of a type. The catalog has more.
    Type,
    /// An insert has no old row and a delete no new one. An update has an old one if its replica identity has changed or is
    /// the whole row.
    Change {
        oid: u32,
        old: Option<Vec<Cell<'a>>>,
        new: Option<Vec<Cell<'a>>>,
        is_update: bool,
    },
    Truncate {
        oids: Vec<u32>,
    },
    /// From `pg_logical_emit_message`.
    Logical {
        is_transactional: bool,
        prefix: &'a str,
        content: &'a [u8],
    },
}

impl Message<'_> {
    pub fn decode(bytes: &[u8]) -> Result<Message<'_>, Failure> {
        let mut reader = Reader(bytes);
        reader.message().filter(|_| reader.0.is_empty()).ok_or_else(|| damaged(bytes))
    }
}

fn damaged(bytes: &[u8]) -> Failure {
    let tag = bytes.first().copied().map_or('?', char::from);
    let length = bytes.len();
    Failure::fatal(format!("cannot read a replication message of the type {tag:?} with {length} bytes"))
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn message(&mut self) -> Option<Message<'a>> {
        Some(match self.byte()? {
            b'B' => {
                let time_us = self.skip(8)?.u64()?.cast_signed().checked_add(EPOCH_US)?;
                Message::Begin { time_us, tx_id: self.u32()? }
            }
            b'C' => {
                let end = self.skip(9)?.u64()?;
                self.skip(8).map(|_| Message::Commit { end })?
            }
            b'O' => Message::Origin { lsn: self.u64()?, name: self.name()? },
            b'R' => Message::Relation(self.relation()?),
            b'Y' => self.skip(self.0.len()).map(|_| Message::Type)?,
            tag @ (b'I' | b'U' | b'D') => self.change(tag)?,
            b'T' => {
                let count = self.u32()?;
                self.skip(1)?;
                Message::Truncate { oids: (0..count).map(|_| self.u32()).collect::<Option<_>>()? }
            }
            b'M' => {
                let is_transactional = self.byte()? & 1 == 1;
                Message::Logical { is_transactional, prefix: self.skip(8)?.name()?, content: self.counted()? }
            }
            _ => return None,
        })
    }

    fn relation(&mut self) -> Option<Relation> {
        let oid = self.u32()?;
        let schema = self.name()?;
        let name = self.name()?.to_owned();
        // With the identity FULL, all columns have the flag.
        let has_key = self.byte()? != b'f';
        let mut columns = Vec::new();
        for _ in 0..self.u16()? {
            let is_identity = self.byte()? & 1 == 1 && has_key;
            let name = self.name()?.to_owned();
            columns.push(RelationColumn {
                name,
                type_oid: self.u32()?,
                modifier: self.u32()?.cast_signed(),
                is_identity,
            });
        }
        Some(Relation {
            oid,
            schema: if schema.is_empty() { "pg_catalog" } else { schema }.to_owned(),
            name,
            columns,
        })
    }

    fn change(&mut self, tag: u8) -> Option<Message<'a>> {
        let oid = self.u32()?;
        let has_old = tag == b'D' || (tag == b'U' && self.0.first() != Some(&b'N'));
        let old = if has_old { Some(self.row(b"KO")?) } else { None };
        let new = if tag == b'D' { None } else { Some(self.row(b"N")?) };
        Some(Message::Change { oid, old, new, is_update: tag == b'U' })
    }

    fn row(&mut self, tags: &[u8]) -> Option<Vec<Cell<'a>>> {
        self.byte().filter(|tag| tags.contains(tag))?;
        let count = self.u16()?;
        let mut cells = Vec::with_capacity(count.into());
        for _ in 0..count {
            cells.push(match self.byte()? {
                b'n' => Cell::Null,
                b'u' => Cell::Unchanged,
                b't' => Cell::Text(str::from_utf8(self.counted()?).ok()?),
                _ => return None,
            });
        }
        Some(cells)
    }

    fn skip(&mut self, length: usize) -> Option<&mut Self> {
        self.0 = self.0.get(length..)?;
        Some(self)
    }

    fn counted(&mut self) -> Option<&'a [u8]> {
        let length = self.u32()? as usize;
        self.0.split_off(..length)
    }

    fn name(&mut self) -> Option<&'a str> {
        let length = self.0.iter().position(|byte| *byte == 0)?;
        str::from_utf8(&self.0.split_off(..=length)?[..length]).ok()
    }

    fn byte(&mut self) -> Option<u8> {
        self.0.split_off_first().copied()
    }

    fn u16(&mut self) -> Option<u16> {
        self.0.split_off(..2)?.try_into().ok().map(u16::from_be_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.0.split_off(..4)?.try_into().ok().map(u32::from_be_bytes)
    }

    fn u64(&mut self) -> Option<u64> {
        self.0.split_off(..8)?.try_into().ok().map(u64::from_be_bytes)
    }
}
