//! The client of a target's Schema Registry.

use klamm_client_core::Address;
use klamm_client_core::registry::Registry;
use klamm_config::Properties;
use klamm_operations::{Fault, Result};

use super::flags::{BOOTSTRAP, REGISTRY};
use super::layers::Target;

const PREFIX: &str = "schema.registry.";

impl Target {
    /// `None` if no registry is configured. Does not connect.
    pub fn registry(&self) -> Result<Option<Registry>> {
        let is_configured = !self.property(REGISTRY).is_empty();
        is_configured.then(|| Registry::new(&self.registry_properties()).map_err(Fault::invalid)).transpose()
    }

    fn registry_properties(&self) -> Properties {
        let waits = [
            ("retries.wait.ms", "100"),
            ("http.connect.timeout.ms", self.property("socket.connection.setup.timeout.ms")),
            ("http.read.timeout.ms", self.property("request.timeout.ms")),
        ];
        let mut properties: Properties =
            waits.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        if self.is_on_hosts_of_brokers(REGISTRY) {
            properties.extend(self.inherited());
        }
        properties.extend(self.properties.clone());
        properties
    }

    /// `USER:PASSWORD` of the login to the brokers.
    pub(super) fn user_info(&self) -> Option<String> {
        user_info(self.property("sasl.jaas.config"))
    }

    /// Whether the URLs in this property use TLS on hosts of bootstrap servers, so that they may be sent the same password.
    pub(super) fn is_on_hosts_of_brokers(&self, property: &str) -> bool {
        let brokers = Address::parse_list(self.property(BOOTSTRAP)).unwrap_or_default();
        self.property(property).split(',').all(|url| {
            let authority = url.trim().strip_prefix("https://").and_then(|rest| rest.split('/').next());
            let address = authority.and_then(|authority| authority.parse::<Address>().ok());
            address.is_some_and(|address| brokers.iter().any(|broker| broker.host == address.host))
        })
    }

    /// The TLS settings and the password for the brokers, unless the registry has its own.
    fn inherited(&self) -> Properties {
        let has =
            |start| self.properties.keys().any(|name| name.trim_start_matches(PREFIX).starts_with(start));
        let has_tls = self.properties.keys().any(|name| name.starts_with("schema.registry.ssl."));
        let tls = self.properties.iter().filter(|(name, _)| !has_tls && name.starts_with("ssl."));
        let login = self.user_info().filter(|_| !has("basic.auth.") && !has("bearer.auth."));
        let login = login.map(|login| ("basic.auth.user.info".to_owned(), login));
        tls.map(|(name, value)| (format!("{PREFIX}{name}"), value.clone())).chain(login).collect()
    }
}

/// `USER:PASSWORD` of a JAAS entry.
fn user_info(jaas: &str) -> Option<String> {
    let value = |name: &str| {
        let rest = jaas
            .match_indices(name)
            .find_map(|(at, _)| jaas[at + name.len()..].trim_start().strip_prefix('='))?;
        let mut characters = rest.trim_start().chars();
        let quote = characters.next().filter(|quote| matches!(quote, '"' | '\''))?;
        let mut value = String::new();
        loop {
            match characters.next()? {
                '\\' => value.extend(characters.next()),
                c if c == quote => return Some(value),
                c => value.push(c),
            }
        }
    };
    Some(format!("{}:{}", value("username")?, value("password")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_registry_with_tls_on_a_brokers_host_gets_the_password() {
        let user_info = |url: &str| {
            let jaas = r#"Module required username = 'ann' password="a\"b";"#;
            let properties = [(BOOTSTRAP, "a:9092"), (REGISTRY, url), ("sasl.jaas.config", jaas)];
            let target =
                Target::new(properties.map(|(name, value)| (name.into(), value.into())).into(), None)
                    .unwrap();
            target.registry_properties().remove("basic.auth.user.info")
        };
        assert_eq!(user_info("https://a:8081/").as_deref(), Some("ann:a\"b"));
        for url in
            ["http://a:8081", "https://b:8081", "https://a:8081,https://b:8081", "https://bob:x@a:8081"]
        {
            assert_eq!(user_info(url), None, "{url}");
        }
    }
}
