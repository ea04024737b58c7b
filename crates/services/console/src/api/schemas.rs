//! The subjects of the node's Schema Registry.

use std::time::Duration;

use klamm_client_core::registry::Registry;
use klamm_operations::schemas::{
    self, ChangedCompatibility, Compatibility, DeleteSchema, RegisterSchema, SchemaChange, SchemaDiff,
    SetCompatibility, Subject, SubjectList, SubjectQuery,
};
use klamm_operations::{Changed, Fault, FaultKind, Mode, Result};
use schemars::JsonSchema;
use serde::Deserialize;

use crate::routing::{Call, Method, Routes};

/// Maximum age of the list of subjects.
const AGE_MAX: Duration = Duration::from_secs(10);

pub fn routes(api: &mut Routes) {
    api.get("/schemas", "List subjects", list);
    api.get("/schemas/{subject}", "Describe a subject and one version", describe);
    api.get("/schemas/{subject}/diff", "Compare two versions", compare);
    api.action(Method::Post, "/schemas/{subject}/versions", "Register a schema", change::<RegisterSchema>);
    api.action(Method::Delete, "/schemas/{subject}", "Delete a subject", change::<DeleteSchema>);
    api.action(
        Method::Delete,
        "/schemas/{subject}/versions/{version}",
        "Delete a version",
        change::<DeleteSchema>,
    );
    api.action(
        Method::Put,
        "/schemas/{subject}/compatibility",
        "Set the compatibility level",
        change::<SetCompatibility>,
    );
    api.action(Method::Put, "/registry/compatibility", "Set the default compatibility level", set_default);
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct VersionQuery {
    subject: String,
    /// The default is the latest.
    version: Option<i32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DiffQuery {
    subject: String,
    /// The default is the version before `to`.
    from: Option<i32>,
    /// The default is the latest.
    to: Option<i32>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DefaultLevel {
    level: Compatibility,
}

fn registry(call: &Call) -> Result<&Registry> {
    call.registry().ok_or_else(|| {
        Fault::new(FaultKind::Unsupported, "this node has no Schema Registry")
            .with_remedy("Set klamm.schema.registry.listeners, and restart the node.")
    })
}

async fn list(call: Call, query: SubjectQuery) -> Result<SubjectList> {
    let registry = registry(&call)?;
    schemas::list(registry, &call.cached("subjects", AGE_MAX, schemas::all(registry)).await?, &query).await
}

async fn describe(call: Call, query: VersionQuery) -> Result<Subject> {
    schemas::describe(registry(&call)?, &query.subject, query.version).await
}

async fn compare(call: Call, query: DiffQuery) -> Result<SchemaDiff> {
    schemas::compare(registry(&call)?, &query.subject, query.from, query.to).await
}

async fn change<C: SchemaChange>(call: Call, change: C, mode: Mode) -> Result<Changed<C::Outcome>> {
    schemas::perform(&change, registry(&call)?, mode).await
}

async fn set_default(call: Call, input: DefaultLevel, mode: Mode) -> Result<Changed<ChangedCompatibility>> {
    change(call, SetCompatibility { subject: None, level: Some(input.level) }, mode).await
}
