//! Exchanges keys for those of a role, with the request AssumeRole of the Security Token Service.

use http::header::CONTENT_TYPE;
use klamm_config::store::AssumedRole;
use object_store::aws::AwsAuthorizer;

use super::keys::Keys;
use super::services::{FORM, Service};
use crate::environment::Environment;
use crate::fault::{Failure, SetupFault};
use crate::library::{canonical, invalid_request, to_fetch};
use crate::text::{encode_query, random};

pub struct Role {
    pub arn: String,
    service: Service,
    /// The region of the service, which is a part of the signature.
    region: String,
    form: String,
}

impl Role {
    /// `region` is that of the bucket.
    pub fn new(role: &AssumedRole, environment: &Environment, region: &str) -> Result<Role, SetupFault> {
        let session_name = role.session_name.clone().unwrap_or_else(|| format!("klamm-{:016x}", random()));
        let mut form = vec![
            ("Action", "AssumeRole".to_owned()),
            ("Version", "2011-06-15".to_owned()),
            ("RoleArn", role.arn.clone()),
            ("RoleSessionName", session_name),
        ];
        form.extend(role.external_id.clone().map(|id| ("ExternalId", id)));
        form.extend(role.duration_seconds.map(|seconds| ("DurationSeconds", seconds.to_string())));
        Ok(Role {
            arn: role.arn.clone(),
            service: Service::sts(environment, region)?,
            region: environment.region(None, region)?,
            form: encode_query(&form),
        })
    }

    pub async fn assume(&self, keys: &Keys) -> Result<Keys, Failure> {
        let request = http::Request::post(canonical(&self.service.url)).header(CONTENT_TYPE, FORM);
        let mut request = request.body(self.form.clone().into()).map_err(invalid_request)?;
        AwsAuthorizer::new(&keys.for_signing(), "sts", &self.region)
            .try_authorize(&mut request, None)
            .map_err(invalid_request)?;
        let fetch = to_fetch(request, &self.service.route).await?;
        match self.service.send(fetch, keys.session_token.as_deref().unwrap_or_default()).await {
            Ok(body) => self.service.keys(Keys::of_xml(&body)),
            Err(failure) if failure.is_temporary() => Err(failure),
            Err(failure) => {
                Err(failure.and("check sts:AssumeRole, the role's trust policy and the external id"))
            }
        }
    }
}
