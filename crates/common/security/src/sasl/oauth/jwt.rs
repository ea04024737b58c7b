//! JSON Web Tokens (RFC 7519): header, claims and signature in base64, separated by dots.

// Kafka accepts both alphabets in a token, with and without padding.
pub use klamm_base::base64::{decode_any as decode, encode_url as encode};
use klamm_java::java_trim;
use serde_json::{Map, Value};

pub type Object = Map<String, Value>;

/// A token whose signature and claims are not checked yet.
pub struct Jwt<'a> {
    pub header: Object,
    pub claims: Object,
    /// The text that the signature covers.
    pub signed: &'a str,
    pub signature: Vec<u8>,
}

impl Jwt<'_> {
    pub fn parse(token: &str) -> Option<Jwt<'_>> {
        let (signed, signature) = token.rsplit_once('.')?;
        let (header, claims) = signed.split_once('.')?;
        let read = |text| object(&decode(text)?);
        Some(Jwt { header: read(header)?, claims: read(claims)?, signed, signature: decode(signature)? })
    }

    pub fn algorithm(&self) -> &str {
        text(&self.header, "alg").unwrap_or_default()
    }

    /// A claim with seconds since 1970, in milliseconds.
    pub fn time_ms(&self, claim: &str) -> Result<Option<i64>, String> {
        match self.claims.get(claim) {
            None | Some(Value::Null) => Ok(None),
            Some(value) => match value.as_f64() {
                Some(seconds) if (0.0..i64::MAX as f64).contains(&seconds) => {
                    Ok(Some((seconds * 1_000.0).round() as i64))
                }
                _ => Err(format!("the claim {claim} is not a time")),
            },
        }
    }

    pub fn required_time_ms(&self, claim: &str) -> Result<i64, String> {
        self.time_ms(claim)?.ok_or_else(|| format!("the claim {claim} is missing"))
    }

    /// The claim with the name of the user.
    pub fn subject(&self, claim: &str) -> Result<&str, String> {
        let subject = text(&self.claims, claim).filter(|subject| !java_trim(subject).is_empty());
        subject.ok_or_else(|| format!("the claim {claim} with the name of the user is missing"))
    }

    /// A claim that is a text or a list of texts.
    pub fn texts(&self, claim: &str) -> Result<Vec<&str>, String> {
        let texts = match self.claims.get(claim) {
            None | Some(Value::Null) => Some(Vec::new()),
            Some(Value::Array(values)) => values.iter().map(Value::as_str).collect(),
            Some(value) => value.as_str().map(|text| vec![text]),
        };
        texts.ok_or_else(|| format!("the claim {claim} is neither a text nor a list of texts"))
    }
}

/// `None` also if two members have the same name: the issuer may have checked the other one.
fn object(json: &[u8]) -> Option<Object> {
    let object: Object = serde_json::from_slice(json).ok()?;
    let mut members = 0;
    let mut depth = 0;
    let mut is_in_text = false;
    let mut bytes = json.iter();
    while let Some(byte) = bytes.next() {
        match byte {
            b'\\' => _ = bytes.next(),
            b'"' => is_in_text = !is_in_text,
            _ if is_in_text => {}
            b'{' => depth += 1,
            b'}' => depth -= 1,
            b':' if depth == 1 => members += 1,
            _ => {}
        }
    }
    (members == object.len()).then_some(object)
}

pub fn text<'a>(object: &'a Object, name: &str) -> Option<&'a str> {
    object.get(name)?.as_str()
}

/// The time until which a token may be used. One that expired less than the clock skew ago lasts for the rest of the skew.
pub fn end_of_session(expires_ms: i64, clock_skew_ms: i64, now_ms: i64) -> Result<i64, String> {
    let ends = [expires_ms, expires_ms.saturating_add(clock_skew_ms)];
    let expired = || format!("it expired {} seconds ago", now_ms.saturating_sub(expires_ms) / 1_000);
    ends.into_iter().find(|end| *end > now_ms).ok_or_else(expired)
}
