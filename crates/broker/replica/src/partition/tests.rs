//! Waiting requests of one partition: which event completes or wakes them.

use klamm_base::Mono;

use super::*;
use crate::leader::LeaderTerm;

const ME: i32 = 1;

fn end(offset: i64) -> LogOffsetMetadata {
    LogOffsetMetadata { offset, segment_base_offset: 0, position: offset as u32 * 100 }
}

fn term(leader_epoch: i32, isr: &[i32]) -> LeaderTerm {
    LeaderTerm { leader_epoch, partition_epoch: 0, replicas: vec![1, 2], isr: isr.to_vec(), has_elr: false }
}

/// A partition and the events for its waiting requests.
struct Script {
    state: PartitionState<&'static str>,
    told: Vec<String>,
    partition_epoch: i32,
}

impl Script {
    fn leading(isr: &[i32]) -> Script {
        let mut script =
            Script { state: PartitionState::new(0, 0, end(0), 1), told: Vec::new(), partition_epoch: 0 };
        script.lead(5, isr);
        script
    }

    fn lead(&mut self, epoch: i32, isr: &[i32]) {
        let told = &mut self.told;
        self.partition_epoch += 1;
        let term = LeaderTerm { partition_epoch: self.partition_epoch, ..term(epoch, isr) };
        self.state.lead(ME, term, end(0), Mono::ZERO, |news| told.push(show(news)));
    }

    fn wrote(&mut self, offset: i64) -> Vec<String> {
        self.state.local_end_moved(end(offset));
        let last_stable = self.state.high_watermark();
        let told = &mut self.told;
        let ends = VisibleEnds { log_end: end(offset), last_stable };
        self.state.tell_readers(ends, |news| told.push(show(news)));
        std::mem::take(&mut self.told)
    }

    fn fetch(&mut self, token: &'static str, bound: ReadBound) -> u32 {
        let waiter = FetchWaiter { token, bound, start: end(0), max_bytes: 10_000, counted: 0 };
        let ends = VisibleEnds { log_end: end(0), last_stable: end(0) };
        self.state.wait_for_bytes(waiter, 5, ends).0
    }
}

fn show(news: Released<'_, &'static str>) -> String {
    match news {
        Released::Append(token, error) | Released::LogStart(token, error) => {
            format!("{token} {}", error.code())
        }
        Released::Fetch(token, NewBytes::Counted(bytes)) => format!("{token} +{bytes}"),
        Released::Fetch(token, NewBytes::ReadAgain) => format!("{token} again"),
    }
}

#[test]
fn a_write_completes_the_requests_that_it_covers() {
    let mut script = Script::leading(&[1]);
    script.state.wait_for_append(Acks::All, 2, "all2");
    script.state.wait_for_append(Acks::Leader, 1, "one1");
    script.state.wait_for_append(Acks::All, 3, "all3");
    script.fetch("consumer", ReadBound::HighWatermark);
    assert_eq!(script.wrote(2), ["one1 0", "all2 0", "consumer +200"]);
    assert_eq!(script.state.append_outcome(Acks::All, 2), Some(ErrorCode::None));
    assert_eq!(script.state.append_outcome(Acks::All, 3), None);
    assert_eq!(script.wrote(3), ["all3 0", "consumer +100"]);
}

#[test]
fn acks_all_waits_for_the_isr_and_acks_one_does_not() {
    let mut script = Script::leading(&[1, 2]);
    script.state.wait_for_append(Acks::All, 1, "all");
    script.state.wait_for_append(Acks::Leader, 1, "one");
    script.fetch("consumer", ReadBound::HighWatermark);
    script.fetch("replica", ReadBound::LogEnd);
    assert_eq!(script.wrote(1), ["one 0", "replica +100"]);
    assert_eq!(script.state.waiting(), (1, 2));
    script.lead(5, &[1]);
    assert_eq!(std::mem::take(&mut script.told), ["all 0"]);
    assert_eq!(script.wrote(1), ["consumer +100"]);
}

#[test]
fn a_small_isr_refuses_appends_and_commits_nothing() {
    let mut script = Script::leading(&[1, 2]);
    script.state.set_min_insync_replicas(2, |_| {});
    assert_eq!(script.state.check_append(Acks::All), Ok(5));
    script.state.wait_for_append(Acks::All, 1, "all");
    script.wrote(1);
    script.lead(5, &[1]);
    assert!(script.told.is_empty(), "below the minimum the high watermark stands");
    assert_eq!(script.state.check_append(Acks::All), Err(ErrorCode::NotEnoughReplicas));
    assert_eq!(script.state.check_append(Acks::LeaderInDoubt), Err(ErrorCode::NotEnoughReplicas));
    assert_eq!(script.state.check_append(Acks::Leader), Ok(5));
}

struct NoBrokers;

impl crate::Brokers for NoBrokers {
    fn alive_epoch(&self, _: i32) -> Option<i64> {
        None
    }

    fn eligible_epoch(&self, _: i32) -> Option<i64> {
        None
    }
}

