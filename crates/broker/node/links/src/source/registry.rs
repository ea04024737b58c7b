//! Requests to a source's Schema Registry.

use std::sync::Arc;

use klamm_config::Properties;
use klamm_link::definition::to_properties;
use klamm_link::fault::{Fault, SourceFault};
use klamm_link::schemas::{self, Answer, PendingAnswer, SourceRegistry};
use klamm_node_host::Common;
use klamm_node_host::sources::{SourceCall, SourceResponse};
use klamm_wire::link::LinkDefinition;

/// The pauses before a request is sent again. One failure should not waste the thousands of requests before it.
const PAUSES_MS: [i64; 5] = [250, 1_000, 2_000, 4_000, 8_000];
/// An operator waits for the preview.
const PREVIEW_PAUSES_MS: [i64; 2] = [250, 1_000];
/// Larger responses are parsed on the threads for slow work.
const SMALL_BYTES_MAX: usize = 16 << 10;

type IsNeeded = Box<dyn Fn() -> bool + Send + Sync>;

pub struct RestRegistry<'a> {
    common: &'a Common,
    url: String,
    client: Arc<Properties>,
    pauses_ms: &'static [i64],
    is_needed: IsNeeded,
}

/// Number of subjects in the registry of a link, including the soft-deleted ones; -1 if it has no `registry_url`.
///
/// # Errors
/// The registry cannot be read.
pub async fn count_subjects(common: &Common, link: &LinkDefinition) -> Result<i32, Fault> {
    let Some(registry) = RestRegistry::of(common, link) else { return Ok(-1) };
    let subjects = schemas::subjects(&RestRegistry { pauses_ms: &PREVIEW_PAUSES_MS, ..registry }).await?;
    Ok(i32::try_from(subjects.len()).unwrap_or(i32::MAX))
}

impl<'a> RestRegistry<'a> {
    pub fn of(common: &'a Common, link: &LinkDefinition) -> Option<RestRegistry<'a>> {
        let url = link.registry_url.clone()?;
        Some(RestRegistry {
            common,
            url,
            client: Arc::new(to_properties(&link.client)),
            pauses_ms: &PAUSES_MS,
            is_needed: Box::new(|| true),
        })
    }

    /// Lets all requests fail once `is_needed` is false, so that a long poll ends with its link.
    pub fn used_while(self, is_needed: IsNeeded) -> RestRegistry<'a> {
        RestRegistry { is_needed, ..self }
    }

    async fn answer(&self, path: &str) -> Result<Answer, Fault> {
        let mut response = self.send(path).await;
        for pause_ms in self.pauses_ms {
            if !may_pass(&response) || !(self.is_needed)() {
                break;
            }
            self.common.sleep(*pause_ms).await;
            response = self.send(path).await;
        }
        let (body, status) = response.map_err(|fault| Fault::Source { address: self.url.clone(), fault })?;
        if body.len() <= SMALL_BYTES_MAX {
            return Ok(Answer::parse(status, &body));
        }
        Ok(self.common.host.slow_work.run_own(move || Answer::parse(status, &body)).await)
    }

    async fn send(&self, path: &str) -> SourceResponse {
        if !(self.is_needed)() {
            return Err(SourceFault::Disconnected);
        }
        let url = self.url.clone();
        let path = path.to_owned();
        let client = self.client.clone();
        self.common.host.sources.call(|responder| SourceCall::Get { url, path, client, responder }).await
    }
}

impl SourceRegistry for RestRegistry<'_> {
    fn url(&self) -> &str {
        &self.url
    }

    fn get<'a>(&'a self, path: &'a str) -> PendingAnswer<'a> {
        Box::pin(self.answer(path))
    }
}

/// Whether the registry limits the rate of requests, or is briefly unavailable.
fn may_pass(response: &SourceResponse) -> bool {
    matches!(response, Ok((_, 408 | 429 | 500 | 502..=504)) | Err(SourceFault::Disconnected))
}
