//! Variables in the values of properties: `${file:PATH:KEY}`, `${env:NAME}`, `${dir:PATH:FILE}`
//! (Kafka: `ConfigTransformer`, `FileConfigProvider`, `EnvVarConfigProvider`, `DirectoryConfigProvider`).
//!
//! ```text
//! config.providers=secrets
//! config.providers.secrets.class=org.apache.kafka.common.config.provider.FileConfigProvider
//! config.providers.secrets.param.allowed.paths=/etc/kafka
//! client.id=${secrets:/etc/kafka/client.properties:id}
//! ```
//!
//! A variable without a value stays as it is.

use std::io;
use std::path::{Component, Path, PathBuf};

use klamm_config::{Properties, parse_unicode_properties};

use super::{PropertiesFault, PropertiesNote};

const PROVIDERS: &str = "config.providers";
const PACKAGE: &str = "org.apache.kafka.common.config.provider.";

/// Reads an environment variable.
type Environment<'a> = &'a dyn Fn(&str) -> Option<String>;

enum Provider {
    File { allowed: Option<Vec<PathBuf>> },
    Directory { allowed: Option<Vec<PathBuf>> },
    Environment { allowed: Option<Allowlist> },
}

/// Returns whether an environment variable may be read.
type Allowlist = Box<dyn Fn(&str) -> bool>;

#[cfg(feature = "tls")]
fn allowlist(pattern: &str) -> Result<Allowlist, PropertiesFault> {
    let allowed = fancy_regex::Regex::new(&format!("^(?:{pattern})$"));
    let allowed = allowed.map_err(|_| PropertiesFault::InvalidPattern { pattern: pattern.to_owned() })?;
    // `is_match` fails for a name that needs too many steps: it is not allowed.
    Ok(Box::new(move |name| allowed.is_match(name).unwrap_or(false)))
}

#[cfg(not(feature = "tls"))]
fn allowlist(_: &str) -> Result<Allowlist, PropertiesFault> {
    let text =
        "allowlist.pattern needs regular expressions, which come with the feature `tls` of klamm-client";
    Err(PropertiesFault::Provider { text: text.to_owned() })
}

/// `${provider:path:key}` or `${provider:key}`, and its length in the text.
struct Variable<'a> {
    provider: &'a str,
    path: &'a str,
    key: &'a str,
    length: usize,
}

/// The properties of a server with the values of their variables. It has no `Debug`, because these are secrets.
#[derive(Clone, Default)]
pub struct Resolved {
    pub properties: Properties,
    written: Properties,
}

impl Resolved {
    /// Replaces the variables by files and the environment of this process.
    ///
    /// # Errors
    /// The message of a provider that has failed, or that a variable has no value: its text would become the password.
    pub fn of(written: &Properties) -> Result<Resolved, String> {
        let mut notes = Vec::new();
        let properties = resolve(written, &|name| std::env::var(name).ok(), &mut notes);
        let properties = properties.map_err(|fault| format!("{PROVIDERS}: {fault}"))?;
        let Some(name) = klamm_config::with_variables(&properties).next() else {
            return Ok(Resolved { properties, written: written.clone() });
        };
        let causes: String = notes.iter().map(|note| format!(". {note}")).collect();
        Err(format!(
            "a variable in {name} has no value; check its name, and the classes and allowlists of {PROVIDERS}{causes}"
        ))
    }

    /// Like [`Resolved::of`], for examining a file: the variables without a value stay.
    pub fn as_far_as_possible(written: &Properties) -> (Resolved, Option<String>) {
        match Resolved::of(written) {
            Ok(resolved) => (resolved, None),
            Err(why) => {
                let mut properties = written.clone();
                for name in klamm_config::with_variables(written) {
                    let mut alone = written.clone();
                    alone.retain(|other, _| other == name || other.starts_with(PROVIDERS));
                    if let Ok(mut resolved) = Resolved::of(&alone) {
                        properties.extend(resolved.properties.remove_entry(name));
                    }
                }
                (Resolved { properties, written: written.clone() }, Some(why))
            }
        }
    }

