//! The life of delegation tokens over the wire, and who may do what with them.

use bytes::Bytes;
use klamm_base::ErrorCode;
use klamm_base::codec::Message;
use klamm_node::{ListenerRole, Operation, ResourceType};
use klamm_security::token::TokenKey;
use klamm_sim::{Client, SimNode};
use klamm_wire::create_delegation_token::CreatableRenewers;
use klamm_wire::describe_delegation_token::DescribeDelegationTokenOwner;
use klamm_wire::*;

use crate::authorization::{Recorder, envelope};
use crate::quotas::user;

const SECRET: &str = "the key of the cluster";
pub const SETTINGS: [(&str, &str); 4] = [
    ("delegation.token.secret.key", SECRET),
    ("delegation.token.expiry.time.ms", "10000"),
    ("delegation.token.max.lifetime.ms", "25000"),
    ("delegation.token.expiry.check.interval.ms", "60000"),
];

/// A request for a token that bob may renew.
fn request(owner: Option<(&str, &str)>) -> CreateDelegationTokenRequest {
    let bob = CreatableRenewers { principal_type: "User".to_owned(), principal_name: "bob".to_owned() };
    CreateDelegationTokenRequest {
        owner_principal_type: owner.map(|(kind, _)| kind.to_owned()),
        owner_principal_name: owner.map(|(_, name)| name.to_owned()),
        renewers: vec![bob],
        max_lifetime_ms: -1,
    }
}

fn outcome<T>(error_code: i16, value: T) -> Result<T, ErrorCode> {
    if error_code == 0 { Ok(value) } else { Err(ErrorCode::from_code(error_code)) }
}

fn create(
    sim: &mut SimNode,
    name: &str,
    request: &CreateDelegationTokenRequest,
) -> Result<CreateDelegationTokenResponse, ErrorCode> {
    let response: CreateDelegationTokenResponse =
        user(name).call(sim, ApiKey::CreateDelegationToken, 3, request);
    outcome(response.error_code, response)
}

/// Returns the time until the token expires.
fn renew(sim: &mut SimNode, name: &str, hmac: &Bytes, renew_period_ms: i64) -> Result<i64, ErrorCode> {
    let request = RenewDelegationTokenRequest { hmac: hmac.clone(), renew_period_ms };
    let response: RenewDelegationTokenResponse =
        user(name).call(sim, ApiKey::RenewDelegationToken, 2, &request);
    outcome(response.error_code, response.expiry_timestamp_ms - sim.now.wall_ms)
}

/// Returns the time until the token expires.
fn expire(sim: &mut SimNode, name: &str, hmac: &Bytes, expiry_time_period_ms: i64) -> Result<i64, ErrorCode> {
    let request = ExpireDelegationTokenRequest { hmac: hmac.clone(), expiry_time_period_ms };
    let response: ExpireDelegationTokenResponse =
        user(name).call(sim, ApiKey::ExpireDelegationToken, 2, &request);
    outcome(response.error_code, response.expiry_timestamp_ms - sim.now.wall_ms)
}

/// The sorted owners of the tokens that a user sees.
fn owners(sim: &mut SimNode, name: &str, of: Option<&[&str]>) -> Result<Vec<String>, ErrorCode> {
    let owner = |name: &&str| DescribeDelegationTokenOwner {
        principal_type: "User".to_owned(),
        principal_name: (*name).to_owned(),
    };
    let request =
        DescribeDelegationTokenRequest { owners: of.map(|names| names.iter().map(owner).collect()) };
    let response: DescribeDelegationTokenResponse =
        user(name).call(sim, ApiKey::DescribeDelegationToken, 3, &request);
    let mut owners: Vec<String> = response.tokens.into_iter().map(|token| token.principal_name).collect();
    owners.sort();
    outcome(response.error_code, owners)
}

