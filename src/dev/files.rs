//! Files that `klamm dev` writes.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use klamm_assembly::{Properties, Rng};
use klamm_server::OsRng;

use crate::fault::CommandFault;

/// Names the file of an error.
pub fn at(file: &Path) -> impl FnOnce(io::Error) -> CommandFault {
    move |source| CommandFault::File { file: file.to_owned(), source }
}

/// The properties as a file that Java reads too.
pub fn properties_text(properties: &Properties) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(b'\\') => "\\\\".to_owned(),
        Ok(b'\n') => "\\n".to_owned(),
        Ok(byte @ b' '..=b'~') => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    let line = |(name, value): (&String, &String)| {
        format!("{name}={}\n", value.encode_utf16().map(escape).collect::<String>())
    };
    properties.iter().map(line).collect()
}

/// Replaces a file by one that only its owner can read. Readers see the old text or the new one.
pub fn write_private(file: &Path, text: &str) -> Result<(), CommandFault> {
    let new = file.with_extension(format!("{:016x}.tmp", OsRng.next_u64()));
    let created = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&new);
    let written =
        created.and_then(|mut new| new.write_all(text.as_bytes())).and_then(|()| fs::rename(&new, file));
    written.inspect_err(|_| drop(fs::remove_file(&new))).map_err(at(file))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_value_is_read_back() {
        let properties = Properties::from([("path".to_owned(), "/d\u{e4}ta \u{1f4c1}\\x\r\n".to_owned())]);
        let text = properties_text(&properties);
        assert!(text.is_ascii() && text.lines().count() == 1, "{text}");
        assert_eq!(klamm_assembly::parse_properties(text.as_bytes()).ok(), Some(properties));
    }
}
