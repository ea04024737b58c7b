//! Why the controller has refused internal topics of streams groups, so that their members can be told (Kafka:
//! `ExpiringErrorCache`).

use std::collections::BTreeMap;

use klamm_base::Mono;
use klamm_base::owned::Mutex;

/// Maximum number of topics; when it is reached, the entry that expires first is dropped.
const TOPICS_MAX: usize = 1_000;
/// Maximum number of characters of a reason, which may repeat a client's text.
const REASON_CHARACTERS_MAX: usize = 240;

/// Reasons by topic, each with the end of its validity.
#[derive(Default)]
pub struct RefusedTopics(Mutex<BTreeMap<String, (String, Mono)>>);

impl RefusedTopics {
    pub fn add(&self, topic: &str, reason: &str, until: Mono) {
        let mut all = self.0.lock();
        all.insert(topic.to_owned(), (reason.chars().take(REASON_CHARACTERS_MAX).collect(), until));
        if all.len() > TOPICS_MAX {
            let first = all.iter().min_by_key(|(_, (_, until))| *until).map(|(topic, _)| topic.clone());
            first.iter().for_each(|topic| _ = all.remove(topic));
        }
    }

    pub fn reason(&self, topic: &str, now: Mono) -> Option<String> {
        self.0.lock().get(topic).filter(|(_, until)| now < *until).map(|(reason, _)| reason.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reasons_expire_and_their_number_is_limited() {
        let refused = RefusedTopics::default();
        (0..=TOPICS_MAX).for_each(|n| refused.add(&format!("t{n}"), "why", Mono(10 + n as u64)));
        assert_eq!(refused.reason("t0", Mono(0)), None);
        assert_eq!(refused.reason("t1", Mono(10)).as_deref(), Some("why"));
        assert_eq!(refused.reason("t1", Mono(11)), None);
    }
}