    /// A message with the variables instead of their values. Short values stay, because they may be other words of it.
    pub fn hide(&self, message: &str) -> String {
        let mut message = message.to_owned();
        for (name, value) in &self.properties {
            let written = &self.written[name];
            // Messages show the elements of lists one by one.
            let parts = std::iter::once(value.as_str()).chain(value.split(',')).map(str::trim);
            for part in parts.filter(|part| part.len() >= 4 && !written.contains(part)) {
                message = message.replace(part, written);
            }
        }
        message
    }
}

/// Replaces the variables in all values.
///
/// # Errors
/// [`PropertiesFault`]: an unknown provider, an invalid parameter of a provider, or a file that cannot be read.
pub fn resolve(
    properties: &Properties,
    environment: Environment<'_>,
    notes: &mut Vec<PropertiesNote>,
) -> Result<Properties, PropertiesFault> {
    let mut providers = Vec::new();
    let names = properties.get(PROVIDERS).map_or("", String::as_str);
    for name in names.split(',').map(str::trim).filter(|name| !name.is_empty()) {
        let class_name = format!("{PROVIDERS}.{name}.class");
        // Kafka ignores a name without a class.
        if let Some(class) = properties.get(&class_name) {
            let parameter =
                |parameter: &str| properties.get(&format!("{PROVIDERS}.{name}.param.{parameter}"));
            providers.push((name, Provider::new(class_name, class.trim(), parameter)?));
        }
    }
    let mut resolved = Properties::new();
    for (name, text) in properties {
        resolved.insert(name.clone(), replace(text, &providers, environment, notes)?);
    }
    Ok(resolved)
}

fn replace(
    text: &str,
    providers: &[(&str, Provider)],
    environment: Environment<'_>,
    notes: &mut Vec<PropertiesNote>,
) -> Result<String, PropertiesFault> {
    let mut replaced = String::new();
    let mut rest = text;
    while let Some(start) = rest.find("${") {
        replaced.push_str(&rest[..start]);
        rest = &rest[start..];
        let found = variable(rest);
        let length = found.as_ref().map_or("${".len(), |variable| variable.length);
        let provider = found.as_ref().and_then(|variable| {
            providers.iter().find(|(name, _)| *name == variable.provider).map(|(_, provider)| provider)
        });
        let value = match (found, provider) {
            (Some(Variable { path, key, .. }), Some(provider)) => {
                provider.get(path, key, environment, notes)?
            }
            _ => None,
        };
        match value {
            Some(value) => replaced.push_str(&value),
            None => replaced.push_str(&rest[..length]),
        }
        rest = &rest[length..];
    }
    replaced.push_str(rest);
    Ok(replaced)
}

/// The variable at the beginning of a text that starts with `${`.
fn variable(text: &str) -> Option<Variable<'_>> {
    let inner = &text[2..text.find('}')?];
    let (provider, rest) = inner.split_once(':')?;
    let (path, key) = rest.split_once(':').unwrap_or(("", rest));
    Some(Variable { provider, path, key, length: inner.len() + "${}".len() })
}

