//! SASL through encoded frames: what may be sent when, failures, re-authentication, and where users come from.

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::rng::SeededRng;
use klamm_base::{ErrorCode, base64};
use klamm_log::{MetadataDir, SnapshotId};
use klamm_metadata::VersionedRecord;
use klamm_metadata::bootstrap::{BootstrapMetadata, Format, FormatQuorum};
use klamm_metadata::records::UserScramCredentialRecord;
use klamm_node::{CloseReason, Connection, ListenerRole, Principal, RequestOutcome};
use klamm_security::sasl::scram::Hash;
use klamm_security::sasl::{Beginning, ClientStep, Login, SaslListener, SaslResources};
use klamm_sim::machine::DIR;
use klamm_sim::{Client, SimNode};
use klamm_wire::alter_user_scram_credentials::ScramCredentialDeletion;
use klamm_wire::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, ApiKey,
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, MetadataRequest, MetadataResponse,
    SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest, SaslHandshakeResponse,
};

const DELAY_MS: i64 = 100;
const SETTINGS: [(&str, &str); 3] = [
    ("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"),
    (
        "listener.name.plaintext.plain.sasl.jaas.config",
        "org.apache.kafka.common.security.plain.PlainLoginModule required user_alice=a user_bob=b;",
    ),
    ("delegation.token.secret.key", "key"),
];

/// A node that is formatted with the SCRAM user `carol`, and not started.
fn formatted(more: &[(&str, &str)]) -> SimNode {
    let sim = SimNode::new(1, &[&SETTINGS, more].concat());
    let (stored_key, server_key) =
        Hash::Sha256.keys(&Hash::Sha256.salted_password(b"c", b"salt", 4_096)).expect("keys");
    let (name, salt) = ("carol".to_owned(), Bytes::from("salt"));
    let carol =
        UserScramCredentialRecord { name, mechanism: 1, salt, stored_key, server_key, iterations: 4_096 };
    let mut formatted = Format::latest(FormatQuorum::Static).check().expect("a valid format");
    let records = [formatted.bootstrap.records(), &[VersionedRecord::new(carol, 0)]].concat();
    formatted.bootstrap = BootstrapMetadata::from_records(records).expect("a metadata version");
    let dir = MetadataDir::open(Arc::new(sim.machine.disk.clone()), Path::new(DIR)).expect("a directory");
    dir.write_snapshot(SnapshotId { end_offset: 0, epoch: 0 }, &formatted.snapshot(0), 2).expect("a file");
    sim
}

fn started(more: &[(&str, &str)]) -> SimNode {
    let mut sim = formatted(more);
    sim.start().expect("a start");
    sim
}

/// A client, and the node's side of its connection.
struct Peer {
    client: Client,
    connection: Arc<Connection>,
}

fn connect(sim: &SimNode, role: ListenerRole) -> Peer {
    let settings = sim.node().settings().security.sasl.of_listener("PLAINTEXT").expect("valid settings");
    let provided = &mut SaslResources {
        login_file: None,
        key_source: &mut |_| unreachable!("no OAuth"),
        kerberos: None,
    };
    let sasl = Arc::new(SaslListener::new(&settings, provided).expect("valid settings"));
    let connection =
        Arc::new(Connection::with_sasl(sasl, "PLAINTEXT".into(), role, Ipv4Addr::LOCALHOST.into()));
    Peer { client: Client::on(connection.clone()), connection }
}

fn handshake(sim: &mut SimNode, peer: &mut Peer, mechanism: &str, version: i16) -> i16 {
    let request = SaslHandshakeRequest { mechanism: mechanism.to_owned() };
    peer.client.call::<_, SaslHandshakeResponse>(sim, ApiKey::SaslHandshake, version, &request).error_code
}

/// The last response.
fn log_in(sim: &mut SimNode, peer: &mut Peer, login: &Login) -> SaslAuthenticateResponse {
    assert_eq!(handshake(sim, peer, login.mechanism().name(), 1), 0);
    let mut exchange =
        login.begin(Beginning { host: "", token: None, rng: &mut SeededRng::new(1) }).expect("a client");
    let mut response = SaslAuthenticateResponse::default();
    while response.error_code == 0
        && let ClientStep::Send(token) = exchange.step(&response.auth_bytes).expect("a valid token")
    {
        let pending = peer.client.send(
            sim,
            ApiKey::SaslAuthenticate,
            2,
            &SaslAuthenticateRequest { auth_bytes: token.into() },
        );
        if sim.is_waiting(pending.task) {
            wait_out_delay(sim, pending.task);
        }
        response = peer.client.receive(sim, pending).expect("an answer").expect("a response");
    }
    response
}

