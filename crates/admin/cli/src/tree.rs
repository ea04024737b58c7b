//! The whole command line: global flags and nouns.

use std::ffi::OsString;
use std::process::ExitCode;

use clap::{CommandFactory, Parser, Subcommand};
use klamm_operations::similar;

use crate::client::TargetFlags;
use crate::commands::{self, Noun};
use crate::context::Context;
use crate::exit::{Done, Exit};
use crate::habits;
use crate::manual::{self, Manual};
use crate::output::Format;
use crate::program::Program;

/// The global flags, which may also precede the noun.
const SHORT_FLAGS: [&str; 3] = ["-b", "-X", "-o"];
const LONG_FLAGS: [&str; 9] = [
    "brokers",
    "bootstrap-server",
    "profile",
    "command-config",
    "client-property",
    "registry",
    "connect-url",
    "timeout",
    "output",
];

/// Apache Kafka in one binary
#[derive(Parser)]
#[command(name = "klamm", version, disable_help_subcommand = true)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
    #[command(flatten)]
    target: TargetFlags,
    /// table, wide (more columns), json, or name (only names)
    #[arg(short, long, global = true, value_enum, default_value_t, value_name = "FORMAT")]
    #[arg(help_heading = "Global options", display_order = 210, hide_possible_values = true)]
    output: Format,
}

#[derive(Subcommand)]
enum Command {
    #[command(flatten)]
    Noun(Box<Noun>),
    #[command(flatten)]
    Manual(Manual),
}

/// Whether a command of this crate begins with this word. Does not build the parser.
pub fn accepts(word: &str) -> bool {
    let long = word.strip_prefix("--").and_then(|flag| flag.split('=').next());
    Command::has_subcommand(word)
        || SHORT_FLAGS.iter().any(|flag| word.starts_with(flag))
        || long.is_some_and(|flag| LONG_FLAGS.contains(&flag))
}

/// All commands of this crate with their flags, including those that the help hides.
pub fn definition() -> clap::Command {
    Arguments::command()
}

/// The nouns with their summaries.
pub fn nouns() -> Vec<(String, String)> {
    let root = Arguments::command();
    let nouns = root.get_subcommands().filter(|noun| !noun.is_hide_set());
    nouns
        .map(|noun| (noun.get_name().to_owned(), noun.get_about().cloned().unwrap_or_default().to_string()))
        .collect()
}

/// Runs the command with these words after the program's name.
pub fn run(words: &[OsString], program: Program) -> ExitCode {
    let arguments = Arguments::parse_from(
        [OsString::from("klamm")]
            .into_iter()
            .chain(with_properties_together(&habits::translate(words.to_vec()))),
    );
    let context = Context::new(arguments.target, arguments.output, program);
    let done = match arguments.command {
        Command::Noun(noun) => block_on(async {
            match commands::run(*noun, &context).await {
                Err(Exit::Fault(fault)) if fault.absent.is_some() => {
                    Err(similar::suggest(&context.cluster().await?, fault).await.into())
                }
                done => done,
            }
        }),
        Command::Manual(manual) => block_on(manual::run(manual, Arguments::command(), &context)),
    };
    done.map_or_else(|exit| exit.report(context.format), |()| ExitCode::SUCCESS)
}

/// Moves each `-X` from before the noun to the flags after the verb. The parser would keep only one of the two lists.
fn with_properties_together(mut words: &[OsString]) -> Vec<OsString> {
    let is_flag = |word: &OsString| word.as_encoded_bytes().starts_with(b"-");
    let mut kept = Vec::new();
    let mut moved = Vec::new();
    while let [flag, _, ..] = words
        && is_flag(flag)
    {
        let flag = flag.to_string_lossy();
        let has_value = if flag.starts_with("--") { flag.contains('=') } else { flag.len() > 2 };
        let (option, rest) = words.split_at(if has_value { 1 } else { 2 });
        let is_property = flag.starts_with("-X") || flag.starts_with("--client-property");
        if is_property { &mut moved } else { &mut kept }.extend_from_slice(option);
        words = rest;
    }
    let (command, flags) = words.split_at(words.iter().position(is_flag).unwrap_or(words.len()));
    [&kept, command, &moved, flags].concat()
}

fn block_on(command: impl Future<Output = Done>) -> Done {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let done = tokio::task::LocalSet::new().block_on(&runtime, command);
    // Does not wait for DNS requests that are still running.
    runtime.shutdown_background();
    done
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_definition_is_consistent() {
        Arguments::command().debug_assert();
    }

    #[test]
    fn properties_may_be_on_both_sides_of_the_command() {
        let words: Vec<_> =
            "-X a=1 -ojson --client-property=b=2 profile list -Xc=3".split(' ').map(OsString::from).collect();
        let arguments =
            Arguments::parse_from(["klamm".into()].into_iter().chain(with_properties_together(&words)));
        assert_eq!(Vec::from_iter(arguments.target.properties().unwrap().into_keys()), ["a", "b", "c"]);
    }

    #[test]
    fn global_flags_may_come_first() {
        for flag in Arguments::command().get_arguments() {
            assert!(flag.get_long().is_none_or(|long| accepts(&format!("--{long}=x"))), "{flag:?}");
            assert!(flag.get_short().is_none_or(|short| accepts(&format!("-{short}"))), "{flag:?}");
        }
    }
}
