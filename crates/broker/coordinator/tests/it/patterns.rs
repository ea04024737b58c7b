//! Regular expressions against the responses of re2j, which `interop/protocol/golden` records.

use klamm_coordinator::re2::{Alphabet, Pattern, SyntaxFault, check_syntax};

const ANSWERS: &str = include_str!("../../../../../interop/protocol/golden/data/patterns.txt");
const VALID: &str = include_str!("../data/re2j-valid.txt");
const INVALID: &str = include_str!("../data/re2j-invalid.txt");

/// The texts that an expression matches, as in the recorded line.
fn answer(expression: &str, texts: &[&str], alphabet: Alphabet) -> String {
    let Some(pattern) = Pattern::new(expression, alphabet) else { return format!("{expression}\trefused") };
    let matched = texts.iter().filter(|text| pattern.matches(text)).map(|text| format!("\t{text}"));
    format!("{expression}{}", matched.collect::<String>())
}

#[test]
fn expressions_match_what_re2j_matches() {
    let mut lines = ANSWERS.lines().filter(|line| !line.starts_with('#'));
    let texts: Vec<&str> = lines.next().expect("the texts").split('\t').collect();
    let ascii: Vec<&str> = texts.iter().copied().filter(|text| text.is_ascii()).collect();
    let (mut different, mut count) = (Vec::new(), 0);
    for line in lines {
        let (expression, _) = line.split_once('\t').unwrap_or((line, ""));
        let of_ascii: Vec<&str> = line
            .split('\t')
            .enumerate()
            .filter(|(i, text)| *i == 0 || text.is_ascii())
            .map(|(_, text)| text)
            .collect();
        let ours =
            [answer(expression, &texts, Alphabet::Unicode), answer(expression, &ascii, Alphabet::Ascii)];
        if ours != [line.to_owned(), of_ascii.join("\t")] {
            different.push(format!("re2j  {line}\nklamm {ours:?}"));
        }
        count += 1;
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
    assert!(count > 200, "only {count} expressions were recorded");
}

/// Each would take a backtracking engine, or a careless parser, minutes or all memory.
#[test]
fn no_expression_takes_long_or_much_memory() {
    let text = "a".repeat(i16::MAX as usize);
    let nested = |inner: &str, times| format!("{}{inner}{}", "(?:".repeat(times), "){1000}".repeat(times));
    for (expression, is_valid) in [
        (r"(a+)+x".to_owned(), true),
        ("(a*)*".repeat(1_000) + "x", true),
        (nested("a", 3), false),
        (nested(r"\b", 90), true),
        ("(".repeat(101) + &")".repeat(101), false),
        (r"\pL".repeat(20_000), false),
        ("(?i)".to_owned() + &"[!-\u{FFFF}]".repeat(9_000), false),
        ("a{".repeat(30_000), false),
        ("[".to_owned() + &"[:".repeat(30_000) + "a]", true),
        ("a".repeat(65_537), false),
    ] {
        let pattern = Pattern::new(&expression, Alphabet::Unicode);
        let start: String = expression.chars().take(20).collect();
        assert_eq!(pattern.is_some(), is_valid, "{start}");
        assert!(!pattern.is_some_and(|pattern| pattern.matches(&text)), "{start}");
    }
}

#[test]
fn valid_expressions_of_re2j() {
    assert!(VALID.lines().count() > 60);
    for line in VALID.lines() {
        assert_eq!(check_syntax(line), Ok(()), "{line}");
    }
}

#[test]
fn errors_of_re2j() {
    assert!(INVALID.lines().count() > 70);
    for line in INVALID.lines() {
        let (expression, description) = line.split_once('\t').expect("a tab");
        let text = check_syntax(expression).map_err(|fault| fault.to_string());
        assert_eq!(text, Err(description.to_owned()), "{expression}");
    }
    assert_eq!(check_syntax("{*"), Err(SyntaxFault::RepeatOp));
}

#[test]
fn the_unknown_script_has_the_characters_for_private_use() {
    let pattern = Pattern::new(r"\p{Unknown}", Alphabet::Unicode).expect("valid");
    assert!(pattern.matches("\u{E000}") && !pattern.matches("a"));
}

#[test]
fn the_syntax_has_no_limits_of_size() {
    for expression in ["(".repeat(30_000) + &")*".repeat(30_000), "(?i)[!-\u{FFFF}]".repeat(9_000)] {
        assert_eq!(check_syntax(&expression), Ok(()));
    }
}
