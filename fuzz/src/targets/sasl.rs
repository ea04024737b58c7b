//! What clients send before they are authenticated, what servers and token issuers send back, JAAS text, and rules for
//! principals.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use klamm_base::Mono;
use klamm_base::rng::SeededRng;
use klamm_config::sasl::{LoginSettings, Secret};
use klamm_security::sasl::kerberos::NameRules;
use klamm_security::sasl::oauth::{KeySet, KeySource};
use klamm_security::sasl::scram::Hash;
use klamm_security::sasl::{
    Accounts, BearerToken, Beginning, ClientStep, Handshake, Login, LoginFile, Mechanism, Progress,
    SaslContext, SaslListener, SaslResources, ScramCredential, Session, TokenLogin, TokenSource, jaas,
};
use klamm_settings::Settings;
use klamm_transport::tls::PrincipalRules;

use crate::Target;
use crate::allocation::bounded;
use crate::input::{Input, put_piece};

pub const TARGET: Target = Target {
    name: "sasl",
    meaning: "tokens of PLAIN, SCRAM and OAUTHBEARER: no client is authenticated without a secret",
    run: run_exchange,
    seeds: exchange_seeds,
};

pub const JWT_TARGET: Target = Target {
    name: "jwt",
    meaning: "OAuth tokens and keys: only the claims that the issuer has signed are accepted",
    run: run_jwt,
    seeds: jwt_seeds,
};

pub const JAAS_TARGET: Target = Target {
    name: "jaas",
    meaning: "JAAS entries and files, rules for principals: read, written, read again the same",
    run: run_jaas,
    seeds: jaas_seeds,
};

/// Public keys, and tokens for `alice` that are valid at [`NOW_MS`].
const SIGNED: &str = include_str!("../../../crates/common/security/src/sasl/oauth/signed_by_openssl.json");
const NOW_MS: i64 = 1_800_000_000_000;
const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const OAUTH: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
const SIGNED_LISTENER: usize = 0;

/// A parsed value of JSON takes up to 32 bytes for a byte, and an object with one member 700.
fn memory_max(len: usize) -> usize {
    256 * len + (1 << 20)
}

/// Every name is a user and a delegation token, with keys that belong to no known password.
struct AllUsers;

impl Accounts for AllUsers {
    fn user(&self, hash: Hash, name: &str) -> Option<ScramCredential> {
        self.any_user(hash).filter(|_| name.len() % 2 == 1)
    }

    fn any_user(&self, hash: Hash) -> Option<ScramCredential> {
        let (stored_key, server_key) = hash.keys(b"no client knows this password")?;
        Some(ScramCredential { salt: "salt".into(), iterations: 4_096, stored_key, server_key })
    }

    fn token(&self, id: &str) -> Option<TokenLogin> {
        let expiry_ms = if id.len() % 2 == 1 { i64::MAX } else { 0 };
        Some(TokenLogin { owner_name: id.to_owned(), password: Secret::new("unknown"), expiry_ms })
    }

    fn salt_key(&self) -> &[u8] {
        b"cluster"
    }
}

struct Keys(Arc<KeySet>);

impl KeySource for Keys {
    fn keys(&self) -> Arc<KeySet> {
        self.0.clone()
    }

    fn note_unknown_key(&self) {}
}

/// One listener that checks signatures, and one that does not.
static LISTENERS: LazyLock<[Arc<SaslListener>; 2]> = LazyLock::new(|| {
    let handler = "org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler";
    let pairs = [
        ("listener.name.a.sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER"),
        ("listener.name.a.plain.sasl.jaas.config", &format!("{PLAIN} user_alice=alice-secret;")),
        ("listener.name.a.oauthbearer.sasl.server.callback.handler.class", handler),
        ("listener.name.a.sasl.oauthbearer.jwks.endpoint.url", "file:keys"),
        ("sasl.oauthbearer.expected.issuer", "issuer"),
        ("sasl.oauthbearer.expected.audience", "kafka"),
        ("listener.name.b.sasl.enabled.mechanisms", "OAUTHBEARER"),
        (
            "listener.name.b.oauthbearer.sasl.jaas.config",
            &format!("{OAUTH} unsecuredValidatorRequiredScope=a;"),
        ),
    ];
    let pairs = pairs.map(|(name, text)| (name.to_owned(), text.to_owned()));
    let sasl = Settings::dev(Path::new("/data"), 9092, 9093, &pairs).expect("valid settings").security.sasl;
    let keys = Arc::new(Keys(Arc::new(KeySet::parse(SIGNED.as_bytes()).expect("keys"))));
    ["A", "B"].map(|name| {
        let provided =
            &mut SaslResources { login_file: None, key_source: &mut |_| keys.clone(), kerberos: None };
        Arc::new(
            SaslListener::new(&sasl.of_listener(name).expect("valid settings"), provided)
                .expect("a listener"),
        )
    })
});

