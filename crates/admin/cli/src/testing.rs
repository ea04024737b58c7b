//! Parses the commands of changes, for tests that they make the same change.

use clap::{Command, Subcommand};
use klamm_operations::CommandLine;

/// The verb of a command, such as `create` with its flags for `topic create`.
pub fn parsed<Verb: Subcommand>(command: &CommandLine) -> Verb {
    let matches = Verb::augment_subcommands(Command::new("noun")).try_get_matches_from(command.arguments());
    let verb = matches.and_then(|matches| Verb::from_arg_matches(&matches));
    verb.unwrap_or_else(|error| panic!("{command}: {error}"))
}
