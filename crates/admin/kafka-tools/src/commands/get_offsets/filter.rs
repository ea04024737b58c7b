//! The partitions that the options select (Kafka: `TopicPartitionFilter`, `PartitionFilter`).

use std::collections::BTreeSet;
use std::ops::Range;

use klamm_tool_base::cluster::topic_filter::TopicFilter;
use klamm_tool_base::exception::Exception;

/// Selects each partition that one of the rules selects.
#[derive(Clone, Debug)]
pub struct TopicPartitionFilter {
    rules: Vec<Rule>,
}

#[derive(Clone, Debug)]
struct Rule {
    topic: TopicFilter,
    partitions: Partitions,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Partitions {
    /// Empty: all.
    Among(BTreeSet<i32>),
    Within(Range<i32>),
}

impl TopicPartitionFilter {
    /// `--topic` and `--partitions`.
    ///
    /// # Errors
    /// Kafka's exception for an invalid pattern or number.
    pub fn of_topic(
        topic: Option<&str>,
        partitions: Option<&str>,
    ) -> Result<TopicPartitionFilter, Exception> {
        let topic = TopicFilter::new(topic.unwrap_or(".*"))?;
        let partitions = Partitions::Among(partition_set(partitions.unwrap_or_default())?);
        Ok(TopicPartitionFilter { rules: vec![Rule { topic, partitions }] })
    }

    /// `--topic-partitions`: `topic:1,topic:0-2,topic,:3-`.
    ///
    /// # Errors
    /// Kafka's exception for an invalid rule, pattern or number.
    pub fn of_rules(text: &str) -> Result<TopicPartitionFilter, Exception> {
        let rules = split(text).map(Rule::parse).collect::<Result<_, _>>()?;
        Ok(TopicPartitionFilter { rules })
    }

    /// The filter for the partitions of a topic; `None` when no rule selects the topic.
    ///
    /// # Errors
    /// A pattern takes too many steps.
    pub fn of_name(&self, topic: &str) -> Result<Option<PartitionFilter<'_>>, Exception> {
        let mut rules = Vec::new();
        for rule in &self.rules {
            if rule.topic.allows(topic)? {
                rules.push(&rule.partitions);
            }
        }
        Ok((!rules.is_empty()).then_some(PartitionFilter { rules }))
    }
}

/// Selects partitions of one topic.
pub struct PartitionFilter<'a> {
    rules: Vec<&'a Partitions>,
}

impl PartitionFilter<'_> {
    pub fn allows(&self, partition: i32) -> bool {
        self.rules.iter().any(|partitions| partitions.contain(partition))
    }
}

impl Rule {
    fn parse(text: &str) -> Result<Rule, Exception> {
        let (topic, partitions) = match text.split_once(':') {
            Some((topic, partitions)) => (topic, partitions),
            None => (text, ""),
        };
        let bounds = match partitions.split_once('-') {
            Some((from, to)) => [from, to],
            None => [partitions, ""],
        };
        if !bounds.iter().all(|bound| bound.bytes().all(|byte| byte.is_ascii_digit())) {
            let cause = format!("org.apache.kafka.tools.TerseException: Invalid rule specification: {text}");
            return Err(Exception::new("java.lang.RuntimeException", cause));
        }
        let number = |text: &str, default| if text.is_empty() { Ok(default) } else { integer(text) };
        let partitions = match (partitions.contains('-'), bounds) {
            (false, [one, _]) if !one.is_empty() => Partitions::Among(BTreeSet::from([integer(one)?])),
            (_, [from, to]) => Partitions::Within(number(from, 0)?..number(to, i32::MAX)?),
        };
        Ok(Rule { topic: TopicFilter::new(if topic.is_empty() { ".*" } else { topic })?, partitions })
    }
}

impl Partitions {
    fn contain(&self, partition: i32) -> bool {
        match self {
            Partitions::Among(partitions) => partitions.is_empty() || partitions.contains(&partition),
            Partitions::Within(range) => range.contains(&partition),
        }
    }
}

