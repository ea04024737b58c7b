//! What Confluent's registry accepts and the meta-schemas do not. It is corrected in the copy of a schema that is compiled, in
//! ways that leave the valid documents the same.

use serde_json::{Map, Value};

/// Keywords whose members are subschemas, and those whose values are data.
const WITH_NAMES: [&str; 6] =
    ["properties", "patternProperties", "dependencies", "dependentSchemas", "definitions", "$defs"];
const WITH_DATA: [&str; 4] = ["enum", "const", "default", "examples"];

/// Java's classes that JavaScript lacks.
const CLASSES: [(&str, &str); 9] = [
    ("Alpha", "A-Za-z"),
    ("Alnum", "0-9A-Za-z"),
    ("Digit", "0-9"),
    ("XDigit", "0-9A-Fa-f"),
    ("Lower", "a-z"),
    ("Upper", "A-Z"),
    ("Space", r" \t-\r"),
    ("Print", " -~"),
    ("Punct", r"!-/:-@\[-`{-~"),
];

/// `references` has all values of `$ref` in the schema and its dependencies.
pub(super) fn repair(schema: &mut Value, references: &str) {
    match schema {
        Value::Array(schemas) => schemas.iter_mut().for_each(|schema| repair(schema, references)),
        Value::Object(keywords) => {
            repair_keywords(keywords, references);
            for (keyword, value) in
                keywords.iter_mut().filter(|(keyword, _)| !WITH_DATA.contains(&keyword.as_str()))
            {
                match value.as_object_mut().filter(|_| WITH_NAMES.contains(&keyword.as_str())) {
                    Some(members) => members.values_mut().for_each(|schema| repair(schema, references)),
                    None => repair(value, references),
                }
            }
        }
        _ => {}
    }
}

pub(super) fn add_references(value: &Value, references: &mut String) {
    references.extend(value["$ref"].as_str());
    let members = value.as_object().into_iter().flat_map(Map::values);
    members.chain(value.as_array().into_iter().flatten()).for_each(|part| add_references(part, references));
}

fn repair_keywords(keywords: &mut Map<String, Value>, references: &str) {
    keywords.retain(|keyword, value| match (keyword.as_str(), value) {
        ("examples", value) => value.is_array(),
        ("$comment" | "title" | "description", value) => !value.is_null(),
        ("$id", Value::String(id)) => !id.starts_with("#/"),
        ("required", Value::Array(names)) => {
            let mut seen = std::collections::HashSet::new();
            names.retain(|name| seen.insert(name.to_string()));
            !names.is_empty()
        }
        ("definitions" | "$defs", Value::Object(schemas)) => {
            let is_plain =
                |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte));
            let has_own_name =
                |schema: &Value| ["$id", "id", "$anchor"].iter().any(|key| schema.get(key).is_some());
            schemas.retain(|name, schema| {
                references.contains(name.as_str()) || !is_plain(name) || has_own_name(schema)
            });
            true
        }
        ("patternProperties", Value::Object(schemas)) => {
            *schemas = std::mem::take(schemas)
                .into_iter()
                .map(|(pattern, schema)| (in_javascript(&pattern), schema))
                .collect();
            true
        }
        ("pattern", Value::String(pattern)) => {
            *pattern = in_javascript(pattern);
            true
        }
        _ => true,
    });
}

fn push_literal(character: char, pattern: &mut String) {
    match character.is_ascii_punctuation() {
        true => pattern.push_str(&format!(r"\x{:02x}", u32::from(character))),
        false => pattern.push(character),
    }
}

/// Translates the anchors, quotations and classes of Java's regular expressions.
fn in_javascript(pattern: &str) -> String {
    let mut translated = String::new();
    let mut characters = pattern.chars();
    let mut is_in_class = false;
    while let Some(character) = characters.next() {
        if character != '\\' {
            is_in_class = (is_in_class || character == '[') && character != ']';
            translated.push(character);
            continue;
        }
        let named = characters.as_str().strip_prefix("p{");
        let class = CLASSES
            .iter()
            .find_map(|(name, ranges)| Some((*ranges, named?.strip_prefix(name)?.strip_prefix('}')?)));
        match (characters.next(), class) {
            (_, Some((ranges, rest))) => {
                translated.extend(if is_in_class { ["", ranges, ""] } else { ["[", ranges, "]"] });
                characters = rest.chars();
            }
            (Some('Q'), _) => {
                let (quoted, rest) =
                    characters.as_str().split_once(r"\E").unwrap_or((characters.as_str(), ""));
                quoted.chars().for_each(|character| push_literal(character, &mut translated));
                characters = rest.chars();
            }
            (Some(class @ ('w' | 'd' | 's')), _) if is_in_class && characters.as_str().starts_with('-') => {
                translated.extend(['\\', class]);
                push_literal('-', &mut translated);
                characters.next();
            }
            (Some(character), _) if character.is_ascii_punctuation() => {
                push_literal(character, &mut translated)
            }
            (Some('A'), _) => translated.push('^'),
            (Some('z' | 'Z'), _) => translated.push('$'),
            (other, _) => translated.extend(['\\'].into_iter().chain(other)),
        }
    }
    translated
}
