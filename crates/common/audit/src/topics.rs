//! The value of `klamm.audit.topics`.

/// Names of topics in which `*` stands for any text.
///
/// `.*` means the same. So a pattern matches all that its author has meant, whether they had a shell's wildcard or a
/// regular expression in mind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicPatterns(Vec<String>);

impl TopicPatterns {
    /// `None` if a pattern has a character that no topic has.
    pub fn parse(patterns: &[String]) -> Option<TopicPatterns> {
        let is_valid = |it: char| it.is_ascii_alphanumeric() || matches!(it, '.' | '_' | '-' | '*');
        let patterns = patterns.iter().filter(|pattern| !pattern.is_empty());
        let patterns = patterns.map(|it| it.chars().all(is_valid).then(|| it.replace(".*", "*")));
        patterns.collect::<Option<_>>().map(TopicPatterns)
    }

    pub fn patterns(&self) -> &[String] {
        &self.0
    }

    pub fn matches(&self, topic: &str) -> bool {
        self.0.iter().any(|pattern| matches(pattern, topic))
    }
}

fn matches(pattern: &str, topic: &str) -> bool {
    let Some((first, others)) = pattern.split_once('*') else { return pattern == topic };
    let (middle, last) = others.rsplit_once('*').unwrap_or(("", others));
    let between = topic.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    between.is_some_and(|between| {
        middle.split('*').try_fold(between, |rest, part| Some(rest.split_once(part)?.1)).is_some()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_stands_for_any_text() {
        let matches =
            |pattern: &str, topic| TopicPatterns::parse(&[pattern.to_owned()]).unwrap().matches(topic);
        for pattern in ["*", ".*", "pay.eu", "pay*", "pay.*", "*.eu", "p*y*u", "*y*", "pay.eu*"] {
            assert!(matches(pattern, "pay.eu"), "{pattern}");
        }
        for pattern in ["", "pay", "pay-*", "*.e", "p*u*y", "pay.e*.eu"] {
            assert!(!matches(pattern, "pay.eu"), "{pattern}");
        }
        assert_eq!(TopicPatterns::parse(&["pay|cards".to_owned()]), None);
    }
}