fn assert_is_one_line(logged: &str) {
    assert!(!logged.contains(char::is_control), "a client can forge log lines: {logged}");
}

/// The user that a token authenticates.
fn present(session: &mut Session, token: &[u8], now: Mono) -> Option<String> {
    let around = &mut SaslContext { now_ms: NOW_MS, rng: &mut SeededRng::new(1), accounts: &AllUsers };
    match session.token(token, now, around) {
        Ok(Progress::Authenticated { identity, .. }) => Some(identity.name),
        Ok(Progress::Challenge(_)) => None,
        Err(failure) => {
            assert_is_one_line(&failure.to_string());
            assert!(i16::try_from(failure.message.len()).is_ok(), "the message does not fit into a response");
            None
        }
    }
}

/// Steps of one choice and one piece. A choice below 5 is a handshake for that mechanism; 5 and 6 are handshakes of
/// versions 0 and 1 with the piece as the name. Each piece also goes to a client.
fn run_exchange(bytes: &[u8]) {
    let mut session = Session::new(LISTENERS[SIGNED_LISTENER].clone());
    bounded(memory_max(bytes.len()), || {
        let (mut input, mut now, mut mechanism) = (Input::new(bytes), Mono::ZERO, Mechanism::Plain);
        while !input.is_empty() {
            let (choice, piece) = (input.byte(), input.piece());
            now = now.plus_ms(i64::from(choice) * 10);
            if choice <= 6 {
                let chosen = Mechanism::ALL.get(usize::from(choice));
                let name =
                    chosen.map_or_else(|| String::from_utf8_lossy(piece), |chosen| chosen.name().into());
                match session.handshake(&name, (choice != 5).into(), now) {
                    Handshake::Accepted => mechanism = Mechanism::from_name(&name).expect("a known name"),
                    Handshake::Unsupported(failure) => assert_is_one_line(&failure.to_string()),
                    Handshake::NotNow => {}
                }
            } else if let Some(user) = present(&mut session, piece, now) {
                let has_password = mechanism == Mechanism::Plain && piece.ends_with(b"\0alice\0alice-secret");
                assert!(
                    user == "alice" && (has_password || mechanism == Mechanism::OAuthBearer),
                    "{user} got in"
                );
            }
        }
    });
    answer_client(bytes);
}

/// The first two pieces as the tokens of a server that does not know the password.
fn answer_client(bytes: &[u8]) {
    let mut input = Input::new(bytes);
    if input.byte() != u8::MAX {
        return;
    }
    static LOGIN: LazyLock<Login> = LazyLock::new(|| Login::scram(Hash::Sha256, "alice", "unknown"));
    let mut client =
        LOGIN.begin(Beginning { host: "", token: None, rng: &mut SeededRng::new(1) }).expect("a client");
    for token in [&[], input.piece(), input.piece()] {
        assert_ne!(
            client.step(token),
            Ok(ClientStep::Done),
            "the client believes a server without its credential"
        );
    }
}

fn signed_tokens() -> Vec<String> {
    let file: serde_json::Value = serde_json::from_str(SIGNED).expect("JSON");
    serde_json::from_value(file["tokens"].clone()).expect("texts")
}

fn bearer(token: &str) -> Vec<u8> {
    format!("n,a=alice,\x01auth=Bearer {token}\x01trace=1\x01\x01").into_bytes()
}

