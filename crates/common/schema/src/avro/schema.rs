//! A parsed Avro schema.

use std::any::Any;

use super::binary::{Input, budget_for, put_bytes};
use super::from_json::{Encoder, Source};
use super::parse::Parser;
use super::parse_fault::ParseFault;
use super::print::{Style, print};
use super::resolve::{Part, resolve};
use super::to_json::{latin1, to_json};
use super::types::{Id, Kind, Types};
use super::{compatibility, strict};
use crate::document::Document;
use crate::fault::{Incompatibility, SchemaFault};
use crate::parsed::{Dependency, Parsed};
use crate::rules::Rules;

#[derive(Debug)]
pub(crate) struct AvroSchema {
    pub(super) types: Types,
    pub(super) root: Id,
    /// The outermost types of the dependencies.
    referenced: Vec<Id>,
    /// The types before this one belong to dependencies.
    first_own: Id,
    canonical: String,
}

impl AvroSchema {
    pub fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<AvroSchema, SchemaFault> {
        let mut parser = Parser::default();
        let mut referenced = Vec::new();
        for Dependency { name, text } in dependencies {
            let root = add(&mut parser, text)
                .map_err(|cause| SchemaFault(format!("reference '{name}': {cause}")))?;
            referenced.push(root);
        }
        let first_own = parser.next_id();
        let root = add(&mut parser, text)?;
        let types = parser.finish()?;
        let canonical = print(&types, root, &referenced, Style::Java)?.to_string();
        Ok(AvroSchema { types, root, referenced, first_own, canonical })
    }

    /// The binary encoding for `reader` of a payload that was written with this schema.
    pub fn resolved(&self, reader: &AvroSchema, payload: &[u8]) -> Result<Vec<u8>, SchemaFault> {
        let mut with_length = Vec::new();
        if self.is_raw_bytes() {
            put_bytes(&mut with_length, payload);
        }
        let encoded = if self.is_raw_bytes() { &with_length } else { payload };
        Ok(resolve(Part(&self.types, self.root), Part(&reader.types, reader.root), encoded)?)
    }

    pub(super) fn encoded(&self, json: &str, source: Source) -> Result<Vec<u8>, SchemaFault> {
        let mut out = Vec::new();
        let budget = &mut budget_for(json.len());
        Encoder { types: &self.types, budget, out: &mut out, source }
            .value(self.root, &Document::parse_relaxed(json)?)?;
        Ok(out)
    }

    /// Converts a value in the binary encoding to the payload of a record.
    pub fn payload_of(&self, encoded: Vec<u8>) -> Result<Vec<u8>, SchemaFault> {
        Ok(if self.is_raw_bytes() { Input(&encoded).bytes()?.to_vec() } else { encoded })
    }

    /// In Confluent's wire format, the bytes of such a schema have no length.
    fn is_raw_bytes(&self) -> bool {
        matches!(self.types[self.root].kind, Kind::Bytes)
    }
}

fn add(parser: &mut Parser, text: &str) -> Result<Id, ParseFault> {
    parser.parse(&Document::parse_relaxed(text).map_err(ParseFault::Json)?, "")
}

impl Parsed for AvroSchema {
    fn canonical(&self) -> &str {
        &self.canonical
    }

    fn normalized(&self) -> String {
        let sorted = print(&self.types, self.root, &self.referenced, Style::Sorted);
        sorted.map_or_else(|_| self.canonical.clone(), |json| json.to_string())
    }

    fn resolved(&self) -> Option<String> {
        Some(print(&self.types, self.root, &[], Style::Java).ok()?.to_string())
    }

    fn name(&self) -> Option<String> {
        self.types[self.root].naming.as_ref().map(|naming| naming.name.0.clone())
    }

    fn check_without_defaults(&self) -> Result<(), SchemaFault> {
        strict::check_names(&self.types.0[self.first_own..])
    }

    fn check_as_new(&self) -> Result<(), SchemaFault> {
        self.check_without_defaults()?;
        strict::check_defaults(&self.types, &self.types.0[self.first_own..], self.canonical.len())
    }

    fn incompatibilities(&self, writer: &dyn Any, _: Rules) -> Vec<Incompatibility> {
        let compare = |writer: &AvroSchema| {
            compatibility::incompatibilities(&self.types, self.root, &writer.types, writer.root)
        };
        writer.downcast_ref().map(compare).unwrap_or_default()
    }

    fn encode(&self, json: &str) -> Result<Vec<u8>, SchemaFault> {
        self.payload_of(self.encoded(json, Source::Data)?)
    }

    fn decode(&self, payload: &[u8]) -> Result<String, SchemaFault> {
        if self.is_raw_bytes() {
            return Ok(Document::String(latin1(payload)).to_string());
        }
        Ok(to_json(&self.types, self.root, payload, false)?)
    }

    fn decode_readable(&self, payload: &[u8]) -> Result<String, SchemaFault> {
        if self.is_raw_bytes() {
            self.decode(payload)
        } else {
            Ok(to_json(&self.types, self.root, payload, true)?)
        }
    }
}
