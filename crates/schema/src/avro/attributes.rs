//! Reads the attributes of types and fields that contain no other types.

use std::collections::{HashMap, HashSet};

use super::types::{Enum, Kind, Name, Naming, Properties};
use crate::document::Document;

/// Maximum length of a namespace. Every name in it has a copy.
const NAMESPACE_BYTES_MAX: usize = 1000;

const OF_TYPES: [&str; 10] =
    ["type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"];
const OF_FIELDS: [&str; 6] = ["name", "type", "doc", "default", "order", "aliases"];

pub(super) fn text<'a>(json: &'a Document, key: &str) -> Option<&'a str> {
    json.get(key)?.as_str()
}

pub(super) fn required<'a>(json: &'a Document, key: &str) -> Result<&'a Document, String> {
    json.get(key).ok_or_else(|| format!("\"{key}\" is missing in {}", json.excerpt()))
}

pub(super) fn required_text<'a>(json: &'a Document, key: &str) -> Result<&'a str, String> {
    let value = required(json, key)?;
    value.as_str().ok_or_else(|| format!("\"{key}\" must be a string, not {}", value.excerpt()))
}

pub(super) fn required_list<'a>(json: &'a Document, key: &str) -> Result<&'a [Document], String> {
    let value = required(json, key)?;
    value.items().ok_or_else(|| format!("\"{key}\" must be an array, not {}", value.excerpt()))
}

fn texts<'a>(json: &'a Document, key: &str) -> Result<Vec<&'a str>, String> {
    let fault = |item: &Document| format!("\"{key}\" must contain strings, not {}", item.excerpt());
    required_list(json, key)?.iter().map(|item| item.as_str().ok_or_else(|| fault(item))).collect()
}

/// The aliases of a type or a field, without repetitions.
pub(super) fn aliases<T: Clone + Eq + std::hash::Hash>(
    json: &Document,
    convert: impl Fn(&str) -> T,
) -> Result<Vec<T>, String> {
    let all = if json.get("aliases").is_some() { texts(json, "aliases")? } else { Vec::new() };
    let mut seen = HashSet::new();
    Ok(all.into_iter().map(convert).filter(|alias| seen.insert(alias.clone())).collect())
}

pub(super) fn naming(json: &Document, space: &str) -> Result<Naming, String> {
    let name = Name::new(required_text(json, "name")?, text(json, "namespace").unwrap_or(space));
    if name.simple().is_empty() {
        return Err(format!("the name is empty in {}", json.excerpt()));
    }
    if name.space().len() > NAMESPACE_BYTES_MAX {
        return Err(format!(
            "the namespace of '{}' is longer than {NAMESPACE_BYTES_MAX} bytes",
            name.simple()
        ));
    }
    if Kind::primitive(&name.0).is_some() {
        return Err(format!("'{}' is the name of a primitive type", name.0));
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

pub(super) fn enumeration(json: &Document) -> Result<Kind, String> {
    let symbols = texts(json, "symbols")?;
    let positions =
        positions(symbols.iter().copied()).map_err(|symbol| format!("the symbol '{symbol}' occurs twice"))?;
    let position_of = |symbol: &str| {
        positions
            .get(symbol)
            .copied()
            .ok_or_else(|| format!("the default '{symbol}' is not one of the symbols"))
    };
    let default = text(json, "default").map(position_of).transpose()?;
    Ok(Kind::Enum(Enum { symbols: symbols.into_iter().map(String::from).collect(), positions, default }))
}

pub(super) fn fixed(json: &Document) -> Result<Kind, String> {
    let size = required(json, "size")?;
    match size.as_i64() {
        Some(bytes @ 0..=0x7fff_fff7) => Ok(Kind::Fixed(bytes as usize)),
        _ => Err(format!("\"size\" must be a number of bytes, not {}", size.excerpt())),
    }
}

pub(super) fn order(field: &Document) -> Result<Option<&'static str>, String> {
    let Some(order) = field.get("order") else { return Ok(None) };
    match order.as_str().map(str::to_ascii_lowercase).as_deref() {
        Some("ascending") => Ok(None),
        Some("descending") => Ok(Some("descending")),
        Some("ignore") => Ok(Some("ignore")),
        _ => Err(format!("\"order\" must be ascending, descending or ignore, not {}", order.excerpt())),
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
