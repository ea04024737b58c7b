//! Which offsets can be committed after each result.

use std::task::Waker;

use klamm_connect_api::Fields;
use tokio::sync::oneshot;

use super::*;

type Answer = oneshot::Sender<Result<Delivered, ProduceFault>>;

/// Adds a record with this token, and the same number as the offset after it.
fn send(submitted: &mut SubmittedRecords, number: u64) -> Answer {
    send_to(submitted, "t", number)
}

fn send_to(submitted: &mut SubmittedRecords, topic: &'static str, number: u64) -> Answer {
    let (answer, result) = oneshot::channel();
    let results = Box::pin(async { vec![result.await.unwrap()] });
    submitted.push_records(Run {
        topic: topic.into(),
        count: 1,
        bytes: 1000,
        tokens: vec![(0, number)],
        results,
    });
    let offset = Some(Fields::default().with("n", number as i64));
    let offset = SourceOffset { partition: Fields::default(), offset };
    submitted.push_offsets(vec![PendingOffset { key: topic.into(), offset, topic: Some(topic.into()) }]);
    answer
}

fn acknowledge(answer: Answer) {
    answer.send(Ok(Delivered { partition: 0, offset: 7, timestamp_ms: 0 })).unwrap();
}

/// The outcome, the offset that can be committed, and the tokens of the receipts.
fn poll(submitted: &mut SubmittedRecords, bytes_max: usize) -> (Poll<bool>, Option<i64>, Vec<u64>) {
    let skip_or_fail: SkipOrFail<'_> = &|_, fault| match fault {
        ProduceFault::TooLarge { .. } => Ok(()),
        _ => Err(Failure::transient(fault)),
    };
    let polled =
        submitted.poll(&mut Context::from_waker(Waker::noop()), bytes_max, skip_or_fail).map(|it| it.is_ok());
    let offset = submitted.offsets.values().next().and_then(|it| it.offset.as_ref()?.get("n")?.as_i64());
    (polled, offset, submitted.receipts.iter().map(|receipt| receipt.token).collect())
}

#[test]
fn only_the_acknowledged_prefix_is_committed() {
    let mut submitted = SubmittedRecords::default();
    let [first, second, third] = [1, 2, 3].map(|number| send(&mut submitted, number));
    acknowledge(third);
    assert_eq!(poll(&mut submitted, 3000), (Poll::Pending, None, vec![]));
    acknowledge(first);
    assert_eq!(poll(&mut submitted, 3000), (Poll::Ready(true), Some(1), vec![1]));
    assert_eq!((poll(&mut submitted, 0).0, submitted.active), (Poll::Pending, 2));
    second.send(Err(ProduceFault::TooLarge { size: 2, max: 1 })).unwrap();
    assert_eq!(poll(&mut submitted, 0), (Poll::Ready(true), Some(3), vec![1, 3]));
    assert_eq!((submitted.weight, submitted.active, submitted.written), (0, 0, 2));
}

#[test]
fn no_offset_after_a_lost_record_is_committed() {
    let mut submitted = SubmittedRecords::default();
    let [first, second, third] = [1, 2, 3].map(|number| send(&mut submitted, number));
    [first, third].into_iter().for_each(acknowledge);
    second.send(Err(ProduceFault::Closed)).unwrap();
    assert_eq!(poll(&mut submitted, 0), (Poll::Ready(false), Some(1), vec![1]));
    assert_eq!(poll(&mut submitted, 0), (Poll::Ready(true), Some(1), vec![1]));
}

#[test]
fn a_lost_record_holds_back_only_the_offsets_of_its_independent_topic() {
    let mut submitted = SubmittedRecords { has_independent_topics: true, ..SubmittedRecords::default() };
    send_to(&mut submitted, "bad", 1).send(Err(ProduceFault::Closed)).unwrap();
    acknowledge(send_to(&mut submitted, "good", 2));
    acknowledge(send_to(&mut submitted, "bad", 3));
    assert_eq!(poll(&mut submitted, 0), (Poll::Ready(false), None, vec![]));
    assert_eq!(poll(&mut submitted, 0), (Poll::Ready(true), Some(2), vec![2]));
    assert_eq!((submitted.offsets.len(), submitted.weight, submitted.active), (1, 0, 0));
}
