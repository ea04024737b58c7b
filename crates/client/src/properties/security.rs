//! Makes a [`Security`] from `security.protocol`, `ssl.*` and `sasl.*`.

use klamm_config::Properties;
use klamm_config::settings::security::sasl::LoginSettings;
use klamm_security::sasl::LoginFile;

use super::fault::PropertiesFault;
use super::providers;
use super::values::Values;
use crate::security::{Login, Security, SecurityFault, TlsConnector, TlsOptions};

impl Security {
    /// Removes `security.protocol`, `ssl.*` and `sasl.*` from the properties, and reads the files that they name. The
    /// remaining properties are for the functions of [`properties`](super). As in Kafka, settings that the protocol does not use
    /// are ignored.
    ///
    /// Without `sasl.jaas.config`, the login is the entry `KafkaClient` of the file that `-Djava.security.auth.login.config`
    /// names in `KAFKA_OPTS`.
    ///
    /// # Errors
    /// [`PropertiesFault`]; the properties are unchanged then.
    pub fn take(given: &mut Properties) -> Result<Security, PropertiesFault> {
        let is_security =
            |name: &str| name == "security.protocol" || name.starts_with("ssl.") || name.starts_with("sasl.");
        let (protocol, resolved) = resolve(given, is_security)?;
        let tls = protocol.ends_with("SSL").then(|| connector(&resolved)).transpose()?;
        let login = protocol.starts_with("SASL").then(|| login(&resolved)).transpose()?;
        let security = Security::new(tls, login.as_ref())?;
        given.retain(|name, _| !is_security(name));
        Ok(security)
    }
}

/// `security.protocol` in upper case, and the selected properties with their variables replaced.
fn resolve(
    properties: &Properties,
    is_selected: impl Fn(&str) -> bool,
) -> Result<(String, Properties), PropertiesFault> {
    let mut selected = properties.clone();
    selected.retain(|name, _| is_selected(name) || name.starts_with("config.providers"));
    let resolved = providers::resolve(&selected, &|name| std::env::var(name).ok(), &mut Vec::new())?;
    let protocol = Values::read(&[], &resolved)?.text("security.protocol").map(str::to_ascii_uppercase);
    Ok((protocol.unwrap_or_default(), resolved))
}

fn connector(properties: &Properties) -> Result<TlsConnector, SecurityFault> {
    TlsConnector::new(&TlsOptions::from_properties(properties)?).map_err(SecurityFault::tls)
}

fn login(properties: &Properties) -> Result<Login, SecurityFault> {
    let settings = LoginSettings::from_properties(properties)?;
    let file = if settings.needs_login_file() { login_file()? } else { None };
    Login::with_kerberos(&settings, file.as_ref(), klamm_gssapi::library()).map_err(SecurityFault::sasl)
}

/// The JAAS file that the environment names.
fn login_file() -> Result<Option<LoginFile>, SecurityFault> {
    let variables = klamm_config::environment::text_variables(std::env::vars_os());
    let Some(path) = klamm_config::jvm::login_file(&variables) else { return Ok(None) };
    let bytes = std::fs::read(&path).map_err(|error| {
        SecurityFault::Sasl(format!(
            "java.security.auth.login.config: cannot read {}: {error}",
            path.display()
        ))
    })?;
    LoginFile::parse(&path, &bytes).map(Some).map_err(SecurityFault::sasl)
}
