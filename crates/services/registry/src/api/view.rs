//! A version in a response.

use std::borrow::Cow;

use klamm_schema::Format;

use super::context::Inputs;
use crate::subjects::content::Entry;
use crate::subjects::fault::{self, Fault};
use crate::subjects::json::Object;

/// The schema in the form that the parameter `format` asks for. Forms that its type does not have are ignored.
pub fn text<'a>(inputs: Inputs<'_>, entry: &'a Entry) -> Result<Cow<'a, str>, Fault> {
    let content = entry.content();
    let form = inputs.call.query.get("format").unwrap_or_default().to_ascii_lowercase();
    if !matches!(
        (&*form, content.format()),
        ("serialized", Some(Format::Protobuf)) | ("resolved", Some(Format::Avro))
    ) {
        return Ok(Cow::Borrowed(&content.text));
    }
    let schema = inputs.state.parse(&entry.subject, content);
    let schema = schema.map_err(|cause| fault::invalid_schema(&content.kind, cause))?;
    let Some(file) = schema.protobuf() else {
        if let Some(hidden) =
            inputs.state.referenced_by(&entry.subject, content).find(|subject| !inputs.may_read(subject))
        {
            return Err(Fault::forbidden(format!(
                "User is denied reading subject {hidden}, to which the schema refers"
            )));
        }
        let too_deep = || fault::invalid_schema(&content.kind, "it is nested too deeply with its references");
        return schema.resolved().map(Cow::Owned).ok_or_else(too_deep);
    };
    Ok(file.serialized().into())
}

/// The subject and the version of an entry, as JSON.
pub fn place(entry: &Entry) -> Object {
    Object::default().with("subject", &*entry.subject).with("version", entry.version)
}

/// Adds the schema and what belongs to it.
pub fn add_content(object: Object, entry: &Entry, text: &str, with_new_fields: bool) -> Object {
    let content = entry.content();
    let object = object.with_some("guid", with_new_fields.then(|| entry.stored.guid.to_string()));
    let object = object.with_if(
        with_new_fields || content.format() != Some(Format::Avro),
        "schemaType",
        &content.kind,
    );
    content.add_attachments(object).with("schema", text)
}

pub fn version_with_text(inputs: Inputs<'_>, entry: &Entry, text: &str) -> Object {
    let with_new_fields = inputs.call.accepts_new_fields;
    let object = add_content(place(entry).with("id", entry.id), entry, text, with_new_fields);
    object.with_if(with_new_fields, "deleted", entry.is_deleted)
}

pub fn version(inputs: Inputs<'_>, entry: &Entry) -> Result<Object, Fault> {
    Ok(version_with_text(inputs, entry, &text(inputs, entry)?))
}
