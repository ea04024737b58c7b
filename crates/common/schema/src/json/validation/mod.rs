//! Validates documents in bounded time and stack, and says where they are invalid.
//!
//! A `Validator` is compiled from the same documents as the `Graph`, but has a form of its own: it keeps formats, dynamic
//! references and the drafts of embedded schemas, and needs no lookup by keyword.

mod applicators;
mod assertions;
mod compiler;
mod content;
mod evaluation;
mod formats;
mod hostname;
mod message;
mod meta;
mod positions;
mod rule;
mod values;

use serde_json::Value;

use self::evaluation::Evaluation;
use self::rule::{Anchor, Subschema};
use crate::fault::SchemaFault;

/// Maximum of the depth of a document times the number of nested subschemas for one value. It fits into a stack of 2 MiB.
const NESTING_MAX: usize = 1000;
/// Maximum number of steps in the search for a cause, in addition to ten for each byte of the document.
const STEPS_MAX: usize = 20_000;

#[derive(Debug)]
pub(super) struct Validator {
    /// The first one is the root.
    subschemas: Vec<Subschema>,
    /// For each schema resource, its dynamic anchors that a reference uses.
    anchors: Vec<Vec<Anchor>>,
    /// Number of different names of such anchors.
    anchor_names: usize,
}

impl Validator {
    /// `bytes` is the size of the document's text, and `longest_chain` the number of nested subschemas for one value.
    pub fn validate(&self, document: &Value, bytes: usize, longest_chain: usize) -> Result<(), SchemaFault> {
        let most = NESTING_MAX / longest_chain;
        if depth(document) > most {
            return Err(SchemaFault(format!(
                "with this schema, documents may be nested at most {most} levels deep"
            )));
        }
        self.check(document, STEPS_MAX + 10 * bytes).map_err(|cause| cause.located(document, ""))
    }

    /// Only an invalid document is evaluated a second time, for at most `steps`, to find the cause.
    fn check(&self, document: &Value, steps: usize) -> Result<(), message::Cause> {
        let mut evaluation = Evaluation::new(self);
        if evaluation.verdict(document)? { Ok(()) } else { Err(evaluation.cause(document, steps)) }
    }
}

fn depth(value: &Value) -> usize {
    1 + match value {
        Value::Array(items) => items.iter().map(depth).max().unwrap_or(0),
        Value::Object(members) => members.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}
