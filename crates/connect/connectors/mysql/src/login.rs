//! The responses to a server's requests for a password.

use mysql_common::auth::plugins::{AuthProc, ChallengeResponsePlugin, Context, Response};
use mysql_common::io::ParseBuf;
use mysql_common::packets::{AuthPlugin, AuthSwitchRequest};

use crate::error::Error;
use crate::packets::END;
use crate::public_key::can_encrypt;

/// The first byte of a further challenge of the same plug-in.
const MORE: u8 = 1;
/// The challenge of `caching_sha2_password` if the server has not cached the password.
const SEND_PASSWORD: &[u8] = &[4];

pub struct Credentials<'a> {
    pub password: &'a str,
    pub is_encrypted: bool,
    pub public_key: Option<Vec<u8>>,
    pub retrieves_public_key: bool,
    /// The random bytes with which the present plug-in has begun.
    pub nonce: Vec<u8>,
}

pub struct Login<'a> {
    credentials: Credentials<'a>,
    plugin: AuthProc,
}

impl<'a> Login<'a> {
    pub fn new(credentials: Credentials<'a>, plugin: &AuthPlugin<'_>) -> Result<Login<'a>, Error> {
        Ok(Login { plugin: select(plugin, credentials.is_encrypted)?, credentials })
    }

    /// The response to the nonce.
    pub fn first_response(&mut self) -> Result<Option<Vec<u8>>, Error> {
        let nonce = self.credentials.nonce.clone();
        self.run(&nonce)
    }

    /// The response to a packet of the server, if it needs one.
    pub fn respond(&mut self, packet: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        match packet {
            [END, ..] => {
                let request: AuthSwitchRequest<'_> = ParseBuf(packet).parse(()).map_err(Error::malformed)?;
                self.plugin = select(&request.auth_plugin(), self.credentials.is_encrypted)?;
                self.credentials.nonce = request.plugin_data().to_vec();
                self.first_response()
            }
            [MORE, challenge @ ..] => self.run(challenge),
            _ => Err(Error::violation("an unexpected packet during the login")),
        }
    }

    fn run(&mut self, challenge: &[u8]) -> Result<Option<Vec<u8>>, Error> {
        self.check_keys(challenge)?;
        let response = self.plugin.run(&self.credentials, challenge);
        let response = response.map_err(|cause| Error::Invalid(format!("the login has failed: {cause}")))?;
        // Both plug-ins with RSA ask for the key with a single byte.
        let asks_for_key = matches!(&response, Response::Next { packet: Some(packet) } if packet.len() == 1);
        if asks_for_key && !self.credentials.retrieves_public_key {
            return Err(Error::Invalid(
                "the password is wrong, or the server needs it encrypted; use TLS, or the driver's property \
                 serverRSAPublicKeyFile, or allowPublicKeyRetrieval=true if you trust the network"
                    .to_owned(),
            ));
        }
        let (Response::Next { packet } | Response::Last { packet }) = response;
        Ok(packet)
    }

    /// Without TLS, the plug-in may encrypt the password with the key in the challenge, or with that of the file.
    fn check_keys(&self, challenge: &[u8]) -> Result<(), Error> {
        let Credentials { password, is_encrypted, public_key, .. } = &self.credentials;
        let uses_file = match self.plugin {
            AuthProc::CachingSha2Password(_) => challenge == SEND_PASSWORD,
            AuthProc::Sha256Password(_) => !password.is_empty(),
            _ => false,
        };
        let mut keys = public_key.as_deref().filter(|_| uses_file).into_iter().chain([challenge]);
        if *is_encrypted || keys.all(|pem| can_encrypt(pem, password)) {
            return Ok(());
        }
        Err(Error::Invalid(
            "the server's public key is malformed, or too short for the password; use TLS, or check the driver's \
             property serverRSAPublicKeyFile"
                .to_owned(),
        ))
    }
}

fn select(plugin: &AuthPlugin<'_>, is_encrypted: bool) -> Result<AuthProc, Error> {
    let name = plugin.as_bytes().escape_ascii();
    match plugin {
        AuthPlugin::MysqlClearPassword if !is_encrypted => Err(Error::Invalid(format!(
            "the user's plug-in {name} sends the password itself, so it needs TLS"
        ))),
        AuthPlugin::MysqlOldPassword | AuthPlugin::Parsec | AuthPlugin::Other(_) => {
            Err(Error::Invalid(format!(
                "Klamm cannot log in with the plug-in {name}; create a user with caching_sha2_password, \
             mysql_native_password or ed25519"
            )))
        }
        _ => plugin.init().map_err(Error::malformed),
    }
}

impl Context for &Credentials<'_> {
    fn pass(&self) -> &[u8] {
        self.password.as_bytes()
    }

    fn is_ipc_transport(&self) -> bool {
        false
    }

    fn is_tls_transport(&self) -> bool {
        self.is_encrypted
    }

    fn scramble(&self) -> &[u8] {
        &self.nonce
    }

    fn server_key_pem(&self) -> Option<&[u8]> {
        self.public_key.as_deref()
    }
}
