//! A node with the standard authorizer: ACLs take effect with their response, survive a restart, and are needed before
//! anyone but a super user is served.

use std::net::Ipv4Addr;
use std::sync::Arc;

use klamm_base::ErrorCode;
use klamm_base::rng::SeededRng;
use klamm_node::{Connection, ListenerRole, Operation, Principal, ResourceType};
use klamm_settings::security::authorization::STANDARD_AUTHORIZER;
use klamm_sim::calls::{create_topic, topics};
use klamm_sim::requests::{batch, produce};
use klamm_sim::{Client, SimNode};
use klamm_wire::create_acls::AclCreation;
use klamm_wire::delete_acls::DeleteAclsFilter;
use klamm_wire::{
    CreateAclsRequest, DeleteAclsRequest, DescribeAclsRequest, FindCoordinatorRequest, ListGroupsRequest,
    Request, VoteRequest,
};

const SECURED: [(&str, &str); 2] =
    [("authorizer.class.name", STANDARD_AUTHORIZER), ("super.users", "User:admin")];
const ANY: i8 = 1;
const DENY: i8 = 2;

fn started(more: &[(&str, &str)]) -> SimNode {
    SimNode::started(1, &[&SECURED, more].concat())
}

fn client(user: &str, role: ListenerRole) -> Client {
    let listener = if role == ListenerRole::Broker { "PLAINTEXT" } else { "CONTROLLER" };
    let principal = Principal::user(user);
    Client::on(Arc::new(Connection::new(principal, listener.into(), role, Ipv4Addr::new(10, 0, 0, 7).into())))
}

fn ask_on<Q: Request>(sim: &mut SimNode, role: ListenerRole, user: &str, request: &Q) -> Q::Response {
    client(user, role).call(sim, Q::KEY, Q::KEY.stable_versions().max.min(12), request)
}

fn ask<Q: Request>(sim: &mut SimNode, user: &str, request: &Q) -> Q::Response {
    ask_on(sim, ListenerRole::Broker, user, request)
}

/// Allows alice to write to topics with a prefix.
fn writing(prefix: &str) -> AclCreation {
    AclCreation {
        resource_type: ResourceType::Topic.code(),
        resource_name: prefix.to_owned(),
        resource_pattern_type: 4,
        principal: "User:alice".to_owned(),
        host: "*".to_owned(),
        operation: Operation::Write.code(),
        permission_type: 3,
    }
}

fn create(sim: &mut SimNode, creations: Vec<AclCreation>) -> Vec<ErrorCode> {
    let results = ask(sim, "admin", &CreateAclsRequest { creations }).results;
    results.iter().map(|result| ErrorCode::from_code(result.error_code)).collect()
}

fn write(sim: &mut SimNode, topic: &str) -> ErrorCode {
    let response = ask(sim, "alice", &produce(topic, &[(0, batch(&["a"]))]));
    ErrorCode::from_code(response.responses[0].partition_responses[0].error_code)
}

fn count(sim: &mut SimNode) -> usize {
    let all = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    ask(sim, "admin", &all).resources.iter().map(|resource| resource.acls.len()).sum()
}

fn denials() -> DeleteAclsFilter {
    DeleteAclsFilter {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: DENY,
    }
}

fn log(sim: &SimNode) -> Vec<String> {
    sim.node().take_log_events().iter().map(ToString::to_string).collect()
}

#[test]
fn acls_take_effect_at_once_and_survive_a_crash() {
    let mut sim = started(&[]);
    create_topic(&mut sim, &mut client("admin", ListenerRole::Broker), "orders", 1, &[]);
    assert_eq!(write(&mut sim, "orders"), ErrorCode::TopicAuthorizationFailed);
    assert_eq!(create(&mut sim, vec![writing("o"), writing("o")]), [ErrorCode::None; 2]);
    assert_eq!(write(&mut sim, "orders"), ErrorCode::None);
    let denied = AclCreation { host: "10.0.0.0/24".to_owned(), permission_type: DENY, ..writing("or") };
    assert_eq!(create(&mut sim, vec![writing("o"), denied]), [ErrorCode::None; 2]);
    sim.power_cut();
    sim.start().expect("started");
    assert_eq!((count(&mut sim), write(&mut sim, "orders")), (2, ErrorCode::TopicAuthorizationFailed));
    let deleted = ask(&mut sim, "admin", &DeleteAclsRequest { filters: vec![denials()] });
    assert_eq!(deleted.filter_results[0].matching_acls[0].resource_name, "or");
    assert_eq!((count(&mut sim), write(&mut sim, "orders")), (1, ErrorCode::None));
}

