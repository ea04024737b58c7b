//! The address of the catalog, and the login.

use klamm_config::store::S3Settings;
use klamm_connect_api::{Problem, Properties, Setting, Settings};
use klamm_http::client::Url;
use klamm_http::is_field_name;

use super::stores::aws_settings;
use crate::settings::{CATALOG_PREFIX, CLASS, TYPE, URI};

const REST_CLASS: &str = "org.apache.iceberg.rest.RESTCatalog";

/// It has no `Debug`, because of its secrets.
pub enum LoginOptions {
    None,
    Basic {
        user: String,
        password: String,
    },
    Token(String),
    /// OAuth's client credentials: the URL for tokens, and the fields of the request.
    Client {
        url: Url,
        form: Vec<(&'static str, String)>,
    },
    Signature {
        service: String,
        settings: Box<S3Settings>,
    },
}

pub struct CatalogOptions {
    /// The URL without a slash at its end.
    pub uri: String,
    pub headers: Vec<(String, String)>,
    pub login: LoginOptions,
    /// All settings of the catalog, without their prefix.
    pub properties: Properties,
}

impl CatalogOptions {
    /// # Errors
    /// It is no REST catalog, or a setting is invalid.
    pub fn new(settings: &Settings) -> Result<CatalogOptions, Problem> {
        check_type(settings)?;
        let mut properties = Properties::new();
        for (name, value) in settings.with_prefix(CATALOG_PREFIX) {
            if !value.trim().is_empty() {
                properties.insert(name, value.trim().to_owned());
            }
        }
        let uri = settings.text(&URI).trim_end_matches('/').to_owned();
        if uri.is_empty() {
            return Err(Problem::new(&URI, "iceberg.catalog.uri must be the URL of the REST catalog"));
        }
        parse_url("uri", &uri)?;
        let mut headers = Vec::new();
        for (name, value) in &properties {
            let Some(field) = name.strip_prefix("header.") else { continue };
            if !is_field_name(field) || value.contains(char::is_control) {
                return Err(problem(name, "is not a valid header field"));
            }
            headers.push((field.to_owned(), value.clone()));
        }
        aws_settings(&properties, "s3.").map_err(|message| Problem::new(&TYPE, message))?;
        Ok(CatalogOptions { login: login(&properties, &uri)?, uri, headers, properties })
    }
}

fn problem(name: &str, message: &str) -> Problem {
    let name = format!("{CATALOG_PREFIX}{name}");
    Problem { message: format!("{name} {message}"), name }
}

/// The text is not quoted, because it may contain a password.
fn parse_url(name: &str, text: &str) -> Result<Url, Problem> {
    Url::parse(text).map_err(|fault| problem(name, &format!("cannot be used: {fault}")))
}

fn check_type(settings: &Settings) -> Result<(), Problem> {
    let setting: &Setting = if settings.text(&CLASS).is_empty() { &TYPE } else { &CLASS };
    let given = settings.text(setting);
    if given.eq_ignore_ascii_case("rest") || given == REST_CLASS {
        return Ok(());
    }
    let kind = given.to_ascii_lowercase();
    let replacement = if kind.contains("glue") {
        "For Glue, also set iceberg.catalog.uri=https://glue.REGION.amazonaws.com/iceberg, warehouse=ACCOUNT_ID, \
         rest.sigv4-enabled=true, rest.signing-name=glue and rest.signing-region=REGION"
    } else if kind.contains("s3tables") {
        "For S3 Tables, also set iceberg.catalog.uri=https://s3tables.REGION.amazonaws.com/iceberg, \
         warehouse=BUCKET_ARN, rest.sigv4-enabled=true, rest.signing-name=s3tables and rest.signing-region=REGION"
    } else if kind.contains("nessie") {
        "For Nessie, also set iceberg.catalog.uri=http://HOST:19120/iceberg/BRANCH"
    } else {
        "Tables of another catalog can be registered in a REST catalog, or served by Apache Gravitino"
    };
    let message = format!(
        "Klamm supports only REST catalogs: set iceberg.catalog.type=rest, without iceberg.catalog.catalog-impl. \
         {replacement}"
    );
    Err(Problem::new(setting, message))
}

fn login(properties: &Properties, uri: &str) -> Result<LoginOptions, Problem> {
    let get = |name: &str| properties.get(name).cloned();
    let is = |name: &str, value: &str| get(name).is_some_and(|given| given.eq_ignore_ascii_case(value));
    if is("rest.auth.type", "sigv4") || is("rest.sigv4-enabled", "true") {
        if let Some(name) = ["token", "credential"].into_iter().find(|name| get(name).is_some()) {
            return Err(problem(name, "cannot be combined with signatures for Amazon"));
        }
        let mut settings =
            aws_settings(properties, "rest.").map_err(|message| Problem::new(&TYPE, message))?;
        settings.region = get("rest.signing-region").or(settings.region);
        let service = get("rest.signing-name").unwrap_or_else(|| "execute-api".to_owned());
        return Ok(LoginOptions::Signature { service, settings: Box::new(settings) });
    }
    if is("rest.auth.type", "none") {
        return Ok(LoginOptions::None);
    }
    if is("rest.auth.type", "basic") {
        let missing = || problem("rest.auth.basic.username", "must be set for a basic login");
        let user = get("rest.auth.basic.username").ok_or_else(missing)?;
        return Ok(LoginOptions::Basic {
            user,
            password: get("rest.auth.basic.password").unwrap_or_default(),
        });
    }
    if get("rest.auth.basic.username").is_some() {
        return Err(problem("rest.auth.basic.username", "needs iceberg.catalog.rest.auth.type=basic"));
    }
    let Some(credential) = get("credential") else {
        return Ok(get("token").map_or(LoginOptions::None, LoginOptions::Token));
    };
    let mut form = vec![("grant_type", "client_credentials".to_owned())];
    match credential.split_once(':') {
        Some((id, secret)) => {
            form.extend([("client_id", id.to_owned()), ("client_secret", secret.to_owned())])
        }
        None => form.push(("client_secret", credential)),
    }
    form.push(("scope", get("scope").unwrap_or_else(|| "catalog".to_owned())));
    form.extend(["audience", "resource"].into_iter().filter_map(|name| Some((name, get(name)?))));
    let mut url = get("oauth2-server-uri").unwrap_or_else(|| "v1/oauth/tokens".to_owned());
    if !url.contains("://") {
        url = format!("{uri}/{}", url.trim_start_matches('/'));
    }
    Ok(LoginOptions::Client { url: parse_url("oauth2-server-uri", &url)?, form })
}
