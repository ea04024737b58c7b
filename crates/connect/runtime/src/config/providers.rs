//! Replaces placeholders such as `${file:PATH:KEY}` with the providers of the worker's file (Kafka:
//! `WorkerConfigTransformer`).

use klamm_client_core::properties::Resolved;
use klamm_connect_api::{Problem, Properties};

use super::secrets::Secrets;

/// The list of providers, and the beginning of their settings.
pub const PROVIDERS: &str = "config.providers";

/// The settings of the worker's providers.
pub struct Providers(Properties);

impl Providers {
    /// # Errors
    /// A provider is unknown, or has an invalid parameter.
    pub fn new(worker: &Properties) -> Result<Providers, String> {
        let mut own = worker.clone();
        own.retain(|name, _| name.starts_with(PROVIDERS));
        Resolved::of(&own)?;
        Ok(Providers(own))
    }

    pub fn has_placeholder(&self, value: &str) -> bool {
        self.split(value).is_some()
    }

    /// Replaces all placeholders, and adds their values to `secrets`. Returns the settings that keep a placeholder.
    pub fn resolve(&self, properties: &mut Properties, secrets: &mut Secrets) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (name, value) in properties.iter_mut().filter(|(name, _)| !name.starts_with(PROVIDERS)) {
            match self.resolve_one(name, value, secrets) {
                Ok(resolved) => *value = resolved,
                Err(message) => problems.push(Problem { name: name.clone(), message }),
            }
        }
        problems
    }

    fn resolve_one(&self, name: &str, written: &str, secrets: &mut Secrets) -> Result<String, String> {
        let mut resolved = String::new();
        let mut rest = written;
        while let Some((before, placeholder, after)) = self.split(rest) {
            let mut alone = self.0.clone();
            alone.insert(name.to_owned(), placeholder.to_owned());
            let value = Resolved::of(&alone)?.properties.remove(name).unwrap_or_default();
            // Messages show the entries of lists one by one.
            std::iter::once(value.as_str())
                .chain(value.split(','))
                .for_each(|part| secrets.add(part, placeholder));
            resolved = resolved + before + &value;
            rest = after;
        }
        resolved.push_str(rest);
        if resolved != written {
            secrets.add(&resolved, written);
        }
        Ok(resolved)
    }

    /// The text before the first placeholder, the placeholder, and the rest.
    fn split<'a>(&self, value: &'a str) -> Option<(&'a str, &'a str, &'a str)> {
        let names = self.0.get(PROVIDERS)?;
        value.match_indices("${").find_map(|(start, _)| {
            let end = start + value[start..].find('}')?;
            let (provider, _) = value[start + 2..end].split_once(':')?;
            let is_known = names.split(',').any(|name| name.trim() == provider);
            is_known.then(|| (&value[..start], &value[start..=end], &value[end + 1..]))
        })
    }
}
