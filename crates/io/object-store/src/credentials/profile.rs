//! A profile in the files of Amazon's tools, `~/.aws/config` and `~/.aws/credentials`.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::PathBuf;

use klamm_config::store::AssumedRole;

use super::files;
use super::keys::Keys;
use crate::environment::Environment;
use crate::fault::Failure;

/// Properties that make Amazon's tools get credentials in a way that is not supported.
const UNSUPPORTED: [&str; 6] = [
    "sso_session",
    "sso_start_url",
    "sso_account_id",
    "sso_role_name",
    "login_session",
    "credential_process",
];

/// Properties that apply unless their variable is set.
const VARIABLES: [(&str, &str); 9] = [
    ("region", "AWS_DEFAULT_REGION"),
    ("endpoint_url", "AWS_ENDPOINT_URL"),
    ("ignore_configured_endpoint_urls", "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"),
    ("use_fips_endpoint", "AWS_USE_FIPS_ENDPOINT"),
    ("use_dualstack_endpoint", "AWS_USE_DUALSTACK_ENDPOINT"),
    ("ca_bundle", "AWS_CA_BUNDLE"),
    ("request_checksum_calculation", "AWS_REQUEST_CHECKSUM_CALCULATION"),
    ("ec2_metadata_service_endpoint", "AWS_EC2_METADATA_SERVICE_ENDPOINT"),
    ("ec2_metadata_service_endpoint_mode", "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"),
];

/// Services in a section `[services NAME]`, and the variables of their endpoints.
const SERVICES: [(&str, &str); 2] = [("s3", "AWS_ENDPOINT_URL_S3"), ("sts", "AWS_ENDPOINT_URL_STS")];

/// Where a profile is.
#[derive(Clone)]
pub struct ProfileFiles {
    pub name: String,
    /// Values of later files replace those of earlier ones.
    files: Vec<ProfileFile>,
}

#[derive(Clone)]
struct ProfileFile {
    path: PathBuf,
    /// Whether its sections are called `[profile NAME]`.
    is_config: bool,
    /// Whether a variable names it.
    is_named: bool,
}

pub struct Profile {
    pub files: ProfileFiles,
    /// `None` if no file has its section.
    values: Option<BTreeMap<String, String>>,
    /// The endpoints in all sections `[services NAME]`, by `NAME SERVICE`.
    endpoints: BTreeMap<String, String>,
}

impl ProfileFiles {
    pub fn of(environment: &Environment) -> ProfileFiles {
        let file = |variable: &str, usual: &str, is_config: bool| {
            let in_home = |path: &str| environment.home.as_ref().map(|home| home.join(path));
            let named = environment.variable(variable);
            let path = match named {
                Some(path) => path.strip_prefix("~/").and_then(in_home).unwrap_or_else(|| path.into()),
                None => in_home(usual)?,
            };
            Some(ProfileFile { path, is_config, is_named: named.is_some() })
        };
        let config = file("AWS_CONFIG_FILE", ".aws/config", true);
        let credentials = file("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials", false);
        ProfileFiles {
            name: environment.variable("AWS_PROFILE").unwrap_or("default").to_owned(),
            files: config.into_iter().chain(credentials).collect(),
        }
    }

    /// Blocks.
    pub fn read(&self) -> Result<Profile, Failure> {
        let mut profile = Profile { files: self.clone(), values: None, endpoints: BTreeMap::new() };
        for file in &self.files {
            match files::read(&file.path) {
                Ok(bytes) => {
                    let text = String::from_utf8_lossy(&bytes);
                    profile.add(&text, file.is_config);
                    profile.add_endpoints(&text);
                }
                Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {}
                // A service may inherit `HOME` from another user, whose files it cannot read.
                Err(error) if error.kind() == ErrorKind::PermissionDenied && !file.is_named => {}
                Err(error) => return Err(files::unreadable(&file.path, &error)),
            }
        }
        Ok(profile)
    }
}

