//! What a task remembers about the index of each topic.

use std::cell::Cell;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::rc::Rc;
use std::sync::Arc;

use klamm_connect_api::Failure;

use super::action::Target;
use super::index::name_of;
use super::options::Options;

/// Maximum number of topics whose targets are kept. A transform may make a topic for each day.
const TOPICS_MAX: usize = 10_000;

pub struct TopicState {
    pub target: Target,
    pub prepared: Cell<Prepared>,
}

/// For what an index is known to be ready. Each variant includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd)]
pub enum Prepared {
    Nothing,
    Deletes,
    Documents,
}

#[derive(Default)]
pub struct Topics(HashMap<Arc<str>, Rc<TopicState>>);

impl Topics {
    /// Returns the state of a topic, and adds it if it is new. Forgetting a state is harmless: its index is
    /// only checked again.
    pub fn state(&mut self, topic: &Arc<str>, options: &Options) -> Result<Rc<TopicState>, Failure> {
        if self.0.len() >= TOPICS_MAX {
            self.0.clear();
        }
        match self.0.entry(topic.clone()) {
            Entry::Occupied(entry) => Ok(entry.get().clone()),
            Entry::Vacant(entry) => {
                let target = Target {
                    index: name_of(topic, &options.destination)?,
                    ids: options.ids_of(topic),
                    ignores_schema: options.ignores_schema.contains(topic),
                };
                let state = TopicState { target, prepared: Cell::new(Prepared::Nothing) };
                Ok(entry.insert(Rc::new(state)).clone())
            }
        }
    }
}
