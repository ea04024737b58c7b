//! The client of a target's Kafka Connect cluster.

use std::time::Duration;

use klamm_config::Properties;
use klamm_operations::connectors::{Connect, TOKEN, USER_INFO};
use klamm_operations::{Fault, Result};

use super::flags::CONNECT;
use super::layers::Target;

impl Target {
    /// `None` if no worker is configured. Does not connect.
    pub fn workers(&self) -> Result<Option<Connect>> {
        if self.property(CONNECT).is_empty() {
            return Ok(None);
        }
        let millis = self.property("default.api.timeout.ms").parse();
        let millis = millis.map_err(|_| Fault::invalid("default.api.timeout.ms is not a number"))?;
        Connect::from_properties(&self.worker_properties(), Duration::from_millis(millis)).map(Some)
    }

    /// Workers with TLS on the hosts of the brokers get their TLS settings and their password, unless they have their own.
    fn worker_properties(&self) -> Properties {
        let mut properties = self.properties.clone();
        if !self.is_on_hosts_of_brokers(CONNECT) {
            return properties;
        }
        if !self.properties.keys().any(|name| name.starts_with("connect.ssl.")) {
            let tls = self.properties.iter().filter(|(name, _)| name.starts_with("ssl."));
            properties.extend(tls.map(|(name, value)| (format!("connect.{name}"), value.clone())));
        }
        if !self.properties.contains_key(USER_INFO) && !self.properties.contains_key(TOKEN) {
            properties.extend(self.user_info().map(|login| (USER_INFO.to_owned(), login)));
        }
        properties
    }
}

#[cfg(test)]
mod tests {
    use super::super::BOOTSTRAP;
    use super::*;

    #[test]
    fn only_workers_with_tls_on_a_brokers_host_get_the_password() {
        let user_info = |url: &str| {
            let jaas = r#"Module required username="ann" password="b";"#;
            let properties = [(BOOTSTRAP, "a:9092"), (CONNECT, url), ("sasl.jaas.config", jaas)];
            let target =
                Target::new(properties.map(|(name, value)| (name.into(), value.into())).into(), None);
            target.unwrap().worker_properties().remove(USER_INFO)
        };
        assert_eq!(user_info("https://a:8083").as_deref(), Some("ann:b"));
        assert_eq!(["http://a:8083", "https://a:8083,https://b:8083"].map(user_info), [None, None]);
    }
}
