//! The natural order of names. It is here because `release` does not optimise its user, `klamm-operations`.

use std::cmp::Ordering;

/// The order of names that people expect: `a2`, `A3`, `a10`.
pub fn natural(a: &str, b: &str) -> Ordering {
    let a = a.as_bytes();
    let b = b.as_bytes();
    // Names often begin alike. That part is skipped, except for a number at its end.
    let common = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    let start = a[..common].iter().rposition(|byte| !byte.is_ascii_digit()).map_or(0, |at| at + 1);
    pieces(&a[start..]).cmp(pieces(&b[start..])).then_with(|| a.cmp(b))
}

/// Each byte in lower case; a number as `0`, the count of its digits, and the digits without leading zeros.
fn pieces(text: &[u8]) -> impl Iterator<Item = (u8, usize, &[u8])> {
    text.chunk_by(|a, b| a.is_ascii_digit() && b.is_ascii_digit()).map(|piece| {
        if !piece[0].is_ascii_digit() {
            return (piece[0].to_ascii_lowercase(), 0, &piece[..0]);
        }
        let digits = &piece[piece.iter().take_while(|digit| **digit == b'0').count()..];
        (b'0', digits.len(), digits)
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn numbers_in_names_are_sorted_by_value() {
        let sorted = [
            "",
            "a",
            "a-1",
            "a02",
            "a2",
            "A3",
            "a10",
            "a10b",
            "a19",
            "a100",
            "a99999999999999999999999",
            "B",
            "é",
        ];
        let mut names = sorted;
        names.reverse();
        names.sort_by(|a, b| super::natural(a, b));
        assert_eq!(names, sorted);
    }
}
