//! The OpenAPI document, against which every JSON response of the tests is checked.

use std::collections::BTreeMap;
use std::sync::Mutex;

use klamm_schema::{Format, Schema};
use serde_json::{Map, Value, json};

pub struct Document {
    json: Value,
    /// By the text of their schemas. Parsing one takes longer than most requests.
    validators: Mutex<BTreeMap<String, Schema>>,
}

/// A method and a path of the document.
pub struct Operation<'a> {
    /// In capitals.
    pub method: String,
    pub path: &'a str,
    pub description: &'a Value,
}

impl Operation<'_> {
    /// The path with `1` for each parameter, which is both a name and a number.
    pub fn target(&self) -> String {
        Vec::from_iter(self.path.split('/').map(|segment| if is_parameter(segment) { "1" } else { segment }))
            .join("/")
    }

    pub fn is_public(&self) -> bool {
        self.description["security"] == json!([])
    }

    pub fn parameters(&self) -> &[Value] {
        self.description["parameters"].as_array().expect("parameters")
    }

    pub fn is_change(&self) -> bool {
        self.parameters().iter().any(|parameter| parameter["name"] == "dry_run")
    }

    fn matches(&self, method: &str, target: &str) -> bool {
        let path = target.split('?').next().unwrap_or_default();
        let mut pairs = self.path.split('/').zip(path.split('/'));
        self.method == method
            && self.path.split('/').count() == path.split('/').count()
            && pairs.all(|(expected, segment)| is_parameter(expected) || expected == segment)
    }
}

impl Document {
    pub fn new(json: Value) -> Document {
        Document { json, validators: Mutex::default() }
    }

    pub fn operations(&self) -> impl Iterator<Item = Operation<'_>> {
        self.json["paths"].as_object().expect("paths").iter().flat_map(|(path, methods)| {
            let methods = methods.as_object().expect("methods").iter();
            methods.map(|(method, description)| Operation {
                method: method.to_uppercase(),
                path,
                description,
            })
        })
    }

    /// Panics unless `value` fits what the document says about a successful response.
    #[track_caller]
    pub fn check(&self, method: &str, target: &str, content_type: &str, value: &Value) {
        let matching = self.operations().filter(|operation| operation.matches(method, target));
        let operation = matching.min_by_key(|it| Vec::from_iter(it.path.split('/').map(is_parameter)));
        let operation = operation.unwrap_or_else(|| panic!("the document lacks {method} {target}"));
        let schema = &operation.description["responses"]["200"]["content"][content_type]["schema"];
        // A download may have any content.
        if let Some(Err(fault)) =
            (!schema.is_null()).then(|| self.validator(schema).encode(&value.to_string()))
        {
            panic!("{method} {target} differs from the document: {fault}");
        }
    }

    /// Panics if the schema is invalid or refers to one that the document lacks.
    pub fn validator(&self, schema: &Value) -> Schema {
        if let Some(known) = self.validators.lock().unwrap().get(&schema.to_string()) {
            return known.clone();
        }
        let mut used = Map::new();
        self.add_components(schema, &mut used);
        let draft = "https://json-schema.org/draft/2020-12/schema";
        let whole = json!({"$schema": draft, "allOf": [schema], "components": {"schemas": used}});
        let validator = Schema::parse(Format::Json, &whole.to_string(), &[])
            .unwrap_or_else(|fault| panic!("{schema}: {fault}"));
        self.validators.lock().unwrap().insert(schema.to_string(), validator.clone());
        validator
    }

    /// Adds the schemas to which a value refers, directly or through others.
    fn add_components(&self, value: &Value, used: &mut Map<String, Value>) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.add_components(item, used)),
            Value::Object(members) => members.values().for_each(|member| self.add_components(member, used)),
            Value::String(text) => {
                if let Some(name) = text.strip_prefix("#/components/schemas/")
                    && !used.contains_key(name)
                    && let Some(component) = self.json["components"]["schemas"].get(name)
                {
                    used.insert(name.to_owned(), component.clone());
                    self.add_components(component, used);
                }
            }
            _ => {}
        }
    }
}

fn is_parameter(segment: &str) -> bool {
    segment.starts_with('{')
}
