//! What a round has found to be wrong.

use std::collections::BTreeMap;

use klamm_link::fault::Fault;

#[derive(Default)]
pub struct Faults {
    pub of_link: Vec<Fault>,
    pub of_topics: BTreeMap<String, Fault>,
}
