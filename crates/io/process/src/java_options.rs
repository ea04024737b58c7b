//! Options for Java in the environment. Those that ask for a protection which Klamm cannot give are refused.

use std::collections::BTreeMap;

use klamm_config::environment::text_variables;
use klamm_config::jvm::{
    ConnectionOptions, ignored_options, refused_options, system_property, system_property_or_empty,
};
use klamm_config::parse_properties;
use klamm_security::sasl::SetupFault;
use klamm_transport::set_java_options;
use tracing::warn;

const SECURITY_FILE: &str = "java.security.properties";
/// Beginnings of the names in that file that ask for no protection.
const HARMLESS: [&str; 4] = ["networkaddress.", "securerandom.", "keystore.type", "crypto.policy"];
const ALLOWED_MODULES: &str = "org.apache.kafka.allowed.login.modules";
const DISALLOWED_MODULES: &str = "org.apache.kafka.disallowed.login.modules";
const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

/// The variables of the process.
pub fn variables() -> BTreeMap<String, String> {
    text_variables(std::env::vars_os())
}

/// For a process that is only a client of a cluster: applies the options in `KAFKA_OPTS` and in `own_variable` to its
/// connections, and logs those without an effect. `settings` are the values of its settings. Call it only once.
///
/// # Errors
/// One line that says which option is refused.
pub fn apply<'a>(
    mut settings: impl Iterator<Item = &'a String>,
    own_variable: Option<&str>,
) -> Result<(), String> {
    let mut variables = variables();
    let own = own_variable.and_then(|name| variables.get(name)).cloned().unwrap_or_default();
    variables.entry("KAFKA_OPTS".to_owned()).or_default().extend([" ", &own]);
    let named = |line: String| match own_variable {
        Some(name) => line.replace("KAFKA_OPTS", &format!("{name} or KAFKA_OPTS")),
        None => line,
    };
    let uses_tls = settings.any(|value| value.contains("SSL") || value.contains("https:"));
    if let Some(line) = refusals(&variables, uses_tls).pop() {
        return Err(named(line));
    }
    for option in ignored_options(&variables, true) {
        warn!(target: "kafka", "{}", named(format!("{option}; {}", option.advice())));
    }
    set_java_options(ConnectionOptions::of(&variables));
    Ok(())
}

/// Why the process must not start, one line each.
pub fn refusals(variables: &BTreeMap<String, String>, uses_tls: bool) -> Vec<String> {
    let file = system_property(variables, SECURITY_FILE).filter(|_| uses_tls);
    let of_file =
        file.and_then(|path| check_file(path.trim_start_matches('=').trim_start_matches("file:")).err());
    let of_file = of_file.map(|why| format!("-D{SECURITY_FILE} is refused: {why}"));
    refused_options(variables, uses_tls).into_iter().chain(of_file).collect()
}

fn check_file(path: &str) -> Result<(), String> {
    let bytes = std::fs::read(path).map_err(|error| format!("cannot read {path}: {error}"))?;
    let properties = parse_properties(&bytes).map_err(|fault| format!("{path}: {fault}"))?;
    match properties.keys().find(|name| !HARMLESS.iter().any(|start| name.starts_with(start))) {
        Some(name) => Err(format!(
            "Klamm cannot apply {name} in {path}; remove it, and set ssl.enabled.protocols and ssl.cipher.suites"
        )),
        None => Ok(()),
    }
}

/// Checks a mechanism, and the URL that it uses if it is OAUTHBEARER, against Kafka's lists of login modules and URLs. Without
/// a list, all are allowed.
pub fn check_mechanism(mechanism: &str, url: Option<&str>) -> Result<(), SetupFault> {
    let variables = variables();
    let module = match mechanism {
        "PLAIN" => ".PlainLoginModule",
        "OAUTHBEARER" => ".OAuthBearerLoginModule",
        "GSSAPI" => ".Krb5LoginModule",
        _ => ".ScramLoginModule",
    };
    let list = |name| system_property_or_empty(&variables, name).map(|list| list.split(','));
    let has_module = |name| list(name).map(|mut list| list.any(|it| it.ends_with(module)));
    let url = url.filter(|_| mechanism == "OAUTHBEARER");
    let lacks_url = list(ALLOWED_URLS).zip(url).is_some_and(|(mut list, url)| !list.any(|it| it == url));
    let option = match has_module(ALLOWED_MODULES) {
        Some(false) => ALLOWED_MODULES,
        None if has_module(DISALLOWED_MODULES) == Some(true) => DISALLOWED_MODULES,
        _ if lacks_url => ALLOWED_URLS,
        _ => return Ok(()),
    };
    let cause = format!("it forbids the login module or the URL of mechanism {mechanism}");
    Err(SetupFault::new(format!("-D{option}"), cause, "correct it, or disable the mechanism"))
}
