//! Connect's scripts, which start the program `klamm-connect`.

use std::io::ErrorKind;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode};

use klamm_tool_base::command_line::print_stream::print_error;

use crate::arguments::StartArguments;
use crate::fault::CommandFault;
use crate::start::detach;

const PROGRAM: &str = "klamm-connect";

/// Replaces this process by the worker, or starts it as a daemon. `command` is that of `klamm-connect`.
pub fn run(command: &str, arguments: &StartArguments) -> ExitCode {
    let program = program();
    let mut worker = Command::new(&program);
    worker.arg(command).args(&arguments.words);
    let fault = match arguments.daemon {
        true => match detach(&mut worker, arguments) {
            Ok(()) => return ExitCode::SUCCESS,
            Err(fault) => fault,
        },
        false => CommandFault::File { source: worker.exec(), file: program.clone() },
    };
    match fault {
        CommandFault::File { file, source } if file == program && source.kind() == ErrorKind::NotFound => {
            // With the profile of this program, the worker is built next to it.
            let profile = if cfg!(debug_assertions) { "" } else { " --release" };
            print_error(format_args!(
                "klamm: {PROGRAM} is neither next to this program nor in PATH; in a checkout, build it with \
                 cargo build -p {PROGRAM}{profile}\n"
            ));
        }
        fault => print_error(format_args!("klamm: {fault}\n")),
    }
    ExitCode::FAILURE
}

/// The one next to this program, or else its name, which is looked up in `PATH`.
fn program() -> PathBuf {
    let next_to_this = klamm_system::program().ok().map(|klamm| klamm.with_file_name(PROGRAM));
    next_to_this.filter(|path| path.is_file()).unwrap_or_else(|| PROGRAM.into())
}
