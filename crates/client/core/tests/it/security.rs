//! SASL and OAuth tokens against scripted brokers and endpoints, and peers that disagree about TLS.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use klamm_base::{ErrorCode, base64};
use klamm_client_core::producer::{NewRecord, ProduceFault};
use klamm_client_core::properties::{self, Properties};
use klamm_client_core::security::Login;
use klamm_client_core::{
    Address, AuthenticationFault, ClientFault, Cluster, ClusterOptions, Connection, ConnectionOptions,
    Producer, ProducerOptions, Security,
};
use klamm_wire::{
    ApiKey, MetadataRequest, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeResponse,
};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

use crate::broker::{Asked, Broker, Reply};

const SASL: [ApiKey; 3] = [ApiKey::SaslHandshake, ApiKey::SaslAuthenticate, ApiKey::Metadata];
const HOUR: Duration = Duration::from_secs(3600);
const OAUTH_MODULE: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;";

/// Accepts every login for an hour, or refuses it.
fn sasl(asked: &Asked, accepts: bool) -> Option<Reply> {
    let refusal = SaslAuthenticateResponse {
        error_code: ErrorCode::SaslAuthenticationFailed.code(),
        error_message: Some("wrong password".to_owned()),
        ..SaslAuthenticateResponse::default()
    };
    let session =
        SaslAuthenticateResponse { session_lifetime_ms: 3_600_000, ..SaslAuthenticateResponse::default() };
    match asked.api {
        ApiKey::SaslHandshake => Some(asked.answer(&SaslHandshakeResponse::default())),
        ApiKey::SaslAuthenticate => Some(asked.answer(if accepts { &session } else { &refusal })),
        _ => None,
    }
}

fn plain() -> Security {
    Security::new(None, Some(&Login::plain("alice", "secret"))).expect("needs no files")
}

