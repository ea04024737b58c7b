//! Whether one schema can read the messages of another. Messages are matched by name, fields by number.

use std::collections::{BTreeMap, HashSet};

use prost_reflect::{
    Cardinality, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, OneofDescriptor, Syntax,
};

use crate::fault::Incompatibility;

const REASONS_MAX: usize = 100;

pub(super) fn check(
    reader: &FileDescriptor,
    writer: &FileDescriptor,
    is_exact: bool,
) -> Vec<Incompatibility> {
    let mut check =
        Check { reader, writer, is_exact, waiting: Vec::new(), seen: HashSet::new(), found: Vec::new() };
    let ours = reader.package_name();
    let theirs = writer.package_name();
    if ours != theirs {
        let description =
            format!("the package is '{ours}' in the reader's schema and '{theirs}' in the writer's schema");
        check.found.push(Incompatibility { kind: "PACKAGE_CHANGED", path: "#/".into(), description });
    }
    check.declared(writer.messages());
    check.waiting.reverse();
    while let Some((reader, writer)) = check.waiting.pop() {
        check.message(&reader, &writer);
    }
    check.found.truncate(REASONS_MAX);
    check.found
}

struct Check<'a> {
    reader: &'a FileDescriptor,
    writer: &'a FileDescriptor,
    /// Whether changes count that Confluent's registry accepts.
    is_exact: bool,
    /// Pairs of a reader's and a writer's message. A list instead of recursion, because chains of messages can be long.
    waiting: Vec<(MessageDescriptor, MessageDescriptor)>,
    seen: HashSet<(String, String)>,
    found: Vec<Incompatibility>,
}

impl Check<'_> {
    /// Each message in the writer's file can be that of a record.
    fn declared(&mut self, messages: impl Iterator<Item = MessageDescriptor>) {
        for writer in messages.filter(|message| !message.is_map_entry()) {
            let name = super::names::full_name(self.reader.package_name(), local_name(&writer));
            match self.reader.parent_pool().get_message_by_name(&name) {
                Some(reader) => {
                    self.compare_later(&reader, &writer);
                    self.declared(writer.child_messages().collect::<Vec<_>>().into_iter());
                }
                None => {
                    let name = writer.full_name();
                    let description =
                        format!("the message '{name}' of the writer's schema is not in the reader's schema");
                    self.found.push(Incompatibility {
                        kind: "MESSAGE_REMOVED",
                        path: path(&writer),
                        description,
                    });
                }
            }
        }
    }

    fn compare_later(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        if self.seen.insert((reader.full_name().into(), writer.full_name().into())) {
            self.waiting.push((reader.clone(), writer.clone()));
        }
    }

    fn report(&mut self, kind: &'static str, field: &FieldDescriptor, what: &str) {
        let message = field.parent_message();
        let number = field.number();
        let description = format!(
            "the field '{}' (number {number}) of the message '{}' {what}",
            field.name(),
            message.full_name()
        );
        self.found.push(Incompatibility { kind, path: format!("{}/{number}", path(message)), description });
    }

    fn message(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        for field in reader.fields() {
            let written = writer.get_field(field.number());
            if field.is_required() && !written.as_ref().is_some_and(|it| it.is_required() || !self.is_exact) {
                let what = "is required in the reader's schema, but not in the writer's schema";
                self.report("REQUIRED_FIELD_ADDED", &field, what);
            }
            written.inspect(|written| self.field(&field, written));
        }
        for field in
            writer.fields().filter(|field| field.is_required() && reader.get_field(field.number()).is_none())
        {
            let what = "is required in the writer's schema, but is not in the reader's schema";
            self.report("REQUIRED_FIELD_REMOVED", &field, what);
        }
        self.removed_from_oneofs(reader, writer);
        reader.oneofs().for_each(|oneof| self.moved_into(&oneof, writer));
    }

    fn field(&mut self, reader: &FieldDescriptor, writer: &FieldDescriptor) {
        let kind = match (reader.kind(), writer.kind()) {
            _ if reader.is_group() != writer.is_group() => "FIELD_KIND_CHANGED",
            (Kind::Message(ours), Kind::Message(theirs)) if self.is_same_type(&ours, &theirs) => {
                return self.compare_later(&ours, &theirs);
            }
            (Kind::Message(_), Kind::Message(_)) => "FIELD_NAMED_TYPE_CHANGED",
            (Kind::Message(_), _) | (_, Kind::Message(_)) => "FIELD_KIND_CHANGED",
            (ours, theirs) if encoding(&ours) != encoding(&theirs) => "FIELD_SCALAR_KIND_CHANGED",
            (Kind::String | Kind::Bytes, _) => return,
            _ if !self.is_exact && [reader, writer].into_iter().any(has_no_label) => return,
            // Repeated numbers may be packed, which the reader of a single number skips.
            _ if reader.is_list() != writer.is_list() => "FIELD_NUMERIC_LABEL_CHANGED",
            _ => return,
        };
        let ours = declaration(reader);
        let theirs = declaration(writer);
        self.report(
            kind,
            reader,
            &format!("is {ours} in the reader's schema and {theirs} in the writer's schema"),
        );
    }

    /// The name of a map's entry follows that of its field, which may change. A map is encoded like repeated entries.
    fn is_same_type(&self, reader: &MessageDescriptor, writer: &MessageDescriptor) -> bool {
        if reader.is_map_entry() || writer.is_map_entry() {
            let is_pair =
                |message: &MessageDescriptor| message.fields().take(3).map(|field| field.number()).eq([1, 2]);
            return is_pair(reader) && is_pair(writer);
        }
        let are_local = reader.parent_file() == *self.reader && writer.parent_file() == *self.writer;
        reader.full_name() == writer.full_name()
            || ((are_local || !self.is_exact) && local_name(reader) == local_name(writer))
    }

    /// The reader could not tell a case that it does not know from a oneof that is not set.
    fn removed_from_oneofs(&mut self, reader: &MessageDescriptor, writer: &MessageDescriptor) {
        let kept: HashSet<String> = reader.fields().filter_map(|field| oneof_name(&field)).collect();
        for field in writer.fields() {
            let Some(name) = oneof_name(&field).filter(|name| kept.contains(name)) else { continue };
            if reader.get_field(field.number()).and_then(|field| oneof_name(&field)).as_ref() != Some(&name) {
                let what = format!(
                    "is in the oneof '{name}' in the writer's schema, but not in the reader's schema"
                );
                self.report("ONEOF_FIELD_REMOVED", &field, &what);
            }
        }
    }

    /// Of fields that the writer can set together, the reader would keep only the last.
    fn moved_into(&mut self, oneof: &OneofDescriptor, writer: &MessageDescriptor) {
        let written = oneof.fields().filter_map(|field| writer.get_field(field.number()));
        // One field for each of the writer's oneofs, and before those each field that is in none.
        let origin = |field: &FieldDescriptor| {
            oneof_name(field).map_or((None, field.number()), |name| (Some(name), 0))
        };
        let mut origins: BTreeMap<_, FieldDescriptor> = BTreeMap::new();
        origins.extend(written.map(|field| (origin(&field), field)));
        let Some(((other_oneof, _), other)) = origins.last_key_value() else { return };
        let kind = if other_oneof.is_some() {
            "FIELD_MOVED_TO_EXISTING_ONEOF"
        } else {
            "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
        };
        let name = oneof.name();
        let other = other.name();
        let what = format!(
            "shares the oneof '{name}' with '{other}' in the reader's schema, but not in the writer's schema"
        );
        origins.values().take(origins.len() - 1).for_each(|field| self.report(kind, field, &what));
    }
}