#[test]
fn a_token_is_renewed_up_to_its_maximum_lifetime() {
    let sim = &mut SimNode::started(1, &SETTINGS);
    let token = create(sim, "alice", &request(None)).expect("a token");
    let times = [token.issue_timestamp_ms, token.expiry_timestamp_ms, token.max_timestamp_ms];
    assert_eq!(times.map(|time| time - sim.now.wall_ms), [0, 10_000, 25_000]);
    assert!(TokenKey::new(SECRET).expect("a key").is_hmac_of(&token.token_id, &token.hmac));
    sim.advance(9_000);
    assert_eq!(renew(sim, "bob", &token.hmac, 2_000), Ok(2_000));
    assert_eq!(renew(sim, "alice", &token.hmac, i64::MAX), Ok(10_000));
    assert_eq!(renew(sim, "carol", &token.hmac, -1), Err(ErrorCode::DelegationTokenOwnerMismatch));
    assert_eq!(renew(sim, "alice", &token.hmac.slice(1..), -1), Err(ErrorCode::DelegationTokenNotFound));
    sim.advance(10_000);
    assert_eq!(renew(sim, "alice", &token.hmac, -1), Ok(6_000));
    sim.advance(6_001);
    assert_eq!(renew(sim, "alice", &token.hmac, -1), Err(ErrorCode::DelegationTokenExpired));
    assert_eq!(expire(sim, "alice", &token.hmac, 5), Err(ErrorCode::DelegationTokenExpired));

    let short = create(sim, "alice", &CreateDelegationTokenRequest { max_lifetime_ms: 7, ..request(None) });
    assert_eq!(short.map(|token| token.expiry_timestamp_ms - token.issue_timestamp_ms), Ok(7));
}

#[test]
fn a_token_survives_a_crash_until_it_is_expired() {
    let sim = &mut SimNode::started(1, &SETTINGS[..1]);
    let token = create(sim, "alice", &request(None)).expect("a token");
    sim.power_cut();
    sim.start().expect("a start");
    let request = DescribeDelegationTokenRequest { owners: None };
    for version in 1..=3 {
        let described: DescribeDelegationTokenResponse =
            user("bob").call(sim, ApiKey::DescribeDelegationToken, version, &request);
        assert_eq!(
            (&described.tokens[0].hmac, &*described.tokens[0].renewers[0].principal_name),
            (&token.hmac, "bob")
        );
    }
    assert_eq!(expire(sim, "carol", &token.hmac, -1), Err(ErrorCode::DelegationTokenOwnerMismatch));
    assert_eq!(expire(sim, "bob", &token.hmac, i64::MAX), Ok(token.max_timestamp_ms - sim.now.wall_ms));
    assert_eq!(expire(sim, "bob", &token.hmac, 500), Ok(500));
    assert_eq!(expire(sim, "bob", &token.hmac, -1), Ok(0));
    assert_eq!(expire(sim, "bob", &token.hmac, -1), Err(ErrorCode::DelegationTokenNotFound));
}

#[test]
fn the_controller_removes_expired_tokens() {
    let sim = &mut SimNode::started(1, &SETTINGS);
    create(sim, "alice", &request(None)).expect("a token");
    sim.advance(55_000);
    create(sim, "carol", &request(None)).expect("a token");
    assert_eq!(owners(sim, "bob", None).expect("tokens"), ["alice", "carol"]);
    sim.advance(6_000);
    assert_eq!(owners(sim, "bob", None).expect("tokens"), ["carol"]);
    sim.advance(60_000);
    assert!(sim.node().image().delegation_tokens.is_empty());
    assert_eq!(sim.node().image().delegation_tokens.bytes(), 0);
}

#[test]
fn tokens_of_others_need_rights() {
    const CREATE: (Operation, ResourceType) = (Operation::CreateTokens, ResourceType::User);
    const OF_USER: (Operation, ResourceType) = (Operation::DescribeTokens, ResourceType::User);
    const OF_TOKEN: (Operation, ResourceType) = (Operation::Describe, ResourceType::DelegationToken);
    let (sim, authorizer) = (&mut SimNode::started(1, &SETTINGS), Recorder::default());
    assert!(sim.node().set_authorizer(Box::new(authorizer.clone())));
    let for_carol = request(Some(("User", "carol")));
    let token = create(sim, "alice", &for_carol).expect("a token");
    assert_eq!((&*token.principal_name, &*token.token_requester_principal_name), ("carol", "alice"));
    assert_eq!(renew(sim, "alice", &token.hmac, -1), Err(ErrorCode::DelegationTokenOwnerMismatch));
    assert_eq!(
        create(sim, "alice", &request(Some(("Group", "admin")))),
        Err(ErrorCode::InvalidPrincipalType)
    );

    authorizer.deny(&[CREATE, OF_USER, OF_TOKEN]);
    assert_eq!(create(sim, "alice", &for_carol), Err(ErrorCode::DelegationTokenAuthorizationFailed));
    create(sim, "dave", &request(Some(("User", "dave")))).expect("a token of his own");
    for (name, of, expected) in [
        ("alice", None, &["carol"][..]),
        ("bob", None, &["carol", "dave"]),
        ("bob", Some(&["dave"][..]), &["dave"]),
        ("bob", Some(&[]), &[]),
        ("eve", None, &[]),
        ("eve", Some(&["dave"]), &[]),
    ] {
        assert_eq!(owners(sim, name, of).expect("tokens"), expected, "{name} asks for {of:?}");
    }
    for denied in [OF_USER, OF_TOKEN] {
        authorizer.deny(&[denied]);
        assert_eq!(owners(sim, "eve", None).expect("tokens"), ["carol", "dave"]);
    }
}

