//! What the commands need to know about the rest of the program.

use klamm_config::Settings;

#[derive(Clone, Copy)]
pub struct Program {
    /// The commands with parsers of their own, for completions and man pages.
    pub commands: fn() -> Vec<OtherCommand>,
    /// Reads key stores and logins as a node does at its start, and returns why they cannot be used.
    pub check_files: fn(&Settings) -> Vec<String>,
}

pub struct OtherCommand {
    pub name: &'static str,
    /// The text of `--help`; `None` for one of Kafka's tools.
    pub help: Option<String>,
}
