//! Gets the credentials for an attempt, and signs its request with the library's authorizers.

use std::sync::Arc;

use http::header::AUTHORIZATION;
use object_store::aws::AwsAuthorizer;
use object_store::azure::{AzureAuthorizer, AzureCredential};
use object_store::client::HttpRequest;

use crate::credentials::{Credentials, Keys};
use crate::fault::Failure;
use crate::library::invalid_request;
use crate::text::encode;

pub enum Authorization {
    Aws { credentials: Arc<Credentials>, region: String },
    Bearer(Arc<Credentials>),
    Azure { credential: Arc<AzureCredential>, account: String, source: &'static str },
    AzureToken { credentials: Arc<Credentials>, account: String },
    Anonymous,
}

/// The credentials of one attempt.
#[derive(Clone)]
pub enum Signer {
    Aws { keys: Arc<Keys>, region: String },
    Bearer(Arc<Keys>),
    Azure { credential: Arc<AzureCredential>, account: String },
    Anonymous,
}

impl Authorization {
    /// Completes "credentials from".
    pub fn source_name(&self) -> String {
        match self {
            Self::Aws { credentials, .. }
            | Self::Bearer(credentials)
            | Self::AzureToken { credentials, .. } => credentials.source_name(),
            Self::Azure { source, .. } => (*source).to_owned(),
            Self::Anonymous => "no source (anonymous access)".to_owned(),
        }
    }

    pub fn region(&self) -> Option<&str> {
        if let Self::Aws { region, .. } = self { Some(region) } else { None }
    }

    pub async fn signer(&self) -> Result<Signer, Failure> {
        Ok(match self {
            Self::Aws { credentials, region } => {
                Signer::Aws { keys: credentials.get().await?, region: region.clone() }
            }
            Self::Bearer(credentials) => Signer::Bearer(credentials.get().await?),
            Self::Azure { credential, account, .. } => {
                Signer::Azure { credential: credential.clone(), account: account.clone() }
            }
            Self::AzureToken { credentials, account } => {
                let keys = credentials.get().await?;
                let credential = Arc::new(AzureCredential::BearerToken(keys.secret.clone()));
                Signer::Azure { credential, account: account.clone() }
            }
            Self::Anonymous => Signer::Anonymous,
        })
    }

    /// Renews credentials that the store has refused, and returns whether there are other ones now.
    pub async fn replace(&self, refused: &Signer) -> bool {
        match (self, refused) {
            (Self::Aws { credentials, .. }, Signer::Aws { keys, .. })
            | (Self::Bearer(credentials), Signer::Bearer(keys)) => credentials.replace(keys).await,
            _ => false,
        }
    }
}

impl Signer {
    /// The signature for S3 covers the bytes of an upload only if their `sha256` is given. It always covers other bodies.
    pub fn sign(&self, request: &mut HttpRequest, sha256: Option<&[u8]>) -> Result<(), Failure> {
        match self {
            Signer::Aws { keys, region } => {
                let is_upload = request.method() == http::Method::PUT;
                AwsAuthorizer::new(&keys.for_signing(), "s3", region)
                    .with_sign_payload(!is_upload || sha256.is_some())
                    .try_authorize(request, sha256)
                    .map_err(invalid_request)
            }
            Signer::Bearer(keys) => {
                let value = format!("Bearer {}", keys.secret).try_into().map_err(invalid_request)?;
                request.headers_mut().insert(AUTHORIZATION, value);
                Ok(())
            }
            Signer::Azure { credential, account } => {
                AzureAuthorizer::new(credential, account).try_authorize(request).map_err(invalid_request)
            }
            Signer::Anonymous => Ok(()),
        }
    }

    /// What a server may repeat, and no message may contain.
    pub fn secrets(&self) -> Vec<String> {
        match self {
            Signer::Aws { keys, .. } | Signer::Bearer(keys) => keys.secrets().map(str::to_owned).into(),
            Signer::Azure { credential, .. } => match &**credential {
                AzureCredential::SASToken(pairs) => {
                    let signatures = pairs.iter().filter(|(name, _)| name == "sig");
                    signatures.flat_map(|(_, value)| [value.clone(), encode(value)]).collect()
                }
                AzureCredential::BearerToken(token) => vec![token.clone()],
                AzureCredential::AccessKey(_) => Vec::new(),
            },
            Signer::Anonymous => Vec::new(),
        }
    }
}
