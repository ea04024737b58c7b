//! Scripts of a member whose own session timeout is 100 ms.

use klamm_connect_api::Properties;

use super::*;
use crate::configs::ConfigRecord;

fn at(ms: i64) -> Mono {
    Mono::ZERO.plus_ms(ms)
}

fn jobs(names: &[&str]) -> Jobs {
    names.iter().map(|name| Job::connector(name)).collect()
}

fn configs(names: &[&str]) -> ConfigState {
    let mut configs = ConfigState::default();
    for (offset, name) in (0..).zip(names) {
        configs.replay(offset, Some(ConfigRecord::Connector((*name).to_owned(), Some(Properties::new()))));
    }
    configs
}

fn change(assigned: &[&str], revoked: &[&str]) -> Assignment {
    Assignment {
        leader_id: "m".into(),
        config_version: 2,
        assigned: jobs(assigned),
        revoked: jobs(revoked),
        ..Assignment::default()
    }
}

fn member_with(names: &[&str]) -> Membership {
    let mut member = Membership::new(111, 30);
    assert_eq!(member.join("u", 0).current, None);
    member.joined("m", 1, at(0));
    member.assigned(change(names, &[]), at(0));
    member
}

#[test]
fn only_the_revocation_of_a_job_that_exists_needs_another_round() {
    let (mut member, configs) = (member_with(&["a", "b", "deleted"]), configs(&["a", "b"]));
    member.join("u", 2);
    assert!(!member.is_stable(&configs, at(0)));
    member.assigned(change(&[], &["deleted"]), at(0));
    assert!(member.is_stable(&configs, at(0)));
    member.join("u", 2);
    member.assigned(change(&[], &["a"]), at(0));
    assert!(member.must_join(&configs, at(0)));
    assert_eq!(member.join("u", 2).current, Some(change(&["b"], &[])));
}

#[test]
fn a_member_joins_when_it_has_read_jobs_that_the_leader_has_not_seen() {
    let member = member_with(&[]);
    let seen = [&["a"][..], &["a", "b"], &["a", "b", "a"], &["a", "b", "c"]].map(configs);
    let states = seen.map(|configs| (member.is_stable(&configs, at(0)), member.must_join(&configs, at(0))));
    assert_eq!(states, [(false, false), (true, false), (true, false), (false, true)]);
}

#[test]
fn jobs_are_lost_a_session_timeout_after_the_last_answered_heartbeat_was_sent() {
    let mut member = member_with(&["a"]);
    assert!(member.heartbeat("m", 1, ErrorCode::None, at(30)));
    member.join("u", 2);
    assert!(member.heartbeat("m", 1, ErrorCode::RebalanceInProgress, at(60)));
    assert!(member.heartbeat("m", 1, ErrorCode::IllegalGeneration, at(90)));
    assert_eq!((member.expire(at(159)), member.leader()), (false, Leader::Local));
    assert_eq!((member.expire(at(160)), member.leader()), (true, Leader::Unknown));

    // The JoinGroup has succeeded after all, and the leader has left the job here.
    member.joined("m", 2, at(200));
    member.assigned(change(&[], &[]), at(200));
    assert!(member.owns(&Job::connector("a")));
}

#[test]
fn responses_about_an_earlier_generation_are_ignored() {
    let (mut member, configs) = (member_with(&["a"]), configs(&["a", "b"]));
    assert!(member.heartbeat("m", 0, ErrorCode::RebalanceInProgress, at(0)));
    assert!(member.heartbeat("old", 1, ErrorCode::UnknownMemberId, at(0)));
    assert!(member.is_stable(&configs, at(0)));
    assert!(!member.heartbeat("m", 1, ErrorCode::UnknownMemberId, at(0)));
    assert_eq!(member.join("u", 2).current, None);
}

#[test]
fn a_delay_or_a_failed_assignment_keeps_the_jobs_and_needs_another_round() {
    let (mut member, configs) = (member_with(&["a"]), configs(&["a", "b"]));
    member.join("u", 2);
    member.assigned(Assignment { delay_ms: 50, ..change(&[], &[]) }, at(10));
    assert_eq!([at(10), at(60)].map(|now| member.deadline(now)), [Some(at(60)), Some(at(110))]);
    assert_eq!([at(59), at(60)].map(|now| member.must_join(&configs, now)), [false, true]);
    member.join("u", 2);
    member.assigned(Assignment { has_failed: true, ..change(&[], &[]) }, at(70));
    assert!(member.must_join(&configs, at(70)) && member.owns(&Job::connector("a")));
}

#[test]
fn the_session_ends_before_the_coordinators_and_after_the_next_heartbeat() {
    for (interval_ms, end_ms) in [(3000, 9000), (9600, 9800)] {
        let mut member = Membership::new(10_000, interval_ms);
        member.assigned(change(&["a"], &[]), at(0));
        let left = [1000, 20_000].map(|now| member.session_left(at(now)).as_millis() as i64);
        assert_eq!(left, [end_ms - 1000, 0]);
        assert_eq!([end_ms - 1, end_ms].map(|now| member.expire(at(now))), [false, true]);
    }
}
