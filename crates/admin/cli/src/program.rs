//! What the commands need to know about the rest of the program.

use klamm_settings::Settings;

#[derive(Clone, Copy)]
pub struct Program {
    /// The commands that start a node, for completions and man pages.
    pub commands: fn() -> Vec<clap::Command>,
    /// The names of Kafka's tools, for the same.
    pub tools: fn() -> Vec<&'static str>,
    /// Reads key stores and logins as a node does at its start, and returns why they cannot be used.
    pub check_files: fn(&Settings) -> Vec<String>,
}