fn exchange_seeds() -> Vec<Vec<u8>> {
    let steps = |mechanism: u8, tokens: &[&[u8]]| {
        let mut seed = vec![mechanism, 0, 0];
        for token in tokens {
            seed.push(200);
            put_piece(&mut seed, token);
        }
        seed
    };
    // The nonce that both sides draw from their seeded sources.
    let mut rng = SeededRng::new(1);
    let nonce: String =
        (0..3).map(|_| format!("{:016x}", klamm_base::rng::Rng::next_u64(&mut rng))).collect();
    let proof = format!("c=biws,r=abc{nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=");
    let mut server = vec![u8::MAX];
    put_piece(&mut server, format!("r={nonce}x,s=c2FsdA==,i=4096").as_bytes());
    put_piece(&mut server, b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
    vec![
        steps(0, &[b"alice\0alice\0alice-secret"]),
        steps(1, &[b"n,,n=alice,r=abc", proof.as_bytes()]),
        steps(2, &[b"n,a=a=2Cb,n=a=2Cb,r=abc,tokenauth=true", proof.as_bytes()]),
        steps(3, &[&bearer(&signed_tokens()[0])]).repeat(2),
        steps(3, &[&bearer("a.b.c"), b"\x01"]),
        b"\x05\0\x05PLAIN\xc8\0\x04\0a\0b".to_vec(),
        server,
    ]
}

fn encode(part: &[u8]) -> String {
    klamm_base::base64::encode(part).trim_end_matches('=').replace('+', "-").replace('/', "_")
}

/// Header, claims and signature before their encoding, so that the JSON is what changes.
fn run_jwt(bytes: &[u8]) {
    let mut input = Input::new(bytes);
    let (header, claims) = (input.piece(), input.piece());
    let signed = format!("{}.{}.", encode(header), encode(claims));
    let token = format!("{signed}{}", encode(input.rest()));
    let mut sessions = LISTENERS.clone().map(Session::new);
    bounded(memory_max(bytes.len()), || {
        let _ =
            (KeySet::parse(claims), BearerToken::from_response(claims), BearerToken::parse(token.as_bytes()));
        for (at, session) in sessions.iter_mut().enumerate() {
            session.handshake("OAUTHBEARER", 1, Mono::ZERO);
            if present(session, &bearer(&token), Mono::ZERO).is_some() && at == SIGNED_LISTENER {
                assert!(SIGNED.contains(&format!("\"{signed}")), "the issuer has not signed {token}");
            }
        }
    });
}

fn jwt_seeds() -> Vec<Vec<u8>> {
    let seed = |[header, claims, signature]: [&[u8]; 3]| {
        let mut seed = Vec::new();
        put_piece(&mut seed, header);
        put_piece(&mut seed, claims);
        [&seed[..], signature].concat()
    };
    let decode = |part: &str| {
        let padded = part.replace('-', "+").replace('_', "/")
            + &"=".repeat(part.len().next_multiple_of(4) - part.len());
        klamm_base::base64::decode(&padded).expect("base64")
    };
    let unsecured = br#"{"sub":"alice","scope":["a"],"iat":1.7e9,"exp":1.9e9}"#;
    let mut seeds = vec![seed([br#"{"alg":"none"}"#, unsecured, b""]), seed([b"{}", SIGNED.as_bytes(), b""])];
    for token in signed_tokens() {
        let parts = Vec::from_iter(token.split('.').map(decode));
        seeds.push(seed([&parts[0], &parts[1], &parts[2]]));
    }
    seeds
}

fn run_jaas(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    // Not counted: each rule has two expressions of up to tens of megabytes, so long lists are left out.
    if let Some((rules, subject)) =
        text.split_once('\n').filter(|(rules, _)| rules.matches("RULE:").count() <= 2)
    {
        let _ = PrincipalRules::parse(rules).map(|rules| rules.principal_of(subject));
    }
    // A compiled expression has a limit of its own.
    bounded(4_096 * bytes.len() + (64 << 20), || {
        if let Some((rule, principal)) = text.split_once('\n') {
            let _ = NameRules::parse(&[rule.to_owned()]).map(|rules| rules.user(principal, "HERE"));
        }
        let file = LoginFile::parse(Path::new("jaas.conf"), bytes).ok();
        for mechanism in Mechanism::ALL {
            let mut properties =
                klamm_config::Properties::from([("sasl.mechanism".into(), mechanism.name().into())]);
            properties.extend(file.is_none().then(|| ("sasl.jaas.config".into(), text.to_string())));
            let login = Login::new(
                &LoginSettings::from_properties(&properties).expect("valid settings"),
                file.as_ref(),
            );
            if let Some(TokenSource::Unsecured(unsecured)) = login.as_ref().ok().and_then(Login::token_source)
            {
                unsecured.token(NOW_MS);
            }
        }
        if let Ok(entries) = jaas::parse_entries(&text) {
            assert_eq!(jaas::parse_entries(&entries.iter().map(written).collect::<String>()), Ok(entries));
        }
    });
}

fn written(entry: &jaas::JaasEntry) -> String {
    let quoted = |text: &str| {
        let escaped =
            text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r");
        format!("\"{escaped}\"")
    };
    let options =
        entry.options.iter().map(|(name, value)| format!(" {}={}", quoted(name), quoted(value.expose())));
    format!("{} required{};", quoted(&entry.class), options.collect::<String>())
}

fn jaas_seeds() -> Vec<Vec<u8>> {
    let seeds = [
        format!("{PLAIN} username=\"a\\\"\\101\" /* comment */ password='b' tokenauth=true;"),
        format!(
            "{OAUTH} unsecuredLoginStringClaim_sub=a unsecuredLoginListClaim_scope=\",a,b\" unsecuredLoginLifetimeSeconds=9;"
        ),
        format!("// file\nKafkaClient {{\n {PLAIN} username=a password=b;\n}};\nClient {{}};"),
        "RULE:[2:$1@$0](.*@HERE)s/([a-z])@.*/$1/g/L\nkafka/host@HERE".to_owned(),
        "RULE:^CN=(?<user>(?!root).*?),OU=(a\\/b|c)$/${user}\\$$2/U, DEFAULT\nCN=ann,OU=c".to_owned(),
    ];
    seeds.map(String::into_bytes).into()
}
