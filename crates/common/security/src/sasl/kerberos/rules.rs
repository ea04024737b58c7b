//! Maps Kerberos principals to names of users: `sasl.kerberos.principal.to.local.rules`. Kafka: `KerberosShortNamer`.
//!
//! | Rule | Applies to | Result |
//! |---|---|---|
//! | `DEFAULT` | principals of the default realm | their first component |
//! | `RULE:[n:format](filter)s/from/to/g/L` | principals with `n` components whose formatted name matches the filter | that name after the substitution, with `L` or `U` in lower or upper case |
//!
//! In the format, `$0` is the realm, `$1` and `$2` are the components. All parts after the format are optional.

use klamm_java::pattern::in_rust_syntax;
use regex_automata::meta::Regex;

use crate::sasl::fault::SetupFault;
use crate::sasl::server::{QuotedText, Rejection};

const SETTING: &str = "sasl.kerberos.principal.to.local.rules";

#[derive(Debug)]
pub struct NameRules(Vec<Rule>);

#[derive(Debug)]
enum Rule {
    Default,
    Pattern(Box<Pattern>),
}

#[derive(Debug)]
struct Pattern {
    components: usize,
    format: String,
    filter: Option<Regex>,
    substitution: Option<Substitution>,
    case: fn(&str) -> String,
}

#[derive(Debug)]
struct Substitution {
    from: Regex,
    to: String,
    /// Maximum number of replaced matches.
    count: usize,
}

impl NameRules {
    /// # Errors
    /// A rule is malformed.
    pub fn parse(rules: &[String]) -> Result<NameRules, SetupFault> {
        let parse = |text: &String| {
            let rule =
                if text == "DEFAULT" { Some(Rule::Default) } else { Pattern::parse(text).map(Rule::Pattern) };
            let remedy =
                "write DEFAULT or RULE:[n:format](filter)s/from/to/, without look-around in expressions";
            rule.ok_or_else(|| SetupFault::new(SETTING, format!("the rule {text} is invalid"), remedy))
        };
        rules.iter().map(parse).collect::<Result<_, _>>().map(NameRules)
    }

    /// The user of a principal, by the first rule that applies.
    ///
    /// # Errors
    /// No rule applies, or its result is not a simple name.
    pub fn user(&self, principal: &str, default_realm: &str) -> Result<String, Rejection> {
        let rejection =
            |why| Rejection::because(format!("principal {}: {why} {SETTING}", QuotedText(principal)));
        let (name, realm) = principal.split_once('@').unwrap_or((principal, ""));
        let parts = Vec::from_iter([realm].into_iter().chain(name.split('/')));
        if parts.len() > 3 || realm.contains(['/', '@']) || principal.contains('\\') {
            return Err(rejection("its form is not supported by"));
        }
        let apply = |rule: &Rule| match rule {
            Rule::Default => (realm == default_realm).then(|| parts[1].to_owned()),
            Rule::Pattern(pattern) => pattern.apply(&parts),
        };
        match self.0.iter().find_map(apply) {
            Some(user) if user.contains(['/', '@']) => Err(rejection("its name still has / or @ after")),
            Some(user) => Ok(user),
            None => Err(rejection("no rule applies in")),
        }
    }
}

impl Pattern {
    fn parse(text: &str) -> Option<Box<Pattern>> {
        let (head, mut rest) = text.strip_prefix("RULE:[")?.split_once(']')?;
        let (components, format) = head.split_once(':')?;
        let components: usize = components.parse().ok().filter(|count| *count < 10)?;
        // In the format, a backslash is an ordinary character.
        let format = format.replace('\\', r"\\");
        expand(&format, |number| (number <= components).then_some(""))?;
        let mut filter = None;
        let mut substitution = None;
        if let Some((expression, after)) = rest.strip_prefix('(').and_then(|rest| rest.split_once(')')) {
            filter = Some(Regex::new(&format!("^(?:{})$", in_rust_syntax(expression))).ok()?);
            rest = after;
        }
        if let Some(after) = rest.strip_prefix("s/") {
            let (from, after) = after.split_once('/')?;
            let (to, after) = after.split_once('/')?;
            let from = Regex::new(&in_rust_syntax(from)).ok()?;
            expand(to, |number| (number < from.captures_len()).then_some(""))?;
            let count = if after.starts_with('g') { usize::MAX } else { 1 };
            rest = after.strip_prefix('g').unwrap_or(after);
            substitution = Some(Substitution { from, to: to.to_owned(), count });
        }
        let case = match rest.strip_prefix('/').unwrap_or(rest) {
            "" => str::to_owned,
            "L" => str::to_lowercase,
            "U" => str::to_uppercase,
            _ => return None,
        };
        Some(Box::new(Pattern { components, format, filter, substitution, case }))
    }

