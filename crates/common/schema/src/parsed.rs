//! What each format receives and implements.

use std::any::Any;
use std::fmt::Debug;

use crate::fault::{Incompatibility, SchemaFault};
use crate::rules::Rules;

/// A schema to which another one refers, directly or not.
#[derive(Clone, Copy, Debug)]
pub struct Dependency<'a> {
    /// The name in the referring schema: a full name in Avro, a `$ref` in JSON Schema, an import in Protobuf.
    pub name: &'a str,
    pub text: &'a str,
}

/// A parsed schema of one format. `Schema` has the same methods and describes them.
pub(crate) trait Parsed: Any + Debug + Send + Sync {
    fn canonical(&self) -> &str;
    fn normalized(&self) -> String;
    fn resolved(&self) -> Option<String> {
        None
    }
    fn name(&self) -> Option<String>;
    fn check_without_defaults(&self) -> Result<(), SchemaFault> {
        Ok(())
    }
    fn check_as_new(&self) -> Result<(), SchemaFault> {
        self.check_without_defaults()
    }
    /// `writer` has the same format.
    fn incompatibilities(&self, writer: &dyn Any, rules: Rules) -> Vec<Incompatibility>;
    fn encode(&self, json: &str) -> Result<Vec<u8>, SchemaFault>;
    fn decode(&self, payload: &[u8]) -> Result<String, SchemaFault>;
    fn decode_readable(&self, payload: &[u8]) -> Result<String, SchemaFault> {
        self.decode(payload)
    }
}
