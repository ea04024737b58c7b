//! The names of client properties: those of librdkafka are translated, and those without an effect are reported.

use klamm_client_core::properties::{self, Effect};
use klamm_client_core::registry;
use klamm_config::{Properties, nearest};
use klamm_operations::{Fault, Result, connectors};

pub const BOOTSTRAP: &str = "bootstrap.servers";
pub const REGISTRY: &str = "schema.registry.url";
pub const CONNECT: &str = connectors::URL;

const JAAS: &str = "sasl.jaas.config";
const LOGIN: [&str; 2] = ["sasl.username", "sasl.password"];
const WORKER_LOGIN: [&str; 2] = [connectors::USER_INFO, connectors::TOKEN];
/// Names of librdkafka and rpk, and Kafka's names for them.
const SYNONYMS: [(&str, &str); 7] = [
    ("metadata.broker.list", BOOTSTRAP),
    ("brokers", BOOTSTRAP),
    ("sasl.mechanisms", "sasl.mechanism"),
    ("user", LOGIN[0]),
    ("pass", LOGIN[1]),
    ("ssl.ca.location", "ssl.truststore.location"),
    ("tls.ca", "ssl.truststore.location"),
];
const ONE_FILE: &str =
    "put key and certificate into one file, and name it in ssl.keystore.location with ssl.keystore.type=PEM";
/// Protections that other clients have under these names, and what to write instead.
const OTHERS: [(&str, &str); 3] = [
    ("ssl.key.location", ONE_FILE),
    ("tls.", "use security.protocol=SSL or SASL_SSL, and Kafka's ssl.* properties"),
    ("ssl.certificate.", ONE_FILE),
];

/// The properties under Kafka's names.
pub fn translated(given: Properties) -> Result<Properties> {
    let mut properties = Properties::new();
    for (name, value) in &given {
        let synonym = SYNONYMS.iter().find(|(other, _)| other == name).map(|(_, own)| *own);
        if let Some((_, remedy)) =
            OTHERS.iter().find(|(start, _)| synonym.is_none() && name.starts_with(start))
        {
            return Err(Fault::invalid(format!("{name} is a property of another client")).with_remedy(remedy));
        }
        if synonym == Some("ssl.truststore.location") {
            properties.insert("ssl.truststore.type".to_owned(), "PEM".to_owned());
        }
        let own = synonym.unwrap_or(name);
        if properties.insert(own.to_owned(), value.clone()).is_some_and(|other| other != *value) {
            return Err(Fault::invalid(format!("{own} is given under two names, with different values")));
        }
    }
    Ok(properties)
}

/// `upper` overrides `lower`, also if they have their logins in different forms. Credentials for the workers of Connect are
/// dropped if `upper` names other workers.
pub fn layered(mut lower: Properties, upper: Properties) -> Properties {
    if let (Some(known), Some(given)) = (lower.get(CONNECT), upper.get(CONNECT))
        && !urls(given).all(|url| urls(known).any(|other| other == url))
    {
        lower
            .retain(|name, _| !WORKER_LOGIN.contains(&name.as_str()) && !name.starts_with("connect.ssl.key"));
    }
    let has_worker_login = WORKER_LOGIN.iter().any(|name| upper.contains_key(*name));
    lower.retain(|name, _| !(has_worker_login && WORKER_LOGIN.contains(&name.as_str())));
    lower.retain(|name, _| !(upper.contains_key(JAAS) && LOGIN.contains(&name.as_str())));
    lower.extend(upper);
    lower
}

fn urls(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(|url| url.trim().trim_end_matches('/')).filter(|url| !url.is_empty())
}

/// Replaces `sasl.username` and `sasl.password` by the login that they mean.
pub fn with_login(properties: &mut Properties) -> Result<()> {
    let (user, password) = match LOGIN.map(|name| properties.remove(name)) {
        [None, None] => return Ok(()),
        [Some(user), Some(password)] => (user, password),
        _ => return Err(Fault::invalid("sasl.username and sasl.password are needed together")),
    };
    let value = |name| properties.get(name).map_or(String::new(), |value| value.trim().to_uppercase());
    let module = match (value("security.protocol").starts_with("SASL"), &*value("sasl.mechanism")) {
        (true, "PLAIN") => "plain.PlainLoginModule",
        (true, "SCRAM-SHA-256" | "SCRAM-SHA-512") => "scram.ScramLoginModule",
        _ => {
            return Err(Fault::invalid("sasl.username needs a protocol and a mechanism")
                .with_remedy("add security.protocol=SASL_SSL or SASL_PLAINTEXT, and sasl.mechanism=PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512"));
        }
    };
    let [user, password] = [user, password].map(|text| text.replace('\\', r"\\").replace('"', "\\\""));
    let entry = format!(
        r#"org.apache.kafka.common.security.{module} required username="{user}" password="{password}";"#
    );
    properties.insert(JAAS.to_owned(), entry);
    Ok(())
}

/// Refuses a name of `-X` that is similar to a known one. Returns a warning for any other that has no effect.
pub fn check(name: &str) -> Result<Option<String>> {
    let others = || SYNONYMS.iter().map(|(other, _)| *other).chain(LOGIN);
    let is_of_service = registry::is_setting(name) || connectors::is_setting(name);
    if is_of_service || others().any(|other| other == name) || properties::is_of_admin(name) {
        return Ok(None);
    }
    let meant =
        nearest(name, properties::names().chain(others()).chain([REGISTRY, CONNECT]).chain(WORKER_LOGIN));
    match meant.filter(|_| properties::effect(name) == Effect::Unknown) {
        Some(meant) => Err(Fault::invalid(format!("{name} is not a property of clients"))
            .with_remedy(format!("Did you mean {meant}?"))),
        None => Ok(Some(format!("the property {name} has no effect on these commands"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<Properties> {
        let pairs = line.split(' ').filter_map(|pair| pair.split_once('='));
        let mut properties = translated(pairs.map(|(name, value)| (name.into(), value.into())).collect())?;
        with_login(&mut properties).map(|()| properties)
    }

    #[test]
    fn logins_of_librdkafka_and_rpk_become_those_of_kafka() {
        let login =
            read(r#"security.protocol=sasl_ssl sasl.mechanisms=PLAIN user=a sasl.password="\"#).unwrap();
        assert!(login[JAAS].ends_with(r#"PlainLoginModule required username="a" password="\"\\";"#));
        for wrong in ["user=a", "user=a pass=b", "tls.enabled=true", "brokers=a bootstrap.servers=b"] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn names_without_an_effect_are_reported() {
        for name in [
            "security.protocol",
            "ssl.truststore.location",
            "client.id",
            "sasl.username",
            "basic.auth.user.info",
        ] {
            assert_eq!(check(name), Ok(None), "{name}");
        }
        assert_eq!(check("security.protocl").unwrap_err().remedy.unwrap(), "Did you mean security.protocol?");
        assert!(check("acks").unwrap().is_some() && check("something.else").unwrap().is_some());
    }
}
