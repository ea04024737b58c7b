//! Profiles without their secrets.

use klamm_config::Properties;
use klamm_operations::{Fault, Result};
use serde::Serialize;

use crate::client::profiles::Profiles;
use crate::client::{BOOTSTRAP, CONNECT, REGISTRY};
use crate::context::Context;
use crate::exit::Done;
use crate::output::without_login;

const HIDDEN: &str = "[hidden]";

#[derive(Serialize)]
pub struct Profile {
    name: String,
    current: bool,
    properties: Properties,
}

impl Profile {
    pub fn of(profiles: &Profiles, name: &str) -> Result<Profile> {
        let mut properties = profiles.get(name)?;
        properties.iter_mut().for_each(|(name, value)| *value = shown(name, value));
        Ok(Profile { name: name.to_owned(), current: profiles.current() == Some(name), properties })
    }
}

/// Hides a value if its name suggests a secret. This also covers misspelt names and those of librdkafka.
fn shown(name: &str, value: &str) -> String {
    const SECRET_WORDS: [&str; 8] =
        ["pass", "secret", "jaas", "token", "user.info", "key", "credential", "pem"];
    const PUBLIC_ENDINGS: [&str; 5] = [".location", ".type", ".url", ".source", ".class"];
    let name = name.to_lowercase();
    let is_public = PUBLIC_ENDINGS.iter().any(|ending| name.ends_with(ending));
    let is_secret = !is_public && SECRET_WORDS.iter().any(|word| name.contains(word));
    if is_secret { HIDDEN.to_owned() } else { without_login(value) }
}

pub fn list(context: &Context) -> Done {
    let file = Profiles::load()?;
    let profiles =
        file.names().into_iter().map(|name| Profile::of(&file, name)).collect::<Result<Vec<_>>>()?;
    context.show(&profiles, |page| {
        page.table(&profiles)
            .column("NAME", |profile| &profile.name)
            .column("CURRENT", |profile| profile.current)
            .column("BROKERS", |profile| profile.properties.get(BOOTSTRAP))
            .column("PROTOCOL", |profile| {
                profile.properties.get("security.protocol").map_or("PLAINTEXT", |name| name)
            })
            .column("REGISTRY", |profile| profile.properties.get(REGISTRY))
            .wide("CONNECT", |profile| profile.properties.get(CONNECT));
        if profiles.is_empty() {
            page.note("there are no profiles; add one with `klamm profile create NAME -b HOST:PORT`");
        }
    })
}

pub fn describe(name: Option<String>, context: &Context) -> Done {
    let none = || Fault::not_found("no profile is in use").with_remedy("name one of `klamm profile list`");
    let name = match name {
        Some(name) => name,
        None => context.target()?.profile.clone().ok_or_else(none)?,
    };
    let profile = Profile::of(&Profiles::load()?, &name)?;
    context.show(&profile, |page| {
        page.field("Name", &profile.name).field("Current", profile.current);
        page.field("File", Profiles::path().map(|path| path.display().to_string()));
        page.gap()
            .table(&profile.properties)
            .column("PROPERTY", |(name, _)| name)
            .column("VALUE", |(_, value)| value);
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_hidden() {
        for name in ["sasl.jaas.config", "ssl.keystore.key", "sasl.password", "basic.auth.user.info"] {
            assert_eq!(shown(name, "x"), HIDDEN);
        }
        assert_eq!(shown("ssl.keystore.location", "/a"), "/a");
        assert_eq!(shown(REGISTRY, "https://ann:p@ss@a:1"), "https://[hidden]@a:1");
    }
}
