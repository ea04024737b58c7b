//! The order of records from several inputs, `max.task.idle.ms`, and the offsets that are committed.

use std::sync::{Arc, Mutex};

use klamm_streams_task::storage::MemoryStorage;
use klamm_streams_task::{Options, Outbox, Stage, Task};

use crate::common::{Work, application, assigned, plan, record, task};

struct Inputs {
    task: Task,
    seen: Arc<Mutex<Vec<String>>>,
    offsets: Vec<i64>,
}

impl Inputs {
    fn new(count: usize, options: Options) -> Inputs {
        let seen: Arc<Mutex<Vec<String>>> = Arc::default();
        let shared = seen.clone();
        let work: Work = Arc::new(move |context, record| {
            let input = context.input().unwrap().0.strip_prefix("input-").unwrap();
            shared.lock().unwrap().push(format!("{input}@{}", record.timestamp_ms));
        });
        let (storage, inputs) =
            (Arc::new(MemoryStorage::default()), (0..count).map(assigned).collect::<Vec<_>>());
        let task = task(&application(plan(count), options), storage, &work, &inputs);
        Inputs { task, seen, offsets: vec![0; count] }
    }

    fn receive(&mut self, input: usize, times: &[i64], lag: i64) {
        for &time in times {
            self.task.receive(input, record(self.offsets[input], time));
            self.offsets[input] += 1;
        }
        self.task.set_position(input, Some(self.offsets[input]), Some(lag));
    }

    /// Input and time of each processed record.
    fn process(&mut self, now_ms: i64) -> String {
        self.task.process(usize::MAX, now_ms, &mut Outbox::default()).unwrap();
        std::mem::take(&mut *self.seen.lock().unwrap()).join(" ")
    }

    fn offsets_and_times(&mut self) -> Vec<(i64, i64)> {
        let offsets = self.task.prepare_commit(0, &mut Outbox::default()).unwrap();
        offsets.iter().map(|it| (it.offset, it.metadata.partition_time)).collect()
    }
}

fn idle(idle_ms: i64) -> Options {
    Options { idle_ms, ..Options::default() }
}

#[test]
fn the_earliest_first_record_is_next() {
    let mut inputs = Inputs::new(2, idle(0));
    inputs.receive(1, &[5, 5, 9], 0);
    inputs.receive(0, &[5, 8, 1], 0);
    assert_eq!(inputs.process(0), "1@5 0@5 1@5 0@8 0@1 1@9");
    assert_eq!(inputs.offsets_and_times(), [(3, 8), (3, 9)]);
}

#[test]
fn an_empty_input_is_awaited_while_its_lag_is_unknown_or_positive() {
    let mut inputs = Inputs::new(2, idle(0));
    inputs.receive(0, &[2, 4, 6], 0);
    assert_eq!(inputs.process(1000), "");
    inputs.receive(1, &[3], 1);
    assert_eq!(inputs.process(2000), "0@2 1@3");
    assert_eq!(inputs.offsets_and_times(), [(1, 2), (1, 3)]);
    inputs.receive(1, &[5], 0);
    assert_eq!(inputs.process(2000), "0@4 1@5 0@6");
}

#[test]
fn an_input_without_lag_is_awaited_for_the_idle_time_after_each_of_its_records() {
    let mut inputs = Inputs::new(2, idle(100));
    inputs.receive(0, &[2], 0);
    inputs.receive(1, &[], 0);
    assert_eq!((inputs.process(1000), inputs.task.next_due_ms()), (String::new(), Some(1100)));
    assert_eq!(inputs.process(1099), "");
    assert_eq!((inputs.process(1100), inputs.task.next_due_ms()), ("0@2".to_owned(), None));

    inputs.receive(0, &[4], 0);
    assert_eq!(inputs.process(1101), "0@4");
    inputs.receive(0, &[6], 0);
    inputs.receive(1, &[5], 0);
    assert_eq!((inputs.process(1150), inputs.task.next_due_ms()), ("1@5".to_owned(), Some(1250)));
}

#[test]
fn a_negative_idle_time_waits_for_nothing() {
    let mut inputs = Inputs::new(2, idle(-1));
    inputs.receive(0, &[2], 0);
    inputs.receive(1, &[], 7);
    assert_eq!(inputs.process(0), "0@2");
}

#[test]
fn nothing_is_due_while_an_input_has_a_lag() {
    let mut inputs = Inputs::new(3, idle(0));
    inputs.receive(0, &[2], 0);
    inputs.receive(1, &[], 0);
    inputs.receive(2, &[], 1);
    assert_eq!((inputs.process(1000), inputs.task.next_due_ms()), (String::new(), None));
}

#[test]
fn a_record_from_the_future_does_not_hold_back_its_partition() {
    let options = Options { ahead_ms_max: Some(10), skipped: vec![Stage::Deserialization], ..idle(0) };
    let mut inputs = Inputs::new(2, options);
    inputs.receive(0, &[5000, 1, 110], 0);
    inputs.receive(1, &[2, 3], 0);
    assert_eq!(inputs.process(100), "0@1 1@2 1@3 0@110");
    assert_eq!((inputs.task.counts().skipped, inputs.task.stream_time()), (1, 110));
}

#[test]
fn markers_are_committed_only_behind_processed_records() {
    let mut inputs = Inputs::new(1, idle(0));
    assert_eq!(inputs.offsets_and_times(), []);
    inputs.receive(0, &[7], 0);
    inputs.task.set_position(0, Some(2), Some(0));
    assert_eq!(inputs.offsets_and_times(), [(0, -1)]);
    inputs.process(0);
    assert_eq!(inputs.offsets_and_times(), [(2, 7)]);

    inputs.task.committed(&|_| None, 0).unwrap();
    assert!(!inputs.task.needs_commit());
    inputs.task.set_position(0, Some(3), Some(0));
    assert!(inputs.task.needs_commit());
}
