//! The result of one check.

use std::fmt::Display;

use serde::Serialize;

use crate::output::Tone;

#[derive(Clone, Debug, Serialize)]
pub struct Check {
    pub name: String,
    pub verdict: Verdict,
    /// What was observed.
    pub evidence: String,
    /// Whole sentences.
    pub remedy: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    Ok,
    /// The user lacks a permission, or the cluster a request.
    Unknown,
    /// Some clients or operations will fail.
    Warning,
    Failed,
}

impl Check {
    pub fn ok(name: &str, evidence: impl Display) -> Check {
        Check { name: name.to_owned(), verdict: Verdict::Ok, evidence: evidence.to_string(), remedy: None }
    }

    pub fn unknown(name: &str, evidence: impl Display) -> Check {
        Check { verdict: Verdict::Unknown, ..Check::ok(name, evidence) }
    }

    pub fn warning(name: &str, evidence: impl Display, remedy: impl Display) -> Check {
        Check { verdict: Verdict::Warning, ..Check::failed(name, evidence, remedy) }
    }

    pub fn failed(name: &str, evidence: impl Display, remedy: impl Display) -> Check {
        Check { verdict: Verdict::Failed, remedy: Some(remedy.to_string()), ..Check::ok(name, evidence) }
    }
}

impl Verdict {
    pub fn tone(self) -> Tone {
        match self {
            Verdict::Ok => Tone::Good,
            Verdict::Unknown => Tone::Dim,
            Verdict::Warning => Tone::Warning,
            Verdict::Failed => Tone::Bad,
        }
    }
}
