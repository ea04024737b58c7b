//! The file of profiles. A profile is a table of properties of a Kafka client:
//!
//! ```text
//! current = "test"
//!
//! [profiles.test]
//! "bootstrap.servers" = "kafka-1:9092"
//! ```

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use klamm_config::{Properties, nearest};
use klamm_operations::{Fault, Result};
use toml_edit::{DocumentMut, Item, Table, TableLike, Value};

use crate::input;

const CURRENT: &str = "current";
const PROFILES: &str = "profiles";

/// The content of the file, with the user's comments.
#[derive(Default)]
pub struct Profiles(DocumentMut);

impl Profiles {
    /// `None` without a home directory.
    pub fn path() -> Option<PathBuf> {
        let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let folder = variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")))?;
        Some(folder.join("klamm/profiles.toml"))
    }

    pub fn load() -> Result<Profiles> {
        let Some(path) = Profiles::path().filter(|path| path.exists()) else {
            return Ok(Profiles::default());
        };
        Profiles::parse(&input::text(&path)?).map_err(|fault| fault.context(path.display()))
    }

    fn parse(text: &str) -> Result<Profiles> {
        text.parse().map(Profiles).map_err(|error: toml_edit::TomlError| {
            // The parser's own text quotes the line, which may contain a password.
            let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
            Fault::invalid(format_args!("line {}: {}", before.split('\n').count(), error.message()))
        })
    }

    pub fn current(&self) -> Option<&str> {
        self.0.get(CURRENT)?.as_str()
    }

    pub fn names(&self) -> Vec<&str> {
        let profiles = self.0.get(PROFILES).and_then(Item::as_table_like);
        profiles.iter().flat_map(|profiles| profiles.iter()).map(|(name, _)| name).collect()
    }

    pub fn get(&self, name: &str) -> Result<Properties> {
        let table = self.0.get(PROFILES).and_then(|profiles| profiles.get(name)?.as_table_like());
        table.map(flattened).ok_or_else(|| {
            let remedy = match nearest(name, self.names()) {
                Some(meant) => format!("did you mean {meant}?"),
                None => "`klamm profile list` shows the profiles, `klamm profile create` adds one".to_owned(),
            };
            Fault::not_found(format_args!("profile {name} does not exist")).with_remedy(remedy)
        })
    }

    pub fn set_current(&mut self, name: Option<&str>) {
        match name {
            Some(name) => self.0[CURRENT] = toml_edit::value(name),
            None => drop(self.0.remove(CURRENT)),
        }
    }

    /// Creates or replaces a profile. Unchanged lines keep their comments.
    pub fn put(&mut self, name: &str, properties: &Properties) {
        let profiles = table_in(self.0.as_table_mut(), PROFILES);
        profiles.set_implicit(true);
        let table = table_in(profiles, name);
        let before = flattened(&*table);
        table.retain(|name, _| properties.contains_key(name) && properties.get(name) == before.get(name));
        for (name, value) in properties {
            table.entry(name).or_insert(toml_edit::value(value));
        }
    }

    pub fn remove(&mut self, name: &str) {
        table_in(self.0.as_table_mut(), PROFILES).remove(name);
        if self.current() == Some(name) {
            self.set_current(None);
        }
    }

    pub fn save(&self) -> Result<()> {
        let no_home = || Fault::invalid("profiles have no folder").with_remedy("set HOME or XDG_CONFIG_HOME");
        let path = Profiles::path().ok_or_else(no_home)?;
        // A link, as to a repository of such files, stays a link.
        let path = fs::canonicalize(&path).unwrap_or(path);
        write_private(&path, &self.0.to_string())
            .map_err(|error| Fault::invalid(format_args!("cannot write {}: {error}", path.display())))
    }
}

/// The table with this name, which is created if necessary.
fn table_in<'a>(parent: &'a mut Table, name: &str) -> &'a mut Table {
    let item = parent.entry(name).or_insert(Item::None);
    *item = Item::Table(std::mem::take(item).into_table().unwrap_or_default());
    let Item::Table(table) = item else { unreachable!("the item was made a table") };
    table
}

/// Joins nested keys with dots, because TOML reads `bootstrap.servers` without quotes as a table in a table.
fn flattened(table: &dyn TableLike) -> Properties {
    let properties = table.iter().flat_map(|(name, item)| match item.as_table_like() {
        Some(inner) => {
            flattened(inner).into_iter().map(|(rest, value)| (format!("{name}.{rest}"), value)).collect()
        }
        None => Vec::from_iter(item.as_value().map(|value| (name.to_owned(), text_of(value)))),
    });
    properties.collect()
}

fn text_of(value: &Value) -> String {
    match value {
        Value::String(text) => text.value().clone(),
        Value::Array(items) => items.iter().map(text_of).collect::<Vec<_>>().join(","),
        other => other.clone().decorated("", "").to_string(),
    }
}

/// Replaces the file atomically. Only its owner can read it.
fn write_private(path: &Path, text: &str) -> io::Result<()> {
    path.parent().map_or(Ok(()), |folder| DirBuilder::new().recursive(true).mode(0o700).create(folder))?;
    let new = path.with_extension(format!("{}.new", std::process::id()));
    let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&new)?;
    let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
    written.and_then(|()| fs::rename(&new, path)).inspect_err(|_| drop(fs::remove_file(&new)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_files_are_read_and_keep_their_comments() {
        let text = "[profiles.a]\r\n# Why\r\nacks = 1\r\nbootstrap.servers = ['x:1', 'y:2']\r\n'client.id' = 'c'\r\n";
        let mut profiles = Profiles::parse(text).unwrap();
        let mut properties = profiles.get("a").unwrap();
        assert_eq!(Vec::from_iter(properties.values()), ["1", "x:1,y:2", "c"]);
        properties.remove("client.id");
        properties.insert("bootstrap.servers".into(), "z:3".into());
        profiles.put("a", &properties);
        let saved = profiles.0.to_string();
        assert!(saved.contains("# Why"), "{saved}");
        assert_eq!(Profiles::parse(&saved).unwrap().get("a"), Ok(properties));
    }

    #[test]
    fn errors_do_not_quote_the_file() {
        let fault = Profiles::parse("[profiles.a]\npassword = \"hunter2").err().unwrap();
        assert!(fault.message.starts_with("line 2: ") && !fault.message.contains("hunter2"), "{fault}");
    }
}
