//! Kafka's own Java classes that settings of SASL may name. Any other class cannot be honoured.

use klamm_config::sasl::{JavaClass, LoginSettings};

use super::fault::SetupFault;
use super::mechanism::Mechanism;

const PACKAGE: &str = "org.apache.kafka.common.security.";

pub const SIGNED_VALIDATOR: &str = "oauthbearer.OAuthBearerValidatorCallbackHandler";
pub const UNSECURED_VALIDATOR: &str =
    "oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler";
pub const TOKEN_LOGIN: &str = "oauthbearer.OAuthBearerLoginCallbackHandler";
pub const FILE_RETRIEVER: &str = "oauthbearer.FileJwtRetriever";

/// Releases 3.1 to 3.9 had the two handlers also in this package.
const SECURED_PACKAGE: &str = "oauthbearer.secured.";

const SERVER_HANDLERS: [&str; 5] = [
    SIGNED_VALIDATOR,
    UNSECURED_VALIDATOR,
    "plain.internals.PlainServerCallbackHandler",
    "scram.internals.ScramServerCallbackHandler",
    "authenticator.SaslServerCallbackHandler",
];
const CLIENT_HANDLERS: [&str; 3] = [
    "authenticator.SaslClientCallbackHandler",
    "oauthbearer.internals.OAuthBearerSaslClientCallbackHandler",
    "kerberos.KerberosClientCallbackHandler",
];
const LOGIN_HANDLERS: [&str; 3] = [
    TOKEN_LOGIN,
    "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler",
    "authenticator.AbstractLogin$DefaultLoginCallbackHandler",
];
const LOGINS: [&str; 3] = [
    "authenticator.DefaultLogin",
    "oauthbearer.internals.OAuthBearerRefreshingLogin",
    "kerberos.KerberosLogin",
];
const RETRIEVERS: [&str; 3] =
    ["oauthbearer.DefaultJwtRetriever", "oauthbearer.ClientCredentialsJwtRetriever", FILE_RETRIEVER];
const SIGNATURE_VALIDATORS: [&str; 2] = ["oauthbearer.DefaultJwtValidator", "oauthbearer.BrokerJwtValidator"];
const VALIDATORS: [&str; 3] =
    [SIGNATURE_VALIDATORS[0], SIGNATURE_VALIDATORS[1], "oauthbearer.ClientJwtValidator"];

/// The full name of a class of this module.
pub fn full_name(short: &str) -> String {
    format!("{PACKAGE}{short}")
}

/// Whether a setting names this class.
pub fn names(setting: Option<&JavaClass>, short: &str) -> bool {
    let named = setting.and_then(|setting| setting.class.strip_prefix(PACKAGE));
    named.is_some_and(|named| named.replace(SECURED_PACKAGE, "oauthbearer.") == short)
}

fn check(setting: Option<&JavaClass>, known: &[&str]) -> Result<(), SetupFault> {
    match setting {
        Some(JavaClass { setting: name, class }) if !known.iter().any(|short| names(setting, short)) => {
            let known = Vec::from_iter(known.iter().map(|short| full_name(short))).join(", ");
            let cause = format!("{class} is not supported here: Klamm loads no Java classes");
            Err(SetupFault::new(name, cause, format!("remove the setting, or use one of {known}")))
        }
        _ => Ok(()),
    }
}

/// Checks the classes with which a client logs in.
pub fn check_login(settings: &LoginSettings, mechanism: Mechanism) -> Result<(), SetupFault> {
    check(settings.login_class.as_ref(), &LOGINS)?;
    check(settings.login_handler.as_ref(), &LOGIN_HANDLERS)?;
    check(settings.client_handler.as_ref(), &CLIENT_HANDLERS)?;
    if mechanism == Mechanism::OAuthBearer {
        check(settings.token_request.retriever.as_ref(), &RETRIEVERS)?;
        check(settings.jwt_validator.as_ref(), &VALIDATORS)?;
    }
    Ok(())
}

/// Checks the classes with which a listener checks credentials.
pub fn check_server(
    handler: Option<&JavaClass>,
    login: &LoginSettings,
    mechanism: Mechanism,
) -> Result<(), SetupFault> {
    // The handler of another mechanism must not select tokens without signatures.
    match mechanism {
        Mechanism::OAuthBearer => check(handler, &[SIGNED_VALIDATOR, UNSECURED_VALIDATOR])?,
        _ => check(handler, &SERVER_HANDLERS)?,
    }
    if names(handler, SIGNED_VALIDATOR) {
        check(login.jwt_validator.as_ref(), &SIGNATURE_VALIDATORS)?;
    }
    Ok(())
}