fn given(pairs: &[(&str, &str)]) -> Properties {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

fn cluster(ports: &[u16], security: Security) -> Cluster {
    let addresses = ports.iter().map(|port| Address::new("127.0.0.1", *port));
    Cluster::with_security(ClusterOptions::new(addresses.collect()), security)
}

async fn open(port: u16, security: &Security) -> Result<Connection, ClientFault> {
    let options = ConnectionOptions { idle_max: HOUR * 10, ..ConnectionOptions::default() };
    Connection::open_with(Address::new("127.0.0.1", port), options, security).await
}

async fn skip(time: Duration) {
    tokio::time::pause();
    tokio::time::advance(time).await;
    tokio::time::resume();
}

fn is_wrong_password(fault: &ClientFault) -> bool {
    let (error, cause) = (ErrorCode::SaslAuthenticationFailed, "wrong password".to_owned());
    fault.authentication() == Some(&AuthenticationFault::Sasl { error, cause }) && !fault.is_retriable()
}

#[tokio::test]
async fn a_connection_authenticates_again_before_its_session_ends() {
    let accepts = Arc::new(AtomicBool::new(true));
    let accepting = accepts.clone();
    let broker = Broker::start(&[], move |asked| sasl(asked, accepting.load(Ordering::Relaxed))).await;
    let (connection, request) =
        (open(broker.port, &plain()).await.expect("accepted"), MetadataRequest::default());
    skip(HOUR * 8 / 10).await;
    connection.call(&request).await.expect("in the first session");
    skip(HOUR * 16 / 100).await;
    let (one, other) = tokio::join!(connection.call(&request), connection.call(&request));
    one.and(other).expect("in the second session");
    let apis: Vec<ApiKey> = broker.asked(&SASL).iter().map(|asked| asked.api).collect();
    assert_eq!(apis, [&SASL[..], &SASL, &[ApiKey::Metadata]].concat());
    accepts.store(false, Ordering::Relaxed);
    skip(HOUR).await;
    assert!(is_wrong_password(&connection.call(&request).await.expect_err("refused")));
    assert!(!connection.is_open() && broker.asked(&[ApiKey::Metadata]).len() == 3);
}

#[tokio::test]
async fn refused_credentials_are_sent_once() {
    let first = Broker::start(&[], |asked| sasl(asked, false)).await;
    let second = Broker::start(&[], |asked| sasl(asked, false)).await;
    let fault = cluster(&[first.port, second.port], plain()).nodes().await.expect_err("refused");
    assert!(is_wrong_password(&fault), "{fault}");
    assert_eq!(
        fault.to_string(),
        format!("authentication with 127.0.0.1:{} has failed: wrong password", first.port)
    );
    assert_eq!(first.asked(&[ApiKey::SaslAuthenticate]).len(), 1);
}

#[tokio::test]
async fn records_fail_when_their_leader_refuses_the_credentials() {
    // The first connection is that for metadata.
    let mut logins = 0;
    let broker = Broker::start(&[("t", 1)], move |asked| {
        logins += i32::from(asked.api == ApiKey::SaslAuthenticate);
        sasl(asked, logins <= 1)
    });
    let options = ProducerOptions { idempotent: false, ..ProducerOptions::default() };
    let producer = Producer::start(cluster(&[broker.await.port], plain()), options);
    let sent =
        producer.send(NewRecord { topic: "t".into(), ..NewRecord::default() }).await.expect("a known topic");
    let fault = sent.delivered().await.expect_err("refused");
    assert!(matches!(&fault, ProduceFault::Client(fault) if is_wrong_password(fault)), "{fault}");
}

/// Sends `response` after the first bytes of each connection and closes it. Also returns the number of connections.
async fn responder(response: impl Fn(usize) -> Vec<u8> + Send + 'static) -> (u16, Arc<AtomicUsize>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let (port, count) = (listener.local_addr().expect("bound").port(), Arc::new(AtomicUsize::new(0)));
    let counted = count.clone();
    tokio::spawn(async move {
        while let Ok((mut stream, _)) = listener.accept().await {
            let _ = stream.read(&mut [0; 8192]).await;
            let bytes = response(counted.fetch_add(1, Ordering::Relaxed));
            let _ = stream.write_all(&bytes).await;
        }
    });
    (port, count)
}

#[tokio::test]
async fn a_disagreement_about_tls_names_the_setting() {
    const ALERT: [u8; 7] = [0x15, 3, 3, 0, 2, 2, 0x50];
    let (port, count) = responder(|_| ALERT.to_vec()).await;
    let fault = cluster(&[port], Security::default()).nodes().await.expect_err("an alert");
    assert!(fault.to_string().contains("set security.protocol to SSL or SASL_SSL"), "{fault}");
    assert_eq!(count.load(Ordering::Relaxed), 1);

    let (port, _) = responder(|_| Vec::new()).await;
    let profile = klamm_transport::tls::Profile::authority("test", 0);
    let ca = klamm_transport::tls::Issued::self_signed(&profile).expect("a key").certificate_pem();
    let settings =
        [("security.protocol", "ssl"), ("ssl.truststore.type", "PEM"), ("ssl.truststore.certificates", &ca)];
    let fault =
        open(port, &Security::take(&mut given(&settings)).expect("valid")).await.err().expect("closed");
    assert!(fault.is_retriable() && fault.to_string().contains("security.protocol"), "{fault}");
}

#[test]
fn security_is_taken_from_the_properties_with_its_variables() {
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("secrets");
    std::fs::write(&file, "mechanism=SCRAM-SHA-256\n").expect("writable");
    let mut given = given(&[
        ("bootstrap.servers", "localhost:9092"),
        ("config.providers", "file"),
        ("config.providers.file.class", "org.apache.kafka.common.config.provider.FileConfigProvider"),
        ("security.protocol", "sasl_plaintext"),
        ("sasl.mechanism", &format!("${{file:{}:mechanism}}", file.display())),
        ("ssl.truststore.location", "unused.jks"),
    ]);
    assert!(properties::admin(&given).is_err(), "never PLAINTEXT by mistake");
    let fault = Security::take(&mut given).expect_err("no credentials");
    assert!(fault.to_string().contains("sasl.jaas.config"), "{fault}");
    let jaas = "org.apache.kafka.common.security.scram.ScramLoginModule required username=a password=b;";
    given.insert("sasl.jaas.config".to_owned(), jaas.to_owned());
    let security = Security::take(&mut given).expect("valid");
    assert_eq!(
        format!("{security:?}"),
        r#"Security { protocol: "SASL_PLAINTEXT", mechanism: Some("SCRAM-SHA-256") }"#
    );
    assert!(given.len() == 3 && properties::admin(&given).is_ok());
}

/// A token that expires at this second since 1970.
fn jwt(subject: usize, expiry: u64) -> String {
    let part =
        |json: &str| base64::encode(json.as_bytes()).replace('=', "").replace('+', "-").replace('/', "_");
    let claims = format!(r#"{{"sub":"user-{subject}","iat":1,"exp":{expiry}}}"#);
    format!("{}.{}.c2ln", part(r#"{"alg":"RS256"}"#), part(&claims))
}

/// In the year 2100.
const LATE: u64 = 4_102_444_800;

fn granted(token: &str) -> Vec<u8> {
    format!("HTTP/1.1 200 OK\r\n\r\n{{\"access_token\":\"{token}\"}}").into_bytes()
}

fn oauth(url: &str) -> Result<Security, String> {
    let mut settings: BTreeMap<_, _> = given(&[
        ("security.protocol", "SASL_PLAINTEXT"),
        ("sasl.mechanism", "OAUTHBEARER"),
        ("sasl.jaas.config", OAUTH_MODULE),
        (
            "sasl.login.callback.handler.class",
            "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler",
        ),
        ("sasl.oauthbearer.token.endpoint.url", url),
        ("sasl.oauthbearer.client.credentials.client.id", "app"),
        ("sasl.oauthbearer.client.credentials.client.secret", "secret"),
    ]);
    Security::take(&mut settings).map_err(|fault| fault.to_string())
}

/// Opens a connection, and returns the message that the broker has got.
async fn login(security: &Security) -> Result<String, ClientFault> {
    let broker = Broker::start(&[], |asked| sasl(asked, true)).await;
    open(broker.port, security).await?;
    let request: SaslAuthenticateRequest = broker.asked(&[ApiKey::SaslAuthenticate])[0].read();
    Ok(String::from_utf8_lossy(&request.auth_bytes).into_owned())
}

#[tokio::test]
async fn connections_share_a_token_after_temporary_failures() {
    let unavailable = b"HTTP/1.1 503 Service Unavailable\r\n\r\n";
    let (port, count) =
        responder(|at| if at < 2 { unavailable.to_vec() } else { granted(&jwt(at, LATE)) }).await;
    let security = oauth(&format!("http://127.0.0.1:{port}/token")).expect("valid");
    let (one, other) = tokio::join!(login(&security), login(&security));
    for message in [one, other, login(&security.clone()).await] {
        assert!(message.expect("accepted").contains(&format!("auth=Bearer {}", jwt(2, LATE))));
    }
    assert_eq!(count.load(Ordering::Relaxed), 3);
}

#[tokio::test]
async fn an_expired_token_is_replaced() {
    let (port, _) = responder(|at| granted(&jwt(at, if at == 0 { 2 } else { LATE }))).await;
    let security = oauth(&format!("http://127.0.0.1:{port}/token")).expect("valid");
    assert!(login(&security).await.expect("accepted").contains(&jwt(1, LATE)));
}

#[tokio::test]
async fn a_refusal_of_the_endpoint_is_not_retried() {
    let refusal = b"HTTP/1.1 401 Unauthorized\r\n\r\n{\"error\":\"invalid_client\"}";
    let (port, count) = responder(|_| refusal.to_vec()).await;
    let security = oauth(&format!("http://127.0.0.1:{port}/token")).expect("valid");
    let fault = cluster(&[port], security).nodes().await.expect_err("no token");
    assert!(matches!(fault.authentication(), Some(AuthenticationFault::Token { .. })));
    assert!(fault.to_string().ends_with("HTTP status 401: invalid_client"), "{fault}");
    assert_eq!(count.load(Ordering::Relaxed), 1);
}

#[tokio::test]
async fn a_token_file_is_read_for_each_authentication() {
    let directory = tempfile::tempdir().expect("a folder");
    let file = directory.path().join("token");
    let url = format!("file:{}", file.display());
    assert!(oauth(&url).expect_err("no file").contains("sasl.oauthbearer.token.endpoint.url"));
    std::fs::write(&file, jwt(0, LATE) + "\r\n").expect("writable");
    let security = oauth(&url).expect("valid");
    assert!(login(&security).await.expect("accepted").contains(&jwt(0, LATE)));
    std::fs::write(&file, jwt(1, LATE)).expect("writable");
    assert!(login(&security).await.expect("accepted").contains(&jwt(1, LATE)));
}
