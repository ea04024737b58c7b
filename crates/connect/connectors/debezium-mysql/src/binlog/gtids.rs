//! The events that contain GTIDs.

use mysql_common::binlog::BinlogCtx;
use mysql_common::binlog::consts::BinlogVersion;
use mysql_common::binlog::events::{BinlogEventHeader, FormatDescriptionEvent, GtidEvent};
use mysql_common::io::ParseBuf;
use mysql_common::packets::Tag;

use crate::gtid::{Gtid, GtidSet, Origin};

// The flags of MariaDB's GTID event.
const STANDALONE: u8 = 0x01;
const HAS_COMMIT_ID: u8 = 0x02;
const HAS_XID: u8 = 0x40 | 0x80;
/// In the second byte of flags: the start or the rollback of an ALTER with `binlog_alter_two_phase`.
const UNCOMMITTED_ALTER: u8 = 0x02 | 0x08;
/// The other bits of the length of MariaDB's GTID list are flags.
const LIST_LENGTH_MASK: u32 = 0x0fff_ffff;

/// The first event of a transaction, or of a statement outside transactions.
#[derive(Default)]
pub(crate) struct Start {
    pub gtid: Option<Gtid>,
    /// When the first server committed it. Only MySQL 8 and later tell that.
    pub commit_micros: Option<i64>,
    /// Whether the event stands for BEGIN too, as it does in MariaDB.
    pub is_begin: bool,
    /// Whether the statement that follows has changed nothing.
    pub is_void: bool,
}

impl Start {
    pub(super) fn of_mysql(kind: u8, data: &[u8]) -> Option<Start> {
        let description = FormatDescriptionEvent::new(BinlogVersion::Version4);
        let context = BinlogCtx::new(BinlogEventHeader::LEN + data.len(), &description, kind);
        let event: GtidEvent = ParseBuf(data).parse(context).ok()?;
        // Only an anonymous event has the number 0. An offset that contained it could not be read again.
        if event.gno() == 0 {
            return None;
        }
        let tag = event.tag().map(Tag::to_string).unwrap_or_default();
        let origin = Origin { uuid: u128::from_be_bytes(event.sid()), tag };
        let gtid = Gtid::MySql { origin, number: event.gno() };
        let commit_micros =
            i64::try_from(event.original_commit_timestamp()).ok().filter(|&micros| micros != 0);
        Some(Start { gtid: Some(gtid), commit_micros, ..Start::default() })
    }

    pub(super) fn of_mariadb(server_id: u32, data: &[u8]) -> Option<Start> {
        let mut input = ParseBuf(data);
        let number = input.checked_eat_u64_le()?;
        let domain = input.checked_eat_u32_le()?;
        let flags = input.checked_eat_u8()?;
        if flags & HAS_COMMIT_ID != 0 {
            input.checked_eat_u64_le()?;
        }
        // An XA transaction has its identifier here, and is never an ALTER.
        let more_flags = if flags & HAS_XID == 0 { input.checked_eat_u8().unwrap_or(0) } else { 0 };
        Some(Start {
            gtid: Some(Gtid::MariaDb { domain, server_id, number }),
            commit_micros: None,
            is_begin: flags & STANDALONE == 0,
            is_void: more_flags & UNCOMMITTED_ALTER != 0,
        })
    }
}

/// The library's parser is not used, because it allocates as much memory as a damaged count asks for.
pub(super) fn earlier_of_mysql(data: &[u8]) -> Option<GtidSet> {
    let mut input = ParseBuf(data);
    // In a set with tags, the lowest and the highest byte of the count are the number of the format.
    let head = input.checked_eat_u64_le()?;
    let has_tags = head >> 56 == 1;
    let count = if has_tags { head << 8 >> 16 } else { head };
    let mut set = GtidSet::default();
    for _ in 0..count {
        let mut origin = Origin { uuid: input.checked_eat_u128_be()?, tag: String::new() };
        if has_tags {
            // The lowest bit would announce a second byte of the length, which no tag needs.
            let length = input.checked_eat_u8()? >> 1;
            origin.tag = str::from_utf8(input.checked_eat(length.into())?).ok()?.to_owned();
        }
        for _ in 0..input.checked_eat_u64_le()? {
            let first = input.checked_eat_u64_le()?;
            let last = input.checked_eat_u64_le()?.checked_sub(1)?;
            set.add_interval(origin.clone(), first, last)?;
        }
    }
    Some(set)
}

/// The list has an entry for each server of each domain. The last entry of a domain is its latest transaction.
pub(super) fn earlier_of_mariadb(data: &[u8]) -> Option<GtidSet> {
    let mut input = ParseBuf(data);
    let count = input.checked_eat_u32_le()? & LIST_LENGTH_MASK;
    let mut set = GtidSet::default();
    for _ in 0..count {
        let domain = input.checked_eat_u32_le()?;
        let server_id = input.checked_eat_u32_le()?;
        let number = input.checked_eat_u64_le()?;
        set.add(&Gtid::MariaDb { domain, server_id, number });
    }
    Some(set)
}
