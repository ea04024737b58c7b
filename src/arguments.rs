//! The command line of `klamm`. Kafka's tools parse their own arguments.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;

use klamm_assembly::nearest;

use crate::names::{self, REGISTRY_START, RUN_CLASS, SERVER_START};
use crate::usage::Topic;

/// Commands that are suggested for a misspelt one.
const OWN_COMMANDS: [&str; 5] = ["dev", "serve", "schema-registry", "prepare-for-kafka", "install-links"];
const DEV_OPTIONS: [&str; 8] = [
    "--dir",
    "--port",
    "--console-port",
    "--registry-port",
    "--nodes",
    "--secure",
    "--ephemeral",
    "--override",
];
/// Maximum number of nodes of `klamm dev`: more do not fit on its screen.
const NODES_MAX: u16 = 9;
const SERVE_OPTIONS: [&str; 3] = ["--check", "--format", "--override"];

/// Name of a daemon, as Kafka's script gives it.
const DAEMON_NAME: &str = "kafkaServer";

/// Settings that contain log directories.
const DIR_SETTINGS: [&str; 3] = ["log.dir", "log.dirs", "metadata.log.dir"];

/// The command to run.
#[derive(Debug, PartialEq, Eq)]
pub enum Command {
    Dev(DevArguments),
    Serve(ServeArguments),
    Registry(SettingsArguments),
    PrepareForKafka(SettingsArguments),
    /// `kafka-server-start`
    Start(StartArguments),
    InstallLinks {
        dir: PathBuf,
    },
    /// `kafka-run-class` without a class, with the name that it was called by.
    RunClassUsage(OsString),
    /// One of Kafka's tools, called by its own name or as `klamm kafka-...`.
    Tool {
        name: String,
        arguments: Vec<OsString>,
    },
    /// `klamm topic` and the like, with all words after the program's name.
    Noun(Vec<OsString>),
    Help(Topic),
    /// The help of one of Kafka's tools, by its name.
    ToolHelp(String),
    Version,
}

/// `klamm dev`
#[derive(Debug, PartialEq, Eq)]
pub struct DevArguments {
    pub dir: Option<PathBuf>,
    /// Port of the first node; 0 chooses free ports.
    pub port: u16,
    pub console: ServicePort,
    pub registry: ServicePort,
    /// Number of nodes.
    pub nodes: u16,
    /// With TLS, SASL and ACLs.
    pub secure: bool,
    pub ephemeral: bool,
    pub overrides: Vec<(String, String)>,
}

/// Port of the first node's console or Schema Registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServicePort {
    /// The usual port if it is free.
    Usual,
    Given(u16),
    Off,
}

/// `klamm schema-registry` and `klamm prepare-for-kafka`
#[derive(Debug, Default, PartialEq, Eq)]
pub struct SettingsArguments {
    pub file: Option<PathBuf>,
    pub overrides: Vec<(String, String)>,
}

impl Default for DevArguments {
    fn default() -> Self {
        DevArguments {
            dir: None,
            port: 9092,
            console: ServicePort::Usual,
            registry: ServicePort::Usual,
            nodes: 1,
            secure: false,
            ephemeral: false,
            overrides: Vec::new(),
        }
    }
}

/// Arguments of `klamm serve`, and of `kafka-server-start`, which is translated to it.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ServeArguments {
    pub file: Option<PathBuf>,
    pub overrides: Vec<(String, String)>,
    /// Whether `KAFKA_*` variables are read, as in Kafka's image. Kafka's script ignores them.
    pub variables: bool,
    /// Formats the log directories for a new cluster if none of them is formatted.
    pub format: bool,
    /// Examines settings and directories instead of starting.
    pub check: bool,
}

/// Arguments of `kafka-server-start`.
#[derive(Debug, PartialEq, Eq)]
pub struct StartArguments {
    /// The name that it was called by.
    pub program: OsString,
    pub daemon: bool,
    /// Name of a daemon's log file: `kafkaServer`, or the `-name` of `kafka-run-class`.
    pub name: OsString,
    pub words: Vec<OsString>,
}

