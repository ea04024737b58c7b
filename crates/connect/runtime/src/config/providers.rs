//! Replaces placeholders such as `${file:PATH:KEY}` with the providers of the worker's file (Kafka:
//! `WorkerConfigTransformer`).

use std::ops::Range;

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
        let mut settings = worker.clone();
        settings.retain(|name, _| name.starts_with(PROVIDERS));
        Resolved::of(&settings)?;
        Ok(Providers(settings))
    }

    pub fn has_placeholder(&self, value: &str) -> bool {
        self.find_placeholder(value).is_some()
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
        while let Some(place) = self.find_placeholder(rest) {
            let placeholder = &rest[place.start..place.end];
            // Each placeholder is resolved alone, so that its value is known and can be hidden.
            let mut alone = self.0.clone();
            alone.insert(name.to_owned(), placeholder.to_owned());
            let value = Resolved::of(&alone)?.properties.remove(name).unwrap_or_default();
            secrets.add(&value, placeholder);
            // Messages show the entries of lists one by one.
            for entry in value.split(',') {
                secrets.add(entry, placeholder);
            }
            resolved.push_str(&rest[..place.start]);
            resolved.push_str(&value);
            rest = &rest[place.end..];
        }
        resolved.push_str(rest);
        if resolved != written {
            secrets.add(&resolved, written);
        }
        Ok(resolved)
    }

    /// The place of the first placeholder, with its `${` and `}`. It must name one of the providers.
    fn find_placeholder(&self, value: &str) -> Option<Range<usize>> {
        let names = self.0.get(PROVIDERS)?;
        for (start, _) in value.match_indices("${") {
            let Some(length) = value[start..].find('}') else { continue };
            let closing = start + length;
            let Some((provider, _)) = value[start + 2..closing].split_once(':') else { continue };
            if names.split(',').any(|name| name.trim() == provider) {
                return Some(start..closing + 1);
            }
        }
        None
    }
}
