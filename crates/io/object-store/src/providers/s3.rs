//! A bucket of Amazon S3 or of a compatible service.

use std::time::Duration;

use klamm_config::store::S3Settings;
use object_store::aws::{AmazonS3, AmazonS3Builder};

use super::address::{Address, parse_endpoint};
use super::authorization::Authorization;
use super::provider::{Checksum, Dialect, Provider, Timeouts, part_bytes, unusable};
use crate::credentials::{Credentials, ProfileFiles, Source};
use crate::environment::Environment;
use crate::fault::SetupFault;
use crate::library::{Connector, no_retries};

pub const CHECKSUM_VARIABLE: &str = "AWS_REQUEST_CHECKSUM_CALCULATION";

pub fn provider(
    settings: &S3Settings,
    environment: &Environment,
    connector: Connector,
) -> Result<Provider, SetupFault> {
    let profile = ProfileFiles::of(environment).read();
    let profile = profile.map_err(|failure| SetupFault::invalid("the AWS profile", failure.cause))?;
    let environment = &profile.complete(environment).with_proxy(settings.proxy.as_ref());
    let Address { region, base } = Address::new(settings, environment)?;
    let route = environment.route(&parse_endpoint("the endpoint of S3", &base)?)?;
    let mut source = Source::new(&settings.credentials, environment, &profile, &region)?;
    if let Some(role) = &settings.role {
        source = source.assuming(role, environment, &region)?;
    }
    Ok(Provider {
        dialect: Dialect::S3,
        objects: Box::new(objects(settings, &base, connector).map_err(unusable)?),
        base,
        route,
        authorization: Authorization::Aws { credentials: Credentials::new(source, environment), region },
        timeouts: Timeouts {
            call: settings.call_timeout_ms.map(Duration::from_millis),
            attempt: settings.attempt_timeout_ms.map(Duration::from_millis),
        },
        part_bytes: part_bytes(settings.part_bytes)?,
        checksum: checksum(environment)?,
        storage_class: settings.storage_class.clone(),
        encryption_field: None,
    })
}

fn objects(settings: &S3Settings, base: &str, connector: Connector) -> object_store::Result<AmazonS3> {
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(&settings.bucket)
        .with_endpoint(base)
        // This means that the endpoint already names the bucket.
        .with_virtual_hosted_style_request(true)
        .with_http_connector(connector)
        .with_retry(no_retries())
        .with_skip_signature(true)
        .with_disable_bulk_delete(true);
    if let Some(encryption) = &settings.encryption {
        builder = builder.with_config("aws_server_side_encryption".parse()?, &encryption.algorithm);
        if let Some(id) = &encryption.kms_key_id {
            builder = builder.with_config("aws_sse_kms_key_id".parse()?, id);
        }
    }
    builder.build()
}

fn checksum(environment: &Environment) -> Result<Option<Checksum>, SetupFault> {
    match environment.variable(CHECKSUM_VARIABLE).map(str::to_ascii_lowercase).as_deref() {
        None | Some("when_supported") => Ok(Some(Checksum::Crc32c)),
        Some("when_required") => Ok(None),
        Some(_) => Err(SetupFault::invalid(CHECKSUM_VARIABLE, "it must be when_supported or when_required")),
    }
}
