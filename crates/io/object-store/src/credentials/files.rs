//! Reads files with secrets. All functions block, and no message quotes a file's content.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use super::keys::Keys;
use crate::fault::Failure;

const FILE_BYTES_MAX: u64 = 4 << 20;

pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    match File::open(path)?.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes)? as u64 {
        ..=FILE_BYTES_MAX => Ok(bytes),
        _ => Err(io::ErrorKind::FileTooLarge.into()),
    }
}

pub fn unreadable(path: &Path, error: &io::Error) -> Failure {
    Failure::refused(format!("cannot read {}: {error}", path.display()))
}

/// The one line of a file with a token.
pub fn token(path: &Path) -> Result<String, Failure> {
    let bytes = read(path).map_err(|error| unreadable(path, &error))?;
    match str::from_utf8(&bytes).map(str::trim) {
        Ok(token) if !token.is_empty() && !token.contains(char::is_control) => Ok(token.to_owned()),
        _ => Err(Failure::refused(format!("{} does not contain one line with a token", path.display()))),
    }
}

/// The keys in a properties file of Aiven's plug-in. Names with the prefix of the broker's settings come first.
pub fn properties(path: &Path) -> Result<Keys, Failure> {
    let bytes = read(path).map_err(|error| unreadable(path, &error))?;
    let wrong = |cause: &str| Failure::refused(format!("{} {cause}", path.display()));
    let properties = klamm_config::parse_properties(&bytes)
        .map_err(|escape| wrong(&format!("has a malformed escape in line {}", escape.line)))?;
    let text = |name: &str| {
        properties.get(&format!("rsm.config.storage.{name}")).or(properties.get(name)).map(String::as_str)
    };
    Keys::new(text("aws.access.key.id"), text("aws.secret.access.key"), text("aws.session.token"))
        .ok_or_else(|| wrong("lacks aws.access.key.id or aws.secret.access.key"))
}
