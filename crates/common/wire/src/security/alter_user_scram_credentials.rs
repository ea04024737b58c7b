//! AlterUserScramCredentials (key 51): sets and deletes SCRAM credentials; passwords come salted.

use bytes::Bytes;
use klamm_wire_derive::Message;

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(request = 51, versions = "0", flexible = "0+", listeners = "broker, controller")]
pub struct AlterUserScramCredentialsRequest {
    pub deletions: Vec<ScramCredentialDeletion>,
    pub upsertions: Vec<ScramCredentialUpsertion>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ScramCredentialDeletion {
    pub name: String,
    /// 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    pub mechanism: i8,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct ScramCredentialUpsertion {
    pub name: String,
    pub mechanism: i8,
    pub iterations: i32,
    pub salt: Bytes,
    pub salted_password: Bytes,
    /// Set by `klamm restore`, with an empty password. A controller that skips the field refuses that password.
    #[kafka(tag = 19276, tagged = "0+")]
    pub klamm_restore: RestoredKeys,
}

/// The keys that another cluster has derived from a salted password, which it has not kept.
#[derive(Clone, Debug, PartialEq, Message)]
pub struct RestoredKeys {
    pub stored_key: Bytes,
    pub server_key: Bytes,
}

#[derive(Clone, Debug, PartialEq, Message)]
#[kafka(response = 51, versions = "0", flexible = "0+")]
pub struct AlterUserScramCredentialsResponse {
    pub throttle_time_ms: i32,
    pub results: Vec<AlterUserScramCredentialsResult>,
}

#[derive(Clone, Debug, PartialEq, Message)]
pub struct AlterUserScramCredentialsResult {
    pub user: String,
    pub error_code: i16,
    #[kafka(nullable = "0+")]
    pub error_message: Option<String>,
}