fn partition_set(text: &str) -> Result<BTreeSet<i32>, Exception> {
    if text.is_empty() {
        return Ok(BTreeSet::new());
    }
    split(text).map(str::parse).collect::<Result<_, _>>().map_err(|_| {
        let wants = "--partitions expects a comma separated list of numeric partition ids, but received";
        Exception::new("org.apache.kafka.tools.TerseException", format!("{wants}: {text}"))
    })
}

fn integer(text: &str) -> Result<i32, Exception> {
    let no_number =
        |_| Exception::new("java.lang.NumberFormatException", format!("For input string: \"{text}\""));
    text.parse().map_err(no_number)
}

/// Splits like Java's `String.split(",")`: without empty strings at the end; an empty text is one empty string.
fn split(text: &str) -> impl Iterator<Item = &str> {
    let kept = text.trim_end_matches(',');
    let count = if kept.is_empty() && !text.is_empty() { 0 } else { usize::MAX };
    kept.split(',').take(count)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The selected ones of three topics with four partitions each.
    fn selected(filter: &TopicPartitionFilter) -> String {
        let all = ["a", "ab", "b.c"].into_iter().flat_map(|topic| (0..4).map(move |index| (topic, index)));
        let allows = |topic: &str, index| {
            let partitions = filter.of_name(topic).expect("a quick pattern");
            partitions.is_some_and(|partitions| partitions.allows(index))
        };
        let selected: Vec<String> = all
            .filter(|(topic, index)| allows(topic, *index))
            .map(|(topic, index)| format!("{topic}{index}"))
            .collect();
        selected.join(" ")
    }

    fn of_topic(topic: Option<&str>, partitions: Option<&str>) -> String {
        TopicPartitionFilter::of_topic(topic, partitions)
            .map_or_else(|exception| exception.message().to_owned(), |filter| selected(&filter))
    }

    fn of_rules(text: &str) -> String {
        TopicPartitionFilter::of_rules(text)
            .map_or_else(|exception| exception.message().to_owned(), |filter| selected(&filter))
    }

    #[test]
    fn a_topic_is_a_pattern_for_its_whole_name() {
        assert_eq!(of_topic(Some("a"), Some("1,3,")), "a1 a3");
        assert_eq!(of_topic(Some(" 'a.*, b' "), Some("0")), "a0 ab0");
        assert_eq!(of_topic(None, Some("+2")), "a2 ab2 b.c2");
        assert_eq!(of_topic(Some("a|b"), Some("0")), "a0");
        assert_eq!(of_topic(Some("(?!a).*"), Some("0")), "b.c0");
        assert_eq!(of_topic(Some("["), None), "[ is an invalid regex.");
        assert_eq!(of_topic(Some("a)|(b"), None), "a)|(b is an invalid regex.");
        assert_eq!(
            of_topic(None, Some("0,x")),
            "--partitions expects a comma separated list of numeric partition ids, but received: 0,x"
        );
    }

    #[test]
    fn rules_have_ranges() {
        assert_eq!(of_rules("a:0-2,ab:3,b.*:2-,x"), "a0 a1 ab3 b.c2 b.c3");
        assert_eq!(of_rules(":-1"), "a0 ab0 b.c0");
        assert_eq!(of_rules("a:"), "a0 a1 a2 a3");
        assert_eq!(of_rules("a:-"), "a0 a1 a2 a3");
        for bad in ["a:x", "a:1:2", "a:1-2-3"] {
            let text = format!("org.apache.kafka.tools.TerseException: Invalid rule specification: {bad}");
            assert_eq!(of_rules(bad), text);
        }
        assert_eq!(of_rules("a:3000000000"), "For input string: \"3000000000\"");
    }

    #[test]
    fn topics_are_filtered_before_their_partitions_are_known() {
        let filter = TopicPartitionFilter::of_rules("a:7,b.*").expect("rules");
        let is_selected = |topic| filter.of_name(topic).expect("a quick pattern").is_some();
        assert!(is_selected("a") && is_selected("b.c") && !is_selected("ab"));
    }
}
