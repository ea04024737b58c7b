//! Topics by a regular expression, as Kafka's tools take it (Kafka: `TopicFilter.IncludeList`).

use crate::command_line::pattern::JavaPattern;
use crate::exception::Exception;

/// Whether this is one of Kafka's internal topics (Kafka: `Topic.isInternal`).
pub fn is_internal(topic: &str) -> bool {
    matches!(topic, "__consumer_offsets" | "__transaction_state" | "__share_group_state")
}

/// Matches whole names. Commas mean "or"; spaces are ignored, and quotes around the text.
#[derive(Clone, Debug)]
pub struct TopicFilter {
    pattern: JavaPattern,
}

impl TopicFilter {
    /// # Errors
    /// Java's exception for an invalid expression.
    pub fn new(text: &str) -> Result<TopicFilter, Exception> {
        let text = text.trim().replace(',', "|").replace(' ', "");
        let text = text.trim_matches(['"', '\'']);
        let invalid =
            |_| Exception::new("java.lang.RuntimeException", format!("{text} is an invalid regex."));
        Ok(TopicFilter { pattern: JavaPattern::new(text).map_err(invalid)? })
    }

    /// # Errors
    /// Matching takes too many steps.
    pub fn allows(&self, topic: &str) -> Result<bool, Exception> {
        self.pattern.matches(topic)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn filters_match_whole_names() {
        let filter = TopicFilter::new(" 'a, b.*' ").expect("an expression");
        for (topic, expected) in [("a", true), ("ab", false), ("bc", true), ("cb", false)] {
            assert_eq!(filter.allows(topic), Ok(expected), "{topic}");
        }
        let refused = TopicFilter::new("[").expect_err("no expression");
        assert_eq!(refused.to_string(), "java.lang.RuntimeException: [ is an invalid regex.");
    }
}