fn wait_out_delay(sim: &mut SimNode, task: klamm_sim::executor::TaskId) {
    sim.advance(DELAY_MS - 1);
    assert!(sim.is_waiting(task), "a failure is told only after the delay");
    sim.advance(1);
}

fn metadata(sim: &mut SimNode, peer: &mut Peer) -> Result<(), String> {
    let response =
        peer.client.try_call::<_, MetadataResponse>(sim, ApiKey::Metadata, 1, &MetadataRequest::default());
    response.map(drop).map_err(|reason| match reason {
        CloseReason::Authentication(failure) => failure.to_string(),
        other => panic!("{other:?}"),
    })
}

#[test]
fn no_other_api_is_served_in_any_state_before_the_authentication() {
    let mut sim = started(&[]);
    for role in [ListenerRole::Broker, ListenerRole::Controller] {
        for (key, version, is_exchanging) in
            (0..100i16).flat_map(|key| [(key, 0i16, false), (key, 3, false), (key, 1, true)])
        {
            let allowed = if is_exchanging { &[17, 18, 36][..] } else { &[17, 18] };
            if allowed.contains(&key) {
                continue;
            }
            let mut peer = connect(&sim, role);
            if is_exchanging {
                assert_eq!(handshake(&mut sim, &mut peer, "PLAIN", 1), 0);
            }
            let frame = [&key.to_be_bytes()[..], &version.to_be_bytes(), &[0; 32]].concat();
            let task = sim.send(&peer.connection, frame.into());
            let outcome = sim.answer(task);
            assert!(
                matches!(outcome, Some(RequestOutcome::Close(CloseReason::Authentication(_)))),
                "{key}: {outcome:?}"
            );
            assert!(peer.connection.must_authenticate() && !peer.connection.is_of_node());
        }
    }
}

#[test]
fn failures_are_answered_after_the_delay_and_close_the_connection() {
    let mut sim = started(&[]);
    let mut peer = connect(&sim, ListenerRole::Broker);
    let pending = peer.client.send(
        &mut sim,
        ApiKey::SaslHandshake,
        1,
        &SaslHandshakeRequest { mechanism: "GSSAPI".into() },
    );
    wait_out_delay(&mut sim, pending.task);
    let Some(RequestOutcome::Last(reply, _)) = sim.answer(pending.task) else { panic!("no last response") };
    assert_eq!(reply.errors, [(ErrorCode::UnsupportedSaslMechanism.code(), 1)]);

    for login in [
        Login::plain("alice", "b"),
        Login::scram(Hash::Sha256, "carol", "b"),
        Login::scram(Hash::Sha256, "x", "b"),
    ] {
        let (mut peer, before) = (connect(&sim, ListenerRole::Broker), sim.now.mono);
        assert_eq!(
            log_in(&mut sim, &mut peer, &login).error_code,
            ErrorCode::SaslAuthenticationFailed.code()
        );
        assert_eq!(sim.now.mono.ms_since(before), DELAY_MS);
        assert!(metadata(&mut sim, &mut peer).is_err());
    }
}

#[test]
fn after_a_handshake_of_version_0_frames_are_tokens() {
    let mut sim = started(&[]);
    for (token, is_right) in [("\0alice\0a", true), ("\0alice\0b", false), ("", false)] {
        let mut peer = connect(&sim, ListenerRole::Broker);
        assert_eq!(handshake(&mut sim, &mut peer, "PLAIN", 0), 0);
        let task = sim.send(&peer.connection, token.into());
        sim.advance(DELAY_MS);
        match sim.answer(task) {
            Some(RequestOutcome::Reply(reply)) if is_right => assert_eq!(reply.bytes[..], [0; 4]),
            Some(RequestOutcome::Close(CloseReason::Authentication(_))) if !is_right => {}
            other => panic!("{token:?}: {other:?}"),
        }
        assert_eq!(metadata(&mut sim, &mut peer).is_ok(), is_right);
    }
}

