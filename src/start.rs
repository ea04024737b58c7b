//! `kafka-server-start`: what Kafka's script and the program behind it do with their arguments
//! (Kafka: `kafka-server-start.sh`, `kafka.Kafka`).
//!
//! As with Java, the exit code after a signal is 128 and its number: 143 after SIGTERM. If the start fails, the last line of
//! the log has the reason.
//!
//! | File in `LOG_DIR` | Content | Written |
//! |---|---|---|
//! | `server.log` | the log, a file an hour | with `-daemon`, or where `LOG_DIR` is set |
//! | `kafkaServer.out` | standard output and error: the log since this start, thread dumps | with `-daemon` |

use std::ffi::{OsStr, OsString};
use std::fmt;
use std::fs::{self, File};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use klamm_assembly::NOHUP_VARIABLE;
use klamm_server::logging::{self, Levels};
use klamm_tool_base::command_line::exit::KAFKA_VERSION;
use klamm_tool_base::command_line::jopt::{Opt, Parser};
use klamm_tool_base::command_line::print_stream::{print, print_error};

use crate::arguments::{ServeArguments, StartArguments};
use crate::fault::CommandFault;
use crate::names::SERVER_START;
use crate::serve;

const OVERRIDE: Opt =
    Opt::new("override", "Setting that overrides the file, name=value; may be repeated.").takes("");
const PARSER: Parser = Parser::new(&[OVERRIDE]);

/// Directory of the log files.
const LOG_DIR: &str = "LOG_DIR";

/// Serves until a signal stops it, or starts a process that does.
pub fn run(arguments: &StartArguments) -> ExitCode {
    let StartArguments { program, daemon, words, .. } = arguments;
    if *daemon {
        return match start_daemon(arguments) {
            Ok(()) => ExitCode::SUCCESS,
            Err(fault) => {
                print_error(format_args!("klamm: {fault}\n"));
                ExitCode::FAILURE
            }
        };
    }
    if words.is_empty() {
        print(usage(program.display()));
        return ExitCode::FAILURE;
    }
    if words.iter().any(|word| word == "--help") {
        print_error("USAGE: java [options] kafka.Kafka server.properties [--override property=value]*\n");
        print_error(PARSER.usage());
        return ExitCode::FAILURE;
    }
    if words.iter().any(|word| word == "--version") {
        print(format_args!("{KAFKA_VERSION}\n"));
        return ExitCode::SUCCESS;
    }
    log_to_file();
    match read(words) {
        Ok(arguments) => match serve::run(&arguments) {
            Ok(stopped) => ExitCode::from(stopped.exit_code()),
            Err(fault) => fatal(&fault),
        },
        Err(code) => code,
    }
}

fn usage(program: impl fmt::Display) -> String {
    format!("USAGE: {program} [-daemon] server.properties [--override property=value]*\n")
}

/// The text of `klamm help kafka-server-start`.
pub fn help(program: &str) -> String {
    usage(program) + &PARSER.usage()
}

/// The first word is the file, even if it begins with dashes.
fn read(words: &[OsString]) -> Result<ServeArguments, ExitCode> {
    let file = PathBuf::from(&words[0]);
    // As in Kafka, a missing file is reported before invalid options.
    File::open(&file).map_err(|source| fatal(&CommandFault::File { file: file.clone(), source }))?;
    let texts: Vec<String> = words[1..].iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let options = PARSER.parse(&texts).map_err(|fault| fatal(&fault))?;
    if !options.non_options().is_empty() {
        let surplus = options.non_options().join(",");
        print_error(format_args!("Found non argument parameters: {surplus}\n{}", PARSER.usage()));
        return Err(ExitCode::FAILURE);
    }
    let pair = |text: &str| {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        (name.to_owned(), value.to_owned())
    };
    let overrides = options.values(&OVERRIDE).into_iter().map(pair).collect();
    Ok(ServeArguments { file: Some(file), overrides, ..ServeArguments::default() })
}

fn fatal(fault: &dyn fmt::Display) -> ExitCode {
    // The fault may come before `serve` has initialised the log.
    logging::init(Levels::of_variables(|_| None));
    let text = format!("Exiting Kafka due to fatal exception: {fault}");
    text.lines().for_each(|line| logging::fatal("kafka.Kafka$", format_args!("{line}")));
    ExitCode::FAILURE
}

