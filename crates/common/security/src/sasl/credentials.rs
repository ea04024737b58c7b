//! The credentials of HTTP, in the header field `Authorization`: Basic (RFC 7617) or Bearer (RFC 6750).

use klamm_base::base64;

use super::hash::sha256;
use super::login::Login;
use super::mechanism::Mechanism;

/// What a client authenticates itself with. Not `Debug`, because it contains a secret.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Credentials {
    Basic { user: String, password: String },
    Bearer(String),
}

impl Credentials {
    /// `None` for other schemes, and for characters that separate the fields of SASL messages.
    pub fn parse(field: &str) -> Option<Credentials> {
        let (scheme, text) = field.trim().split_once(' ')?;
        let text = text.trim();
        if scheme.eq_ignore_ascii_case("bearer") {
            return Some(Credentials::Bearer(text.to_owned())).filter(Credentials::is_well_formed);
        }
        let pair = String::from_utf8(base64::decode(text)?).ok()?;
        let (user, password) = pair.split_once(':').filter(|_| scheme.eq_ignore_ascii_case("basic"))?;
        Some(Credentials::Basic { user: user.to_owned(), password: password.to_owned() })
            .filter(Credentials::is_well_formed)
    }

    pub fn scheme(&self) -> &'static str {
        match self {
            Credentials::Basic { .. } => "Basic",
            Credentials::Bearer(_) => "Bearer",
        }
    }

    /// The name that the client claims; empty for a token.
    pub fn user(&self) -> &str {
        match self {
            Credentials::Basic { user, .. } => user,
            Credentials::Bearer(_) => "",
        }
    }

    /// The value of the header field.
    pub fn field(&self) -> String {
        match self {
            Credentials::Basic { user, password } => {
                format!("Basic {}", base64::encode(format!("{user}:{password}").as_bytes()))
            }
            Credentials::Bearer(token) => format!("Bearer {token}"),
        }
    }

    /// A key for tables: the time for comparing digests says nothing about a secret.
    pub fn digest(&self) -> [u8; 32] {
        match self {
            Credentials::Basic { user, password } => sha256(format!("{user}\0{password}").as_bytes()),
            Credentials::Bearer(token) => sha256(token.as_bytes()),
        }
    }

    /// Whether they have no characters that separate the fields of SASL messages.
    pub fn is_well_formed(&self) -> bool {
        match self {
            Credentials::Basic { user, password } => {
                !user.is_empty() && !user.contains('\0') && !password.contains('\0')
            }
            Credentials::Bearer(token) => token.bytes().all(|byte| byte.is_ascii_graphic()),
        }
    }

    /// `None` if the mechanism takes other credentials.
    pub fn login(&self, mechanism: Mechanism) -> Option<Login> {
        match (self, mechanism) {
            (Credentials::Basic { user, password }, Mechanism::Plain) => Some(Login::plain(user, password)),
            (Credentials::Basic { user, password }, Mechanism::Scram(hash)) => {
                Some(Login::scram(hash, user, password))
            }
            (Credentials::Bearer(token), Mechanism::OAuthBearer) => Some(Login::bearer(token)),
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn basic(pair: &str) -> Option<Credentials> {
        Credentials::parse(&format!("basic  {}", base64::encode(pair.as_bytes())))
    }

    #[test]
    fn credentials_cannot_add_fields_to_sasl_messages() {
        assert!(basic("ü:a:b") == Some(Credentials::Basic { user: "ü".into(), password: "a:b".into() }));
        assert!(Credentials::parse("Bearer a.b.") == Some(Credentials::Bearer("a.b.".into())));
        assert!(["a", ":b", "a\0admin:b", "a:b\0"].into_iter().all(|pair| basic(pair).is_none()));
        for field in ["Bearer", "Bearer a\u{1}b=c", "Basic !", "Negotiate YTpi"] {
            assert!(Credentials::parse(field).is_none(), "{field:?}");
        }
    }
}
