//! JSON Schema, drafts 4 to 2020-12: the validation of schemas and documents, and the rules of compatibility.

mod compatibility;
mod graph;
mod keywords;
mod node;
mod patterns;
mod repair;
mod schema;
mod sources;
#[cfg(test)]
mod tests;
mod unevaluated;
mod validation;

pub(crate) use schema::JsonSchema;