/// An invalid command line.
#[derive(Debug, PartialEq, Eq)]
pub enum UsageFault {
    UnknownCommand {
        word: String,
        meant: Option<String>,
    },
    UnknownOption {
        command: &'static str,
        option: String,
        meant: Option<&'static str>,
    },
    MissingValue(&'static str),
    BadPort(String),
    /// The option and its value.
    BadServicePort(&'static str, String),
    BadNodes(String),
    /// Not `name=value`.
    BadOverride(String),
    DirAndEphemeral,
    /// `--ephemeral` with a directory in `--override`.
    LogDirsAndEphemeral,
    /// `--secure` with a directory in `--override`.
    LogDirsAndSecure,
    SecondFile {
        command: &'static str,
        file: String,
    },
    MissingDir,
    /// The name of a directory is empty.
    EmptyDir,
    SecondDir(String),
    /// A Java class without a tool.
    UnknownClass(String),
}

impl fmt::Display for UsageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UsageFault::UnknownCommand { word, meant } => {
                write!(f, "unknown command {word}")?;
                suggest(f, meant.as_deref().map(|meant| format!("klamm {meant}")))?;
            }
            UsageFault::UnknownOption { command, option, meant } => {
                write!(f, "{command} has no option {option}")?;
                suggest(f, meant.as_deref())?;
            }
            UsageFault::MissingValue(option) => write!(f, "{option} needs a value")?,
            UsageFault::BadPort(text) => write!(f, "--port {text} is not a number from 0 to 65535")?,
            UsageFault::BadServicePort(option, text) => {
                write!(f, "{option} {text} is neither off nor a number from 0 to 65535")?
            }
            UsageFault::BadNodes(text) => write!(f, "--nodes {text} is not a number from 1 to {NODES_MAX}")?,
            UsageFault::BadOverride(text) => write!(f, "--override {text} is not name=value")?,
            UsageFault::DirAndEphemeral => {
                write!(f, "--ephemeral deletes the data at the end, so it cannot be used with --dir")?
            }
            UsageFault::LogDirsAndEphemeral => write!(
                f,
                "--ephemeral deletes the data at the end, so it cannot be used with --override log.dirs"
            )?,
            UsageFault::LogDirsAndSecure => write!(
                f,
                "--secure keeps its keys with the data, so use --dir instead of --override log.dirs"
            )?,
            UsageFault::SecondFile { command, file } => {
                write!(f, "{command} takes only one properties file; unexpected argument {file}")?
            }
            UsageFault::MissingDir => write!(f, "install-links needs a directory")?,
            UsageFault::EmptyDir => write!(f, "the name of the directory is empty")?,
            UsageFault::SecondDir(dir) => {
                write!(f, "install-links takes only one directory; unexpected argument {dir}")?
            }
            UsageFault::UnknownClass(class) => write!(f, "unknown Java class {class}")?,
        }
        write!(f, " (see klamm --help)")
    }
}

fn suggest(f: &mut fmt::Formatter<'_>, meant: Option<impl fmt::Display>) -> fmt::Result {
    meant.map_or(Ok(()), |meant| write!(f, "; did you mean {meant}?"))
}

/// Parses the whole command line, including the program's name.
pub fn parse(arguments: &[OsString]) -> Result<Command, UsageFault> {
    let Some((program, rest)) = arguments.split_first() else {
        return Ok(Command::Dev(DevArguments::default()));
    };
    if let Some(name) = names::tool(program) {
        return tool(name, program.clone(), rest);
    }
    let Some((first, rest)) = rest.split_first() else { return Ok(Command::Dev(DevArguments::default())) };
    if let Some(name) = names::tool(first) {
        let mut called = program.clone();
        called.push(" ");
        called.push(first);
        return tool(name, called, rest);
    }
    match first.to_string_lossy().as_ref() {
        "dev" => dev(Words::new(rest)),
        "serve" => serve(Words::new(rest)),
        "schema-registry" => registry(Words::new(rest)),
        "prepare-for-kafka" => {
            settings(Words::new(rest), "prepare-for-kafka", Topic::PrepareForKafka, Command::PrepareForKafka)
        }
        "install-links" => install_links(rest),
        "help" | "--help" | "-h" => help(rest),
        "version" | "--version" | "-V" => Ok(Command::Version),
        word if klamm_cli::accepts(word) => Ok(Command::Noun(arguments[1..].to_vec())),
        word => Err(unknown_command(word)),
    }
}

/// `klamm help [COMMAND]`
fn help(words: &[OsString]) -> Result<Command, UsageFault> {
    let Some(word) = words.first() else { return Ok(Command::Help(Topic::Everything)) };
    if let Some(name) = names::tool(word).filter(|name| name != REGISTRY_START) {
        return Ok(Command::ToolHelp(name));
    }
    match word.to_string_lossy().as_ref() {
        "dev" => Ok(Command::Help(Topic::Dev)),
        "serve" => Ok(Command::Help(Topic::Serve)),
        "schema-registry" | REGISTRY_START => Ok(Command::Help(Topic::Registry)),
        "prepare-for-kafka" => Ok(Command::Help(Topic::PrepareForKafka)),
        "install-links" => Ok(Command::Help(Topic::InstallLinks)),
        word if klamm_cli::accepts(word) => Ok(Command::Noun([words, &["--help".into()]].concat())),
        word => Err(unknown_command(word)),
    }
}