impl Profile {
    pub fn exists(&self) -> bool {
        self.values.is_some()
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        self.values.as_ref()?.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The environment, with the profile's properties in place of missing variables.
    pub fn complete(&self, environment: &Environment) -> Environment {
        // The variable for all services comes before everything in the profile.
        let section = self.value("services").filter(|_| environment.variable("AWS_ENDPOINT_URL").is_none());
        let endpoint = |service| self.endpoints.get(&format!("{} {service}", section?)).map(String::as_str);
        let endpoints = SERVICES.map(|(service, variable)| (variable, endpoint(service)));
        let properties = VARIABLES.map(|(property, variable)| (variable, self.value(property)));
        let mut completed = environment.clone();
        for (variable, value) in endpoints.into_iter().chain(properties) {
            if let (None, Some(value)) = (environment.variable(variable), value) {
                completed.variables.insert(variable.to_owned(), value.to_owned());
            }
        }
        completed
    }

    /// Whether the profile says where credentials come from.
    pub fn names_credentials(&self) -> bool {
        let mut names =
            ["aws_access_key_id", "aws_secret_access_key", "role_arn"].into_iter().chain(UNSUPPORTED);
        names.any(|name| self.value(name).is_some())
    }

    /// A failure that names the profile and its files.
    pub fn wrong(&self, cause: &str) -> Failure {
        let paths: Vec<_> = self.files.files.iter().map(|file| file.path.display().to_string()).collect();
        Failure::refused(format!("the profile {} {cause} (files: {})", self.files.name, paths.join(", ")))
    }

    /// Reads another profile from the same files, which blocks.
    pub fn other(&self, name: &str) -> Result<Profile, Failure> {
        ProfileFiles { name: name.to_owned(), ..self.files.clone() }.read()
    }

    /// The role that the profile assumes.
    pub fn role(&self) -> Result<Option<AssumedRole>, Failure> {
        let Some(arn) = self.value("role_arn") else { return Ok(None) };
        if self.value("mfa_serial").is_some() {
            return Err(self.wrong("has mfa_serial, but a service cannot ask for a code"));
        }
        let duration = self.value("duration_seconds").map(str::parse).transpose();
        Ok(Some(AssumedRole {
            arn: arn.to_owned(),
            session_name: self.value("role_session_name").map(str::to_owned),
            external_id: self.value("external_id").map(str::to_owned),
            duration_seconds: duration.map_err(|_| self.wrong("has no number in duration_seconds"))?,
        }))
    }

    pub fn keys(&self) -> Result<Keys, Failure> {
        let wrong = |cause: &str| self.wrong(cause);
        if let Some(name) = UNSUPPORTED.into_iter().find(|name| self.value(name).is_some()) {
            return Err(wrong(&format!(
                "has {name}, which is not supported; use an access key, a web identity, or the role of the \
                 container or instance"
            )));
        }
        let [id, secret, token] =
            ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"].map(|name| self.value(name));
        Keys::new(id, secret, token).ok_or_else(|| match self.values {
            Some(_) => wrong("lacks aws_access_key_id or aws_secret_access_key"),
            None => wrong("is in no readable file"),
        })
    }

    /// Adds the values of this profile's sections in a file.
    fn add(&mut self, text: &str, is_config: bool) {
        // Lines that are indented more than a property belong to it, as those after `s3 =`.
        let mut is_own = false;
        let mut property_indent = usize::MAX;
        for line in text.trim_start_matches('\u{feff}').lines() {
            let indent = line.len() - line.trim_start().len();
            let line = without_comment(line).trim();
            if let Some(header) = line.strip_prefix('[') {
                is_own = self.is_own_section(header.split(']').next().unwrap_or_default(), is_config);
                property_indent = usize::MAX;
                if is_own {
                    self.values.get_or_insert_with(BTreeMap::new);
                }
            } else if let (Some((name, value)), Some(values)) = (line.split_once('='), &mut self.values)
                && is_own
                && indent <= property_indent
            {
                property_indent = if value.trim().is_empty() { indent } else { usize::MAX };
                values.insert(name.trim().to_ascii_lowercase(), value.trim().to_owned());
            }
        }
    }

    /// In a section `[services NAME]`, a line such as `s3 =` precedes the properties of that service.
    fn add_endpoints(&mut self, text: &str) {
        let mut section = None;
        let mut service = "";
        for line in text.trim_start_matches('\u{feff}').lines().map(|line| without_comment(line).trim()) {
            if let Some(header) = line.strip_prefix('[') {
                let mut words = header.split(']').next().unwrap_or_default().split_whitespace();
                section = words.next().filter(|kind| *kind == "services").and(words.next());
                service = "";
            } else if let (Some(section), Some((name, value))) = (section, line.split_once('=')) {
                match (name.trim(), value.trim()) {
                    (name, "") => service = name,
                    ("endpoint_url", url) => {
                        self.endpoints.insert(format!("{section} {service}"), url.to_owned());
                    }
                    _ => {}
                }
            }
        }
    }

    fn is_own_section(&self, header: &str, is_config: bool) -> bool {
        match header.split_whitespace().collect::<Vec<_>>()[..] {
            ["profile", name] if is_config => name == self.files.name,
            [name] if !is_config || name == "default" => name == self.files.name,
            _ => false,
        }
    }
}

/// A comment begins with `#` or `;` at the beginning of the line or after white space.
fn without_comment(line: &str) -> &str {
    let mut marks = line.match_indices(['#', ';']).map(|(at, _)| &line[..at]);
    marks.find(|before| before.is_empty() || before.ends_with(char::is_whitespace)).unwrap_or(line)
}
