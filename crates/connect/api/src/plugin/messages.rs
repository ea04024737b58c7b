//! What a connector that still runs tells its users: warnings and progress.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use klamm_base::lock::Mutex;

/// Maximum number of keys, which may come from the data. One last message stands for all further ones.
const KEYS_MAX: usize = 1000;
/// It sorts before the keys of connectors, so a shortened list has it too.
const OVERFLOW_KEY: &str = "\0overflow";

type Listener = dyn Fn(Option<&str>) + Send + Sync;

/// The current warnings of a connector or a task, by a key that names their cause.
pub type Warnings = Messages;

/// Texts in the status of a connector or a task, with one for each key. Clones share them.
#[derive(Clone, Default)]
pub struct Messages {
    messages: Arc<Mutex<BTreeMap<String, String>>>,
    listener: Option<Arc<Listener>>,
}

impl Messages {
    /// For the worker: a clone that calls `listener` after each of its changes. The listener gets the message
    /// if its key is new.
    pub fn with_listener(&self, listener: impl Fn(Option<&str>) + Send + Sync + 'static) -> Messages {
        Messages { messages: self.messages.clone(), listener: Some(Arc::new(listener)) }
    }

    /// Adds a message, or replaces that of its key. Of warnings, only the first message of a key is logged.
    ///
    /// It formats the message and takes a lock, so do not call it for each record.
    pub fn set(&self, key: &str, message: impl fmt::Display) {
        let mut key = key;
        let mut message = message.to_string();
        let mut messages = self.messages.lock();
        if messages.len() >= KEYS_MAX && !messages.contains_key(key) {
            key = OVERFLOW_KEY;
            message = format!("there were more than {KEYS_MAX} messages; the others are not reported");
        }
        let earlier = messages.insert(key.to_owned(), message.clone());
        drop(messages);
        match earlier {
            None => self.notify(Some(&message)),
            Some(earlier) if earlier != message => self.notify(None),
            Some(_) => {}
        }
    }

    /// Removes the message with this key, if there is one.
    pub fn clear(&self, key: &str) {
        let removed = self.messages.lock().remove(key);
        if removed.is_some() {
            self.notify(None);
        }
    }

    /// The messages, in the order of their keys.
    pub fn all(&self) -> Vec<String> {
        self.messages.lock().values().cloned().collect()
    }

    fn notify(&self, new_message: Option<&str>) {
        if let Some(listener) = &self.listener {
            listener(new_message);
        }
    }
}

impl fmt::Debug for Messages {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.all()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_listener_hears_of_each_change_and_gets_the_first_message_of_a_key() {
        let (sender, heard) = std::sync::mpsc::channel();
        let warnings = Warnings::default();
        let watched = warnings.with_listener(move |new| sender.send(new.map(str::to_owned)).unwrap());
        for message in ["one", "one", "two"] {
            watched.set("key", message);
        }
        assert_eq!(warnings.all(), ["two"]);
        watched.clear("key");
        watched.clear("key");
        assert!(warnings.all().is_empty());
        assert_eq!(heard.try_iter().collect::<Vec<_>>(), [Some("one".to_owned()), None, None]);
    }

    #[test]
    fn one_warning_stands_for_those_beyond_the_limit() {
        let warnings = Warnings::default();
        for number in 0..2 * KEYS_MAX {
            warnings.set(&number.to_string(), number);
        }
        let all = warnings.all();
        assert_eq!(all.len(), KEYS_MAX + 1);
        assert!(all[0].starts_with("there were more than 1000 messages"));
    }
}
