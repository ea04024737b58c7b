//! Masks the secrets in configurations for users who may only read. Others get them, because tools read a
//! configuration, change it and write it back.

use klamm_audit::HIDDEN;
use klamm_connect_api::settings::Kind;
use klamm_connect_api::{Plugins, Properties, Setting};
use klamm_connect_runtime::find_class;

/// Parts of the names of secrets that no table describes, such as those of clients and of Java's plug-ins.
const NAMES: [&str; 11] = [
    "password",
    "passwd",
    "secret",
    "token",
    "credential",
    "jaas.config",
    "user.info",
    "keystore.key",
    "private.key",
    "api.key",
    "authorization",
];
/// Settings of all connectors.
const COMMON: [&str; 12] = [
    "name",
    "errors.tolerance",
    "errors.deadletterqueue.topic.name",
    "connector.class",
    "tasks.max",
    "topics",
    "topics.regex",
    "key.converter",
    "value.converter",
    "header.converter",
    "transforms",
    "predicates",
];
/// Parts of values with secrets, such as the parameters of URLs.
const VALUES: [&str; 5] = ["password=", "secret=", "token=", "key=", "signature="];

/// Masks values of `config`, which is that of the connector or of one of its tasks.
pub fn mask(plugins: &Plugins, connector: &Properties, mut config: Properties) -> Properties {
    for (name, value) in &mut config {
        if !value.is_empty() && (looks_secret(name, value) || is_password(plugins, connector, name)) {
            HIDDEN.clone_into(value);
        }
    }
    without_salts(config)
}

/// Like [`mask`], but shows only the values that are known to be no secrets. A log is kept for long, and it also gets
/// configurations with unknown classes and misspelt names.
/// The classes are those of `stored`, unless `config` replaces them.
pub fn mask_unknown(plugins: &Plugins, mut stored: Properties, mut config: Properties) -> Properties {
    /// The time for the lookups grows with the square of the number of settings.
    const SETTINGS_MAX: usize = 500;
    stored.extend(config.clone());
    let connector = if stored.len() <= SETTINGS_MAX { stored } else { Properties::new() };
    for (name, value) in &mut config {
        let is_known = COMMON.contains(&name.as_str())
            || (name.starts_with("transforms.") && name.ends_with(".type"))
            || rows(plugins, &connector, name).any(|row| row.kind != Kind::Prefix);
        // The URLs of some JDBC drivers have their passwords in these forms.
        if !is_known || value.contains('@') || value.to_ascii_lowercase().contains("pwd=") {
            HIDDEN.clone_into(value);
        }
    }
    mask(plugins, &connector, config)
}

pub fn names_without_salts(names: Vec<String>) -> Vec<String> {
    without_salts(names.into_iter().map(|name| (name, String::new())).collect()).into_keys().collect()
}

/// Debezium's masks have their salts in the names of the settings. With the salt, a reader of the topic could
/// try values until the hash matches.
fn without_salts(config: Properties) -> Properties {
    const BEFORE_SALT: &str = ".with.salt.";
    let mut shown = Properties::new();
    let mut salts = 0;
    for (mut name, value) in config {
        if let Some((mask, _salt)) = name.split_once(BEFORE_SALT) {
            // The number keeps apart the masks that differ only in their salts.
            salts += 1;
            name = format!("{mask}{BEFORE_SALT}[hidden {salts}]");
        }
        shown.insert(name, value);
    }
    shown
}

/// Guesses from the text alone whether a setting has a secret.
fn looks_secret(name: &str, value: &str) -> bool {
    let lower_name = name.to_ascii_lowercase().replace(['_', '-'], ".");
    let lower_value = value.to_ascii_lowercase();
    NAMES.iter().any(|part| lower_name.contains(part))
        || VALUES.iter().any(|part| lower_value.contains(part))
        || has_login(value)
}

/// Whether a value has a URL with a user.
fn has_login(value: &str) -> bool {
    value.split("://").skip(1).any(|rest| rest.contains('@'))
}

