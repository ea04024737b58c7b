//! Reads one file, as text or as a descriptor, and finds its declarations for error messages.

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use prost_reflect::DescriptorError;
use prost_reflect::prost_types::{FileDescriptorProto, SourceCodeInfo};

const DESCRIPTOR_BYTES_MAX: usize = 2 << 20;
/// The number of the field `syntax` in a `FileDescriptorProto`.
const SYNTAX: i32 = 12;

/// The bytes of a schema in base64. A text with a declaration is no base64, because it has `;` or `{`.
pub(super) fn descriptor_bytes(text: &str) -> Result<Option<Vec<u8>>, String> {
    match STANDARD_NO_PAD.decode(text.trim().trim_end_matches('=')) {
        Ok(bytes) if bytes.len() > DESCRIPTOR_BYTES_MAX => {
            Err(format!("the descriptor has more than {DESCRIPTOR_BYTES_MAX} bytes"))
        }
        decoded => Ok(decoded.ok().filter(|bytes| !bytes.is_empty())),
    }
}

pub(super) struct Source {
    pub file: FileDescriptorProto,
    /// The locations are not part of `file`, because the compiler would search all locations for each option and each error.
    locations: SourceCodeInfo,
}

impl Source {
    /// `text` has passed the check of limits.
    pub fn parse(name: &str, text: &str) -> Result<Source, String> {
        let mut file = protox_parse::parse("", text).map_err(|error| syntax_error(&error, text))?;
        let locations = file.source_code_info.take().unwrap_or_default();
        file.name = Some(name.into());
        if locations.location.iter().any(|location| location.path == [SYNTAX]) {
            file.syntax.get_or_insert_with(|| "proto2".into());
        }
        Ok(Source { file, locations })
    }

    pub fn error(&self, error: &DescriptorError) -> String {
        let cause = error.to_string();
        let name = cause.strip_prefix("name '").and_then(|rest| rest.strip_suffix("' is not defined"));
        // Use the wording of protoc and of other registries.
        let undefined = name.map(|name| format!("\"{name}\" is not defined"));
        self.at(error.path().unwrap_or_default(), undefined.as_ref().unwrap_or(&cause))
    }

    /// Puts the position of the declaration at `path`, or of the one that contains it, before `cause`.
    pub fn at(&self, path: &[i32], cause: &str) -> String {
        let around = self.locations.location.iter().filter(|location| path.starts_with(&location.path));
        match around.max_by_key(|location| location.path.len()).map(|location| location.span.as_slice()) {
            Some([line, column, ..]) => format!("line {}, column {}: {cause}", line + 1, column + 1),
            _ => cause.into(),
        }
    }
}

/// Only the debug form of the error has the position, as `file:line:column: cause`. It has none at the end of `text`.
fn syntax_error(error: &protox_parse::ParseError, text: &str) -> String {
    // Debug format: only the position is taken from it.
    let debug = format!("{error:?}");
    let cause = error.to_string();
    let mut position = debug.strip_suffix(cause.as_str()).unwrap_or_default().rsplit(':').skip(1);
    // The parser has the same message for both faults.
    let cause = cause.replace("invalid group name", "invalid name of a group, or invalid path in an import");
    match (position.next(), position.next()) {
        (Some(column), Some(line)) => format!("line {line}, column {column}: {cause}"),
        _ => super::limits::at_end_of(text.trim_end(), &cause),
    }
}
