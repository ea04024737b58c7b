//! The result of a validation (Kafka: `ConfigInfos`).

use klamm_connect_api::settings::Kind;
use klamm_connect_api::{Importance, Problem, Setting};
use serde_json::{Value, json};

use crate::config::secrets::HIDDEN;

/// A setting as a user interface shows it (Kafka: `ConfigKeyInfo`).
#[derive(Clone, Debug)]
pub struct Definition {
    pub setting: Setting,
    pub default: Option<String>,
    pub group: Option<String>,
    /// The place in the group, or -1.
    pub order: i32,
    /// `NONE`, `SHORT`, `MEDIUM` or `LONG`.
    pub width: &'static str,
    pub display_name: String,
}

impl Definition {
    /// A setting without a group.
    pub(super) fn plain(setting: &Setting) -> Definition {
        let default = match setting.default {
            Some(_) if setting.kind == Kind::Password => Some(HIDDEN.to_owned()),
            default => default.map(str::to_owned),
        };
        let display_name = setting.name.to_owned();
        Definition { setting: *setting, default, group: None, order: -1, width: "NONE", display_name }
    }

    pub(super) fn to_json(&self, name: &str) -> Value {
        json!({
            "name": name,
            "type": self.setting.kind.name(),
            "required": self.setting.is_required,
            "default_value": self.default,
            "importance": match self.setting.importance {
                Importance::High => "HIGH",
                Importance::Medium => "MEDIUM",
                Importance::Low => "LOW",
            },
            "documentation": self.setting.doc,
            "group": self.group,
            "width": self.width,
            "display_name": self.display_name,
            "dependents": [],
            "order_in_group": self.order,
        })
    }
}

/// One setting with its value and its errors.
#[derive(Clone, Debug, Default)]
pub struct Row {
    pub name: String,
    pub definition: Option<Definition>,
    /// A placeholder is not resolved, and a password is hidden.
    pub value: Option<String>,
    pub recommended: Vec<String>,
    pub errors: Vec<String>,
}

/// The settings of a connector with their errors. No text contains a secret.
#[derive(Clone, Debug, Default)]
pub struct Validation {
    /// The value of `connector.class`.
    pub class: String,
    pub groups: Vec<String>,
    pub rows: Vec<Row>,
    /// What users must know about a valid configuration.
    pub warnings: Vec<String>,
    /// The settings without effect.
    pub remarks: Vec<Problem>,
    /// The messages of those remarks that point to a mistake: a setting is unknown, or needs another one.
    pub likely_mistakes: Vec<String>,
    /// The unknown settings that are very close to known ones. They are errors only in a new configuration.
    pub misspellings: Vec<Problem>,
}

impl Validation {
    /// All errors.
    pub fn problems(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for row in &self.rows {
            for error in &row.errors {
                problems.push(Problem { name: row.name.clone(), message: error.clone() });
            }
        }
        problems
    }

    /// Adds an error, and a row for it if there is none.
    pub fn add_error(&mut self, name: &str, message: String) {
        let errors = &mut self.row(name).errors;
        if !errors.contains(&message) {
            errors.push(message);
        }
    }

    /// Makes the misspellings errors.
    pub(crate) fn refuse_misspellings(&mut self) {
        for Problem { name, message } in self.misspellings.clone() {
            self.add_error(&name, message);
        }
    }

    /// Java's message for a request that stores this configuration; `None` if it is valid.
    pub fn refusal(&self) -> Option<String> {
        let errors: Vec<String> = self.problems().into_iter().map(|problem| problem.message).collect();
        if errors.is_empty() {
            return None;
        }
        Some(format!(
            "Connector configuration is invalid and contains the following {} error(s):\n{}\nYou can also \
             find the above list of errors at the endpoint \
             `/connector-plugins/{{connectorType}}/config/validate`",
            errors.len(),
            errors.join("\n")
        ))
    }

    /// The response to `PUT /connector-plugins/{class}/config/validate`.
    pub fn to_json(&self) -> Value {
        let config = |row: &Row| {
            json!({
                "definition": row.definition.as_ref().map(|definition| definition.to_json(&row.name)),
                "value": {
                    "name": row.name,
                    "value": row.value,
                    "recommended_values": row.recommended,
                    "errors": row.errors,
                    "visible": true,
                },
            })
        };
        let configs: Vec<Value> = self.rows.iter().map(config).collect();
        json!({"name": self.class, "error_count": self.problems().len(), "groups": self.groups, "configs": configs})
    }

    /// The row with this name, which is appended if it is missing.
    pub(super) fn row(&mut self, name: &str) -> &mut Row {
        let index = match self.rows.iter().position(|row| row.name == name) {
            Some(index) => index,
            None => {
                self.rows.push(Row { name: name.to_owned(), ..Row::default() });
                self.rows.len() - 1
            }
        };
        &mut self.rows[index]
    }
}