#[test]
fn denials_are_logged_once_but_not_those_that_only_filter_a_response() {
    let mut sim = started(&[]);
    create_topic(&mut sim, &mut client("admin", ListenerRole::Broker), "orders", 1, &[]);
    create(&mut sim, vec![AclCreation { permission_type: DENY, ..writing("o") }]);
    log(&sim);
    assert!(topics(&mut sim, &mut client("alice", ListenerRole::Broker)).is_empty());
    ask(&mut sim, "alice", &ListGroupsRequest::default());
    assert_eq!(log(&sim), Vec::<String>::new());
    (0..3).for_each(|_| _ = write(&mut sim, "orders"));
    let expected = "Principal = User:alice is Denied operation = WRITE from host = 10.0.0.7 on resource = \
                    Topic:LITERAL:orders for request = Produce with resourceRefCount = 1 based on rule \
                    MatchingAcl(acl=StandardAcl[resourceType=TOPIC, resourceName=o, patternType=PREFIXED, \
                    principal=User:alice, host=*, operation=WRITE, permissionType=DENY])";
    assert_eq!(log(&sim), [expected]);
}

#[test]
fn a_single_node_needs_no_rights_for_itself() {
    let mut sim = started(&[("offsets.topic.num.partitions", "1")]);
    let request = FindCoordinatorRequest { coordinator_keys: vec!["g".to_owned()], ..Default::default() };
    ask(&mut sim, "admin", &request);
    sim.advance(1_000);
    assert_eq!(ask(&mut sim, "admin", &request).coordinators[0].error_code, 0);
}

#[test]
fn only_super_users_on_early_listeners_are_served_before_the_metadata_is_current() {
    for (early, for_admin) in [("CONTROLLER", true), ("PLAINTEXT", false)] {
        let more = [
            ("controller.quorum.voters", "1@localhost:9093,2@b:9093,3@c:9093"),
            ("allow.everyone.if.no.acl.found", "true"),
            ("early.start.listeners", early),
        ];
        let mut sim = SimNode::new(1, &[&SECURED[..], &more].concat());
        sim.machine.start(SeededRng::new(3), sim.now).expect("opened");
        let mut is_served = |user| {
            let error = ask_on(&mut sim, ListenerRole::Controller, user, &VoteRequest::default()).error_code;
            assert_ne!(error, ErrorCode::ClusterAuthorizationFailed.code(), "a node of Kafka would stop");
            error != ErrorCode::UnknownServerError.code()
        };
        assert_eq!((is_served("admin"), is_served("alice")), (for_admin, false));
        let lines = log(&sim);
        assert!(lines.iter().any(|line| line.starts_with("refused Vote of User:alice")), "{lines:?}");
    }
}

#[test]
fn the_number_of_acls_and_the_response_to_a_deletion_are_limited() {
    let mut sim = started(&[("klamm.max.acls", "2"), ("klamm.max.response.bytes", "65536")]);
    let long = AclCreation { permission_type: DENY, ..writing(&"x".repeat(1_000)) };
    assert_eq!(create(&mut sim, vec![writing("a"), long]), [ErrorCode::None; 2]);
    assert_eq!(create(&mut sim, vec![writing("a")]), [ErrorCode::None]);
    assert_eq!(create(&mut sim, vec![writing("b")]), [ErrorCode::PolicyViolation]);
    let deleted = ask(&mut sim, "admin", &DeleteAclsRequest { filters: vec![denials(); 100] });
    assert_eq!(
        (deleted.filter_results[0].error_code, count(&mut sim)),
        (ErrorCode::PolicyViolation.code(), 2)
    );
}
