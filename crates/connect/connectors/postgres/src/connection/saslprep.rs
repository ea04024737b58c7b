//! SASLprep (RFC 4013) as PostgreSQL applies it to a password before it hashes it for SCRAM.
//!
//! `stringprep::saslprep` checks the normalised text, as the RFC demands. PostgreSQL checks the text before that step, so
//! the two would disagree on some passwords.

use stringprep::tables;
use unicode_normalization::UnicodeNormalization;

const PROHIBITED: [fn(char) -> bool; 9] = [
    tables::ascii_control_character,
    tables::non_ascii_control_character,
    tables::private_use,
    tables::non_character_code_point,
    tables::inappropriate_for_plain_text,
    tables::inappropriate_for_canonical_representation,
    tables::change_display_properties_or_deprecated,
    tables::tagging_character,
    tables::unassigned_code_point,
];

/// A password that SASLprep refuses is used unchanged.
pub fn prepare(password: &str) -> String {
    let mut mapped = password.replace(tables::non_ascii_space_character, " ");
    mapped.retain(|character| !tables::commonly_mapped_to_nothing(character));
    let has_prohibited = PROHIBITED.iter().any(|class| mapped.contains(class));
    if mapped.is_empty() || has_prohibited || mixes_directions(&mapped) {
        return password.to_owned();
    }
    mapped.nfkc().collect()
}

/// RFC 3454, section 6.
fn mixes_directions(text: &str) -> bool {
    let right_to_left = tables::bidi_r_or_al;
    let is_enclosed = text.starts_with(right_to_left) && text.ends_with(right_to_left);
    text.contains(right_to_left) && (!is_enclosed || text.contains(tables::bidi_l))
}
