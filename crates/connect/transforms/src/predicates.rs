//! The predicates, and `Filter`, which drops the records that its predicate selects.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{
    Failure, Origin, Pattern, Predicate, Problem, Record, Setting, Settings, Transform, Verdict,
};

use crate::common::{Made, TopicCache};

pub const NAME: Setting =
    Setting::string("name").required().rule(Rule::NotEmpty).doc("The header that a record must have.");
pub const PATTERN: Setting = Setting::string("pattern")
    .required()
    .rule(Rule::Pattern)
    .doc("A regular expression that must match the whole topic.");

type MadePredicate = Result<Box<dyn Predicate>, Failure>;

struct Filter;

pub fn filter(_: &Settings) -> Made {
    Ok(Box::new(Filter))
}

impl Transform for Filter {
    fn apply(&mut self, _: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        Ok(Verdict::Drop)
    }
}

struct HasHeaderKey {
    name: String,
}

pub fn has_header(settings: &Settings) -> MadePredicate {
    Ok(Box::new(HasHeaderKey { name: settings.text(&NAME).to_owned() }))
}

impl Predicate for HasHeaderKey {
    fn test(&mut self, record: &Record) -> Result<bool, Failure> {
        Ok(record.headers.iter().any(|header| *header.key == *self.name))
    }
}

struct RecordIsTombstone;

pub fn is_tombstone(_: &Settings) -> MadePredicate {
    Ok(Box::new(RecordIsTombstone))
}

impl Predicate for RecordIsTombstone {
    fn test(&mut self, record: &Record) -> Result<bool, Failure> {
        Ok(record.value.value.is_null())
    }
}

struct TopicNameMatches {
    pattern: Pattern,
    /// Whether the pattern matches, for each topic that was tested.
    results: TopicCache<bool>,
}

pub fn topic_matches(settings: &Settings) -> MadePredicate {
    let text = settings.text(&PATTERN);
    if text.is_empty() {
        return Err(Problem::invalid(&PATTERN, "", "String must be non-empty").into());
    }
    Ok(Box::new(TopicNameMatches { pattern: Pattern::new(text)?, results: TopicCache::default() }))
}

impl Predicate for TopicNameMatches {
    fn test(&mut self, record: &Record) -> Result<bool, Failure> {
        self.results.get_or_derive(&record.topic, || self.pattern.matches(&record.topic)).copied()
    }
}
