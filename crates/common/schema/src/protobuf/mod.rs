//! Protobuf schemas: proto2 and proto3, as text or as a `FileDescriptorProto` in base64.

mod built_in;
mod comparable;
mod compatibility;
mod compiler;
mod data;
mod descriptor;
mod indexes;
mod limits;
mod literal;
mod maps;
mod names;
mod options;
mod order;
mod print;
mod public;
mod rules;
mod simplify;
mod source;
#[cfg(test)]
mod tests;
mod tolerance;

use std::any::Any;
use std::collections::HashSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use klamm_base::text::{Quoted, listed};
use prost_reflect::{DescriptorPool, FileDescriptor, MessageDescriptor};

use self::compiler::{Compiled, Compiler};
use self::simplify::Maps;
use self::source::Source;
use crate::fault::{Incompatibility, SchemaFault};
use crate::parsed::{Dependency, Parsed};
use crate::rules::Rules;

/// A parsed Protobuf schema, with the operations that other formats lack.
#[derive(Clone, Debug)]
pub struct Protobuf {
    compiled: Compiled,
    /// The message to which JSON is converted.
    message: Option<MessageDescriptor>,
}

impl Protobuf {
    pub(crate) fn parse(text: &str, dependencies: &[Dependency<'_>]) -> Result<Protobuf, SchemaFault> {
        let names = dependencies.iter().map(|dependency| dependency.name).collect();
        let mut compiler = Compiler::new(&names);
        for Dependency { name, text } in dependencies {
            let added = compiler.add_reference(name, text);
            added.map_err(|cause| SchemaFault(format!("in the reference {}, {cause}", Quoted(name))))?;
        }
        let compiled = compiler.finish(text).map_err(SchemaFault)?;
        let message = compiled.file.messages().next();
        Ok(Protobuf { compiled, message })
    }

    /// The text in the stored layout, without compiling it.
    pub(crate) fn layout(text: &str) -> Option<String> {
        limits::check(text, 0)
            .and_then(|_| Source::parse("", text))
            .ok()
            .map(|source| print::file(&source.file))
    }

    pub(crate) fn comparable_text(text: &str) -> Option<String> {
        limits::check(text, 0).ok()?;
        Some(comparable::text(Source::parse("", text).ok()?.file))
    }

    pub(crate) fn from_file_descriptor(file: &FileDescriptor) -> Result<Protobuf, SchemaFault> {
        let mut imports = Vec::new();
        add_imports(file, &mut HashSet::new(), &mut imports);
        let dependencies: Vec<_> = imports.iter().map(|(name, text)| Dependency { name, text }).collect();
        Protobuf::parse(&serialized(file), &dependencies)
    }

    pub(crate) fn with_message(&self, full_name: &str) -> Result<Protobuf, SchemaFault> {
        Ok(Protobuf { message: Some(self.find(full_name)?), ..self.clone() })
    }

    pub fn file(&self) -> &FileDescriptor {
        &self.compiled.file
    }

    /// The `FileDescriptorProto` in base64, which clients request with `format=serialized`.
    pub fn serialized(&self) -> String {
        serialized(&self.compiled.file)
    }

    /// Whether the schema was given in base64. A descriptor has lost the spelling of types and the order of options, so
    /// only its normalized text is sure to equal that of the file from which it was compiled.
    pub fn is_from_descriptor(&self) -> bool {
        self.compiled.is_from_descriptor
    }

    /// The imports that need a reference.
    pub fn imports(&self) -> Vec<String> {
        without_built_in(self.compiled.file.file_descriptor_proto().dependency.clone())
    }

    /// The imports that need a reference, for a schema that cannot be parsed without them.
    pub fn imports_of(text: &str) -> Result<Vec<String>, SchemaFault> {
        let text = text.strip_prefix('\u{feff}').unwrap_or(text);
        let file = source::descriptor_bytes(text).and_then(|bytes| match bytes {
            Some(bytes) => descriptor::decode(&bytes, &DescriptorPool::new(), Maps::All),
            None => limits::check(text, 0).and_then(|_| Source::parse("", text)).map(|source| source.file),
        });
        Ok(without_built_in(file.map_err(SchemaFault)?.dependency))
    }

    /// Whether registries know the file `import` without a reference.
    pub fn is_built_in(import: &str) -> bool {
        built_in::contains(import)
    }

    /// The bytes between the schema id and a message of the type `full_name`.
    pub fn message_indexes(&self, full_name: &str) -> Result<Vec<u8>, SchemaFault> {
        self.find(full_name).map(|message| indexes::of(&message))
    }

    /// Splits what follows the schema id in a record into the message indexes and the message.
    pub fn split_indexes(payload: &[u8]) -> Result<(Vec<usize>, &[u8]), SchemaFault> {
        indexes::split(payload)
    }

    /// Splits what follows the schema id in a record into the type of the message and the message.
    pub fn split_payload<'a>(&self, payload: &'a [u8]) -> Result<(MessageDescriptor, &'a [u8]), SchemaFault> {
        let (indexes, bytes) = indexes::split(payload)?;
        let fault =
            || SchemaFault(format!("the schema has no message with the indexes {}", listed(&indexes)));
        Ok((indexes::message_at(&self.compiled.file, &indexes).ok_or_else(fault)?, bytes))
    }

