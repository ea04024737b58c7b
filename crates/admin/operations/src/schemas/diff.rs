//! The lines in which two texts differ.

use schemars::JsonSchema;
use serde::Serialize;

/// Number of equal lines that are kept around a change.
const CONTEXT: usize = 4;
/// Maximum number of pairs of lines to compare. Beyond it, everything between the first and the last change is replaced.
const PAIRS_MAX: usize = 1 << 20;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct DiffLine {
    pub kind: DiffKind,
    pub text: String,
}

/// A `gap` stands for equal lines that are left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DiffKind {
    Same,
    Removed,
    Added,
    Gap,
}

type Line<'a> = (DiffKind, &'a str);

/// Empty if the texts are equal.
pub fn diff(old: &str, new: &str) -> Vec<DiffLine> {
    let old: Vec<&str> = old.lines().collect();
    let new: Vec<&str> = new.lines().collect();
    let head = old.iter().zip(&new).take_while(|(a, b)| is_same(a, b)).count();
    let tail =
        old[head..].iter().rev().zip(new[head..].iter().rev()).take_while(|(a, b)| is_same(a, b)).count();
    let changes = changes(&old[head..old.len() - tail], &new[head..new.len() - tail]);
    if changes.is_empty() {
        return Vec::new();
    }
    let ends = (marked(DiffKind::Same, &new[..head]), marked(DiffKind::Same, &new[new.len() - tail..]));
    with_gaps(&[ends.0, changes, ends.1].concat())
}

/// In JSON, a line gets a comma when another is added after it.
fn is_same(a: &str, b: &str) -> bool {
    a.trim_end_matches(',') == b.trim_end_matches(',')
}

fn marked<'a>(kind: DiffKind, lines: &[&'a str]) -> Vec<Line<'a>> {
    lines.iter().map(|line| (kind, *line)).collect()
}

/// Keeps the longest common subsequence.
fn changes<'a>(old: &[&'a str], new: &[&'a str]) -> Vec<Line<'a>> {
    let mut lines = Vec::new();
    let mut i = 0;
    let mut j = 0;
    if (old.len() + 1).saturating_mul(new.len() + 1) <= PAIRS_MAX {
        let common = common_lengths(old, new);
        while i < old.len() && j < new.len() {
            let line = match is_same(old[i], new[j]) {
                true => (DiffKind::Same, new[j]),
                false if common[i + 1][j] >= common[i][j + 1] => (DiffKind::Removed, old[i]),
                false => (DiffKind::Added, new[j]),
            };
            i += usize::from(line.0 != DiffKind::Added);
            j += usize::from(line.0 != DiffKind::Removed);
            lines.push(line);
        }
    }
    [lines, marked(DiffKind::Removed, &old[i..]), marked(DiffKind::Added, &new[j..])].concat()
}

/// At `[i][j]`, the number of lines that `old[i..]` and `new[j..]` have in common.
fn common_lengths(old: &[&str], new: &[&str]) -> Vec<Vec<u16>> {
    let mut common = vec![vec![0; new.len() + 1]; old.len() + 1];
    for (i, a) in old.iter().enumerate().rev() {
        for (j, b) in new.iter().enumerate().rev() {
            common[i][j] =
                if is_same(a, b) { common[i + 1][j + 1] + 1 } else { common[i + 1][j].max(common[i][j + 1]) };
        }
    }
    common
}

fn with_gaps(lines: &[Line<'_>]) -> Vec<DiffLine> {
    let mut shown: Vec<DiffLine> = Vec::new();
    for (place, (kind, text)) in lines.iter().enumerate() {
        let near = &lines[place.saturating_sub(CONTEXT)..lines.len().min(place + CONTEXT + 1)];
        if near.iter().any(|(kind, _)| *kind != DiffKind::Same) {
            shown.push(DiffLine { kind: *kind, text: (*text).to_owned() });
        } else if shown.last().is_none_or(|last| last.kind != DiffKind::Gap) {
            shown.push(DiffLine { kind: DiffKind::Gap, text: String::new() });
        }
    }
    shown
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_words(old: &str, new: &str) -> String {
        let lines = diff(&old.replace(' ', "\n"), &new.replace(' ', "\n"));
        let words =
            lines.iter().map(|line| format!("{}{}", ["", "-", "+", "~"][line.kind as usize], line.text));
        words.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn only_changes_and_their_surroundings_are_shown() {
        assert_eq!(of_words("a b", "a b"), "");
        assert_eq!(of_words("", "a"), "+a");
        assert_eq!(of_words("a a", "a"), "a -a");
        assert_eq!(of_words("[ a ]", "[ a, b ]"), "[ a, +b ]");
        assert_eq!(of_words("a b c d e", "x b d y e"), "-a +x b -c d +y e");
        assert_eq!(of_words("1 2 3 4 5 6 a", "1 2 3 4 5 6 b"), "~ 3 4 5 6 -a +b");
    }

    #[test]
    fn long_texts_are_replaced_between_their_equal_ends() {
        let text = |end: &str| format!("first\n{end}\n{}{end}", "line\n".repeat(2000));
        let lines = diff(&text("a"), &text("b"));
        assert_eq!((lines.len(), lines[0].kind), (1 + 2 * 2002, DiffKind::Same));
    }
}