#[test]
fn nothing_is_committed_without_an_eligible_replica_until_the_controller_accepts_the_isr() {
    let context = crate::IsrContext { now: Mono::ZERO, lag_max_ms: 1, brokers: &NoBrokers };
    let mut script = Script::leading(&[1, 2]);
    let shrunk = LeaderTerm { partition_epoch: 2, has_elr: true, ..term(5, &[1]) };
    script.state.lead(ME, shrunk, end(0), Mono::ZERO, |_| {});
    script.state.wait_for_append(Acks::All, 1, "all");
    assert_eq!(script.wrote(1), [""; 0]);

    let refused = script.state.check_isr(1, &context).proposal.expect("the ELR must become empty");
    assert_eq!(refused.isr, [(1, -1)]);
    assert_eq!(script.state.check_isr(1, &context).proposal, None, "one is pending");
    assert!(!script.state.isr_answered(&refused, Err(ErrorCode::IneligibleReplica)).has_moved);

    let proposal = script.state.check_isr(1, &context).proposal.expect("it tries again");
    let decision = crate::IsrDecision { leader_epoch: 5, partition_epoch: 3, isr: vec![1] };
    assert!(script.state.isr_answered(&proposal, Ok(decision)).has_moved);
    assert_eq!(script.wrote(1), ["all 0"]);
    assert_eq!(script.state.check_isr(1, &context).proposal, None);
}

#[test]
fn a_leader_that_has_failed_knows_which_metadata_has_its_isr() {
    let mut state = Script::leading(&[1, 2]).state;
    let beyond = |state: &PartitionState<_>| [1, 2].map(|epoch| state.has_isr_beyond(epoch));
    assert_eq!(beyond(&state), [false, false]);
    let context = crate::IsrContext { now: Mono::ZERO.plus_ms(99), lag_max_ms: 1, brokers: &NoBrokers };
    let proposal = state.check_isr(5, &context).proposal.expect("the follower is behind");
    state.fail(|_| {});
    assert_eq!(beyond(&state), [true, false]);
    let repeated = state.isr_answered(&proposal, Err(ErrorCode::RequestTimedOut));
    assert_eq!(repeated.proposal.as_ref(), Some(&proposal));
    let decision = crate::IsrDecision { leader_epoch: 5, partition_epoch: 2, isr: vec![1] };
    assert_eq!(state.isr_answered(&proposal, Ok(decision)).proposal, None);
    assert_eq!(beyond(&state), [true, false]);
}

#[test]
fn epochs_fence() {
    let script = Script::leading(&[1]);
    assert!(script.state.leader(-1).is_ok() && script.state.leader(5).is_ok());
    assert_eq!(script.state.leader(4).err(), Some(ErrorCode::FencedLeaderEpoch));
    assert_eq!(script.state.leader(6).err(), Some(ErrorCode::UnknownLeaderEpoch));
}

#[test]
fn fetches_read_again_in_a_new_epoch() {
    let mut script = Script::leading(&[1]);
    script.fetch("consumer", ReadBound::HighWatermark);
    script.lead(5, &[1]);
    assert!(script.told.is_empty());
    script.lead(6, &[1]);
    assert_eq!(script.told, ["consumer again"]);
}

#[test]
fn a_fetch_that_read_in_an_older_epoch_reads_again() {
    let mut script = Script::leading(&[1]);
    let waiter = |token| FetchWaiter {
        token,
        bound: ReadBound::HighWatermark,
        start: end(0),
        max_bytes: 10,
        counted: 0,
    };
    let ends = VisibleEnds { log_end: end(0), last_stable: end(0) };
    assert_eq!(script.state.wait_for_bytes(waiter("now"), 5, ends), (0, None));
    assert_eq!(script.state.wait_for_bytes(waiter("before"), 4, ends), (1, Some(NewBytes::ReadAgain)));
}

#[test]
fn requests_fail_when_the_leadership_or_the_log_ends() {
    for (offline, code) in [(false, 6), (true, 56)] {
        let mut script = Script::leading(&[1]);
        script.wrote(4);
        script.state.wait_for_append(Acks::All, 5, "all");
        script.state.wait_for_append(Acks::Leader, 5, "one");
        script.state.wait_for_low_watermark(3, "start");
        let slot = script.fetch("consumer", ReadBound::LastStableOffset);
        let told = &mut script.told;
        if offline {
            script.state.fail(|news| told.push(show(news)));
        } else {
            script.state.resign(ErrorCode::NotLeaderOrFollower, |news| told.push(show(news)));
        }
        let failed = ["one", "all", "start"].map(|token| format!("{token} {code}"));
        assert_eq!(script.told[..3], failed);
        assert_eq!(script.told[3..], ["consumer again"]);
        assert_eq!(script.state.append_outcome(Acks::All, 5).map(|error| error.code()), Some(code));
        assert_eq!(script.state.high_watermark().offset, 4, "kept for the checkpoint");
        script.state.forget_fetch(slot);
        assert_eq!(script.state.waiting(), (0, 0));
    }
}

#[test]
fn a_new_log_start_completes_deletions_and_wakes_fetches_below_it() {
    let mut script = Script::leading(&[1]);
    let alone = LeaderTerm { partition_epoch: 9, replicas: vec![ME], ..term(5, &[ME]) };
    script.state.lead(ME, alone, end(0), Mono::ZERO, |_| {});
    script.wrote(4);
    script.fetch("consumer", ReadBound::HighWatermark);
    for (offset, token) in [(3, "to 3"), (4, "to 4"), (2, "to 2")] {
        script.state.wait_for_low_watermark(offset, token);
    }
    let told = &mut script.told;
    script.state.log_start_moved(0, |news| told.push(show(news)));
    assert!(told.is_empty());
    script.state.log_start_moved(3, |news| told.push(show(news)));
    assert_eq!(script.told, ["to 2 0", "to 3 0", "consumer again"]);
}

#[test]
fn the_checkpoint_never_exceeds_the_log() {
    let state = PartitionState::<()>::new(50, 0, end(20), 1);
    assert_eq!(state.high_watermark().offset, 20);
}
