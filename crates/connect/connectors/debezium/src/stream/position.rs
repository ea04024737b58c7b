//! The offset while streaming, and which messages a restarted task has already read (Debezium: `WalPositionLocator`).
//!
//! | Message | Offset afterwards |
//! |---|---|
//! | begin, change or logical message, up to the stored offset | unchanged; the message gives no records |
//! | begin, change or logical message | its LSN, and the number of events with this LSN |
//! | commit, or logical message outside a transaction | the end of its record in the log |
//! | keepalive outside a transaction | the server's position, so that an idle slot advances |
//!
//! LSNs increase only within a transaction, and `COPY` gives all rows of a page one LSN. So a restart finds its place by the
//! transaction's id, the LSN and the number of events.
//!
//! A changed key is two events, and a truncate one for each table. Debezium can store an offset between them, which has a
//! lower number, so the whole change is repeated after it.

use crate::offset::{After, Lsn, Offset};

pub struct Position {
    offset: Offset,
    /// Whether `offset` differs from the last one that was taken.
    has_advanced: bool,
    /// The offset at the start, if it is within a transaction.
    stored: Option<Offset>,
    transaction: Option<Transaction>,
    /// The end of the last transaction, whatever keepalives have followed.
    pub last_commit: Option<Lsn>,
}

#[derive(Clone, Copy)]
pub struct Transaction {
    pub id: i64,
    pub time_us: i64,
    lsn: Lsn,
    events: u64,
}

impl Position {
    pub fn new(start: Offset) -> Position {
        let stored = Some(start).filter(Offset::is_in_transaction);
        let after = if start.after == After::Snapshot { After::Start } else { start.after };
        // Without `lsn_commit`, Debezium would repeat transactions that have committed after the first change's LSN.
        let offset = Offset { after, commit: Some(start.start()), ..start };
        let has_advanced = start.after == After::Start;
        Position { offset, has_advanced, stored, transaction: None, last_commit: start.commit }
    }

    pub fn transaction(&self) -> Option<Transaction> {
        self.transaction
    }

    /// Returns whether the message is new.
    pub fn begin(&mut self, lsn: Lsn, id: i64, time_us: i64) -> bool {
        self.transaction = Some(Transaction { id, time_us, lsn, events: 0 });
        self.change(lsn, After::Begin, 0)
    }

    /// Counts a message within a transaction that has this number of events. Returns whether it is new.
    pub fn change(&mut self, lsn: Lsn, after: After, weight: u64) -> bool {
        let Some(transaction) = &mut self.transaction else { return true };
        transaction.events = weight + if lsn == transaction.lsn { transaction.events } else { 0 };
        transaction.lsn = lsn;
        let tx_id = Some(transaction.id);
        let time_us = transaction.time_us;
        let events = transaction.events;
        // A logical message has the LSN of its end, so a change with the same LSN follows it.
        let place = |lsn: Lsn, after: After, events: u64| (after != After::Begin).then_some((lsn, events));
        let is_read =
            |it: Offset| it.tx_id == tx_id && place(lsn, after, events) <= place(it.lsn, it.after, it.events);
        if self.stored.is_some_and(is_read) {
            return false;
        }
        self.advance(Offset { after, lsn, commit: self.offset.commit, events, tx_id, time_us });
        true
    }

    /// A transaction, or a logical message outside of one, ends at `end`.
    pub fn end(&mut self, end: Lsn, after: After) {
        let transaction = self.transaction.take();
        let tx_id = transaction.map(|it| it.id);
        let time_us = transaction.map_or(self.offset.time_us, |it| it.time_us);
        self.last_commit = Some(end);
        self.advance(Offset { after, lsn: end, commit: Some(end), events: 0, tx_id, time_us });
    }

    pub fn keepalive(&mut self, end: Lsn) {
        if self.transaction.is_some() || end <= self.offset.start() {
            return;
        }
        // The server may pass other transactions before it reaches the commit of the stored one.
        let (after, lsn) = match self.offset.is_in_transaction() {
            true => (self.offset.after, self.offset.lsn),
            false => (After::Commit, end),
        };
        self.advance(Offset { after, lsn, commit: Some(end), ..self.offset });
    }

    fn advance(&mut self, offset: Offset) {
        self.offset = offset;
        self.has_advanced = true;
    }

    /// No batch ends after a begin message, because that has no LSN if the transaction has an origin.
    pub fn may_end_batch(&self) -> bool {
        !self.has_advanced || self.offset.after != After::Begin
    }

    pub fn time_us(&self) -> i64 {
        self.offset.time_us
    }

    /// The offset, if it has changed since the last call.
    pub fn take_offset(&mut self) -> Option<Offset> {
        std::mem::take(&mut self.has_advanced).then_some(self.offset)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Transaction 7 has begun before the commit at 100, and has a `COPY` of three rows and a changed key.
    const CHANGES: [(Lsn, After, u64); 5] = [
        (60, After::Insert, 1),
        (60, After::Insert, 1),
        (60, After::Insert, 1),
        (110, After::Message, 0),
        (110, After::Update, 2),
    ];

    fn new_changes(stored: Offset) -> usize {
        let mut position = Position::new(stored);
        position.begin(60, 7, 0);
        CHANGES.iter().filter(|(lsn, after, weight)| position.change(*lsn, *after, *weight)).count()
    }

    #[test]
    fn a_restart_continues_exactly_after_each_change() {
        let mut position = Position::new(Offset::at(100));
        assert!(position.begin(60, 7, 0) && !position.may_end_batch());
        for (index, (lsn, after, weight)) in CHANGES.into_iter().enumerate() {
            assert!(position.change(lsn, after, weight) && position.may_end_batch());
            let offset = position.take_offset().expect("advanced");
            assert_eq!((offset.start(), new_changes(offset)), (lsn.max(100), CHANGES.len() - index - 1));
        }
    }

    #[test]
    fn a_changed_key_is_repeated_after_an_offset_of_debezium() {
        let stored = Offset { after: After::Update, events: 1, tx_id: Some(7), ..Offset::at(110) };
        assert_eq!(new_changes(stored), 1);
        assert_eq!(new_changes(Offset { tx_id: Some(8), ..stored }), CHANGES.len());
    }

    #[test]
    fn keepalives_advance_the_offset_but_keep_the_place_in_a_transaction() {
        let stored = Offset { after: After::Insert, events: 1, tx_id: Some(7), ..Offset::at(60) };
        let mut position = Position::new(stored);
        position.keepalive(50);
        assert_eq!(position.take_offset(), None);
        position.keepalive(105);
        assert_eq!(position.take_offset(), Some(Offset { commit: Some(105), ..stored }));
        position.begin(60, 7, 0);
        position.keepalive(115);
        assert_eq!(position.take_offset(), None);
        position.end(120, After::Commit);
        position.keepalive(130);
        assert_eq!(
            position.take_offset().map(|it| (it.after, it.lsn, it.commit)),
            Some((After::Commit, 130, Some(130)))
        );
    }
}
