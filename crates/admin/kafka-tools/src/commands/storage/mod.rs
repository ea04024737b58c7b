//! `kafka-storage`: a log directory's identity and first records. Kafka: `StorageTool`, `Formatter`.
//!
//! Intended differences from Kafka 4.4: keys of SCRAM users are not printed; directories are named in alphabetical order,
//! not in that of a hash map; `format` does not know levels that are not ready for production; of a Java stack trace, only
//! the message is printed.

pub mod ambiguity;
pub mod directories;
pub mod fault;
pub mod format;
pub mod fresh;
mod info;
pub(crate) mod scram;
pub(crate) mod versions;
mod voters;

pub(crate) use fault::StorageFault;
use klamm_base::rng::random_uuid;
use klamm_config::parse_properties;
use klamm_settings::Settings;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};
use klamm_tool_base::command_line::exit::Ending;
use klamm_tool_base::command_line::sub_commands::{SubCommand, SubCommands};
use std::io;

const CONFIG: ArgOpt = ArgOpt::new("config", 'c', ArgTakes::Value, "Properties file of the node.").required();

const STORAGE: ArgParser = ArgParser {
    prog: "kafka-storage",
    description: "Formats the log directories of a node, and prints their state.",
    options: &[],
    subcommands: &[
        ("info", "Print the state of the log directories."),
        ("format", "Format the log directories before the first start of the node."),
        ("version-mapping", "Print the feature levels of a release, by default the newest."),
        ("feature-dependencies", "Print the dependencies of feature levels."),
        ("random-uuid", "Print a random id."),
    ],
    metavar: None,
};

const INFO: ArgParser = ArgParser {
    prog: "kafka-storage info",
    description: "",
    options: &[CONFIG],
    subcommands: &[],
    metavar: None,
};

const RANDOM_UUID: ArgParser = ArgParser {
    prog: "kafka-storage random-uuid",
    description: "",
    options: &[],
    subcommands: &[],
    metavar: None,
};

const COMMANDS: SubCommands = SubCommands {
    main: &STORAGE,
    parsers: &[
        ("info", &INFO),
        ("format", &format::PARSER),
        ("version-mapping", &versions::MAPPING),
        ("feature-dependencies", &versions::DEPENDENCIES),
        ("random-uuid", &RANDOM_UUID),
    ],
    help_code: 0,
    reads_files: true,
};

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let SubCommand { name, matches, .. } = match COMMANDS.parse(arguments, env) {
        Ok(command) => command,
        Err(exit) => return Ending::argparse(&STORAGE).report(Err(exit), env),
    };
    match perform(name, &matches, env) {
        Ok(code) => Ok(code),
        Err(StorageFault::Print(error)) => Err(error),
        Err(fault) => writeln!(env.err, "{}{fault}", fault.thrown_as()).map(|()| 1),
    }
}

fn perform(subcommand: &str, matches: &Matches, env: &mut Environment<'_>) -> Result<u8, StorageFault> {
    match subcommand {
        "info" => info::info(&settings(matches)?, env),
        "format" => format::run(&settings(matches)?, matches, env).map(|()| 0),
        "version-mapping" => versions::mapping(matches, env.out).map(|()| 0),
        "feature-dependencies" => versions::dependencies(matches, env.out).map(|()| 0),
        _ => {
            writeln!(env.out, "{}", random_uuid(env.rng))?;
            Ok(0)
        }
    }
}

fn settings(matches: &Matches) -> Result<Settings, StorageFault> {
    let path = matches.value(CONFIG.long).unwrap_or_default();
    let text =
        std::fs::read(path).map_err(|source| StorageFault::Config { path: path.to_string(), source })?;
    let resolved = klamm_client_core::properties::Resolved::of(&parse_properties(&text)?)
        .map_err(StorageFault::Provider)?;
    Settings::for_tool(&resolved.properties).map_err(|fault| match resolved.hide(&fault.to_string()) {
        hidden if hidden != fault.to_string() => StorageFault::Provider(hidden),
        _ => fault.into(),
    })
}
