//! Writers against a model of the broker's checks of producers.

use klamm_base::rng::{Rng, SeededRng};

use super::*;

/// The fingerprint of every NOOP.
const NOOP: u64 = 0;

#[derive(Default)]
struct Broker {
    log: Vec<Seen>,
    /// The epoch and sequence number that must follow; `None` while the producer is unknown.
    next: Option<Stamp>,
}

impl Broker {
    /// Whether the batch is appended. A repetition is not.
    fn produce(&mut self, stamp: Stamp, fingerprint: u64) -> bool {
        let follows = |next: Stamp| stamp == next || (stamp.epoch > next.epoch && stamp.sequence == 0);
        let is_appended = self.next.is_none_or(follows);
        if is_appended {
            let next_sequence = stamp.sequence + 1;
            self.next = Some(Stamp { sequence: next_sequence, ..stamp });
            self.log.push(Seen { stamp, next_sequence, fingerprint: Some(fingerprint) });
        }
        is_appended
    }
}

#[derive(Default)]
struct Writer {
    fence: Fence,
    position: usize,
}

impl Writer {
    fn catch_up(&mut self, broker: &Broker) {
        broker.log[self.position..].iter().for_each(|batch| self.fence.observe(*batch));
        self.position = broker.log.len();
    }

    fn begin(&mut self, broker: &Broker, ms: i64) -> Turn {
        self.catch_up(broker);
        self.fence.begin(Mono::ZERO.plus_ms(ms))
    }

    fn send(&mut self, broker: &mut Broker, turn: &mut Turn, fingerprint: u64) -> Verdict {
        broker.produce(turn.stamp, fingerprint);
        self.catch_up(broker);
        self.fence.judge(turn, fingerprint, true)
    }

    /// A writer that has written its NOOP.
    fn confirmed(broker: &mut Broker) -> Writer {
        let mut writer = Writer::default();
        let mut turn = writer.begin(broker, 0);
        assert!(turn.needs_noop);
        assert_eq!(writer.send(broker, &mut turn, NOOP), Verdict::Written);
        writer
    }
}

#[test]
fn the_batch_of_a_paused_writer_is_not_appended() {
    let mut broker = Broker::default();
    let mut old = Writer::confirmed(&mut broker);
    let mut turn = old.begin(&broker, 1);
    assert!(!turn.needs_noop);
    Writer::confirmed(&mut broker);
    assert_eq!(old.send(&mut broker, &mut turn, 7), Verdict::Lost);
    assert_eq!(broker.log.len(), 2);
}

#[test]
fn a_batch_without_a_response_is_appended_once() {
    for arrives in [false, true] {
        let mut broker = Broker::default();
        let mut writer = Writer::confirmed(&mut broker);
        let mut turn = writer.begin(&broker, 1);
        assert_eq!(writer.fence.judge(&mut turn, 7, false), Verdict::Pending);
        assert_eq!(
            writer.fence.judge(&mut turn, 7, true),
            Verdict::Pending,
            "the first attempt is still open"
        );
        assert!(!arrives || broker.produce(turn.stamp, 7));
        assert_eq!(writer.send(&mut broker, &mut turn, 7), Verdict::Written);
        assert_eq!(broker.log.len(), 2);
    }
}

#[test]
fn a_silent_writer_begins_with_a_noop() {
    let mut broker = Broker::default();
    let mut writer = Writer::confirmed(&mut broker);
    assert!(!writer.begin(&broker, CONFIRMED_MS - 1).needs_noop);
    assert!(writer.begin(&broker, CONFIRMED_MS).needs_noop);
}

#[test]
fn a_new_epoch_overrides_what_only_the_broker_remembers() {
    let mut broker = Broker { log: Vec::new(), next: Some(Stamp { epoch: 1, sequence: 90 }) };
    let mut writer = Writer::default();
    let verdicts = [(); 5].map(|()| {
        let mut turn = writer.begin(&broker, 0);
        assert!(turn.needs_noop);
        writer.send(&mut broker, &mut turn, NOOP)
    });
    assert_eq!(verdicts[3..], [Verdict::Lost, Verdict::Written]);
    assert_eq!(writer.begin(&broker, 1).stamp, Stamp { epoch: 2, sequence: 1 });
}

#[test]
fn a_compacted_batch_cannot_be_recognised() {
    let mut fence = Fence::default();
    let mut turn = fence.begin(Mono::ZERO);
    fence.observe(Seen { stamp: turn.stamp, next_sequence: 2, fingerprint: None });
    assert_eq!(fence.judge(&mut turn, 7, true), Verdict::Unknown);
}

/// A writer's batch: its turn, its fingerprint, and the length of the log that it was decided against.
type Decided = (Turn, u64, usize);

#[test]
fn every_change_follows_the_log_that_it_was_decided_against() {
    for seed in 0..200 {
        let (mut rng, mut broker) = (SeededRng::new(seed), Broker::default());
        let mut writers: [(Writer, Option<Decided>); 3] = Default::default();
        let (mut in_flight, mut written) = (Vec::new(), 0);
        for step in 1..300 {
            let (writer, decided) = &mut writers[(rng.next_u64() % 3) as usize];
            let Some((turn, fingerprint, length)) = decided else {
                let turn = writer.begin(&broker, step as i64 * 1000);
                let fingerprint = if turn.needs_noop { NOOP } else { step };
                *decided = Some((turn, fingerprint, writer.position));
                continue;
            };
            in_flight.push((turn.stamp, *fingerprint, *length));
            // Any attempt may arrive, also one that its writer has given up.
            let chosen = rng.next_u64() as usize % in_flight.len();
            let has_response = chosen + 1 == in_flight.len();
            let (stamp, arrived, before) = in_flight.remove(chosen);
            if broker.produce(stamp, arrived) && arrived != NOOP {
                assert_eq!(broker.log.len(), before + 1, "seed {seed}");
            }
            writer.catch_up(&broker);
            let verdict = writer.fence.judge(turn, *fingerprint, has_response);
            let is_in_log = broker.log.iter().any(|batch| batch.fingerprint == Some(*fingerprint));
            assert!(*fingerprint == NOOP || is_in_log == (verdict == Verdict::Written), "seed {seed}");
            written += usize::from(*fingerprint != NOOP && is_in_log);
            decided.take_if(|_| verdict != Verdict::Pending || rng.next_u64() % 8 == 0);
        }
        assert!(written > 0, "seed {seed}");
    }
}
