//! The settings that say how the bucket is reached.

use klamm_config::store::{
    AssumedRole, Backend, CredentialSource, Encryption, Proxy, ProxyAccess, S3Settings,
};
use klamm_config::tls::Password;
use klamm_connect_api::{Problem, Setting, Settings};
use klamm_store::proxy_address;

use crate::settings::{
    ASSUME_ROLE, BUCKET, ENCRYPTION, EXTERNAL_ID, IS_PATH_STYLE, KEY_ID, KMS_KEY, PART_SIZE, PROVIDER,
    PROXY_PASSWORD, PROXY_URL, PROXY_USER, REGION, ROLE, SECRET, SESSION_NAME, URL,
};

/// Translates the connector's settings into those of the object store.
///
/// # Errors
/// A setting lacks one that it needs, or the URL of the proxy is invalid.
pub fn backend(settings: &Settings) -> Result<Backend, Problem> {
    let credentials = match (given(settings, &KEY_ID), given(settings, &SECRET)) {
        (Some(access_key_id), Some(secret_access_key)) => {
            CredentialSource::Static { access_key_id, secret_access_key, session_token: None }
        }
        (None, None) => credential_source(settings.text(&PROVIDER)),
        _ => {
            return Err(Problem::new(
                &KEY_ID,
                "aws.access.key.id and aws.secret.access.key must be set together",
            ));
        }
    };
    Ok(Backend::S3(Box::new(S3Settings {
        bucket: settings.text(&BUCKET).to_owned(),
        region: given(settings, &REGION),
        endpoint: given(settings, &URL),
        is_path_style: Some(settings.flag(&IS_PATH_STYLE)),
        part_bytes: Some(settings.number(&PART_SIZE) as usize),
        credentials,
        role: role(settings)?,
        encryption: encryption(settings)?,
        proxy: proxy(settings)?,
        ..S3Settings::default()
    })))
}

/// The classes of both versions of Amazon's SDK have nearly the same names.
fn credential_source(class: &str) -> CredentialSource {
    let name = class.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
    match name.trim_end_matches("credentialsprovider") {
        "environmentvariable" => CredentialSource::Environment,
        "webidentitytoken" | "webidentitytokenfile" => CredentialSource::WebIdentity,
        "profile" => CredentialSource::Profile,
        "container" => CredentialSource::Container,
        "instanceprofile" => CredentialSource::Instance,
        _ => CredentialSource::Chain,
    }
}

fn given(settings: &Settings, setting: &Setting) -> Option<String> {
    Some(settings.text(setting).to_owned()).filter(|text| !text.is_empty())
}

/// Refuses the first of `dependent` that is set, because `missing` is not.
fn refuse_without(settings: &Settings, dependent: &[Setting], missing: &str) -> Result<(), Problem> {
    match dependent.iter().find(|setting| !settings.text(setting).is_empty()) {
        Some(setting) => Err(Problem::new(setting, format!("{} needs {missing}", setting.name))),
        None => Ok(()),
    }
}

fn role(settings: &Settings) -> Result<Option<AssumedRole>, Problem> {
    if !settings.is(&PROVIDER, ASSUME_ROLE) {
        refuse_without(
            settings,
            &[ROLE, SESSION_NAME, EXTERNAL_ID],
            &format!("{}={ASSUME_ROLE}", PROVIDER.name),
        )?;
        return Ok(None);
    }
    let missing = || Problem::new(&ROLE, format!("{ASSUME_ROLE} needs {}", ROLE.name));
    Ok(Some(AssumedRole {
        arn: given(settings, &ROLE).ok_or_else(missing)?,
        session_name: given(settings, &SESSION_NAME),
        external_id: given(settings, &EXTERNAL_ID),
        duration_seconds: None,
    }))
}

fn encryption(settings: &Settings) -> Result<Option<Encryption>, Problem> {
    let algorithm =
        Encryption::ALGORITHMS.into_iter().find(|name| settings.text(&ENCRYPTION).eq_ignore_ascii_case(name));
    if matches!(algorithm, None | Some("AES256")) {
        refuse_without(settings, &[KMS_KEY], "s3.ssea.name=aws:kms")?;
    }
    Ok(algorithm.map(|name| Encryption { algorithm: name.to_owned(), kms_key_id: given(settings, &KMS_KEY) }))
}

fn proxy(settings: &Settings) -> Result<Option<Proxy>, Problem> {
    let Some(text) = given(settings, &PROXY_URL) else {
        refuse_without(settings, &[PROXY_USER, PROXY_PASSWORD], PROXY_URL.name)?;
        return Ok(None);
    };
    // The value is not quoted, because it may contain a password.
    let expected =
        "s3.proxy.url must be http://HOST[:PORT]; a login belongs in s3.proxy.user and s3.proxy.password";
    let (host, port) = proxy_address(&text).ok_or_else(|| Problem::new(&PROXY_URL, expected))?;
    let login =
        given(settings, &PROXY_USER).map(|user| (user, Password::new(settings.text(&PROXY_PASSWORD))));
    if login.is_none() {
        refuse_without(settings, &[PROXY_PASSWORD], PROXY_USER.name)?;
    }
    Ok(Some(Proxy { host, port, access: ProxyAccess { is_socks5: false, login } }))
}
