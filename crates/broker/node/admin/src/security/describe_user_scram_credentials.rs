//! DescribeUserScramCredentials (key 50), version 0: users with their mechanisms and numbers of iterations (KIP-554).
//! Kafka: `ScramImage.describe`.

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_metadata::ApiError;
use klamm_node_host::Common;
use klamm_node_host::access::authorizer::Operation;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_wire::describe_user_scram_credentials::{CredentialInfo, DescribeUserScramCredentialsResult};
use klamm_wire::{ApiKey, DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse};

pub static API: Api<Common> = Api {
    key: ApiKey::DescribeUserScramCredentials,
    versions: 0..=0,
    owner: Owner::Node,
    listeners: Listeners::BOTH,
    authorization: Authorization::Cluster(Operation::Describe),
    cost: Cost::Request,
    handler: handler! {
        common, |_, request| handle(common, request),
        denied: |error| refuse(error)
    },
};

pub fn handle(
    common: &Common,
    request: DescribeUserScramCredentialsRequest,
) -> DescribeUserScramCredentialsResponse {
    let image = common.image.get();
    let asked = request.users.unwrap_or_default();
    // Number of times that the request names each user.
    let mut users: BTreeMap<&str, usize> = BTreeMap::new();
    match asked.is_empty() {
        true => users.extend(image.scram.iter().map(|credential| (credential.name.as_str(), 1))),
        false => asked.iter().for_each(|user| *users.entry(&user.name).or_default() += 1),
    }
    let mut infos: BTreeMap<&str, Vec<CredentialInfo>> = BTreeMap::new();
    for credential in image.scram.iter() {
        let info = CredentialInfo { mechanism: credential.mechanism, iterations: credential.iterations };
        infos.entry(&credential.name).or_default().push(info);
    }
    let result = |(user, count): (&str, usize)| {
        let (error, message, credential_infos) = match infos.remove(user) {
            _ if count > 1 => {
                let message =
                    "Cannot describe SCRAM credentials for the same user twice in a single request: ";
                (ErrorCode::DuplicateResource, format!("{message}{user}"), Vec::new())
            }
            Some(infos) => (ErrorCode::None, String::new(), infos),
            None => {
                let message = "Attempt to describe a user credential that does not exist: ";
                (ErrorCode::ResourceNotFound, format!("{message}{user}"), Vec::new())
            }
        };
        DescribeUserScramCredentialsResult {
            user: user.to_owned(),
            error_code: error.code(),
            error_message: Some(message),
            credential_infos,
        }
    };
    DescribeUserScramCredentialsResponse {
        // Kafka sends an empty message when there is no error.
        error_message: Some(String::new()),
        results: users.into_iter().map(result).collect(),
        ..DescribeUserScramCredentialsResponse::default()
    }
}

fn refuse(error: ApiError) -> DescribeUserScramCredentialsResponse {
    DescribeUserScramCredentialsResponse {
        error_code: error.error.code(),
        error_message: error.message,
        ..DescribeUserScramCredentialsResponse::default()
    }
}
