//! The schemas of Klamm's messages, which the derive macro generates.

use super::definition::{Default, Definition, Field};
use klamm_base::codec::{FieldDefault, FieldSchema, Kind, Listener, MessageSchema, MessageType, Type};

/// The first tag of the fields that only Klamm has.
const OWN_TAG: u32 = 19276;

/// Every message of every crate, sorted by name.
pub fn definitions() -> Vec<Definition> {
    let mut definitions: Vec<Definition> = registries().map(|message| definition(message.schema)).collect();
    definitions.sort_by(|a, b| a.name.cmp(&b.name));
    definitions
}

/// The crates that define messages.
fn registries() -> impl Iterator<Item = &'static MessageType> {
    let messages = klamm_wire::registry().iter().chain(klamm_metadata::records::registry());
    messages.chain(klamm_coordinator::registry()).chain(klamm_raft::records::registry())
}

fn definition(schema: &MessageSchema) -> Definition {
    let (kind, api_key, listeners) = match schema.kind {
        Kind::Request { api_key, listeners } => ("request", Some(api_key), listeners),
        Kind::Response { api_key } => ("response", Some(api_key), &[][..]),
        Kind::Header => ("header", None, &[][..]),
        Kind::Metadata { api_key } => ("metadata", Some(api_key), &[][..]),
        Kind::CoordinatorKey { api_key } => ("coordinator-key", Some(api_key), &[][..]),
        Kind::CoordinatorValue { api_key } => ("coordinator-value", Some(api_key), &[][..]),
        Kind::Data => ("data", None, &[][..]),
    };
    let mut listeners: Vec<String> = listeners.iter().map(|listener| word(*listener).to_owned()).collect();
    listeners.sort();
    Definition {
        name: schema.name().to_owned(),
        kind: kind.to_owned(),
        api_key,
        versions: schema.versions,
        flexible: schema.flexible,
        listeners,
        latest_version_unstable: schema.latest_version_unstable,
        fields: fields(schema.body.fields),
    }
}

fn word(listener: Listener) -> &'static str {
    match listener {
        Listener::Broker => "broker",
        Listener::Controller => "controller",
    }
}

/// Without those that only Klamm has.
fn fields(all: &[FieldSchema]) -> Vec<Field> {
    all.iter().filter(|it| it.tag < Some(OWN_TAG)).map(field).collect()
}

fn field(schema: &FieldSchema) -> Field {
    Field {
        name: schema.name.to_owned(),
        ty: schema.ty.to_string(),
        versions: schema.versions,
        nullable: schema.nullable,
        tagged: schema.tagged,
        tag: schema.tag,
        default: match schema.default {
            FieldDefault::Empty => Default::Empty,
            FieldDefault::Null => Default::Null,
            FieldDefault::True => Default::True,
            FieldDefault::Int(value) => Default::Int(value),
        },
        ignorable: schema.ignorable,
        key: schema.map_key,
        flexible: schema.flexible,
        fields: inner_fields(schema.ty),
    }
}

fn inner_fields(ty: &Type) -> Vec<Field> {
    match ty {
        Type::Array(element) => inner_fields(element),
        Type::Struct(schema) => fields(schema.fields),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The names of the private fields of a type, at any depth.
    fn own_fields(ty: &Type) -> Vec<&'static str> {
        match ty {
            Type::Array(element) => own_fields(element),
            Type::Struct(schema) => own_among(schema.fields),
            _ => Vec::new(),
        }
    }

    fn own_among(fields: &[FieldSchema]) -> Vec<&'static str> {
        let own = fields.iter().filter(|field| field.tag >= Some(OWN_TAG)).map(|field| field.name);
        own.chain(fields.iter().flat_map(|field| own_fields(field.ty))).collect()
    }

    #[test]
    fn one_page_lists_all_private_fields() {
        let page =
            std::fs::read_to_string(crate::root().join("docs/internals/protocol-extensions.md")).unwrap();
        let mut missing = Vec::new();
        let mut count = 0;
        for message in registries() {
            let name = message.schema.name();
            let column = if name.ends_with("Response") { 3 } else { 2 };
            let start = format!("| {} |", name.trim_end_matches("Request").trim_end_matches("Response"));
            let rows = page.lines().filter(|line| line.starts_with(&start));
            let listed: String = rows.filter_map(|row| row.split('|').nth(column)).collect();
            for field in own_among(message.schema.body.fields) {
                count += 1;
                if !listed.contains(&format!("`{field}`")) {
                    missing.push(format!("{name}.{field}"));
                }
            }
        }
        assert_eq!(missing, [""; 0]);
        assert!(count >= 46, "only {count} fields were found");
    }
}