fn unknown_command(word: &str) -> UsageFault {
    let tool = klamm_tools::names().find(|name| name.strip_prefix("kafka-") == Some(word));
    let nouns = klamm_cli::nouns();
    let commands = OWN_COMMANDS.into_iter().chain(nouns.iter().map(|(noun, _)| noun.as_str()));
    let meant = match word {
        // Options without a command are those of `dev`.
        _ if DEV_OPTIONS.contains(&word.split('=').next().unwrap_or(word)) => Some(format!("dev {word}")),
        "start" | "run" | "broker" => Some("dev".to_owned()),
        _ if word.strip_suffix('s').is_some_and(klamm_cli::accepts) => {
            let noun = word.trim_end_matches('s');
            Some(tool.map_or(noun.to_owned(), |tool| format!("{noun} or klamm {tool}")))
        }
        "produce" | "consume" => Some(format!("record {word}")),
        _ => tool.or_else(|| nearest(word, commands)).map(str::to_owned),
    };
    UsageFault::UnknownCommand { word: word.to_owned(), meant }
}

fn unknown_option(command: &'static str, option: String, options: &[&'static str]) -> UsageFault {
    let meant = nearest(&option, options.iter().copied());
    UsageFault::UnknownOption { command, option, meant }
}

/// One of Kafka's programs. Those that start a broker or another program are not tools.
fn tool(name: String, program: OsString, words: &[OsString]) -> Result<Command, UsageFault> {
    match name.as_str() {
        SERVER_START => {
            let daemon = words.first().is_some_and(|word| word == "-daemon");
            let words = words[usize::from(daemon)..].to_vec();
            Ok(Command::Start(StartArguments { program, daemon, name: DAEMON_NAME.into(), words }))
        }
        REGISTRY_START => registry(Words::new(words)),
        RUN_CLASS => run_class(program, words),
        _ => Ok(Command::Tool { name, arguments: words.to_vec() }),
    }
}

/// `[-daemon] [-name NAME] [-loggc] CLASS ARGUMENTS`
fn run_class(program: OsString, mut words: &[OsString]) -> Result<Command, UsageFault> {
    let (mut daemon, mut daemon_name) = (false, OsString::from(DAEMON_NAME));
    while let Some((word, rest)) = words.split_first() {
        words = match word.to_string_lossy().as_ref() {
            "-daemon" => {
                daemon = true;
                rest
            }
            "-name" => {
                daemon_name = rest.first().cloned().unwrap_or(daemon_name);
                rest.get(1..).unwrap_or_default()
            }
            "-loggc" => rest,
            class => match names::of_class(class) {
                Some(SERVER_START) => {
                    let (name, words) = (daemon_name, rest.to_vec());
                    return Ok(Command::Start(StartArguments { program, daemon, name, words }));
                }
                Some(name) => return tool(name.to_owned(), program, rest),
                None => return Err(UsageFault::UnknownClass(class.to_owned())),
            },
        };
    }
    Ok(Command::RunClassUsage(program))
}

fn install_links(words: &[OsString]) -> Result<Command, UsageFault> {
    match words {
        [] => Err(UsageFault::MissingDir),
        [help] if help == "--help" || help == "-h" => Ok(Command::Help(Topic::InstallLinks)),
        [option, ..] if option.to_string_lossy().starts_with('-') => {
            Err(unknown_option("install-links", option.to_string_lossy().into_owned(), &[]))
        }
        [dir] => Ok(Command::InstallLinks { dir: directory(dir.clone())? }),
        [_, second, ..] => Err(UsageFault::SecondDir(second.to_string_lossy().into_owned())),
    }
}

fn dev(mut words: Words<'_>) -> Result<Command, UsageFault> {
    let mut dev = DevArguments::default();
    while let Some(option) = words.next_option() {
        match option.as_str() {
            "--dir" => dev.dir = Some(words.value("--dir").and_then(directory)?),
            "--port" => dev.port = port(&words.value("--port")?)?,
            "--console-port" => dev.console = service_port(&mut words, "--console-port")?,
            "--registry-port" => dev.registry = service_port(&mut words, "--registry-port")?,
            "--nodes" => dev.nodes = nodes(&words.value("--nodes")?)?,
            "--secure" => dev.secure = true,
            "--ephemeral" => dev.ephemeral = true,
            "--override" => dev.overrides.push(pair(&words.value("--override")?)?),
            "--help" | "-h" => return Ok(Command::Help(Topic::Dev)),
            _ => return Err(unknown_option("dev", option, &DEV_OPTIONS)),
        }
    }
    if dev.ephemeral && dev.dir.is_some() {
        return Err(UsageFault::DirAndEphemeral);
    }
    match dev.overrides.iter().any(|(name, _)| DIR_SETTINGS.contains(&name.as_str())) {
        true if dev.ephemeral => Err(UsageFault::LogDirsAndEphemeral),
        true if dev.secure => Err(UsageFault::LogDirsAndSecure),
        _ => Ok(Command::Dev(dev)),
    }
}

