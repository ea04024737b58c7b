//! The format `hostname`. From draft 7 on, labels in Punycode must decode to valid international names.

use super::formats::Grammar;

/// RFC 1123.
pub(super) fn is_ascii_hostname(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && !label.starts_with('-')
            && !label.ends_with('-')
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
    };
    text.len() <= 253 && text.split('.').all(is_label)
}

/// RFC 5891 reserves labels with hyphens in the third and fourth place for Punycode.
pub(super) fn is_hostname(text: &str) -> bool {
    let is_label = |label: &str| match label.strip_prefix("xn--") {
        Some(encoded) => from_punycode(encoded).is_some_and(|label| !REFUSED_LABEL.matches(&label)),
        None => label.get(2..4) != Some("--"),
    };
    is_ascii_hostname(text) && text.split('.').all(is_label)
}

/// Finds what RFC 5892 forbids in a label. General categories approximate its table of characters: the rules for case,
/// normalization and the context of the non-joiner are not checked.
static REFUSED_LABEL: Grammar = Grammar::new(
    r"(?xs) ^\p{Mark}
    # Characters other than letters, marks and digits, apart from those that the RFC lists.
    | [^\x00-\x7F \p{Letter} \p{Mn} \p{Mc} \p{Nd} \u00B7 \u0375 \u05F3 \u05F4 \u06FD \u06FE \u0F0B \u200C \u200D \u3007 \u30FB]
    | [\u0640 \u07FA \u302E \u302F \u3031-\u3035 \u303B]
    # Characters outside their context (appendix A): the joiner, the middle dots, Greek and Hebrew signs, Arabic digits.
    | (?: ^ | \P{Grapheme_Link} ) \u200D
    | (?: ^ | [^l] ) \u00B7 | \u00B7 (?: [^l] | $ )
    | ^ [^\p{sc=Hiragana} \p{sc=Katakana} \p{sc=Han}]* \u30FB [^\p{sc=Hiragana} \p{sc=Katakana} \p{sc=Han}]* $
    | \u0375 (?: \P{sc=Greek} | $ )
    | (?: ^ | \P{sc=Hebrew} ) [\u05F3 \u05F4]
    | [\u0660-\u0669] .* [\u06F0-\u06F9] | [\u06F0-\u06F9] .* [\u0660-\u0669]",
);

/// RFC 3492: the ASCII characters, then for each other character the distance from the last insertion.
fn from_punycode(encoded: &str) -> Option<String> {
    let (ascii, distances) =
        encoded.rsplit_once('-').filter(|(it, _)| !it.is_empty()).unwrap_or(("", encoded));
    let mut label: Vec<char> = ascii.chars().collect();
    let mut digits = distances.chars();
    let mut code = 128u32;
    let mut position = 0u32;
    let mut bias = 72;
    let mut damping = 700;
    while !digits.as_str().is_empty() {
        let distance = read_distance(&mut digits, bias)?;
        let places = label.len() as u32 + 1;
        position = position.checked_add(distance)?;
        code = code.checked_add(position / places)?;
        label.insert((position % places) as usize, char::from_u32(code)?);
        position = position % places + 1;

        let mut scaled = distance / damping + distance / damping / places;
        bias = 0;
        damping = 2;
        while scaled > 455 {
            scaled /= 35;
            bias += 36;
        }
        bias += 36 * scaled / (scaled + 38);
    }
    Some(label.into_iter().collect())
}

/// Reads an integer of variable length. A digit below the threshold of its place is the last one.
fn read_distance(digits: &mut std::str::Chars<'_>, bias: u32) -> Option<u32> {
    let mut sum = 0u32;
    let mut weight = 1u32;
    let mut place = 36u32;
    loop {
        // Letters come before numerals in Punycode.
        let digit = (digits.next()?.to_digit(36)? + 26) % 36;
        sum = sum.checked_add(digit.checked_mul(weight)?)?;
        let threshold = place.saturating_sub(bias).clamp(1, 26);
        if digit < threshold {
            return Some(sum);
        }
        weight = weight.checked_mul(36 - threshold)?;
        place += 36;
    }
}
