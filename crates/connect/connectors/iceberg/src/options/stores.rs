//! The object store of a location, from the properties that Iceberg's libraries have for it.

use klamm_config::store::{
    AssumedRole, AzureCredentials, AzureSettings, Backend, CredentialSource, Encryption, GoogleCredentials,
    GoogleSettings, S3Settings,
};
use klamm_config::tls::Password;
use klamm_connect_api::Properties;

/// A location such as `s3://bucket/key`, in its parts. Iceberg does not encode characters in it.
#[derive(Debug, PartialEq, Eq)]
pub struct Location<'a> {
    pub scheme: &'a str,
    pub authority: &'a str,
    /// The path without its first slash.
    pub key: &'a str,
}

impl Location<'_> {
    /// A path without a scheme is a file.
    pub fn parse(text: &str) -> Location<'_> {
        match text.split_once("://") {
            Some((scheme, rest)) if !text.starts_with('/') => {
                let (authority, key) = rest.split_once('/').unwrap_or((rest, ""));
                Location { scheme, authority, key }
            }
            _ => {
                let path = text.strip_prefix("file:").unwrap_or(text);
                Location { scheme: "file", authority: "", key: path.trim_start_matches('/') }
            }
        }
    }
}

/// The bucket of a location that is not a file.
///
/// # Errors
/// Why Klamm cannot use it.
pub fn backend(location: &Location<'_>, properties: &Properties) -> Result<Backend, String> {
    let bucket = location.authority.to_owned();
    match location.scheme {
        "s3" | "s3a" | "s3n" => Ok(Backend::S3(Box::new(S3Settings { bucket, ..s3(properties)? }))),
        "gs" => Ok(Backend::Google(Box::new(GoogleSettings { bucket, ..google(properties) }))),
        "abfs" | "abfss" | "wasb" | "wasbs" => Ok(Backend::Azure(Box::new(azure(location, properties)?))),
        scheme => {
            Err(format!("Klamm supports locations with s3, gs, abfss, wasbs and file, but not with {scheme}"))
        }
    }
}

fn is_true(properties: &Properties, name: &str) -> bool {
    properties.get(name).is_some_and(|value| value.eq_ignore_ascii_case("true"))
}

/// The region, the role, and the keys whose names begin with `prefix`.
pub(super) fn aws_settings(properties: &Properties, prefix: &str) -> Result<S3Settings, String> {
    let get = |name: &str| properties.get(name).cloned();
    let of_key = |name: &str| get(&format!("{prefix}{name}"));
    let credentials = match (of_key("access-key-id"), of_key("secret-access-key")) {
        (Some(access_key_id), Some(secret_access_key)) => CredentialSource::Static {
            access_key_id,
            secret_access_key,
            session_token: of_key("session-token"),
        },
        (None, None) => CredentialSource::Chain,
        _ => return Err(format!("{prefix}access-key-id and {prefix}secret-access-key must be set together")),
    };
    let role = get("client.assume-role.arn").map(|arn| AssumedRole {
        arn,
        session_name: get("client.assume-role.session-name"),
        external_id: get("client.assume-role.external-id"),
        duration_seconds: None,
    });
    // Some catalogs use the name that PyIceberg has for the region.
    let region = ["client.region", "s3.region", "client.assume-role.region"].into_iter().find_map(get);
    Ok(S3Settings { region, credentials, role, ..S3Settings::default() })
}

fn s3(properties: &Properties) -> Result<S3Settings, String> {
    let get = |name: &str| properties.get(name).cloned();
    let settings = aws_settings(properties, "s3.")?;
    if is_true(properties, "s3.remote-signing-enabled") && settings.credentials == CredentialSource::Chain {
        return Err("the catalog asks for remote signing, which Klamm does not support; set \
                    iceberg.catalog.header.X-Iceberg-Access-Delegation=vended-credentials, or \
                    iceberg.catalog.s3.access-key-id"
            .to_owned());
    }
    let algorithm = match get("s3.sse.type").unwrap_or_default().to_ascii_lowercase().as_str() {
        "" | "none" => None,
        "s3" => Some("AES256"),
        "kms" => Some("aws:kms"),
        "dsse-kms" => Some("aws:kms:dsse"),
        other => return Err(format!("Klamm does not support s3.sse.type={other}")),
    };
    Ok(S3Settings {
        endpoint: get("s3.endpoint"),
        is_path_style: get("s3.path-style-access").map(|_| is_true(properties, "s3.path-style-access")),
        storage_class: get("s3.write.storage-class"),
        encryption: algorithm
            .map(|name| Encryption { algorithm: name.to_owned(), kms_key_id: get("s3.sse.key") }),
        ..settings
    })
}

fn google(properties: &Properties) -> GoogleSettings {
    let credentials = match properties.get("gcs.oauth2.token") {
        Some(token) => {
            let document = serde_json::json!({"access_token": token});
            GoogleCredentials::Json(Password::new(document.to_string()))
        }
        None if is_true(properties, "gcs.no-auth") => GoogleCredentials::Anonymous,
        None => GoogleCredentials::ApplicationDefault,
    };
    GoogleSettings {
        endpoint: properties.get("gcs.service.host").cloned(),
        credentials,
        ..GoogleSettings::default()
    }
}

fn azure(location: &Location<'_>, properties: &Properties) -> Result<AzureSettings, String> {
    let Some((container, host)) = location.authority.split_once('@') else {
        return Err("a location in Azure must begin with CONTAINER@ACCOUNT".to_owned());
    };
    let account = host.split('.').next().unwrap_or_default();
    let of_account = |prefix: &str| {
        [host, account].into_iter().find_map(|name| properties.get(&format!("{prefix}{name}")))
    };
    let mut endpoint = format!("https://{}", host.replacen(".dfs.", ".blob.", 1));
    let key = properties.get("adls.auth.shared-key.account.key");
    let mut credentials = key.map(|key| AzureCredentials::AccountKey(Password::new(key)));
    match of_account("adls.connection-string.") {
        Some(url) if url.starts_with("http") => endpoint.clone_from(url),
        Some(text) => credentials = Some(AzureCredentials::ConnectionString(Password::new(text))),
        None => {}
    }
    if let Some(token) = of_account("adls.sas-token.") {
        credentials = Some(AzureCredentials::SasToken(Password::new(token)));
    }
    let names_itself = matches!(credentials, Some(AzureCredentials::ConnectionString(_)));
    let account = properties.get("adls.auth.shared-key.account.name").map_or(account, String::as_str);
    Ok(AzureSettings {
        container: container.to_owned(),
        account: (!names_itself).then(|| account.to_owned()),
        endpoint: (!names_itself).then_some(endpoint),
        credentials,
        ..AzureSettings::default()
    })
}
