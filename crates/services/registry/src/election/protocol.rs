//! What the members of the group tell each other: JSON that Confluent's registry and Karapace also read and write.

use std::fmt;

use bytes::Bytes;
use klamm_client_core::group::classic::Protocol;
use klamm_wire::join_group::JoinGroupRequestProtocol;
use serde_json::{Value, json};

const PROTOCOL_TYPE: &str = "sr";
const PROTOCOL_NAME: &str = "v0";

/// The address of a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    pub is_https: bool,
    pub host: String,
    pub port: u16,
    /// Whether the member may be the writer.
    pub is_eligible: bool,
}

impl Identity {
    pub fn encode(&self) -> Bytes {
        self.to_json().to_string().into()
    }

    pub fn decode(bytes: &[u8]) -> Option<Identity> {
        Identity::from_json(&serde_json::from_slice(bytes).ok()?)
    }

    fn scheme(&self) -> &'static str {
        if self.is_https { "https" } else { "http" }
    }

    fn to_json(&self) -> Value {
        let Identity { host, port, is_eligible, .. } = self;
        json!({"host": host, "port": port, "master_eligibility": is_eligible, "scheme": self.scheme(), "version": 1})
    }

    fn from_json(json: &Value) -> Option<Identity> {
        let is_host =
            |host: &&str| host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte));
        Some(Identity {
            is_https: json["scheme"].as_str().is_some_and(|scheme| scheme.eq_ignore_ascii_case("https")),
            host: json["host"].as_str().filter(is_host)?.trim_matches(['[', ']']).to_owned(),
            port: json["port"].as_u64()?.try_into().ok()?,
            is_eligible: json["master_eligibility"].as_bool()?,
        })
    }
}

impl Protocol for Identity {
    fn protocol_type(&self) -> &str {
        PROTOCOL_TYPE
    }

    fn metadata(&self) -> Vec<JoinGroupRequestProtocol> {
        vec![JoinGroupRequestProtocol { name: PROTOCOL_NAME.to_owned(), metadata: self.encode() }]
    }
}

/// The URL, without a path.
impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.host.contains(':') {
            true => write!(f, "{}://[{}]:{}", self.scheme(), self.host, self.port),
            false => write!(f, "{}://{}:{}", self.scheme(), self.host, self.port),
        }
    }
}

/// The assignment of all members, from their ids and metadata. As in the other registries, the eligible member with the
/// lowest URL writes, so the choice does not depend on which member leads the group.
pub fn assign<'a>(members: impl Iterator<Item = (&'a str, &'a [u8])>) -> Bytes {
    let identities = members.filter_map(|(id, metadata)| Some((id, Identity::decode(metadata)?)));
    let eligible = identities.filter(|(_, identity)| identity.is_eligible);
    let chosen = eligible.min_by_key(|(id, identity)| (identity.to_string(), *id));
    let (id, identity) = chosen.map(|(id, identity)| (id, identity.to_json())).unzip();
    json!({"error": 0, "master": id, "master_identity": identity, "version": 1}).to_string().into()
}

/// Member id and address of the writer, if an assignment names one.
pub fn writer_of(assignment: &[u8]) -> Option<(String, Identity)> {
    let json: Value = serde_json::from_slice(assignment).ok()?;
    let identity = Identity::from_json(&json["master_identity"])?;
    let is_valid = identity.is_eligible && json["error"].as_i64().unwrap_or(0) == 0;
    is_valid.then_some((json["master"].as_str()?.to_owned(), identity))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn elected(members: &[(&str, &str)]) -> Option<(String, String)> {
        let assignment = assign(members.iter().map(|(id, metadata)| (*id, metadata.as_bytes())));
        writer_of(&assignment).map(|(id, identity)| (id, identity.to_string()))
    }

    #[test]
    fn the_eligible_member_with_the_lowest_url_writes() {
        let ineligible = ("a", r#"{"host":"a","port":1,"master_eligibility":false,"scheme":"http"}"#);
        let malformed = ("b", r#"{"host":"a/b?","port":1,"master_eligibility":true}"#);
        let other =
            ("c", r#"{"version":2,"more":1,"host":"c","port":1,"scheme":"http","master_eligibility":true}"#);
        let ipv6 = ("d", r#"{"host":"::1","port":2,"master_eligibility":true}"#);
        assert_eq!(elected(&[ineligible, malformed, ("e", "")]), None);
        assert_eq!(elected(&[ineligible, other, malformed]), Some(("c".into(), "http://c:1".into())));
        assert_eq!(elected(&[other, ipv6]), Some(("d".into(), "http://[::1]:2".into())));
    }

    #[test]
    fn an_assignment_with_an_error_or_an_ineligible_member_names_no_writer() {
        let assignment = |error: i32, is_eligible: bool| {
            let identity = Identity { is_https: true, host: "a".into(), port: 1, is_eligible };
            json!({"error": error, "master": "m", "master_identity": identity.to_json()}).to_string()
        };
        let named = [(0, true), (1, true), (0, false)];
        let named =
            named.map(|(error, is_eligible)| writer_of(assignment(error, is_eligible).as_bytes()).is_some());
        assert_eq!(named, [true, false, false]);
    }
}
