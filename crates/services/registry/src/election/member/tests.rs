//! A member and scripted responses of its coordinator.

use klamm_client_core::group::classic::GroupRequest;
use klamm_wire::join_group::JoinGroupResponseMember;
use klamm_wire::{HeartbeatResponse, SyncGroupResponse};

use super::*;

fn identity(port: u16) -> Identity {
    Identity { is_https: false, host: "a".into(), port, is_eligible: true }
}

fn at(ms: i64) -> Mono {
    Mono::ZERO.plus_ms(ms)
}

/// The member with port 2, which leads a group of members with these ports.
fn syncing(ports: &[u16]) -> Elector {
    let mut elector = Elector::new("g".into(), identity(2), 10_000);
    let error = ErrorCode::MemberIdRequired;
    let named = JoinGroupResponse { error_code: error.code(), member_id: "m2".into(), ..Default::default() };
    assert_eq!(elector.receive(GroupResponse::Join(named), at(0)), Err(error));
    assert!(matches!(elector.member().request(), GroupRequest::Join(request) if request.member_id == "m2"));
    let members = ports.iter().map(|port| JoinGroupResponseMember {
        member_id: format!("m{port}"),
        group_instance_id: None,
        metadata: identity(*port).encode(),
    });
    let joined = JoinGroupResponse {
        generation_id: 4,
        leader: "m2".into(),
        member_id: "m2".into(),
        members: members.collect(),
        ..Default::default()
    };
    assert_eq!(elector.receive(GroupResponse::Join(joined), at(0)), Ok(()));
    elector
}

fn stable(ports: &[u16]) -> Elector {
    let mut elector = syncing(ports);
    let GroupRequest::Sync(request) = elector.member().request() else { panic!("the member has joined") };
    assert_eq!((request.generation_id, request.assignments.len()), (4, ports.len()));
    assert_eq!(elector.writer(), Writer::Unknown);
    let synced =
        SyncGroupResponse { assignment: request.assignments[0].assignment.clone(), ..Default::default() };
    assert_eq!(elector.receive(GroupResponse::Sync(synced), at(0)), Ok(()));
    elector
}

fn heartbeat(error: ErrorCode) -> GroupResponse {
    GroupResponse::Heartbeat(HeartbeatResponse { error_code: error.code(), ..Default::default() })
}

#[test]
fn the_assignment_names_the_writer() {
    assert_eq!(stable(&[3, 2]).writer(), Writer::Local { until: at(10_000) });
    assert_eq!(stable(&[2, 1]).writer(), Writer::Remote(identity(1)));
}

#[test]
fn only_answered_heartbeats_prolong_the_right_to_write() {
    let mut elector = stable(&[2]);
    assert_eq!(elector.receive(heartbeat(ErrorCode::None), at(1_000)), Ok(()));
    elector.unanswered();
    assert!(matches!(elector.member().request(), GroupRequest::Heartbeat(_)));
    assert_eq!(elector.writer(), Writer::Local { until: at(11_000) });
}

#[test]
fn a_rebalance_ends_the_right_to_write() {
    use ErrorCode as E;
    for (error, id) in [
        (E::RebalanceInProgress, "m2"),
        (E::IllegalGeneration, "m2"),
        (E::UnknownMemberId, ""),
        (E::GroupAuthorizationFailed, "m2"),
    ] {
        let mut elector = stable(&[2]);
        assert_eq!(elector.receive(heartbeat(error), at(1_000)), Err(error));
        assert_eq!(elector.writer(), Writer::Unknown);
        let request = elector.member().request();
        assert!(matches!(request, GroupRequest::Join(request) if request.member_id == id), "{error:?}");
    }
}

#[test]
fn a_failed_sync_is_followed_by_a_join() {
    let (mut refused, mut unanswered) = (syncing(&[2]), syncing(&[2]));
    let error = ErrorCode::RebalanceInProgress;
    let synced = SyncGroupResponse { error_code: error.code(), ..Default::default() };
    assert_eq!(refused.receive(GroupResponse::Sync(synced), at(0)), Err(error));
    unanswered.unanswered();
    let requests = (refused.member().request(), unanswered.member().request());
    assert!(matches!(requests, (GroupRequest::Join(_), GroupRequest::Join(_))));
}

#[test]
fn a_silent_coordinator_is_given_up_before_the_session_ends() {
    assert_eq!(stable(&[2]).member().response_timeout(), Duration::from_secs(5));
    assert_eq!(syncing(&[2]).member().response_timeout(), Duration::from_secs(15));
}