/// `optional` in proto3 makes a oneof that is not written in the schema.
fn oneof_name(field: &FieldDescriptor) -> Option<String> {
    let oneof = field.containing_oneof().filter(|_| !field.field_descriptor_proto().proto3_optional())?;
    Some(oneof.name().into())
}

fn has_no_label(field: &FieldDescriptor) -> bool {
    let is_proto3 = field.parent_file().syntax() == Syntax::Proto3;
    oneof_name(field).is_some()
        || (is_proto3 && !field.is_list() && !field.field_descriptor_proto().proto3_optional())
}

/// The name without the package.
fn local_name(message: &MessageDescriptor) -> &str {
    message.full_name()[message.package_name().len()..].trim_start_matches('.')
}

fn path(message: &MessageDescriptor) -> String {
    format!("#/{}", local_name(message).replace('.', "/"))
}

/// One type for each group of types that can be read as each other.
fn encoding(kind: &Kind) -> Kind {
    match kind {
        Kind::Int32 | Kind::Uint32 | Kind::Uint64 | Kind::Bool | Kind::Enum(_) => Kind::Int64,
        Kind::Sint32 => Kind::Sint64,
        Kind::Sfixed32 => Kind::Fixed32,
        Kind::Sfixed64 => Kind::Fixed64,
        Kind::String => Kind::Bytes,
        other => other.clone(),
    }
}

/// For example `repeated int32`.
fn declaration(field: &FieldDescriptor) -> String {
    // Debug format: that of a kind is its name in Protobuf, such as `int32`.
    let name = |field: &FieldDescriptor| format!("{:?}", field.kind());
    match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            format!("'map<{}, {}>'", name(&entry.map_entry_key_field()), name(&entry.map_entry_value_field()))
        }
        _ => {
            let label = if field.cardinality() == Cardinality::Repeated { "repeated " } else { "" };
            format!("'{label}{}{}'", if field.is_group() { "group " } else { "" }, name(field))
        }
    }
}