#[test]
fn a_session_without_an_end_refuses_handshakes_and_continues() {
    let mut sim = started(&[]);
    let mut peer = connect(&sim, ListenerRole::Broker);
    assert_eq!(log_in(&mut sim, &mut peer, &Login::plain("alice", "a")).session_lifetime_ms, 0);
    assert_eq!(handshake(&mut sim, &mut peer, "PLAIN", 1), ErrorCode::IllegalSaslState.code());
    let token = SaslAuthenticateRequest { auth_bytes: "\0bob\0b".into() };
    let response: SaslAuthenticateResponse = peer.client.call(&mut sim, ApiKey::SaslAuthenticate, 2, &token);
    assert_eq!(response.error_code, ErrorCode::IllegalSaslState.code());
    assert_eq!(
        (metadata(&mut sim, &mut peer), peer.connection.principal()),
        (Ok(()), Principal::user("alice"))
    );
}

#[test]
fn a_session_ends_unless_the_same_user_authenticates_again() {
    let mut sim = started(&[("connections.max.reauth.ms", "2000")]);
    let [mut late, mut again, mut other, mut halfway] = [(); 4].map(|()| {
        let mut peer = connect(&sim, ListenerRole::Broker);
        assert_eq!(log_in(&mut sim, &mut peer, &Login::plain("alice", "a")).session_lifetime_ms, 2_000);
        peer
    });
    sim.advance(1_999);
    assert_eq!(metadata(&mut sim, &mut late), Ok(()));
    assert_eq!(handshake(&mut sim, &mut halfway, "PLAIN", 1), 0);
    assert!(metadata(&mut sim, &mut halfway).is_err_and(|told| told.contains("instead of a token")));
    sim.advance(1);
    assert!(metadata(&mut sim, &mut late).is_err_and(|told| told.starts_with("Expired session")));
    assert_eq!(log_in(&mut sim, &mut again, &Login::plain("alice", "a")).error_code, 0);
    assert_eq!(metadata(&mut sim, &mut again), Ok(()));
    assert_ne!(log_in(&mut sim, &mut other, &Login::plain("bob", "b")).error_code, 0);
    assert_eq!(other.connection.principal(), Principal::user("alice"));
}

#[test]
fn a_voter_without_a_leader_knows_the_users_of_its_format_and_then_those_of_its_log() {
    let voters = [("controller.quorum.voters", "1@localhost:9093,2@b:9093,3@c:9093")];
    let accepts_carol = |sim: &mut SimNode| {
        let mut peer = connect(sim, ListenerRole::Controller);
        log_in(sim, &mut peer, &Login::scram(Hash::Sha256, "carol", "c")).error_code == 0
    };
    let mut sim = formatted(&voters);
    sim.machine.start(SeededRng::new(1), sim.now).expect("a start");
    assert!(accepts_carol(&mut sim));

    let mut sim = started(&[]);
    assert!(accepts_carol(&mut sim));
    let deletions = vec![ScramCredentialDeletion { name: "carol".into(), mechanism: 1 }];
    let request = AlterUserScramCredentialsRequest { deletions, upsertions: Vec::new() };
    let _: AlterUserScramCredentialsResponse =
        Client::new(&sim).call(&mut sim, ApiKey::AlterUserScramCredentials, 0, &request);
    assert!(!accepts_carol(&mut sim));
    sim.kill();
    sim.set_overrides(&[&SETTINGS[..], &voters].concat());
    sim.machine.start(SeededRng::new(1), sim.now).expect("a start");
    assert!(!accepts_carol(&mut sim), "a deleted user does not come back");
}

#[test]
fn a_delegation_token_acts_as_its_owner_but_gets_no_further_token() {
    let mut sim = started(&[]);
    let create = |sim: &mut SimNode, peer: &mut Peer| -> CreateDelegationTokenResponse {
        let request = CreateDelegationTokenRequest { max_lifetime_ms: 60_000, ..Default::default() };
        peer.client.call(sim, ApiKey::CreateDelegationToken, 2, &request)
    };
    let (mut owner, mut holder) = (connect(&sim, ListenerRole::Broker), connect(&sim, ListenerRole::Broker));
    log_in(&mut sim, &mut owner, &Login::plain("bob", "b"));
    let token = create(&mut sim, &mut owner);
    let login = Login::delegation_token(Hash::Sha256, &token.token_id, &base64::encode(&token.hmac));
    let response = log_in(&mut sim, &mut holder, &login);
    assert_eq!((response.error_code, response.session_lifetime_ms), (0, 60_000));
    assert_eq!(holder.connection.principal(), Principal::user("bob"));
    assert_eq!(create(&mut sim, &mut holder).error_code, ErrorCode::DelegationTokenRequestNotAllowed.code());
}
