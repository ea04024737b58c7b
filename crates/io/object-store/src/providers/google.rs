//! A bucket of Google Cloud Storage, through its XML API.

use klamm_config::store::GoogleSettings;
use object_store::gcp::GoogleCloudStorageBuilder;

use super::address::{check_name, parse_endpoint};
use super::authorization::Authorization;
use super::provider::{Checksum, Dialect, Provider, Timeouts, part_bytes, unusable};
use crate::credentials::{Credentials, GoogleSource, Source};
use crate::environment::Environment;
use crate::fault::SetupFault;
use crate::library::{Connector, canonical, no_retries};

pub fn provider(
    settings: &GoogleSettings,
    environment: &Environment,
    connector: Connector,
) -> Result<Provider, SetupFault> {
    let environment = &environment.with_proxy(settings.proxy.as_ref());
    check_name("the bucket's name", &settings.bucket)?;
    let endpoint = settings.endpoint.as_ref().or(environment.google_service.as_ref());
    let endpoint =
        endpoint.ok_or_else(|| SetupFault::no_address("name the endpoint of Google Cloud Storage"))?;
    let url = parse_endpoint("the endpoint of Google Cloud Storage", endpoint)?;
    let builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(&settings.bucket)
        .with_base_url(&canonical(&url))
        .with_http_connector(connector)
        .with_retry(no_retries())
        .with_skip_signature(true)
        .with_disable_bulk_delete(true);
    let authorization = match GoogleSource::new(&settings.credentials, &builder, environment)? {
        Some(source) => Authorization::Bearer(Credentials::new(Source::Google(source), environment)),
        None => Authorization::Anonymous,
    };
    Ok(Provider {
        dialect: Dialect::Google,
        // Without a token, the library would look for credentials in the process's home directory.
        objects: Box::new(builder.with_bearer_token("").build().map_err(unusable)?),
        base: format!("{}/{}", canonical(&url), settings.bucket),
        route: environment.route(&url)?,
        authorization,
        timeouts: Timeouts::default(),
        part_bytes: part_bytes(settings.part_bytes)?,
        checksum: Some(Checksum::Md5),
        storage_class: None,
        encryption_field: settings.kms_key.clone().map(|key| ("x-goog-encryption-kms-key-name", key)),
    })
}