/// Also writes the log to `server.log` if `LOG_DIR` is set. If that fails, the node starts without the file.
fn log_to_file() {
    let Some(dir) = directory_variable(LOG_DIR).map(PathBuf::from) else { return };
    if let Err(fault) = fs::create_dir_all(&dir).and_then(|()| logging::also_to(dir.join("server.log"))) {
        print_error(format_args!("klamm: cannot write server.log in {}: {fault}\n", dir.display()));
    }
}

fn start_daemon(arguments: &StartArguments) -> Result<(), CommandFault> {
    let klamm =
        std::env::current_exe().map_err(|source| CommandFault::File { file: "klamm".into(), source })?;
    detach(Command::new(klamm).arg0(SERVER_START).args(&arguments.words), arguments)
}

/// Starts a command in a group of processes of its own, which ignores SIGHUP as under `nohup`.
pub fn detach(
    command: &mut Command,
    StartArguments { program, name, .. }: &StartArguments,
) -> Result<(), CommandFault> {
    let at = |file: &Path| {
        let file = file.to_owned();
        move |source| CommandFault::File { file, source }
    };
    let dir = log_dir(program, directory_variable);
    fs::create_dir_all(&dir).map_err(at(&dir))?;
    let mut file_name = name.clone();
    file_name.push(".out");
    let file = dir.join(file_name);
    let output = File::create(&file).map_err(at(&file))?;
    let errors = output.try_clone().map_err(at(&file))?;
    command.process_group(0).env(LOG_DIR, &dir).env(NOHUP_VARIABLE, "1");
    command.stdin(Stdio::null()).stdout(output).stderr(errors);
    command.spawn().map(drop).map_err(at(Path::new(command.get_program())))
}

fn directory_variable(name: &str) -> Option<OsString> {
    std::env::var_os(name).filter(|value| !value.is_empty())
}

/// `LOG_DIR`, or `logs` next to the directory of the script. For a script from the search path, this
/// requires the layout of Kafka's archive, with `config` and `bin` in the same directory; otherwise it is
/// `logs` in the working directory.
fn log_dir(program: &OsStr, variable: impl Fn(&str) -> Option<OsString>) -> PathBuf {
    if let Some(dir) = variable(LOG_DIR) {
        return dir.into();
    }
    let program = Path::new(program);
    let bin = match program.parent() {
        Some(bin) if bin != Path::new("") => Some(bin.to_owned()),
        _ => {
            let path = variable("PATH").unwrap_or_default();
            let found = std::env::split_paths(&path).find(|bin| bin.join(program).is_file());
            found.filter(|bin| bin.join("../config").is_dir())
        }
    };
    bin.map_or_else(|| "logs".into(), |bin| bin.join("../logs"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_word_is_the_file() {
        let directory = tempfile::tempdir().expect("a directory");
        let file = directory.path().join("--a=b");
        let read = |line: &str| {
            let words = line.split_whitespace().map(OsString::from);
            read(&[file.clone().into_os_string()].into_iter().chain(words).collect::<Vec<_>>())
        };
        assert!(read("").is_err(), "no file");
        fs::write(&file, "").expect("a file");
        assert!(read("c").is_err(), "one file");
        let arguments = read("--override b=c=d --override=e").expect("valid");
        assert_eq!(arguments.file.as_deref(), Some(file.as_path()));
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        assert_eq!(arguments.overrides, [pair("b", "c=d"), pair("e", "")]);
        assert!(!arguments.variables, "Kafka's script reads none");
    }

    #[test]
    fn the_log_directory_is_next_to_that_of_the_scripts() {
        let tree = tempfile::tempdir().expect("a directory");
        let bin = tree.path().join("bin");
        fs::create_dir(&bin).and_then(|()| fs::write(bin.join("x.sh"), "")).expect("a script");
        let dir = |program: &str, log_dir: Option<&str>| {
            let variable = |name: &str| match name {
                "PATH" => Some(bin.clone().into_os_string()),
                _ => log_dir.map(OsString::from),
            };
            super::log_dir(OsStr::new(program), variable)
        };
        assert_eq!(dir("/opt/kafka/bin/kafka-server-start.sh", None), Path::new("/opt/kafka/bin/../logs"));
        assert_eq!(dir("/opt/kafka/bin/kafka-server-start.sh", Some("/l")), Path::new("/l"));
        assert_eq!(dir("klamm kafka-server-start", None), Path::new("logs"));
        assert_eq!(dir("x.sh", None), Path::new("logs"), "no tree like Kafka's");
        fs::create_dir(tree.path().join("config")).expect("a directory");
        assert_eq!(dir("x.sh", None), bin.join("../logs"));
    }
}
