//! Bearer tokens for Google Cloud Storage. The library signs those of service accounts. Its search for other credentials
//! is not used: it reads the process's variables and home directory, logs each renewal, and reads no file twice.

use std::path::{Path, PathBuf};

use klamm_config::store::GoogleCredentials;
use klamm_http::Method;
use object_store::gcp::{GcpCredentialProvider, GoogleCloudStorageBuilder};
use serde_json::Value;

use super::files;
use super::keys::Keys;
use super::services::{FORM, Service, parse};
use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::text::encode_query;

const FILE_VARIABLE: &str = "GOOGLE_APPLICATION_CREDENTIALS";
const GCLOUD_FILE: &str = ".config/gcloud/application_default_credentials.json";
const METADATA_VARIABLE: &str = "GCE_METADATA_HOST";
const METADATA_PATH: &str = "/computeMetadata/v1/instance/service-accounts/default/token";
/// The library returns only tokens of service accounts that are valid for at least this time.
const SIGNED_TOKEN_SECONDS: u32 = 300;

pub enum GoogleSource {
    Settings(Identity),
    File(PathBuf, Box<Parser>),
    MetadataServer(Service),
}

/// The content of a JSON document with credentials.
pub enum Identity {
    AccessToken(Keys),
    ServiceAccount(GcpCredentialProvider),
    User { service: Service, form: String, refresh_token: String },
}

/// Turns documents into identities.
#[derive(Clone)]
pub struct Parser {
    /// The library hands out the tokens of a service account only as a part of a store.
    builder: GoogleCloudStorageBuilder,
    environment: Environment,
}

impl GoogleSource {
    /// Returns `None` for anonymous access. May read a file, which blocks.
    pub fn new(
        chosen: &GoogleCredentials,
        builder: &GoogleCloudStorageBuilder,
        environment: &Environment,
    ) -> Result<Option<GoogleSource>, SetupFault> {
        let parser = Parser { builder: builder.clone(), environment: environment.clone() };
        let unusable = |failure| SetupFault::invalid("the credentials for Google", failure);
        let path = match chosen {
            GoogleCredentials::Anonymous => return Ok(None),
            GoogleCredentials::Json(json) => {
                return Ok(Some(GoogleSource::Settings(parser.parse(json.expose()).map_err(unusable)?)));
            }
            GoogleCredentials::File(path) => Some(path.clone()),
            GoogleCredentials::ApplicationDefault => {
                let of_gcloud = environment.home.as_ref().map(|home| home.join(GCLOUD_FILE));
                environment
                    .variable(FILE_VARIABLE)
                    .map(PathBuf::from)
                    .or(of_gcloud.filter(|path| path.exists()))
            }
        };
        let Some(path) = path else {
            return Ok(Some(GoogleSource::MetadataServer(metadata_server(environment)?)));
        };
        parser.read(&path).map_err(unusable)?;
        Ok(Some(GoogleSource::File(path, Box::new(parser))))
    }

    pub async fn fetch(&self, threads: &Threads) -> Result<Keys, Failure> {
        match self {
            GoogleSource::Settings(identity) => identity.token().await,
            GoogleSource::File(path, parser) => {
                let path = path.clone();
                let parser = parser.clone();
                threads.run(move |_| parser.read(&path)).await?.token().await
            }
            GoogleSource::MetadataServer(service) => {
                let mut fetch = service.route.fetch(Method::Get, service.url.clone());
                fetch.fields.push(("Metadata-Flavor", "Google".to_owned()));
                let remedy = format!("outside Google Cloud, set {FILE_VARIABLE}");
                let body = service.send(fetch, "").await.map_err(|failure| failure.and(&remedy))?;
                service.keys(token_of_response(&body))
            }
        }
    }