fn serve(mut words: Words<'_>) -> Result<Command, UsageFault> {
    const COMMAND: &str = "serve";
    let mut serve = ServeArguments { variables: true, ..ServeArguments::default() };
    while let Some(option) = words.next_option() {
        match option.as_str() {
            "--override" => serve.overrides.push(pair(&words.value("--override")?)?),
            "--format" => serve.format = true,
            "--check" => serve.check = true,
            "--help" | "-h" => return Ok(Command::Help(Topic::Serve)),
            _ if option.starts_with('-') => return Err(unknown_option(COMMAND, option, &SERVE_OPTIONS)),
            _ if serve.file.is_some() => {
                return Err(UsageFault::SecondFile { command: COMMAND, file: option });
            }
            _ => serve.file = Some(words.last_word().into()),
        }
    }
    Ok(Command::Serve(serve))
}

fn registry(words: Words<'_>) -> Result<Command, UsageFault> {
    settings(words, "schema-registry", Topic::Registry, Command::Registry)
}

/// `[FILE] [--override NAME=VALUE]...`
fn settings(
    mut words: Words<'_>,
    command: &'static str,
    help: Topic,
    parsed: fn(SettingsArguments) -> Command,
) -> Result<Command, UsageFault> {
    let mut settings = SettingsArguments::default();
    while let Some(option) = words.next_option() {
        match option.as_str() {
            "--override" => settings.overrides.push(pair(&words.value("--override")?)?),
            "--help" | "-h" => return Ok(Command::Help(help)),
            _ if option.starts_with('-') => return Err(unknown_option(command, option, &["--override"])),
            _ if settings.file.is_some() => return Err(UsageFault::SecondFile { command, file: option }),
            _ => settings.file = Some(words.last_word().into()),
        }
    }
    Ok(parsed(settings))
}

fn service_port(words: &mut Words<'_>, option: &'static str) -> Result<ServicePort, UsageFault> {
    match words.value(option)?.to_string_lossy() {
        text if text == "off" => Ok(ServicePort::Off),
        text => text
            .parse()
            .map(ServicePort::Given)
            .map_err(|_| UsageFault::BadServicePort(option, text.into_owned())),
    }
}

/// An empty name, as of an unset variable, would mean the working directory.
fn directory(name: OsString) -> Result<PathBuf, UsageFault> {
    if name.is_empty() { Err(UsageFault::EmptyDir) } else { Ok(name.into()) }
}

fn port(text: &OsString) -> Result<u16, UsageFault> {
    let text = text.to_string_lossy();
    text.parse().map_err(|_| UsageFault::BadPort(text.into_owned()))
}

fn nodes(text: &OsString) -> Result<u16, UsageFault> {
    let text = text.to_string_lossy();
    let nodes = text.parse().ok().filter(|nodes| (1..=NODES_MAX).contains(nodes));
    nodes.ok_or_else(|| UsageFault::BadNodes(text.into_owned()))
}

fn pair(text: &OsString) -> Result<(String, String), UsageFault> {
    let text = text.to_string_lossy();
    match text.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_owned(), value.to_owned())),
        _ => Err(UsageFault::BadOverride(text.into_owned())),
    }
}

/// The arguments in order; `--option=value` is split into two.
struct Words<'a> {
    rest: &'a [OsString],
    last: OsString,
    joined_value: Option<OsString>,
}

impl<'a> Words<'a> {
    fn new(rest: &'a [OsString]) -> Self {
        Words { rest, last: OsString::new(), joined_value: None }
    }

    fn next_option(&mut self) -> Option<String> {
        if let Some(value) = self.joined_value.take() {
            // The option before takes no value, so its value is an unexpected argument.
            return Some(value.to_string_lossy().into_owned());
        }
        let (word, rest) = self.rest.split_first()?;
        self.rest = rest;
        self.last = word.clone();
        let text = word.to_string_lossy().into_owned();
        match text.split_once('=') {
            Some((option, value)) if option.starts_with("--") => {
                self.joined_value = Some(value.into());
                Some(option.to_owned())
            }
            _ => Some(text),
        }
    }

    /// The argument that `next_option` returned, before it was split.
    fn last_word(&self) -> OsString {
        self.last.clone()
    }

    fn value(&mut self, option: &'static str) -> Result<OsString, UsageFault> {
        if let Some(value) = self.joined_value.take() {
            return Ok(value);
        }
        let (value, rest) = self.rest.split_first().ok_or(UsageFault::MissingValue(option))?;
        self.rest = rest;
        Ok(value.clone())
    }
}

#[cfg(test)]
mod tests;
