//! Finds the secrets in a configuration, which workers return as they were stored.

use std::cmp::Reverse;

use klamm_config::Properties;

/// Replaces a secret.
pub const HIDDEN: &str = "[hidden]";

/// Parts of the names of secrets.
const NAMES: [&str; 20] = [
    "password",
    ".pass.",
    "pwd",
    "access.key",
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
    "sse.key",
    "keyfile",
    "authorization",
    "connection.string",
];
/// Parts of values with secrets, such as parameters of URLs, header fields and PEM. Spaces do not count.
const VALUES: [&str; 10] = [
    "password=",
    "pwd=",
    "secret=",
    "token=",
    "key=",
    "signature=",
    "authorization:",
    "-key:",
    "-token:",
    "privatekey-",
];
/// What precedes the salt in the name of a setting for one of Debezium's masks.
const BEFORE_SALT: &str = ".with.salt.";
/// Shorter secrets stay in messages, where they are more likely parts of other words.
const QUOTED_BYTES_MIN: usize = 4;

#[derive(Clone, Debug, Default)]
pub struct Secrets {
    /// The settings that a plug-in declares as passwords.
    declared: Vec<String>,
    /// Longest first, so that no part of a secret remains.
    values: Vec<String>,
    /// The same for the salts in the names of settings. With one, a reader of the topic can try values until a hash matches.
    salts: Vec<String>,
}

impl Secrets {
    pub fn new(declared: Vec<String>, configs: &[&Properties]) -> Secrets {
        let mut secrets = Secrets { declared, ..Secrets::default() };
        let names = configs.iter().flat_map(|config| config.keys());
        let salts = names.filter_map(|name| Some(name.split_once(BEFORE_SALT)?.1));
        // A worker hides them itself from users who may only read.
        secrets.salts.extend(salts.filter(|salt| !salt.starts_with("[hidden")).map(str::to_owned));
        secrets.salts.sort_by_key(|salt| Reverse(salt.len()));
        for (name, value) in configs.iter().copied().flatten() {
            if !secrets.is_secret(name, value) {
                continue;
            }
            for part in quotable(name, value).into_iter().filter(|part| part.len() >= QUOTED_BYTES_MIN) {
                let place = secrets.values.partition_point(|other| other.len() > part.len());
                secrets.values.insert(place, part.to_owned());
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
        self.values.iter().fold(self.without_salts(text), |text, secret| replaced(&text, secret))
    }

    /// The name of a setting as users may see it. Numbers keep apart the masks that differ only in their salts.
    pub fn without_salts(&self, text: &str) -> String {
        self.salts.iter().zip(1..).fold(text.to_owned(), |text, (salt, number)| {
            text.replace(&format!("{BEFORE_SALT}{salt}"), &format!("{BEFORE_SALT}[hidden {number}]"))
        })
    }

    fn is_secret(&self, name: &str, value: &str) -> bool {
        if value.is_empty() || is_placeholder(value) {
            return false;
        }
        let words = format!(".{}.", name.to_ascii_lowercase().replace(['_', '-'], "."));
        let text = value.to_ascii_lowercase().replace(' ', "");
        self.declared.iter().any(|declared| declared == name)
            || (NAMES.iter().any(|part| words.contains(part)) && !matches!(&*text, "true" | "false"))
            || VALUES.iter().any(|part| text.contains(part))
            || text.split("://").skip(1).any(|rest| rest.contains('@'))
            // Oracle's form is `jdbc:oracle:thin:user/password@host`.
            || (text.starts_with("jdbc:") && text.split_once('@').is_some_and(|(login, _)| login.contains('/')))
    }
}

fn is_placeholder(value: &str) -> bool {
    value.starts_with("${") && value.contains(':') && value.find('}') == Some(value.len() - 1)
}

/// What a message may quote of a secret value: all of it, or only a password in it.
fn quotable<'a>(name: &str, value: &'a str) -> Vec<&'a str> {
    let mut parts = vec![value.trim()];
    let password = |login: &'a str| login.split_once(':').map(|(_, password)| password.trim());
    parts.extend(password(value).filter(|_| name.ends_with("user.info")));
    for rest in value.split("://").skip(1) {
        parts.extend(rest.split_once('@').and_then(|(login, _)| password(login)));
    }
    let lower = value.to_ascii_lowercase();
    for (at, key) in
        ["password=", "pwd=", "secret=", "token="].iter().flat_map(|key| lower.match_indices(*key))
    {
        let rest = &value[at + key.len()..];
        parts.extend(match rest.chars().next() {
            Some(quote @ ('"' | '\'')) => rest[1..].split(quote).next(),
            _ => rest.split(['&', ';', ' ']).next(),
        });
    }
    parts
}

/// Leaves the parts of words and of class names: `org.[hidden]ql.Driver` would reveal the password.
fn replaced(text: &str, secret: &str) -> String {
    let mut shown = String::new();
    let mut copied = 0;
    for (start, _) in text.match_indices(secret) {
        let before = &text[..start];
        let after = &text[start + secret.len()..];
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
            ("a.password", "${no-provider}"),
            ("db.pass", "p"),
            ("db.url", "jdbc:oracle:thin:u/p@//h/d"),
            ("dsn", "host=h password = p"),
            ("http.headers", "X-Api-Key: p"),
        ];
        let shown =
            [("key.converter", "a.B"), ("password", "${file:/a:b}"), ("token", ""), ("use.token", "true")];
        let config = hidden.iter().chain(&shown).map(|(name, value)| (name.to_string(), value.to_string()));
        let secrets = Secrets::new(vec!["pin".to_owned()], &[&config.collect()]);
        assert_eq!(hidden.map(|(name, value)| secrets.shown(name, value)), [HIDDEN; 10]);
        assert_eq!(shown.map(|(name, value)| secrets.shown(name, value)), shown.map(|(_, value)| value));
        assert_eq!(secrets.hide("a.B: 4711-and-more at https://u:p@h/"), "a.B: [hidden] at [hidden]");
        let text = replaced("org.postgresql.A, io.postgres.B: password=postgres.", "postgres");
        assert_eq!(text, "org.postgresql.A, io.postgres.B: password=[hidden].");
    }

    #[test]
    fn a_password_is_hidden_without_the_rest_of_its_value() {
        for (name, value) in [
            ("password", " hunter2 "),
            ("url", "https://ann:hunter2@h/"),
            ("url", "jdbc:postgresql://h/d?Password=hunter2&ssl=true"),
            ("sasl.jaas.config", r#"Module required username="ann" password="hunter2";"#),
            ("basic.auth.user.info", "ann:hunter2"),
        ] {
            let secrets = Secrets::new(Vec::new(), &[&[(name.to_owned(), value.to_owned())].into()]);
            assert_eq!(secrets.hide("ann: 'hunter2' is wrong"), "ann: '[hidden]' is wrong", "{value}");
        }
    }
}
