//! `RegexRouter` and `TimestampRouter`, which change the topic of a record.

use std::sync::Arc;

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Failure, Origin, Record, Setting, Settings, Transform, Verdict};
use klamm_java::time::DatePattern;

use crate::common::{Made, Replacement, TopicCache};
use crate::date_pattern;

const REGEX: Setting = Setting::string("regex")
    .required()
    .rule(Rule::Pattern)
    .doc("A regular expression. Topics that it does not match as a whole stay unchanged.");
const REPLACEMENT: Setting = Setting::string("replacement")
    .required()
    .doc("The new topic, in which $1 or ${name} is a group of the expression.");
pub const REGEX_SETTINGS: &[Setting] = &[REGEX, REPLACEMENT];

struct RegexRouter {
    replacement: Replacement,
    /// The new topic for each old one, or `None` if the expression does not match it.
    topics: TopicCache<Option<Arc<str>>>,
}

pub fn by_regex(settings: &Settings) -> Made {
    let replacement = Replacement::new(settings.text(&REGEX), settings.text(&REPLACEMENT))?;
    Ok(Box::new(RegexRouter { replacement, topics: TopicCache::default() }))
}

impl Transform for RegexRouter {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let new_topic = self.topics.get_or_derive(&record.topic, || self.replacement.apply(&record.topic))?;
        if let Some(topic) = new_topic {
            record.topic = Arc::clone(topic);
        }
        Ok(Verdict::Keep)
    }
}

const TOPIC_FORMAT: Setting = Setting::string("topic.format")
    .default("${topic}-${timestamp}")
    .doc("The new topic, in which ${topic} is the old one, and ${timestamp} the record's time.");
const TIMESTAMP_FORMAT: Setting = Setting::string("timestamp.format")
    .default("yyyyMMdd")
    .rule(date_pattern::RULE)
    .doc("The pattern of ${timestamp} in UTC, in the syntax of Java's SimpleDateFormat.");
pub const TIMESTAMP_SETTINGS: &[Setting] = &[TOPIC_FORMAT, TIMESTAMP_FORMAT];

struct TimestampRouter {
    template: String,
    pattern: DatePattern,
    /// The text of the current record's time. It is a field so that the next record can use its memory.
    time: String,
    /// The route of the last record of each old topic. Successive records mostly have the same text of their
    /// time, and can then share the name of the new topic.
    last_routes: TopicCache<Option<Route>>,
}

/// The new `topic` for records whose time has this text.
struct Route {
    time: String,
    topic: Arc<str>,
}

pub fn by_timestamp(settings: &Settings) -> Made {
    let template = settings.text(&TOPIC_FORMAT).to_owned();
    let pattern = date_pattern::parse(settings.text(&TIMESTAMP_FORMAT))?;
    Ok(Box::new(TimestampRouter {
        template,
        pattern,
        time: String::new(),
        last_routes: TopicCache::default(),
    }))
}

impl Transform for TimestampRouter {
    fn apply(&mut self, record: &mut Record, _: Option<&Origin>) -> Result<Verdict, Failure> {
        let millis = record.timestamp_ms.ok_or_else(|| Failure::bad_record("Timestamp missing on record"))?;
        self.time.clear();
        self.pattern.append(millis, &mut self.time);
        let last_route = self.last_routes.get_or_derive(&record.topic, || Ok(None))?;
        if let Some(route) = last_route.as_ref()
            && route.time == self.time
        {
            record.topic = Arc::clone(&route.topic);
            return Ok(Verdict::Keep);
        }
        let topic = self.template.replace("${topic}", &record.topic).replace("${timestamp}", &self.time);
        record.topic = topic.into();
        *last_route = Some(Route { time: self.time.clone(), topic: Arc::clone(&record.topic) });
        Ok(Verdict::Keep)
    }
}
