//! Chooses the source of credentials. The first one that is configured is used, also when it fails: the next one could be
//! another identity with other rights.

use std::path::PathBuf;

use klamm_config::store::{AssumedRole, CredentialSource};

use super::azure::AzureSource;
use super::files;
use super::google::GoogleSource;
use super::keys::Keys;
use super::profile::{Profile, ProfileFiles};
use super::role::Role;
use super::services::{Container, FULL_URI, Instance, RELATIVE_URI, TOKEN_FILE, WebIdentity};
use crate::blocking::Threads;
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};

const KEY_VARIABLES: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];

/// Maximum number of profiles that lead to each other by `source_profile`.
const CHAINED_PROFILES_MAX: usize = 8;

pub enum Source {
    Settings(Keys),
    Variables(Keys),
    PropertiesFile(PathBuf),
    Profile(ProfileFiles),
    WebIdentity(WebIdentity),
    Container(Container),
    Instance(Instance),
    /// A role, and the source of the keys that assume it.
    Role(Role, Box<Source>),
    Google(GoogleSource),
    Azure(Box<AzureSource>),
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
            CredentialSource::Profile => Source::of_profile(profile, environment, region, 1),
            CredentialSource::WebIdentity => WebIdentity::new(environment, region).map(Source::WebIdentity),
            CredentialSource::Container => Container::new(environment).map(Source::Container),
            CredentialSource::Instance => Instance::new(environment).map(Source::Instance),
        }
    }

    /// The source that assumes a role with the keys of this one.
    pub fn assuming(
        self,
        role: &AssumedRole,
        environment: &Environment,
        region: &str,
    ) -> Result<Source, SetupFault> {
        Ok(Source::Role(Role::new(role, environment, region)?, Box::new(self)))
    }

    /// `depth` is the number of profiles that have been read, including this one.
    fn of_profile(
        profile: &Profile,
        environment: &Environment,
        region: &str,
        depth: usize,
    ) -> Result<Source, SetupFault> {
        let own_keys = || profile.keys().map(|_| Source::Profile(profile.files.clone())).map_err(unusable);
        let of_kind = |kind| Source::new(&kind, environment, profile, region);
        let wrong = |cause| Err(unusable(profile.wrong(cause)));
        let Some(role) = profile.role().map_err(unusable)? else { return own_keys() };
        let base = match (profile.value("source_profile"), profile.value("credential_source")) {
            (Some(name), None) if name == profile.files.name => own_keys(),
            (Some(_), None) if depth == CHAINED_PROFILES_MAX => {
                wrong("is in a circular or too long chain of source_profile")
            }
            (Some(name), None) => {
                Source::of_profile(&profile.other(name).map_err(unusable)?, environment, region, depth + 1)
            }
            (None, Some("Environment")) => of_kind(CredentialSource::Environment),
            (None, Some("EcsContainer")) => of_kind(CredentialSource::Container),
            (None, Some("Ec2InstanceMetadata")) => of_kind(CredentialSource::Instance),
            (None, Some(_)) => {
                wrong("needs Environment, EcsContainer or Ec2InstanceMetadata as credential_source")
            }
            _ => wrong("has role_arn, which needs either source_profile or credential_source"),
        };
        base?.assuming(&role, environment, region)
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
            Source::Role(role, base) => role.assume(&Box::pin(base.fetch(threads)).await?).await,
            Source::Google(google) => google.fetch(threads).await,
            Source::Azure(azure) => azure.fetch().await,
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
            Source::Role(role, base) => format!("the role {} (assumed with {})", role.arn, base.name()),
            Source::Google(google) => google.name(),
            Source::Azure(azure) => azure.name.to_owned(),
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

fn unusable(failure: Failure) -> SetupFault {
    SetupFault::Credentials(failure.cause)
}

fn with_remedy(fault: SetupFault) -> SetupFault {
    let SetupFault::Credentials(cause) = fault else { return fault };
    SetupFault::Credentials(format!(
        "no source is configured, and {cause}; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the broker a role"
    ))
}