    /// `parts` are the realm and the components.
    fn apply(&self, parts: &[&str]) -> Option<String> {
        if parts.len() != self.components + 1 {
            return None;
        }
        let name = expand(&self.format, |number| parts.get(number).copied())?;
        if self.filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
            return None;
        }
        let Some(Substitution { from, to, count }) = &self.substitution else {
            return Some((self.case)(&name));
        };
        let mut result = String::new();
        let mut end = 0;
        for found in from.captures_iter(&name).take(*count) {
            let whole = found.get_match()?;
            result.push_str(&name[end..whole.start()]);
            result.push_str(&expand(to, |number| {
                Some(found.get_group(number).map_or("", |span| &name[span.range()]))
            })?);
            end = whole.end();
        }
        Some((self.case)(&(result + &name[end..])))
    }
}

/// Replaces `$0` to `$9`; a backslash escapes the next character.
fn expand<'a>(template: &str, value: impl Fn(usize) -> Option<&'a str>) -> Option<String> {
    let mut text = String::new();
    let mut chars = template.chars();
    while let Some(c) = chars.next() {
        match c {
            '$' => text.push_str(value(chars.next()?.to_digit(10)? as usize)?),
            '\\' => text.push(chars.next()?),
            _ => text.push(c),
        }
    }
    Some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(rules: &[&str], principal: &str) -> Option<String> {
        let rules = Vec::from_iter(rules.iter().map(|rule| rule.to_string()));
        NameRules::parse(&rules).expect("valid rules").user(principal, "HERE").ok()
    }

    #[test]
    fn the_default_rule_accepts_only_the_default_realm() {
        assert_eq!(user(&["DEFAULT"], "kafka/host@HERE").as_deref(), Some("kafka"));
        for principal in ["alice@THERE", "alice", "a/b/c@HERE", "admin\\/x@HERE"] {
            assert_eq!(user(&["DEFAULT"], principal), None, "{principal}");
        }
    }

    #[test]
    fn the_first_rule_that_applies_makes_the_name() {
        let rules = [
            r"RULE:[1:$1@$0](.*@THERE)s/@.*///L",
            r"RULE:[2:$2-$1](db.*)s/([a-z])[0-9]/$1_/g",
            r"RULE:[2:$1]/U",
            r"RULE:[1:$1@$0](x@.*)",
            "DEFAULT",
        ];
        for (principal, name) in [
            ("Alice@THERE", Some("alice")),
            ("app2/db1@HERE", Some("db_-app_")),
            ("kafka/host@HERE", Some("KAFKA")),
            ("Bob@HERE", Some("Bob")),
            ("x@HERE", None),
            ("alice@THERE.NOT", None),
        ] {
            assert_eq!(user(&rules, principal).as_deref(), name, "{principal}");
        }
    }

    #[test]
    fn a_backslash_in_the_format_is_no_escape() {
        assert_eq!(user(&[r"RULE:[1:$0\$1]"], "alice@CORP").as_deref(), Some(r"CORP\alice"));
    }

    #[test]
    fn malformed_rules_are_refused() {
        for rule in
            ["default", "RULE:[x:$1]", "RULE:[1:$2]", "RULE:[1:$1]([)", "RULE:[1:$1]s/a/$1/", "RULE:[1:$1]/X"]
        {
            assert!(NameRules::parse(&[rule.to_owned()]).is_err(), "{rule}");
        }
    }
}
