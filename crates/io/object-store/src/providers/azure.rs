//! A container of Azure Blob Storage. Objects are block blobs.

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_config::store::{AzureCredentials, AzureSettings};
use klamm_config::tls::Password;
use object_store::azure::{AzureAccessKey, AzureCredential, MicrosoftAzureBuilder, split_sas};

use super::address::{check_name, parse_endpoint};
use super::authorization::Authorization;
use super::provider::{Checksum, DEFAULT_PART_BYTES, Dialect, Provider, Timeouts, unusable};
use crate::credentials::azure::tokens;
use crate::credentials::{Credentials, Source};
use crate::environment::Environment;
use crate::fault::SetupFault;
use crate::library::{Connector, canonical, no_retries};

const ACCOUNT_NAME: &str = "the name of the Azure account";

/// What the settings, the variables or a connection string say about a storage account.
struct Account {
    name: Option<String>,
    endpoint: Option<String>,
    /// Without it, tokens of Microsoft Entra ID are used.
    credential: Option<AzureCredential>,
}

pub fn provider(
    settings: &AzureSettings,
    environment: &Environment,
    connector: Connector,
) -> Result<Provider, SetupFault> {
    let environment = &environment.with_proxy(settings.proxy.as_ref());
    check_name("the container's name", &settings.container)?;
    let (chosen, source) = chosen_credentials(settings, environment);
    let account = Account::new(settings, chosen, environment)?;
    let name = account.checked_name()?;
    let endpoint =
        account.endpoint.or(environment.azure_service.as_ref().map(|url| url.replace("{account}", &name)));
    let endpoint =
        endpoint.ok_or_else(|| SetupFault::no_address("name the endpoint of Azure Blob Storage"))?;
    let url = parse_endpoint("the endpoint of Azure Blob Storage", &endpoint)?;
    let builder = MicrosoftAzureBuilder::new()
        .with_account(&name)
        .with_container_name(&settings.container)
        .with_endpoint(canonical(&url))
        .with_retry(no_retries())
        .with_skip_signature(true);
    let authorization = match account.credential {
        Some(credential) => Authorization::Azure { credential: Arc::new(credential), account: name, source },
        None => {
            let source = Source::Azure(Box::new(tokens(builder.clone(), environment)?));
            Authorization::AzureToken { credentials: Credentials::new(source, environment), account: name }
        }
    };
    Ok(Provider {
        dialect: Dialect::Azure,
        objects: Box::new(builder.with_http_connector(connector).build().map_err(unusable)?),
        base: format!("{}/{}", canonical(&url), settings.container),
        route: environment.route(&url)?,
        authorization,
        timeouts: Timeouts::default(),
        part_bytes: settings.block_bytes.unwrap_or(DEFAULT_PART_BYTES),
        checksum: Some(Checksum::Md5),
        storage_class: None,
        encryption_field: settings.encryption_scope.clone().map(|scope| ("x-ms-encryption-scope", scope)),
    })
}

/// The credentials of the settings, else those in the variables of Azure's command line; and the name of their source.
fn chosen_credentials(
    settings: &AzureSettings,
    environment: &Environment,
) -> (Option<AzureCredentials>, &'static str) {
    let variable = |name, kind: fn(Password) -> AzureCredentials| {
        Some((Some(kind(Password::new(environment.variable(name)?))), name))
    };
    // A connection string names an account, and must not replace that of the settings.
    variable("AZURE_STORAGE_CONNECTION_STRING", AzureCredentials::ConnectionString)
        .filter(|_| settings.account.is_none() && settings.endpoint.is_none())
        .or(variable("AZURE_STORAGE_KEY", AzureCredentials::AccountKey))
        .or(variable("AZURE_STORAGE_SAS_TOKEN", AzureCredentials::SasToken))
        .filter(|_| settings.credentials.is_none())
        .unwrap_or((settings.credentials.clone(), "the settings"))
}

impl Account {
    fn new(
        settings: &AzureSettings,
        chosen: Option<AzureCredentials>,
        environment: &Environment,
    ) -> Result<Account, SetupFault> {
        let credential = match chosen {
            Some(AzureCredentials::ConnectionString(text)) => {
                return Account::of_connection_string(text.expose());
            }
            Some(AzureCredentials::AccountKey(key)) => Some(account_key(key.expose())?),
            Some(AzureCredentials::SasToken(token)) => Some(sas_token(token.expose())?),
            None => None,
        };
        let name = settings.account.as_deref().or(environment.variable("AZURE_STORAGE_ACCOUNT"));
        Ok(Account { name: name.map(str::to_owned), endpoint: settings.endpoint.clone(), credential })
    }

    /// The parts that are not read here concern other services of the account, such as queues.
    fn of_connection_string(text: &str) -> Result<Account, SetupFault> {
        let invalid = |cause| SetupFault::invalid("the connection string", cause);
        let mut parts = BTreeMap::new();
        for part in text.split(';').filter(|part| !part.trim().is_empty()) {
            let (name, value) =
                part.split_once('=').ok_or_else(|| invalid("each part must be NAME=VALUE"))?;
            parts.insert(name.trim().to_ascii_lowercase(), value.trim());
        }
        let part = |name: &str| parts.get(name).copied();
        let credential = match (part("accountkey"), part("sharedaccesssignature")) {
            (Some(key), None) => account_key(key)?,
            (None, Some(token)) => sas_token(token)?,
            _ => return Err(invalid("it needs either AccountKey or SharedAccessSignature")),
        };
        let scheme = part("defaultendpointsprotocol").unwrap_or("https");
        let name = part("accountname");
        let derived =
            name.zip(part("endpointsuffix")).map(|(name, suffix)| format!("{scheme}://{name}.blob.{suffix}"));
        let endpoint = part("blobendpoint").map(str::to_owned).or(derived);
        Ok(Account { name: name.map(str::to_owned), endpoint, credential: Some(credential) })
    }

    /// The name may be missing, and is then empty, if neither the address nor the signatures need it.
    fn checked_name(&self) -> Result<String, SetupFault> {
        let is_needed =
            self.endpoint.is_none() || matches!(self.credential, Some(AzureCredential::AccessKey(_)));
        match &self.name {
            Some(name) => check_name(ACCOUNT_NAME, name).map(|()| name.clone()),
            None if is_needed => Err(SetupFault::invalid(
                ACCOUNT_NAME,
                "it is missing; set rsm.config.storage.azure.account.name or AZURE_STORAGE_ACCOUNT",
            )),
            None => Ok(String::new()),
        }
    }
}

fn account_key(key: &str) -> Result<AzureCredential, SetupFault> {
    AzureAccessKey::try_new(key)
        .map(AzureCredential::AccessKey)
        .map_err(|_| SetupFault::invalid("the key of the Azure account", "it is not base64"))
}

fn sas_token(token: &str) -> Result<AzureCredential, SetupFault> {
    split_sas(token)
        .map(AzureCredential::SASToken)
        .map_err(|_| SetupFault::invalid("the SAS token", "it is not the query of a URL"))
}