    fn find(&self, full_name: &str) -> Result<MessageDescriptor, SchemaFault> {
        let message = self.compiled.file.parent_pool().get_message_by_name(full_name);
        message.filter(|message| message.parent_file() == self.compiled.file).ok_or_else(|| {
            let names: Vec<_> = self
                .compiled
                .file
                .messages()
                .take(20)
                .map(|message| message.full_name().to_owned())
                .collect();
            SchemaFault(format!("the schema has no message '{full_name}'; it has [{}]", names.join(", ")))
        })
    }
}

impl Parsed for Protobuf {
    fn canonical(&self) -> &str {
        &self.compiled.canonical
    }

    /// Types and options have their full names.
    fn normalized(&self) -> String {
        let Compiled { file, undeclared, defect, canonical, .. } = &self.compiled;
        match descriptor::decode(&file.encode_to_vec(), file.parent_pool(), Maps::All) {
            Ok(mut file) if defect.is_none() => {
                undeclared.restore(&mut file);
                order::normalize(&mut file);
                print::file(&file)
            }
            // The compiled file lacks parts of the text, or its options are nested deeper than the decoder allows.
            _ => canonical.clone(),
        }
    }

    fn check_without_defaults(&self) -> Result<(), SchemaFault> {
        self.compiled.defect.clone().map_or(Ok(()), |defect| Err(SchemaFault(defect)))
    }

    fn name(&self) -> Option<String> {
        self.message.as_ref().map(|message| message.full_name().into())
    }

    fn incompatibilities(&self, writer: &dyn Any, rules: Rules) -> Vec<Incompatibility> {
        let writer = writer.downcast_ref::<Protobuf>();
        writer
            .map(|writer| {
                compatibility::check(&self.compiled.file, &writer.compiled.file, rules == Rules::Exact)
            })
            .unwrap_or_default()
    }

    fn encode(&self, json: &str) -> Result<Vec<u8>, SchemaFault> {
        let message = self.message.as_ref().ok_or_else(|| SchemaFault("the schema has no message".into()))?;
        let fault = |cause| SchemaFault(format!("the JSON is no valid '{}': {cause}", message.full_name()));
        Ok([indexes::of(message), data::encode(message, json).map_err(fault)?].concat())
    }

    fn decode(&self, payload: &[u8]) -> Result<String, SchemaFault> {
        let (message, bytes) = self.split_payload(payload)?;
        let fault = |cause| SchemaFault(format!("the data is no valid '{}': {cause}", message.full_name()));
        data::decode(&message, bytes).map_err(fault)
    }
}

fn serialized(file: &FileDescriptor) -> String {
    STANDARD.encode(file.encode_to_vec())
}

fn without_built_in(mut imports: Vec<String>) -> Vec<String> {
    imports.retain(|name| !built_in::contains(name));
    imports
}

/// Adds the name and the base64 of each file that `file` imports, after the files that this one imports.
fn add_imports(file: &FileDescriptor, seen: &mut HashSet<String>, imports: &mut Vec<(String, String)>) {
    for import in file.dependencies() {
        if !built_in::contains(import.name()) && seen.insert(import.name().into()) {
            add_imports(&import, seen, imports);
            imports.push((import.name().into(), serialized(&import)));
        }
    }
}
