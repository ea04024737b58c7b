//! The versions by which the server orders the changes of a document.

use klamm_connect_api::{Failure, Origin, Record};

use super::options::Options;

/// The external version of a record's document: its offset, or the value of `external.version.header`.
pub fn version(record: &Record, origin: &Origin, options: &Options) -> Result<i64, Failure> {
    let Some(name) = &options.version_header else { return Ok(origin.offset) };
    match integer_header(record, name) {
        Some(version) if version >= 0 => Ok(version),
        _ => Err(Failure::bad_record(format!(
            "the header {name} is missing, or is not an integer of at least 0"
        ))),
    }
}

/// The value of the last header with this name, if it is an integer or the text of one.
fn integer_header(record: &Record, name: &str) -> Option<i64> {
    let header = record.headers.iter().rfind(|header| *header.key == *name)?;
    let value = &header.value.value;
    if let Some(number) = value.as_i64() {
        return Some(number);
    }
    value.as_str()?.parse().ok()
}
