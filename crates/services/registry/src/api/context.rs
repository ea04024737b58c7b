//! What a decision depends on, besides the request and the state.

use super::action::Operation;
use super::call::Call;
use crate::subjects::candidate::Defaults;
use crate::subjects::fault::Fault;
use crate::subjects::level::Level;
use crate::subjects::record::Record;
use crate::subjects::state::State;

#[derive(Clone, Copy)]
pub struct Context<'a> {
    /// Maximum size of a schema with its references, metadata and rules.
    pub schema_bytes_max: usize,
    /// The level of subjects for which no config has one.
    pub default_level: Level,
    /// Whether clients can change modes.
    pub modes_mutable: bool,
    /// The id of the Kafka cluster.
    pub cluster_id: &'a str,
    /// The group of the registry's nodes.
    pub group_id: &'a str,
    /// Whether the client has a right for a subject. It is asked about the subjects that the path does not name: those in
    /// lists, those that have an id, and the targets of aliases and references. The empty subject stands for the whole registry.
    pub allows: &'a dyn Fn(Operation, &str) -> bool,
}

/// The body of the response and the records of a change.
pub type Change = Result<(String, Vec<Record>), Fault>;

/// Everything that the function for a resource needs.
#[derive(Clone, Copy)]
pub struct Inputs<'a> {
    pub state: &'a State,
    pub call: &'a Call,
    pub context: &'a Context<'a>,
    /// The scope of the call, or the subject for which that is an alias.
    pub subject: &'a str,
}

impl Inputs<'_> {
    pub fn defaults(&self) -> Defaults {
        Defaults { schema_bytes_max: self.context.schema_bytes_max, level: self.context.default_level }
    }

    pub fn flag(&self, name: &str) -> bool {
        self.call.query.flag(name)
    }

    pub fn may_read(&self, subject: &str) -> bool {
        (self.context.allows)(Operation::Read, subject)
    }
}
