//! `kafka-metadata-shell`: shows a snapshot or log of the metadata as a tree of files (Kafka: `MetadataShell`).
//!
//! - [`load`]: the image in a file; [`node`]: the image as a tree; [`text`]: the contents of its files
//! - [`path`]: paths with patterns; [`command`]: command lines; [`shell`]: runs them; [`columns`]: the form of `ls`

mod columns;
mod command;
mod load;
mod node;
mod path;
mod shell;
mod text;

use std::io::{self, BufRead};
use std::path::Path;

use command::Command;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches, Parsed, expand_files};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::secrets::Secrets;
use shell::Shell;

const SNAPSHOT: ArgOpt = ArgOpt::new(
    "snapshot",
    's',
    ArgTakes::Value,
    "File to read: a snapshot or a segment of the metadata log.",
)
.required();
const COMMAND: ArgOpt = ArgOpt::long_only(
    "command",
    ArgTakes::Words,
    "Command to run; by default, commands are read from standard input.",
);
const PARSER: ArgParser = ArgParser {
    prog: "kafka-metadata-shell",
    description: "Shows the metadata of a cluster as a tree of files. Passwords and keys are hidden unless \
                  KLAMM_SHOW_SECRETS=true is set.",
    options: &[SNAPSHOT, COMMAND],
    subcommands: &[],
    metavar: None,
};

/// Width of a terminal if `COLUMNS` is not set.
const SCREEN_WIDTH: usize = 80;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::argparse(&PARSER).catching(Thrown::MessageAndTrace("Unexpected error: "));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let parsed = expand_files(arguments, |path| std::fs::read_to_string(path).ok())
        .and_then(|arguments| PARSER.parse(&arguments));
    let matches = match parsed {
        Ok(Parsed::Matches(matches)) => matches,
        Ok(Parsed::Help) => return write!(env.out, "{}", PARSER.help(&PARSER)).map(|()| 1),
        Err(fault) => return write!(env.err, "{}", PARSER.fault(&PARSER, &fault)).map(|()| 1),
    };
    let ended = perform(&matches, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(matches: &Matches, env: &mut Environment<'_>) -> Result<(), Exit> {
    let path = Path::new(matches.value(SNAPSHOT.long).unwrap_or_default());
    let _lock = load::lock(&*env.disk, path)?;
    let image = load::image(&*env.disk, path, Secrets::chosen())?;
    let words = matches.values(COMMAND.long);
    if words.is_empty() {
        return Ok(interact(&mut Shell::new(&image, screen_width(env)), env)?);
    }
    match Command::read(words, false) {
        Ok(command) => drop(Shell::new(&image, None).run(command, env.out)?),
        Err(message) => writeln!(env.out, "{message}")?,
    }
    Ok(())
}

fn screen_width(env: &Environment<'_>) -> Option<usize> {
    let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    env.is_interactive.then(|| columns.unwrap_or(SCREEN_WIDTH))
}

/// Reads and runs commands up to `exit` or the end of the input.
fn interact(shell: &mut Shell<'_>, env: &mut Environment<'_>) -> io::Result<()> {
    writeln!(env.out, "Loading...\nStarting...\n[ Kafka Metadata Shell ]")?;
    let mut lines = env.take_input().lines();
    loop {
        write!(env.out, ">> ")?;
        env.out.flush()?;
        let Some(line) = lines.next().transpose()? else { return Ok(()) };
        let is_kept =
            !line.trim().is_empty() && !line.starts_with(' ') && shell.history.last() != Some(&line);
        if is_kept {
            shell.history.push(line.clone());
        }
        match Command::read(&command::split(&line), true) {
            Ok(command) => {
                if !shell.run(command, env.out)? {
                    return Ok(());
                }
            }
            Err(message) => writeln!(env.out, "{message}")?,
        }
    }
}