/// The errors of all four requests.
fn errors(sim: &mut SimNode, client: &mut Client) -> [ErrorCode; 4] {
    let created: CreateDelegationTokenResponse =
        client.call(sim, ApiKey::CreateDelegationToken, 3, &request(None));
    let renewed: RenewDelegationTokenResponse =
        client.call(sim, ApiKey::RenewDelegationToken, 2, &RenewDelegationTokenRequest::default());
    let expired: ExpireDelegationTokenResponse =
        client.call(sim, ApiKey::ExpireDelegationToken, 2, &ExpireDelegationTokenRequest::default());
    let described: DescribeDelegationTokenResponse =
        client.call(sim, ApiKey::DescribeDelegationToken, 3, &DescribeDelegationTokenRequest::default());
    [created.error_code, renewed.error_code, expired.error_code, described.error_code]
        .map(ErrorCode::from_code)
}

#[test]
fn tokens_need_a_key_and_an_authenticated_client() {
    let sim = &mut SimNode::started(1, &SETTINGS);
    let mut anonymous = Client::new(sim);
    assert_eq!(errors(sim, &mut anonymous), [ErrorCode::DelegationTokenRequestNotAllowed; 4]);
    for settings in [&[][..], &[("delegation.token.secret.key", "")]] {
        let sim = &mut SimNode::started(1, settings);
        assert_eq!(errors(sim, &mut user("alice")), [ErrorCode::DelegationTokenAuthDisabled; 4]);
    }
}

#[test]
fn the_controller_gives_no_token_to_a_client_that_has_logged_in_with_one() {
    let sim = &mut SimNode::started(1, &SETTINGS);
    let mut broker = Client::on(sim.connect_to("CONTROLLER", ListenerRole::Controller));
    for (token_authenticated, expected) in
        [(false, ErrorCode::None), (true, ErrorCode::DelegationTokenRequestNotAllowed)]
    {
        let alice =
            DefaultPrincipalData { r#type: "User".to_owned(), name: "alice".to_owned(), token_authenticated };
        let alice = [&[0, 0], &alice.to_bytes(0).expect("all fields")[..]].concat();
        let sent = EnvelopeRequest {
            request_principal: Some(alice.into()),
            ..envelope(1, &CreateDelegationTokenRequest::default())
        };
        let response: EnvelopeResponse = broker.call(sim, ApiKey::Envelope, 0, &sent);
        let body = response.response_data.expect("a response").slice(size_of::<i32>()..);
        let created = CreateDelegationTokenResponse::from_bytes(body, 1).expect("readable");
        assert_eq!(ErrorCode::from_code(created.error_code), expected);
    }
}

#[test]
fn tokens_above_the_limits_are_refused() {
    let sim = &mut SimNode::started(1, &[SETTINGS[0], ("klamm.max.delegation.token.bytes", "700")]);
    let longest = "x".repeat(i16::MAX as usize);
    assert_eq!(create(sim, "alice", &request(Some(("User", &longest)))), Err(ErrorCode::InvalidRequest));
    let tokens = [(); 3].map(|()| create(sim, "alice", &request(None)));
    assert_eq!(tokens[2], Err(ErrorCode::PolicyViolation));
    assert_eq!(expire(sim, "alice", &tokens[1].as_ref().expect("a token").hmac, -1), Ok(0));
    assert!(create(sim, "alice", &request(None)).is_ok());
}
