//! Lists of names in sentences.

/// Maximum number of names in a sentence.
const NAMES_MAX: usize = 5;

/// The first names, and the number of the others.
pub(super) fn some_of(names: &[impl AsRef<str>]) -> String {
    let first = Vec::from_iter(names.iter().take(NAMES_MAX).map(AsRef::as_ref)).join(", ");
    match names.len().saturating_sub(NAMES_MAX) {
        0 => first,
        others => format!("{first} and {others} more"),
    }
}