    /// Completes "credentials from".
    pub fn name(&self) -> String {
        match self {
            GoogleSource::Settings(_) => "the settings".to_owned(),
            GoogleSource::File(path, _) => format!("the file {}", path.display()),
            GoogleSource::MetadataServer(_) => "the metadata server".to_owned(),
        }
    }
}

impl Parser {
    fn read(&self, path: &Path) -> Result<Identity, Failure> {
        let bytes = files::read(path).map_err(|error| files::unreadable(path, &error))?;
        self.parse(&String::from_utf8_lossy(&bytes))
            .map_err(|failure| failure.and(&format!("check {}", path.display())))
    }

    /// The errors of parsers are left out, because they may quote a secret.
    fn parse(&self, json: &str) -> Result<Identity, Failure> {
        let document: Value =
            serde_json::from_str(json).map_err(|_| Failure::refused("they are not JSON"))?;
        match document["type"].as_str() {
            Some("service_account") => match self.builder.clone().with_service_account_key(json).build() {
                Ok(store) => Ok(Identity::ServiceAccount(store.credentials().clone())),
                Err(_) => {
                    Err(Failure::refused("they lack client_email, private_key_id or a valid private_key"))
                }
            },
            Some("authorized_user") => self.user(&document),
            Some(_) => {
                Err(Failure::refused("only the types service_account and authorized_user are supported"))
            }
            // Aiven's plug-in accepts this form, for tokens that another program renews.
            None => {
                let keys = document["access_token"].as_str().and_then(|token| Keys::bearer(token, None));
                keys.map(Identity::AccessToken)
                    .ok_or_else(|| Failure::refused("they lack type or access_token"))
            }
        }
    }

    fn user(&self, document: &Value) -> Result<Identity, Failure> {
        let lacks = |name: &str| Failure::refused(format!("they lack {name}"));
        let member = |name: &str| document[name].as_str().map(str::to_owned).ok_or_else(|| lacks(name));
        let url = document["token_uri"].as_str().or(self.environment.google_token_service.as_deref());
        let service = parse("token_uri", url.ok_or_else(|| lacks("token_uri"))?)
            .and_then(|url| Service::remote(url, &self.environment))
            .map_err(|fault| Failure::refused(fault.to_string()))?;
        let mut form = vec![("grant_type", "refresh_token".to_owned())];
        for name in ["client_id", "client_secret", "refresh_token"] {
            form.push((name, member(name)?));
        }
        Ok(Identity::User { service, form: encode_query(&form), refresh_token: member("refresh_token")? })
    }
}

impl Identity {
    async fn token(&self) -> Result<Keys, Failure> {
        match self {
            Identity::AccessToken(keys) => Ok(keys.clone()),
            Identity::ServiceAccount(signer) => {
                let token = signer.get_credential().await.ok();
                token
                    .and_then(|token| Keys::bearer(&token.bearer, Some(SIGNED_TOKEN_SECONDS)))
                    .ok_or_else(|| Failure::refused("the service account's key cannot sign a token"))
            }
            Identity::User { service, form, refresh_token } => {
                let fetch =
                    service.route.fetch(Method::Post, service.url.clone()).with_body(FORM, form.clone());
                service.keys(token_of_response(&service.send(fetch, refresh_token).await?))
            }
        }
    }
}

fn metadata_server(environment: &Environment) -> Result<Service, SetupFault> {
    let named = environment.variable(METADATA_VARIABLE).map(|host| format!("http://{host}"));
    let server = named.or(environment.google_metadata_service.clone());
    let server = server.ok_or_else(|| SetupFault::no_address(&format!("set {FILE_VARIABLE}")))?;
    Service::direct(parse(METADATA_VARIABLE, &format!("{server}{METADATA_PATH}"))?, environment)
}

fn token_of_response(body: &[u8]) -> Option<Keys> {
    let document: Value = serde_json::from_slice(body).ok()?;
    Keys::bearer(document["access_token"].as_str()?, Some(document["expires_in"].as_u64()?.try_into().ok()?))
}
