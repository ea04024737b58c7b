//! Random requests, failures and restarts of a coordinator of transactions (invariants 28, 33, 35, 36).

use klamm_coordinator::txn::records::TransactionLogValue;
use proptest::prelude::*;

use crate::transactions::Transactions;

#[derive(Clone, Debug)]
enum Step {
    Init,
    /// Adds a partition, with the epoch that the producer had this number of changes ago.
    Add(usize),
    End {
        is_commit: bool,
        is_old_client: bool,
        epochs_ago: usize,
    },
    /// The markers are committed, or refused by a partition.
    Markers(bool),
    Time(u8),
    Refuse,
    Hold,
    Store,
    Late,
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let epochs_ago = || prop_oneof![4 => Just(0), 1 => Just(1), 1 => Just(2)];
    prop_oneof![
        2 => Just(Step::Init),
        6 => epochs_ago().prop_map(Step::Add),
        6 => (any::<bool>(), prop::bool::weighted(0.2), epochs_ago()).prop_map(
            |(is_commit, is_old_client, epochs_ago)| Step::End { is_commit, is_old_client, epochs_ago }
        ),
        6 => prop::bool::weighted(0.8).prop_map(Step::Markers),
        2 => prop_oneof![Just(1), Just(70)].prop_map(Step::Time),
        1 => Just(Step::Refuse),
        1 => Just(Step::Hold),
        2 => Just(Step::Store),
        1 => Just(Step::Late),
        1 => Just(Step::Restart),
    ]
}

/// One transactional id with what its records and answers have told.
#[derive(Default)]
struct Seen {
    /// Id and epoch of the producer, newest last.
    producers: Vec<(i64, i16)>,
    status: String,
    asked: usize,
    answered: usize,
}

impl Seen {
    fn read(&mut self, lines: Vec<String>) {
        for line in lines {
            let words: Vec<&str> = line.split(' ').collect();
            match words[..] {
                ["answer", ..] => self.answered += 1,
                ["record", _, status, producer, epoch, ..] => self.changed(status, producer, epoch),
                _ => {}
            }
        }
    }

    fn changed(&mut self, status: &str, producer: &str, epoch: &str) {
        let number =
            |text: &str| text.split_once('=').expect("name=number").1.parse::<i64>().expect("a number");
        let producer = (number(producer), number(epoch) as i16);
        if let Some(decided) = self.status.strip_prefix("Prepare") {
            assert_eq!(status, format!("Complete{decided}"), "a decided end has changed");
        }
        status.clone_into(&mut self.status);
        let last = self.producers.last().copied().unwrap_or((producer.0, -1));
        assert!(producer.0 > last.0 || producer >= last, "{last:?} becomes {producer:?}");
        if producer != last {
            self.producers.push(producer);
        }
    }

    fn producer(&self, epochs_ago: usize) -> String {
        let (id, epoch) = self.producers.iter().rev().nth(epochs_ago).copied().unwrap_or((1, 0));
        format!("{id}/{epoch}")
    }
}

proptest! {
    #![proptest_config(klamm_testing::proptest_config!(256))]

    #[test]
    fn any_sequence_of_requests_keeps_the_order_of_epochs_and_decisions_randomized(steps in prop::collection::vec(step(), 1..80)) {
        let (mut coordinator, mut seen, mut is_held) = (Transactions::default(), Seen::default(), false);
        for step in steps {
            let line = match step {
                Step::Init => "init a".to_owned(),
                Step::Add(epochs_ago) => format!("add a {} t-0", seen.producer(epochs_ago)),
                Step::End { is_commit, is_old_client, epochs_ago } => {
                    let end = if is_commit { "commit" } else { "abort" };
                    let client = if is_old_client { " v1" } else { "" };
                    format!("{end} a {}{client}", seen.producer(epochs_ago))
                }
                Step::Markers(_) if seen.producers.is_empty() => continue,
                Step::Markers(true) => "written a".to_owned(),
                Step::Markers(false) => "written a t-0=NOT_LEADER_OR_FOLLOWER".to_owned(),
                Step::Time(seconds) => format!("time {seconds}"),
                Step::Refuse => "refuse NOT_ENOUGH_REPLICAS".to_owned(),
                Step::Hold if !is_held => "hold".to_owned(),
                Step::Store if is_held => "store".to_owned(),
                Step::Late if is_held => "late".to_owned(),
                Step::Restart => "restart".to_owned(),
                Step::Hold | Step::Store | Step::Late => continue,
            };
            seen.asked += usize::from(["init", "add", "commit", "abort"].contains(&line.split(' ').next().unwrap()));
            is_held = match &*line {
                "hold" => true,
                "store" | "late" => false,
                _ => is_held,
            };
            seen.read(coordinator.say(&line));
            coordinator.states();
            if line == "restart" {
                // Requests to the coordinator before are answered with an error.
                seen.answered = seen.asked;
            }
        }
        if is_held {
            seen.read(coordinator.say("store"));
        }
        // Requests that wait for the end of a transaction are answered within the next second.
        seen.read(coordinator.say("time 1"));
        prop_assert_eq!(seen.asked, seen.answered, "requests and answers");
        // Every transaction ends, at the latest after its timeout (invariant 35).
        for _ in 0..4 {
            seen.read(coordinator.say("time 70"));
            if !seen.producers.is_empty() {
                seen.read(coordinator.say("written a"));
            }
        }
        let states = coordinator.states();
        let is_over = |value: &TransactionLogValue| !value.is_ongoing() && !value.is_ending();
        prop_assert!(states.iter().all(|(_, value)| is_over(value)), "{states:?}");
    }
}
