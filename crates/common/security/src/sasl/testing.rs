//! Listeners, accounts and exchanges for tests.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use klamm_base::Mono;
use klamm_base::rng::SeededRng;
use klamm_config::sasl::{ListenerSaslSettings, LoginSettings, Secret};

use super::client::ClientStep;
use super::fault::SetupFault;
use super::hash::Hash;
use super::jaas::LoginFile;
use super::listener::{SaslListener, SaslResources};
use super::login::{Beginning, Login};
use super::oauth::{BearerToken, KeySet, KeySource, TokenSource};
use super::server::{Accounts, SaslContext, ScramCredential, TokenLogin};
use super::session::{AuthenticationFailure, Handshake, Progress, Session};

pub const NOW_MS: i64 = 1_800_000_000_000;
pub const PLAIN: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
pub const OAUTH: &str = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required";
pub const SALT: &[u8] = b"1kq7z0salt0of0a0java0tool";

/// The user `alice` with the password `alice-secret`, and her delegation tokens `valid` and `old`.
pub struct Alice {
    pub exists: bool,
}

impl Accounts for Alice {
    fn user(&self, hash: Hash, name: &str) -> Option<ScramCredential> {
        self.any_user(hash).filter(|_| name == "alice")
    }

    fn any_user(&self, hash: Hash) -> Option<ScramCredential> {
        static KEYS: std::sync::LazyLock<[Vec<u8>; 2]> = std::sync::LazyLock::new(|| {
            Hash::ALL.map(|hash| hash.salted_password(b"alice-secret", SALT, 4_097))
        });
        let (stored_key, server_key) = hash.keys(&KEYS[hash as usize - 1]).filter(|_| self.exists)?;
        Some(ScramCredential { salt: SALT.into(), iterations: 4_097, stored_key, server_key })
    }

    fn token(&self, token_id: &str) -> Option<TokenLogin> {
        let (_, expiry_ms) =
            [("valid", NOW_MS + 5_000), ("old", NOW_MS)].into_iter().find(|it| it.0 == token_id)?;
        Some(TokenLogin { owner_name: "alice".into(), password: Secret::new("aG1hYw=="), expiry_ms })
    }

    fn salt_key(&self) -> &[u8] {
        b"cluster"
    }
}

#[derive(Default)]
pub struct FixedKeys {
    pub keys: Arc<KeySet>,
    pub unknown: AtomicUsize,
}

impl KeySource for FixedKeys {
    fn keys(&self) -> Arc<KeySet> {
        self.keys.clone()
    }

    fn note_unknown_key(&self) {
        self.unknown.fetch_add(1, Ordering::Relaxed);
    }
}

/// The listener `IN`. Names that begin with a dot get the prefix `listener.name.in`.
pub fn listener_with(
    pairs: &[(&str, &str)],
    file: &str,
    keys: Arc<FixedKeys>,
) -> Result<Session, SetupFault> {
    let name =
        |name: &str| if name.starts_with('.') { format!("listener.name.in{name}") } else { name.to_owned() };
    let properties = pairs.iter().map(|(short, text)| (name(short), text.to_string())).collect();
    let settings = ListenerSaslSettings::read(&properties, "IN")?;
    let file = LoginFile::parse(Path::new("jaas.conf"), file.as_bytes())?;
    let provided =
        &mut SaslResources { login_file: Some(&file), key_source: &mut |_| keys.clone(), kerberos: None };
    SaslListener::new(&settings, provided).map(|listener| Session::new(Arc::new(listener)))
}

pub fn listener(pairs: &[(&str, &str)]) -> Result<Session, SetupFault> {
    listener_with(pairs, "", Arc::default())
}

pub fn login(pairs: &[(&str, &str)]) -> Result<Login, SetupFault> {
    let properties = pairs.iter().map(|(name, text)| (name.to_string(), text.to_string())).collect();
    Login::new(&LoginSettings::from_properties(&properties)?, None)
}

pub fn send_to(
    session: &mut Session,
    token: &[u8],
    accounts: &Alice,
) -> Result<Progress, AuthenticationFailure> {
    let around = &mut SaslContext { now_ms: NOW_MS, rng: &mut SeededRng::new(1), accounts };
    session.token(token, Mono::ZERO, around)
}

pub fn send(session: &mut Session, token: &[u8]) -> Result<Progress, AuthenticationFailure> {
    send_to(session, token, &Alice { exists: true })
}

/// A whole authentication. `edit` may change each token of the client, by its number.
pub fn authenticate_with(
    session: &mut Session,
    login: &Login,
    token: Option<&BearerToken>,
    edit: impl Fn(usize, String) -> String,
) -> Result<Progress, AuthenticationFailure> {
    assert_eq!(session.handshake(login.mechanism().name(), 1, Mono::ZERO), Handshake::Accepted);
    let mut client =
        login.begin(Beginning { host: "host", token, rng: &mut SeededRng::new(2) }).expect("a client");
    let mut received = Vec::new();
    for number in 0.. {
        let Ok(ClientStep::Send(token)) = client.step(&received) else { break };
        match send(session, edit(number, String::from_utf8(token).expect("text")).as_bytes())? {
            Progress::Challenge(challenge) => received = challenge,
            Progress::Authenticated { last_token, identity, lifetime_ms } => {
                assert_eq!(client.step(last_token.as_deref().unwrap_or_default()), Ok(ClientStep::Done));
                return Ok(Progress::Authenticated { last_token: None, identity, lifetime_ms });
            }
        }
    }
    panic!("the client ended before the server")
}

pub fn authenticate(session: &mut Session, login: &Login) -> Result<Progress, AuthenticationFailure> {
    let token = match login.token_source() {
        Some(TokenSource::Unsecured(unsecured)) => Some(unsecured.token(NOW_MS)),
        _ => None,
    };
    authenticate_with(session, login, token.as_ref(), |_, token| token)
}

/// The user and the lifetime of its session, or the line for the log.
pub fn outcome(result: Result<Progress, AuthenticationFailure>) -> Result<(String, i64), String> {
    match result {
        Ok(Progress::Authenticated { identity, lifetime_ms, .. }) => Ok((identity.name, lifetime_ms)),
        Ok(Progress::Challenge(_)) => panic!("the authentication is not complete"),
        Err(failure) => Err(failure.to_string()),
    }
}
