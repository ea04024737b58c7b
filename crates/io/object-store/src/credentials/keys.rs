//! An access key, and the forms in which services hand it out.

use object_store::aws::AwsCredential;
use serde_json::Value;

use crate::time;
use crate::xml::Element;

/// It has no `Debug`, because of its secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Keys {
    pub id: String,
    pub secret: String,
    pub session_token: Option<String>,
    /// Seconds since 1970.
    pub expires_at: Option<i64>,
}

impl Keys {
    /// Keys without a known expiry; `None` if the id or the secret is missing or empty.
    pub fn new(id: Option<&str>, secret: Option<&str>, session_token: Option<&str>) -> Option<Keys> {
        let filled = |text: Option<&str>| Some(text?.trim().to_owned()).filter(|text| !text.is_empty());
        Some(Keys {
            id: filled(id)?,
            secret: filled(secret)?,
            session_token: filled(session_token),
            expires_at: None,
        })
    }

    /// A bearer token, which is a secret without an id; `None` if it is empty.
    pub fn bearer(token: &str, lifetime_seconds: Option<u32>) -> Option<Keys> {
        let expires_at = lifetime_seconds.map(|seconds| time::now() + i64::from(seconds));
        let keys = Keys { id: String::new(), secret: token.to_owned(), session_token: None, expires_at };
        (!token.is_empty()).then_some(keys)
    }

    pub fn for_signing(&self) -> AwsCredential {
        AwsCredential {
            key_id: self.id.clone(),
            secret_key: self.secret.clone(),
            token: self.session_token.clone(),
        }
    }

    /// Reads a response of the container's or the instance's service.
    pub fn of_json(body: &[u8]) -> Option<Keys> {
        let document: Value = serde_json::from_slice(body).ok()?;
        let text = |name: &str| document.get(name)?.as_str();
        Keys::new(text("AccessKeyId"), text("SecretAccessKey"), text("Token"))?.expiring(text("Expiration"))
    }

    /// Reads a response to AssumeRole or AssumeRoleWithWebIdentity.
    pub fn of_xml(body: &[u8]) -> Option<Keys> {
        let document = Element::parse(body)?;
        let result =
            document.child("AssumeRoleResult").or(document.child("AssumeRoleWithWebIdentityResult"))?;
        let credentials = result.child("Credentials")?;
        let text = |name: &str| credentials.text(name);
        Keys::new(text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken"))?
            .expiring(text("Expiration"))
    }

    fn expiring(self, expiration: Option<&str>) -> Option<Keys> {
        let Some(expiration) = expiration else { return Some(self) };
        Some(Keys { expires_at: Some(time::parse(expiration)?), ..self })
    }

    /// What no message may contain.
    pub fn secrets(&self) -> [&str; 2] {
        [&self.secret, self.session_token.as_deref().unwrap_or_default()]
    }
}
