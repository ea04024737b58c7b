//! Reads the attributes of types and fields that contain no other types.

use std::collections::{HashMap, HashSet};

use super::parse_fault::{NAMESPACE_BYTES_MAX, ParseFault};
use super::types::{Enum, Kind, Name, Naming, Properties};
use crate::document::Document;

const OF_TYPES: [&str; 10] =
    ["type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"];
const OF_FIELDS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) fn text<'a>(json: &'a Document, key: &str) -> Option<&'a str> {
    json.get(key)?.as_str()
}

pub(super) fn required<'a>(json: &'a Document, key: &'static str) -> Result<&'a Document, ParseFault> {
    json.get(key).ok_or_else(|| ParseFault::MissingAttribute { key, object: json.excerpt() })
}

pub(super) fn required_text<'a>(json: &'a Document, key: &'static str) -> Result<&'a str, ParseFault> {
    let value = required(json, key)?;
    value.as_str().ok_or_else(|| ParseFault::wrong(key, "be a string", value))
}

pub(super) fn required_list<'a>(json: &'a Document, key: &'static str) -> Result<&'a [Document], ParseFault> {
    let value = required(json, key)?;
    value.items().ok_or_else(|| ParseFault::wrong(key, "be an array", value))
}

fn texts<'a>(json: &'a Document, key: &'static str) -> Result<Vec<&'a str>, ParseFault> {
    let fault = |item: &Document| ParseFault::wrong(key, "contain strings", item);
    required_list(json, key)?.iter().map(|item| item.as_str().ok_or_else(|| fault(item))).collect()
}

/// The aliases of a type or a field, without repetitions.
pub(super) fn aliases<T: Clone + Eq + std::hash::Hash>(
    json: &Document,
    convert: impl Fn(&str) -> T,
) -> Result<Vec<T>, ParseFault> {
    let all = if json.get("aliases").is_some() { texts(json, "aliases")? } else { Vec::new() };
    let mut seen = HashSet::new();
    Ok(all.into_iter().map(convert).filter(|alias| seen.insert(alias.clone())).collect())
}

pub(super) fn naming(json: &Document, space: &str) -> Result<Naming, ParseFault> {
    let name = Name::new(required_text(json, "name")?, text(json, "namespace").unwrap_or(space));
    if name.simple().is_empty() {
        return Err(ParseFault::EmptyName { object: json.excerpt() });
    }
    if name.space().len() > NAMESPACE_BYTES_MAX {
        return Err(ParseFault::LongNamespace(name.simple().into()));
    }
    if Kind::primitive(&name.0).is_some() {
        return Err(ParseFault::PrimitiveName(name.0));
    }
    // In Java, ".Old" too is in the namespace of the type, and the stored text has no dot.
    let aliases = aliases(json, |alias| Name::new(alias.trim_start_matches('.'), name.space()))?;
    Ok(Naming { name, doc: text(json, "doc").map(String::from), aliases })
}

/// The position of each name, or the name that occurs twice.
pub(super) fn positions<'a>(names: impl Iterator<Item = &'a str>) -> Result<HashMap<String, usize>, &'a str> {
    let mut positions = HashMap::new();
    for (position, name) in names.enumerate() {
        if positions.insert(name.into(), position).is_some() {
            return Err(name);
        }
    }
    Ok(positions)
}

pub(super) fn enumeration(json: &Document) -> Result<Kind, ParseFault> {
    let symbols = texts(json, "symbols")?;
    let positions = positions(symbols.iter().copied())
        .map_err(|symbol| ParseFault::Repeated { what: "symbol", name: symbol.into() })?;
    let position_of = |symbol: &str| {
        positions.get(symbol).copied().ok_or_else(|| ParseFault::UnknownDefaultSymbol(symbol.into()))
    };
    let default = text(json, "default").map(position_of).transpose()?;
    Ok(Kind::Enum(Enum { symbols: symbols.into_iter().map(String::from).collect(), positions, default }))
}

pub(super) fn fixed(json: &Document) -> Result<Kind, ParseFault> {
    let size = required(json, "size")?;
    match size.as_i64() {
        Some(bytes @ 0..=0x7fff_fff7) => Ok(Kind::Fixed(bytes as usize)),
        _ => Err(ParseFault::wrong("size", "be a number of bytes", size)),
    }
}

pub(super) fn order(field: &Document) -> Result<Option<&'static str>, ParseFault> {
    let Some(order) = field.get("order") else { return Ok(None) };
    match order.as_str().map(str::to_ascii_lowercase).as_deref() {
        Some("ascending") => Ok(None),
        Some("descending") => Ok(Some("descending")),
        Some("ignore") => Ok(Some("ignore")),
        _ => Err(ParseFault::wrong("order", "be ascending, descending or ignore", order)),
    }
}

pub(super) fn type_properties(json: &Document, kind: &Kind) -> Properties {
    properties(json, |key| OF_TYPES.contains(&key) || (key == "default" && matches!(kind, Kind::Enum(_))))
}

pub(super) fn field_properties(json: &Document) -> Properties {
    properties(json, |key| OF_FIELDS.contains(&key))
}

fn properties(json: &Document, is_reserved: impl Fn(&str) -> bool) -> Properties {
    let members = json.members().unwrap_or_default().iter().filter(|(key, _)| !is_reserved(key));
    members.map(|(key, value)| (key.clone(), super::numbers::respelled(value))).collect()
}

pub(super) fn default(field: &Document, kind: Option<&Kind>) -> Option<Document> {
    let default = field.get("default")?;
    // Java converts "1.5" and "NaN" for these two types.
    if let (Some(Kind::Float | Kind::Double), Some(text)) = (kind, default.as_str())
        && let Ok(number) = text.trim().parse::<f64>()
    {
        return Some(super::numbers::floating(number));
    }
    Some(super::numbers::respelled(default))
}
