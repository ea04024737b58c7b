//! Signs requests to other services of Amazon, with credentials from the same sources as those of a bucket.

use std::sync::Arc;

use bytes::Bytes;
use http::header::HOST;
use klamm_config::store::S3Settings;
use klamm_http::Method;
use klamm_http::client::Url;
use klamm_store_requests::StoreFault;
use object_store::aws::AwsAuthorizer;

use crate::credentials::{Credentials, ProfileFiles, Source};
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::library::invalid_request;

/// Makes signatures of version 4, and renews its credentials before they expire.
pub struct AwsSigner {
    credentials: Arc<Credentials>,
    service: String,
    region: String,
}

impl AwsSigner {
    /// `service` is a name such as `glue`. Of the settings, the region, the credentials and the role are used.
    ///
    /// # Errors
    /// A setting or variable is invalid, or no source of credentials is usable.
    pub fn new(
        service: &str,
        settings: &S3Settings,
        environment: &Environment,
    ) -> Result<AwsSigner, SetupFault> {
        let profile = ProfileFiles::of(environment).read();
        let profile = profile.map_err(|failure| SetupFault::invalid("the AWS profile", failure.cause))?;
        let environment = &profile.complete(environment);
        let region = environment.region(settings.region.as_deref(), "us-east-1")?;
        let mut source = Source::new(&settings.credentials, environment, &profile, &region)?;
        if let Some(role) = &settings.role {
            source = source.assuming(role, environment, &region)?;
        }
        Ok(AwsSigner {
            credentials: Credentials::new(source, environment),
            service: service.to_owned(),
            region,
        })
    }

    /// The header fields that authorize a request.
    ///
    /// # Errors
    /// There are no credentials.
    pub async fn fields(
        &self,
        method: Method,
        url: &Url,
        body: Bytes,
    ) -> Result<Vec<(String, String)>, StoreFault> {
        self.sign(method, url, body).await.map_err(|failure| failure.at(url.to_string()))
    }

    async fn sign(&self, method: Method, url: &Url, body: Bytes) -> Result<Vec<(String, String)>, Failure> {
        let keys = self.credentials.get().await?;
        let scheme = if url.is_https() { "https" } else { "http" };
        let uri = format!("{scheme}://{}{}", url.authority(), url.target());
        let builder = http::Request::builder().method(method.name()).uri(uri);
        let mut request = builder.body(body.into()).map_err(invalid_request)?;
        AwsAuthorizer::new(&keys.for_signing(), &self.service, &self.region)
            .try_authorize(&mut request, None)
            .map_err(invalid_request)?;
        let mut fields = Vec::new();
        // Our client adds the host itself.
        for (name, value) in request.headers().iter().filter(|(name, _)| **name != HOST) {
            fields.push((name.to_string(), value.to_str().map_err(invalid_request)?.to_owned()));
        }
        Ok(fields)
    }
}
