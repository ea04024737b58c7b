//! Files that command lines name.

use std::io;

use crate::exception::Exception;

/// The text of a file that a command line names (Kafka: `Utils.readFileAsString`).
///
/// # Errors
/// The exception that Kafka's tools end in.
pub fn read_text(path: &str) -> Result<String, Exception> {
    let text = std::fs::read(path)
        .map_err(|_| Exception::new("java.io.IOException", format!("Unable to read file {path}")))?;
    Ok(String::from_utf8_lossy(&text).into_owned())
}

/// Java's exception for a file that cannot be read.
pub fn unreadable(path: &str, fault: &io::Error) -> Exception {
    match fault.kind() {
        io::ErrorKind::NotFound => Exception::new("java.nio.file.NoSuchFileException", path),
        io::ErrorKind::PermissionDenied => Exception::new("java.nio.file.AccessDeniedException", path),
        _ => Exception::new("java.io.IOException", fault.to_string()),
    }
}
