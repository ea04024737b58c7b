//! `ssl.principal.mapping.rules`: from the distinguished name of a client's certificate to the name of its principal.
//! Kafka: `SslPrincipalMapper`.
//!
//! Rules are separated by commas. Each is `DEFAULT`, which keeps the name, or `RULE:pattern/replacement/`, optionally
//! followed by `L` or `U` for lower or upper case. The first rule whose pattern matches the whole name applies.

use fancy_regex::{Captures, Regex, RegexBuilder};
use klamm_java::pattern::in_rust_syntax;

use super::setup_fault::TlsSetupFault;

/// Maximum number of backtracking steps, which only patterns with look-around or back references need. Others take linear
/// time.
const BACKTRACKS_MAX: usize = 100_000;

#[derive(Debug)]
pub struct PrincipalRules(Vec<Rule>);

#[derive(Debug)]
enum Rule {
    Default,
    Replace(Box<Replace>),
}

#[derive(Debug)]
struct Replace {
    pattern: Regex,
    /// The same, for the whole name.
    whole: Regex,
    replacement: String,
    case: Option<char>,
}

impl PrincipalRules {
    /// # Errors
    /// A rule or its pattern is malformed.
    pub fn parse(text: &str) -> Result<PrincipalRules, TlsSetupFault> {
        let mut rest = text;
        let mut rules = Vec::new();
        loop {
            rest = rest.trim_start_matches(|c: char| c == ',' || c.is_whitespace());
            if rest.is_empty() {
                return Ok(PrincipalRules(rules));
            }
            let invalid = |why| {
                TlsSetupFault::Setting(format!("ssl.principal.mapping.rules: Invalid rule: {rest}: {why}"))
            };
            let (rule, after) = Rule::parse(rest).map_err(invalid)?;
            if after.trim_start().chars().next().is_some_and(|next| next != ',') {
                return Err(invalid(format!("unmatched substring: {after}")));
            }
            rules.push(rule);
            rest = after;
        }
    }

    /// `None` if no rule applies: the client is refused. So it is when a pattern takes too many steps.
    pub fn principal_of(&self, name: &str) -> Option<String> {
        for rule in &self.0 {
            match rule {
                Rule::Default => return Some(name.to_owned()),
                Rule::Replace(rule) if rule.whole.is_match(name).ok()? => return rule.apply(name),
                Rule::Replace(_) => {}
            }
        }
        None
    }
}

impl Rule {
    /// The rule at the beginning of `text`, and the rest.
    fn parse(text: &str) -> Result<(Rule, &str), String> {
        if let Some(rest) = text.strip_prefix("DEFAULT") {
            return Ok((Rule::Default, rest));
        }
        let malformed = || "expected DEFAULT or RULE:pattern/replacement/[LU]".to_owned();
        let (pattern, rest) = text.strip_prefix("RULE:").and_then(until_slash).ok_or_else(malformed)?;
        let (replacement, rest) = until_slash(rest).ok_or_else(malformed)?;
        let case = rest.chars().next().filter(|case| matches!(case, 'L' | 'U'));
        let compile = |text: &str| {
            RegexBuilder::new(text).backtrack_limit(BACKTRACKS_MAX).build().map_err(|error| error.to_string())
        };
        let pattern = in_rust_syntax(pattern);
        let rule = Replace {
            pattern: compile(&pattern)?,
            whole: compile(&format!(r"\A(?:{pattern})\z"))?,
            replacement: replacement.to_owned(),
            case,
        };
        rule.check_references()?;
        Ok((Rule::Replace(Box::new(rule)), &rest[usize::from(case.is_some())..]))
    }
}

/// Splits at the first slash that has no backslash before it.
fn until_slash(text: &str) -> Option<(&str, &str)> {
    let mut chars = text.char_indices();
    loop {
        match chars.next()? {
            (at, '/') => return Some((&text[..at], &text[at + 1..])),
            (_, '\\') => drop(chars.next()),
            _ => {}
        }
    }
}

