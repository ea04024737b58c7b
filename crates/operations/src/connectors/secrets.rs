//! Finds the secrets in a configuration, which workers return as they were stored.

use klamm_config::Properties;

/// Replaces a secret.
pub const HIDDEN: &str = "[hidden]";

/// Parts of the names of secrets.
const NAMES: [&str; 16] = [
    "password",
    "passwd",
    "passphrase",
    "secret",
    "token",
    "credential",
    "jaas.config",
    "user.info",
    "keystore.key",
    "private.key",
    "api.key",
    "apikey",
    "account.key",
    "keyfile",
    "authorization",
    "connection.string",
];
/// Parts of values with secrets, such as the parameters of URLs.
const VALUES: [&str; 7] = ["password=", "pwd=", "secret=", "token=", "key=", "signature=", "authorization:"];
/// Shorter secrets stay in messages, where they are more likely parts of other words.
const QUOTED_BYTES_MIN: usize = 4;

#[derive(Clone, Debug, Default)]
pub struct Secrets {
    /// The settings that a plug-in declares as passwords.
    declared: Vec<String>,
    /// Longest first, so that no part of a secret remains.
    values: Vec<String>,
}

impl Secrets {
    pub fn new(declared: Vec<String>, configs: &[&Properties]) -> Secrets {
        let mut secrets = Secrets { declared, values: Vec::new() };
        for (name, value) in configs.iter().copied().flatten() {
            if value.len() >= QUOTED_BYTES_MIN && secrets.is_secret(name, value) {
                let place = secrets.values.partition_point(|other| other.len() > value.len());
                secrets.values.insert(place, value.clone());
            }
        }
        secrets
    }

    /// The value of a setting as users may see it.
    pub fn shown(&self, name: &str, value: &str) -> String {
        if self.is_secret(name, value) { HIDDEN } else { value }.to_owned()
    }

    /// A message or a trace without the secrets that it quotes.
    pub fn hide(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, secret| replaced(&text, secret))
    }

    fn is_secret(&self, name: &str, value: &str) -> bool {
        let is_placeholder = value.starts_with("${") && value.find('}') == Some(value.len() - 1);
        if value.is_empty() || is_placeholder {
            return false;
        }
        let (words, text) = (name.to_ascii_lowercase().replace(['_', '-'], "."), value.to_ascii_lowercase());
        self.declared.iter().any(|declared| declared == name)
            || (NAMES.iter().any(|part| words.contains(part)) && !matches!(&*text, "true" | "false"))
            || VALUES.iter().any(|part| text.contains(part))
            || text.split("://").skip(1).any(|rest| rest.contains('@'))
    }
}

/// Leaves the parts of words and of class names: `org.[hidden]ql.Driver` would reveal the password.
fn replaced(text: &str, secret: &str) -> String {
    let (mut shown, mut copied) = (String::new(), 0);
    for (start, _) in text.match_indices(secret) {
        let (before, after) = (&text[..start], &text[start + secret.len()..]);
        let is_in_word = before.ends_with(char::is_alphabetic) || after.starts_with(char::is_alphabetic);
        let is_in_class = before.ends_with('.') && after.starts_with('.');
        if !((is_in_word || is_in_class) && secret.chars().all(char::is_alphabetic)) {
            shown.extend([&text[copied..start], HIDDEN]);
            copied = start + secret.len();
        }
    }
    shown + &text[copied..]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_found_by_type_by_name_and_by_value() {
        let hidden = [
            ("pin", "4711"),
            ("aws_secret_access_key", "4711-and-more"),
            ("connection.url", "jdbc:postgresql://h/d?Password=p"),
            ("url", "https://u:p@h/"),
            ("database.password", "${env:A}x"),
        ];
        let shown =
            [("key.converter", "a.B"), ("password", "${file:/a:b}"), ("token", ""), ("use.token", "true")];
        let config = hidden.iter().chain(&shown).map(|(name, value)| (name.to_string(), value.to_string()));
        let secrets = Secrets::new(vec!["pin".to_owned()], &[&config.collect()]);
        assert_eq!(hidden.map(|(name, value)| secrets.shown(name, value)), [HIDDEN; 5]);
        assert_eq!(shown.map(|(name, value)| secrets.shown(name, value)), shown.map(|(_, value)| value));
        assert_eq!(secrets.hide("a.B: 4711-and-more at https://u:p@h/"), "a.B: [hidden] at [hidden]");
        let text = replaced("org.postgresql.A, io.postgres.B: password=postgres.", "postgres");
        assert_eq!(text, "org.postgresql.A, io.postgres.B: password=[hidden].");
    }
}
