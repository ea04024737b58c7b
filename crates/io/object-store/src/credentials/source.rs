//! Chooses the source of credentials. The first one that is configured is used, also when it fails: the next one could be
//! another identity with other rights.

use std::path::PathBuf;

use klamm_config::store::CredentialSource;

use super::files;
use super::keys::Keys;
use super::profile::{Profile, ProfileFiles};
use super::services::{Container, FULL_URI, Instance, RELATIVE_URI, TOKEN_FILE, WebIdentity};
use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};

const KEY_VARIABLES: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];

pub enum Source {
    Settings(Keys),
    Variables(Keys),
    PropertiesFile(PathBuf),
    Profile(ProfileFiles),
    WebIdentity(WebIdentity),
    Container(Container),
    Instance(Instance),
}

impl Source {
    /// Checks what can be checked without the network, which blocks.
    pub fn new(
        chosen: &CredentialSource,
        environment: &Environment,
        profile: &Profile,
        region: &str,
    ) -> Result<Source, SetupFault> {
        let incomplete = |cause: &str| SetupFault::Credentials(cause.to_owned());
        let unusable = |failure: Failure| SetupFault::Credentials(failure.cause);
        match chosen {
            CredentialSource::Chain => match first_configured(environment, profile) {
                Some(first) => Source::new(&first, environment, profile, region),
                None => Instance::new(environment).map(Source::Instance).map_err(with_remedy),
            },
            CredentialSource::Static { access_key_id, secret_access_key, session_token } => {
                let keys = Keys::new(Some(access_key_id), Some(secret_access_key), session_token.as_deref());
                keys.map(Source::Settings).ok_or_else(|| incomplete("the access key or its secret is empty"))
            }
            CredentialSource::Environment => {
                let [id, secret, token] = KEY_VARIABLES.map(|name| environment.variable(name));
                let keys = Keys::new(id, secret, token).map(Source::Variables);
                keys.ok_or_else(|| incomplete("set both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"))
            }
            CredentialSource::PropertiesFile(path) => {
                files::properties(path).map(|_| Source::PropertiesFile(path.clone())).map_err(unusable)
            }
            CredentialSource::Profile => {
                profile.keys().map(|_| Source::Profile(profile.files.clone())).map_err(unusable)
            }
            CredentialSource::WebIdentity => WebIdentity::new(environment, region).map(Source::WebIdentity),
            CredentialSource::Container => Container::new(environment).map(Source::Container),
            CredentialSource::Instance => Instance::new(environment).map(Source::Instance),
        }
    }

    pub async fn fetch(&self, threads: &Threads) -> Result<Keys, Failure> {
        match self {
            Source::Settings(keys) | Source::Variables(keys) => Ok(keys.clone()),
            Source::PropertiesFile(path) => {
                let path = path.clone();
                threads.run(move |_| files::properties(&path)).await
            }
            Source::Profile(files) => {
                let files = files.clone();
                threads.run(move |_| files.read()?.keys()).await
            }
            Source::WebIdentity(identity) => identity.fetch(threads).await,
            Source::Container(container) => container.fetch(threads).await,
            Source::Instance(instance) => instance.fetch().await,
        }
    }

    /// Completes "credentials from".
    pub fn name(&self) -> String {
        match self {
            Source::Settings(_) => "the settings".to_owned(),
            Source::Variables(_) => KEY_VARIABLES[0].to_owned(),
            Source::PropertiesFile(path) => format!("the file {}", path.display()),
            Source::Profile(files) => format!("the profile {}", files.name),
            Source::WebIdentity(identity) => format!("the web identity for {}", identity.role),
            Source::Container(_) => "the container's role".to_owned(),
            Source::Instance(_) => "the instance's role".to_owned(),
        }
    }
}

/// In the order of Amazon's SDK for Java. The instance's role needs no configuration, and comes last.
fn first_configured(environment: &Environment, profile: &Profile) -> Option<CredentialSource> {
    let has_any = |names: &[&str]| names.iter().any(|name| environment.variable(name).is_some());
    if has_any(&KEY_VARIABLES[..2]) {
        Some(CredentialSource::Environment)
    } else if has_any(&[TOKEN_FILE]) {
        Some(CredentialSource::WebIdentity)
    } else if profile.names_credentials() || has_any(&["AWS_PROFILE"]) && !profile.exists() {
        Some(CredentialSource::Profile)
    } else {
        has_any(&[RELATIVE_URI, FULL_URI]).then_some(CredentialSource::Container)
    }
}

fn with_remedy(fault: SetupFault) -> SetupFault {
    let SetupFault::Credentials(cause) = fault else { return fault };
    SetupFault::Credentials(format!(
        "no source is configured, and {cause}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the broker a role"
    ))
}