impl Replace {
    /// Refuses the references for which Kafka refuses each client. They would give all clients the same principal.
    fn check_references(&self) -> Result<(), String> {
        let mut chars = self.replacement.chars();
        while let Some(c) = chars.next() {
            let rest = chars.as_str();
            match (c, rest.strip_prefix('{').and_then(|rest| rest.split_once('}'))) {
                ('\\', _) => drop(chars.next()),
                ('$', Some((name, _))) if !self.pattern.capture_names().any(|it| it == Some(name)) => {
                    return Err(format!("the pattern has no group with the name {name}"));
                }
                ('$', None) if !rest.starts_with(|next: char| next.is_ascii_digit()) => {
                    return Err(r"write a group as $1 or ${name}, and a dollar sign as \$".to_owned());
                }
                ('$', None) if self.pattern.captures_len() == 1 && !rest.starts_with('0') => {
                    return Err("the replacement refers to a group, and the pattern has none".to_owned());
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Java's `String.replaceAll`, which also replaces an empty match directly after another match.
    fn apply(&self, name: &str) -> Option<String> {
        let mut mapped = String::new();
        let mut copied = 0;
        let mut from = 0;
        while from <= name.len()
            && let Some(groups) = self.pattern.captures_from_pos(name, from).ok()?
        {
            let found = groups.get(0)?;
            mapped.push_str(name.get(copied..found.start())?);
            expand(&self.replacement, &groups, &mut mapped);
            copied = found.end();
            let next = name[copied..].chars().next().map_or(1, char::len_utf8);
            from = if found.range().is_empty() { copied + next } else { copied };
        }
        mapped.push_str(&name[copied..]);
        Some(match self.case {
            Some('L') => mapped.to_lowercase(),
            Some(_) => mapped.to_uppercase(),
            None => mapped,
        })
    }
}

/// Appends `replacement` with its groups. A reference to a group that does not exist stays as it is.
fn expand(replacement: &str, groups: &Captures<'_, str>, out: &mut String) {
    let mut chars = replacement.chars();
    while let Some(c) = chars.next() {
        match (c, reference(chars.as_str(), groups)) {
            ('\\', _) => out.extend(chars.next()),
            ('$', Some((group, rest))) => {
                out.push_str(group);
                chars = rest.chars();
            }
            _ => out.push(c),
        }
    }
}

/// The text of the group that `text` begins with, and the rest: a name in braces, or as many digits as form a group's number.
fn reference<'a, 'g>(text: &'a str, groups: &Captures<'g, str>) -> Option<(&'g str, &'a str)> {
    if let Some((name, rest)) = text.strip_prefix('{').and_then(|rest| rest.split_once('}')) {
        return Some((groups.name(name).map_or("", |group| group.as_str()), rest));
    }
    let digits = text.bytes().take_while(u8::is_ascii_digit).count();
    let number =
        |length: usize| Some((text[..length].parse().ok().filter(|number| *number < groups.len())?, length));
    let (number, length) = (1..=digits).rev().find_map(number)?;
    Some((groups.get(number).map_or("", |group| group.as_str()), &text[length..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn principal(rules: &str, name: &str) -> Option<String> {
        PrincipalRules::parse(rules).expect(rules).principal_of(name)
    }

    #[test]
    fn the_first_rule_that_matches_the_whole_name_applies() {
        let rules = "RULE:^CN=(.*?),OU=Services.*$/$1/U, RULE:CN=([^,]*),O=(.*)/$1@$2/L ,\n DEFAULT,";
        assert_eq!(principal(rules, "CN=billing,OU=Services,O=Shop").as_deref(), Some("BILLING"));
        assert_eq!(principal(rules, "CN=Ann,O=Shop").as_deref(), Some("ann@shop"));
        assert_eq!(principal(rules, "OU=x,CN=Ann,O=Shop").as_deref(), Some("OU=x,CN=Ann,O=Shop"));
        assert_eq!(principal("RULE:CN=a/b/", "CN=ab"), None);
        assert_eq!(principal(r"RULE:CN=(\w+)/$1/", "CN=ännchen"), None);
        assert_eq!(principal("RULE:CN=([a.]*),O=.*/$1/", "CN=a.,O=x\ry"), None);
        assert_eq!(principal("RULE:(?s)CN=([a.]*),O=.*/$1/", "CN=a.,O=x\ry").as_deref(), Some("a."));
        assert_eq!(principal("", "CN=a"), None);
    }

    #[test]
    fn replacements_follow_java() {
        let cases = [
            (r"RULE:CN=(.*)\/(.*)/$2\/$1\$/", "CN=a/b", "b/a$"),
            ("RULE:CN=(.*)/$12-$4/", "CN=a", "a2-$4"),
            ("RULE:CN=(?<user>(?!root).*)/${user}/", "CN=ann", "ann"),
            ("RULE:(.*)/<$1>/", "CN=a", "<CN=a><>"),
        ];
        for (rules, name, expected) in cases {
            assert_eq!(principal(rules, name).as_deref(), Some(expected), "{rules}");
        }
    }

    #[test]
    fn malformed_rules_are_refused() {
        for rules in [
            "default",
            "DEFAULT/L",
            "RULE:a/b",
            "RULE:a/b/X",
            "RULE:a/b/LU",
            "RULE:(/b/",
            "RULE:a)(b/c/",
            "RULE:a/$1/",
            "RULE:(?<user>a)/$user/",
            "RULE:(?<user>a)/${usr}/",
        ] {
            let message = PrincipalRules::parse(rules).expect_err(rules).to_string();
            assert!(message.starts_with("ssl.principal.mapping.rules: Invalid rule"), "{message}");
        }
    }
}
