//! The parts of a failed suite's output that are printed again at the end of the run, because a long log may be shown in part.

use std::ops::Range;

/// Texts with which failures begin in the output of the suites.
const SIGNS: [&str; 4] = ["Traceback (most recent call last)", "FAILED", "panicked at", "\nerror"];
/// Number of bytes shown before the first of these. They name the scenario.
const BEFORE: usize = 1_000;
/// Number of bytes shown from there on.
const AFTER: usize = 2_500;
/// Number of bytes shown from the end of the output.
const LAST: usize = 2_500;

/// Where the failure begins, and the end of the output.
pub fn of_failure(output: &str) -> String {
    let end = lines(output, output.len().saturating_sub(LAST)..output.len());
    let sign = SIGNS.iter().filter_map(|sign| output.find(sign)).min();
    let Some(begin) = sign.map(|at| lines(output, at.saturating_sub(BEFORE)..at + AFTER)) else {
        return output[end].to_owned();
    };
    if begin.end >= end.start {
        return output[begin.start.min(end.start)..].to_owned();
    }
    let between = end.start - begin.end;
    format!("{}[... {between} bytes ...]\n{}", &output[begin], &output[end])
}

/// The whole lines in a range of bytes, or a part of a line that is longer.
fn lines(text: &str, range: Range<usize>) -> Range<usize> {
    let start = text.ceil_char_boundary(range.start);
    let end = text.floor_char_boundary(range.end);
    let after_break = |at: usize| at == 0 || at == text.len() || text.as_bytes()[at - 1] == b'\n';
    let first = if after_break(start) { Some(0) } else { text[start..end].find('\n').map(|at| at + 1) };
    let last =
        if after_break(end) { Some(end - start) } else { text[start..end].rfind('\n').map(|at| at + 1) };
    match (first, last) {
        (Some(first), Some(last)) if first < last => start + first..start + last,
        _ => start..end,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_output_keeps_the_beginning_of_the_failure_and_the_end() {
        let log = |name: &str| (0..2000).map(|line| format!("{name} {line} ä\n")).collect::<String>();
        let failure =
            "scenario-7\nTraceback (most recent call last):\n  File \"a.py\", line 3\nAssertionError: 5\n";
        let shown = of_failure(&format!("{}{failure}{}1 failed\n", log("passed"), log("node")));
        assert!(shown.contains(&format!("passed 1999 ä\n{failure}node 0 ä\n")), "{shown}");
        assert!(shown.ends_with("node 1999 ä\n1 failed\n"), "{shown}");
        assert!(shown.len() <= BEFORE + AFTER + LAST + 100, "{}", shown.len());
        assert!(shown.lines().all(|line| line.len() > 3), "whole lines: {shown}");
    }

    #[test]
    fn a_short_output_is_whole() {
        for output in ["", "a\nFAILED: b\nc", "no sign\n", "scenario\nerror: no such file\n"] {
            assert_eq!(of_failure(output), output);
        }
    }

    #[test]
    fn one_long_line_is_cut() {
        let output = "ä".repeat(10_000);
        assert!((LAST - 2..=LAST).contains(&of_failure(&output).len()));
    }
}