/// Whether a setting is a password in the table of the connector, or of one of its converters, transforms or
/// predicates.
fn is_password(plugins: &Plugins, connector: &Properties, name: &str) -> bool {
    rows(plugins, connector, name).any(|row| row.kind == Kind::Password)
}

/// The rows of a setting in these tables.
fn rows<'a>(
    plugins: &'a Plugins,
    connector: &'a Properties,
    name: &'a str,
) -> impl Iterator<Item = &'a Setting> {
    // Each value of the configuration is tried as the name of a class.
    connector.iter().filter_map(|(class_key, class_name)| {
        let short_name = name_in_plugin(class_key, name)?;
        Setting::find(find_class(plugins, class_name.trim())?.settings, short_name)
    })
}

/// The name that a setting has in the table of the plug-in whose class is the value of `class_key`. `None` if
/// the setting is not for that plug-in.
///
/// | `class_key` | The setting `pin` of the plug-in is named |
/// |---|---|
/// | `connector.class` | `pin` |
/// | `transforms.t.type` | `transforms.t.pin` |
/// | `key.converter` | `key.converter.pin` |
fn name_in_plugin<'a>(class_key: &str, name: &'a str) -> Option<&'a str> {
    if class_key == "connector.class" {
        return Some(name);
    }
    match class_key.strip_suffix("type") {
        Some(prefix) => name.strip_prefix(prefix),
        None => name.strip_prefix(class_key)?.strip_prefix('.'),
    }
}

#[cfg(test)]
mod tests {
    use klamm_connect_api::Failure;

    use super::*;

    #[test]
    fn the_salts_of_masks_are_hidden() {
        let masks = |salts: [&str; 2]| {
            Properties::from(
                salts.map(|salt| (format!("column.mask.hash.MD5.with.salt.{salt}"), "d.t.c".to_owned())),
            )
        };
        let config = masks(["a", "b"]);
        assert_eq!(mask(&Plugins::default(), &config, config.clone()), masks(["[hidden 1]", "[hidden 2]"]));
    }

    #[test]
    fn the_audit_log_gets_only_values_that_are_known_to_be_public() {
        const TABLE: &[Setting] =
            &[Setting::string("url"), Setting::string("to"), Setting::prefix("driver.")];
        let plugins = Plugins::default().transform("a.Seal", TABLE, |_| Err(Failure::fatal("not used")));
        let stored = Properties::from([("transforms.t.type".to_owned(), "a.Seal".to_owned())]);
        let shown = |name: &str, value: &str| {
            let config = Properties::from([(format!("transforms.t.{name}"), value.to_owned())]);
            mask_unknown(&plugins, stored.clone(), config).into_values().eq([value])
        };
        assert!(shown("to", "x") && shown("url", "jdbc:h2://h/d"));
        for (name, value) in
            [("pin", "x"), ("driver.pasword", "x"), ("url", "jdbc:o:u/x@h"), ("url", "h;PWD=x")]
        {
            assert!(!shown(name, value), "{name}={value}");
        }
    }

    #[test]
    fn passwords_are_found_by_table_by_name_and_by_value() {
        const TABLE: &[Setting] = &[Setting::password("pin")];
        let plugins = Plugins::default().transform("a.Seal", TABLE, |_| Err(Failure::fatal("not used")));
        let secrets = [
            ("transforms.t.pin", "1"),
            ("producer.override.sasl.jaas.config", "x"),
            ("aws_secret_access_key", "x"),
            ("connection.url", "jdbc:postgresql://h/d?user=u&Password=p"),
            ("url", "https://a,https://u:p@h/"),
        ];
        let others = [
            ("transforms.t.type", "a.Seal"),
            ("transforms.u.pin", "1"),
            ("key.converter", "x"),
            ("store.url", "http://h/"),
            ("password", ""),
        ];
        let config: Properties = secrets
            .iter()
            .chain(&others)
            .map(|(name, value)| (name.to_string(), value.to_string()))
            .collect();
        let masked = mask(&plugins, &config, config.clone());
        assert!(secrets.iter().all(|(name, _)| masked[*name] == HIDDEN), "{masked:?}");
        assert!(others.iter().all(|(name, value)| masked[*name] == *value), "{masked:?}");
    }
}
