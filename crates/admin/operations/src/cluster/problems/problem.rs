//! A problem and its severity.

use schemars::JsonSchema;
use serde::Serialize;

use crate::CommandLine;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct Problem {
    /// The kind of problem, for programs, such as `node_down`.
    pub code: &'static str,
    pub severity: Severity,
    pub title: String,
    /// What was observed, and what follows from it.
    pub evidence: String,
    /// What to do.
    pub action: &'static str,
    /// A command that solves the problem or shows more.
    pub command: Option<String>,
    /// The path of a page of the console that does.
    pub link: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// Nothing has failed.
    Notice,
    /// Clients are served, but a further failure may end that.
    Warning,
    /// Clients get errors, or will soon.
    Critical,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Verdict {
    /// There are at most notices.
    Healthy,
    /// There are warnings.
    Degraded,
    Critical,
}

impl Severity {
    pub(super) fn problem(
        self,
        code: &'static str,
        title: String,
        evidence: String,
        action: &'static str,
    ) -> Problem {
        Problem { code, severity: self, title, evidence, action, command: None, link: None }
    }
}

impl Problem {
    pub(super) fn with_command(self, command: CommandLine) -> Problem {
        Problem { command: Some(command.to_string()), ..self }
    }

    pub(super) fn with_link(self, path: impl Into<String>) -> Problem {
        Problem { link: Some(path.into()), ..self }
    }
}