impl Provider {
    fn new<'p>(
        name: String,
        class: &str,
        parameter: impl Fn(&str) -> Option<&'p String>,
    ) -> Result<Provider, PropertiesFault> {
        let allowed_paths = || parameter("allowed.paths").map_or(Ok(None), |paths| allowed_paths(paths));
        match class.strip_prefix(PACKAGE) {
            Some("FileConfigProvider") => Ok(Provider::File { allowed: allowed_paths()? }),
            Some("DirectoryConfigProvider") => Ok(Provider::Directory { allowed: allowed_paths()? }),
            Some("EnvVarConfigProvider") => {
                let allowed = parameter("allowlist.pattern").map(|pattern| allowlist(pattern));
                Ok(Provider::Environment { allowed: allowed.transpose()? })
            }
            _ => Err(PropertiesFault::UnknownProvider { name, class: class.to_owned() }),
        }
    }

    /// The value of a key; `None` when the provider does not have it.
    fn get(
        &self,
        path: &str,
        key: &str,
        environment: Environment<'_>,
        notes: &mut Vec<PropertiesNote>,
    ) -> Result<Option<String>, PropertiesFault> {
        let fault = |text: String| PropertiesFault::Provider { text };
        let (class, allowed) = match self {
            Provider::Environment { .. } if !path.is_empty() => {
                let text = format!("Path is not supported for EnvVarConfigProvider, invalid value '{path}'");
                return Err(fault(text));
            }
            Provider::Environment { allowed } => {
                let is_allowed = allowed.as_ref().is_none_or(|allows| allows(key));
                return Ok(environment(key).filter(|_| is_allowed));
            }
            Provider::File { allowed } => ("FileConfigProvider", allowed),
            Provider::Directory { allowed } => ("DirectoryConfigProvider", allowed),
        };
        if path.is_empty() {
            return Ok(None);
        }
        let mut warn = |text: String| {
            notes.push(PropertiesNote::Provider { class: format!("{PACKAGE}{class}"), text });
            Ok(None)
        };
        let Some(place) = allowed_place(path, allowed.as_deref()) else {
            return warn(format!("The path {path} is not allowed to be accessed"));
        };
        if matches!(self, Provider::File { .. }) {
            let unreadable = |_| fault(format!("Could not read properties from file {path}"));
            let text = std::fs::read(&place).and_then(utf8).map_err(unreadable)?;
            let properties = parse_unicode_properties(&text).map_err(|error| fault(error.to_string()))?;
            return Ok(properties.get(key).cloned());
        }
        if !place.is_dir() {
            return warn(format!("The path {path} is not a directory"));
        }
        let file = place.join(key);
        let is_name = matches!(*Path::new(key).components().collect::<Vec<_>>(), [Component::Normal(_)]);
        if !is_name || !file.is_file() {
            return Ok(None);
        }
        let unreadable = |_| fault(format!("Could not read file {} for property {key}", file.display()));
        std::fs::read(&file).and_then(utf8).map(Some).map_err(unreadable)
    }
}

/// Kafka: `AllowedPaths`
fn allowed_paths(paths: &str) -> Result<Option<Vec<PathBuf>>, PropertiesFault> {
    let allowed = paths.split(',').filter(|path| !path.is_empty()).map(|path| {
        let place = Path::new(path);
        let fault = |what: &str| PropertiesFault::Provider { text: format!("Path {path} {what}") };
        if !place.is_absolute() {
            return Err(fault("is not absolute"));
        }
        place.canonicalize().map_err(|_| fault("does not exist"))
    });
    let allowed = allowed.collect::<Result<Vec<_>, _>>()?;
    Ok((!allowed.is_empty()).then_some(allowed))
}

/// The path; `None` when it is not inside of an allowed one.
fn allowed_place(path: &str, allowed: Option<&[PathBuf]>) -> Option<PathBuf> {
    let Some(allowed) = allowed else { return Some(PathBuf::from(path)) };
    let place = Path::new(path).canonicalize().ok()?;
    allowed.iter().any(|allowed| place.starts_with(allowed)).then_some(place)
}

