//! A member and scripted responses of its coordinator.

use super::*;

const SECOND: Duration = Duration::from_secs(1);

struct Workers;

impl Protocol for Workers {
    fn protocol_type(&self) -> &str {
        "connect"
    }

    fn metadata(&self) -> Vec<JoinGroupRequestProtocol> {
        vec![JoinGroupRequestProtocol { name: "sessioned".into(), metadata: "url".into() }]
    }
}

fn joining() -> Member {
    let options = MemberOptions {
        group_id: "g".into(),
        group_instance_id: None,
        session_timeout: SECOND * 10,
        rebalance_timeout: SECOND * 60,
        heartbeat_timeout: SECOND * 3,
    };
    Member::new(options, Arc::new(Workers), String::new())
}

fn joined(error: ErrorCode, leader: &str) -> GroupResponse {
    GroupResponse::Join(JoinGroupResponse {
        error_code: error.code(),
        generation_id: 4,
        protocol_name: Some("sessioned".into()),
        leader: leader.into(),
        member_id: "m".into(),
        ..Default::default()
    })
}

fn synced(error: ErrorCode) -> GroupResponse {
    GroupResponse::Sync(SyncGroupResponse {
        error_code: error.code(),
        assignment: "tasks".into(),
        ..Default::default()
    })
}

fn heartbeat(error: ErrorCode) -> GroupResponse {
    GroupResponse::Heartbeat(HeartbeatResponse { error_code: error.code(), ..Default::default() })
}

fn syncing() -> Member {
    let mut member = joining();
    assert_eq!(member.receive(joined(ErrorCode::None, "other")), Ok(Event::Joined));
    member
}

fn stable() -> Member {
    let mut member = syncing();
    assert_eq!(member.receive(synced(ErrorCode::None)), Ok(Event::Assigned("tasks".into())));
    member
}

/// The member id of the next request, if that is a JoinGroup.
fn joins_as(member: &Member) -> Option<String> {
    match member.request() {
        GroupRequest::Join(request) => Some(request.member_id),
        _ => None,
    }
}

#[test]
fn a_leader_joins_with_its_protocol_and_sends_the_assignments() {
    let mut member = joining();
    assert_eq!(member.receive(joined(ErrorCode::MemberIdRequired, "")), Err(ErrorCode::MemberIdRequired));
    let GroupRequest::Join(join) = member.request() else { panic!("the member is joining") };
    assert_eq!((&*join.member_id, &*join.protocol_type), ("m", "connect"));
    assert_eq!((join.session_timeout_ms, join.rebalance_timeout_ms), (10_000, 60_000));
    assert_eq!((join.protocols, member.response_timeout()), (Workers.metadata(), SECOND * 65));

    assert!(matches!(member.receive(joined(ErrorCode::None, "m")), Ok(Event::Elected(_))));
    let assignments = vec![SyncGroupRequestAssignment { member_id: "m".into(), assignment: "tasks".into() }];
    member.assign(assignments.clone());
    let GroupRequest::Sync(sync) = member.request() else { panic!("the member is syncing") };
    assert_eq!((sync.generation_id, sync.assignments), (4, assignments));
    assert_eq!((sync.protocol_type, sync.protocol_name), (Some("connect".into()), Some("sessioned".into())));
}

#[test]
fn heartbeats_continue_in_a_rebalance_until_the_user_joins_again() {
    let mut member = stable();
    assert_eq!(member.receive(heartbeat(ErrorCode::None)), Ok(Event::Confirmed));
    for error in [ErrorCode::RebalanceInProgress, ErrorCode::GroupAuthorizationFailed] {
        assert_eq!(member.receive(heartbeat(error)), Err(error));
        assert!(matches!(member.request(), GroupRequest::Heartbeat(request) if request.generation_id == 4));
    }
    assert_eq!(member.response_timeout(), SECOND * 3);
    member.rejoin();
    assert_eq!(joins_as(&member).as_deref(), Some("m"));
}

#[test]
fn a_lost_member_and_a_refused_sync_are_followed_by_a_join() {
    use ErrorCode as E;
    for (mut member, response, id) in [
        (stable(), heartbeat(E::IllegalGeneration), "m"),
        (stable(), heartbeat(E::UnknownMemberId), ""),
        (syncing(), synced(E::RebalanceInProgress), "m"),
        (syncing(), synced(E::UnknownServerError), "m"),
        (syncing(), synced(E::UnknownMemberId), ""),
    ] {
        let error = member.receive(response).expect_err("refused");
        assert_eq!(joins_as(&member).as_deref(), Some(id), "{error:?}");
    }
}

#[test]
fn error_codes_decide_the_next_request() {
    assert_eq!(Refusal::of(ErrorCode::MemberIdRequired), Refusal::Rejoin);
    assert_eq!(Refusal::of(ErrorCode::RebalanceInProgress), Refusal::Rejoin);
    assert_eq!(Refusal::of(ErrorCode::UnknownMemberId), Refusal::Lost { keep_id: false });
    assert_eq!(Refusal::of(ErrorCode::IllegalGeneration), Refusal::Lost { keep_id: true });
    for fatal in [
        ErrorCode::FencedInstanceId,
        ErrorCode::InconsistentGroupProtocol,
        ErrorCode::InvalidSessionTimeout,
        ErrorCode::GroupAuthorizationFailed,
        ErrorCode::GroupMaxSizeReached,
        ErrorCode::InvalidGroupId,
    ] {
        assert_eq!(Refusal::of(fatal), Refusal::Fault);
    }
}
