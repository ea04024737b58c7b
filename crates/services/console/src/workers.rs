//! The workers of Kafka Connect. All users reach them with the one login of the console.

use std::time::Duration;

use klamm_config::Properties;
use klamm_operations::connectors::{self, Connect};
use klamm_operations::{Fault, FaultKind};
use klamm_settings::ConsoleSettings;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Maximum time for one request. A plug-in that checks settings may wait for its database.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(15);
/// Maximum number of the console's requests that wait for workers. The rest is for the other pages.
const REQUESTS_MAX: usize = 16;

/// The Kafka Connect cluster of a console.
pub struct Workers {
    connect: Connect,
    has_login: bool,
    requests: Semaphore,
}

impl Workers {
    /// Reads the files that the settings name, but does not connect. `None` without a console or a URL.
    ///
    /// # Errors
    /// A file cannot be read, or has a setting that is unknown or invalid. The text is a whole line.
    pub fn load(settings: &ConsoleSettings) -> Result<Option<Workers>, String> {
        if settings.listener.is_none() || settings.connect_urls.is_empty() {
            return Ok(None);
        }
        let path = &settings.connect_file;
        let refusal = |why: String| match path.is_empty() {
            true => format!("{}: {why}", ConsoleSettings::CONNECT_URL),
            false => format!("{} ({path}): {why}", ConsoleSettings::CONNECT_FILE),
        };
        let mut properties = if path.is_empty() { Properties::new() } else { read(path).map_err(refusal)? };
        let has_login =
            [connectors::USER_INFO, connectors::TOKEN].iter().any(|name| properties.contains_key(*name));
        properties.insert(connectors::URL.to_owned(), settings.connect_urls.join(","));
        let connect = Connect::from_properties(&properties, REQUEST_TIME_MAX);
        let connect = connect.map_err(|fault| refusal(fault.message))?;
        Ok(Some(Workers { connect, has_login, requests: Semaphore::new(REQUESTS_MAX) }))
    }

    /// Whether requests contain a password or a token.
    pub fn has_login(&self) -> bool {
        self.has_login
    }

    /// The client, and the permit to use it for one request of a user.
    pub(crate) fn admit(&self) -> klamm_operations::Result<(&Connect, SemaphorePermit<'_>)> {
        let permit = self.requests.try_acquire().map_err(|_| {
            Fault::new(FaultKind::Unavailable, "too many requests wait for the workers of Kafka Connect")
                .with_remedy("Check that the workers respond, and try again.")
        })?;
        Ok((&self.connect, permit))
    }
}

fn read(path: &str) -> Result<Properties, String> {
    let text = std::fs::read(path).map_err(|error| format!("cannot read the file: {error}"))?;
    let properties = klamm_config::parse_properties(&text).map_err(|fault| fault.to_string())?;
    let is_known = |name: &str| connectors::is_setting(name) || name.starts_with("config.providers");
    match properties.keys().find(|name| *name == connectors::URL || !is_known(name)) {
        Some(name) => Err(format!(
            "{name} does not belong in this file; use connect.basic.auth.user.info, connect.bearer.auth.token and \
             connect.ssl.*"
        )),
        None => Ok(properties),
    }
}