fn utf8(bytes: Vec<u8>) -> io::Result<String> {
    String::from_utf8(bytes).map_err(|_| io::ErrorKind::InvalidData.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resolved(rows: &[(&str, &str)]) -> Result<(Properties, Vec<PropertiesNote>), String> {
        let properties = rows.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let environment = |name: &str| ["USER", "SECRET"].contains(&name).then(|| format!("{name}'s value"));
        let mut notes = Vec::new();
        match resolve(&properties, &environment, &mut notes) {
            Ok(resolved) => Ok((resolved, notes)),
            Err(fault) => Err(fault.to_string()),
        }
    }

    /// The value of `x` with a provider `p` of this class.
    fn value(class: &str, parameter: (&str, &str), text: &str) -> Result<String, String> {
        let class = format!("{PACKAGE}{class}");
        let parameter_name = format!("config.providers.p.param.{}", parameter.0);
        let rows = [
            ("config.providers", "p"),
            ("config.providers.p.class", &*class),
            (&*parameter_name, parameter.1),
            ("x", text),
        ];
        resolved(&rows).map(|(resolved, _)| resolved["x"].clone())
    }

    #[test]
    fn variables_of_the_environment() {
        let value = |pattern, text| value("EnvVarConfigProvider", ("allowlist.pattern", pattern), text);
        assert_eq!(
            value(".*", "a ${p:USER} b ${p:SECRET}"),
            Ok("a USER's value b SECRET's value".to_owned())
        );
        assert_eq!(value("US.*", "${p:USER}${p:SECRET}"), Ok("USER's value${p:SECRET}".to_owned()));
        for same in ["${p:NONE}", "${q:USER}", "${p}", "${p:USER", "$p:USER", "${"] {
            assert_eq!(value(".*", same), Ok(same.to_owned()));
        }
        assert_eq!(
            value(".*", "${p:path:USER}"),
            Err("Path is not supported for EnvVarConfigProvider, invalid value 'path'".to_owned())
        );
        assert!(value("(", "x").is_err());
    }

    #[test]
    fn variables_of_files_and_directories() {
        let directory = tempfile::tempdir().expect("a folder");
        let place = |name: &str| directory.path().join(name).display().to_string();
        std::fs::write(place("a.properties"), "k=v\nname = \u{17c}\u{f3}\\\u{142}w").expect("written");
        std::fs::create_dir(place("open")).expect("created");
        std::fs::write(place("open/token"), "t\n").expect("written");
        let (file, open) = (place("a.properties"), place("open"));
        let get = |class, allowed: &str, path: &str, key: &str| {
            value(class, ("allowed.paths", allowed), &format!("<${{p:{path}:{key}}}>"))
        };
        const FILE: &str = "FileConfigProvider";
        const DIRECTORY: &str = "DirectoryConfigProvider";
        assert_eq!(get(FILE, "", &file, "k"), Ok("<v>".to_owned()));
        assert_eq!(get(FILE, "", &file, "name"), Ok("<\u{17c}\u{f3}\u{142}w>".to_owned()));
        assert_eq!(get(FILE, "", &file, "none"), Ok(format!("<${{p:{file}:none}}>")));
        assert_eq!(get(FILE, &open, &file, "k"), Ok(format!("<${{p:{file}:k}}>")), "not allowed");
        let missing = place("missing");
        assert_eq!(
            get(FILE, "", &missing, "k"),
            Err(format!("Could not read properties from file {missing}"))
        );
        assert_eq!(get(DIRECTORY, &open, &open, "token"), Ok("<t\n>".to_owned()));
        assert_eq!(
            get(DIRECTORY, "", &open, "../a.properties"),
            Ok(format!("<${{p:{open}:../a.properties}}>"))
        );
        assert_eq!(get(DIRECTORY, "open", &open, "token"), Err("Path open is not absolute".to_owned()));
        assert_eq!(get(DIRECTORY, &missing, &open, "token"), Err(format!("Path {missing} does not exist")));
    }

    #[test]
    fn a_provider_is_known_or_refused() {
        assert_eq!(
            resolved(&[("config.providers", "p"), ("config.providers.p.class", "com.example.Vault")]),
            Err("Invalid value com.example.Vault for configuration config.providers.p.class: Could not load config \
                 provider class or one of its dependencies"
                .to_owned())
        );
        let (same, _) =
            resolved(&[("config.providers", "p"), ("x", "${p:USER}")]).expect("no class, no provider");
        assert_eq!(same["x"], "${p:USER}");
    }
}
