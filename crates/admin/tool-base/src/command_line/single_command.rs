//! Runs a command that has no sub-commands, and whose options [`argparse`](crate::command_line::argparse) reads.

use std::io;

use crate::Environment;
use crate::command_line::argparse::{ArgParser, Matches, Parsed};
use crate::command_line::exit::{Ending, Exit};

/// Calls `perform` with the options; or prints the help, with exit code 0 if there are no arguments.
///
/// # Errors
/// Writing fails.
pub fn run(
    parser: &ArgParser,
    arguments: &[String],
    env: &mut Environment<'_>,
    perform: impl FnOnce(&Matches, &mut Environment<'_>) -> Result<u8, Exit>,
) -> io::Result<u8> {
    let parsed = if arguments.is_empty() { Ok(Parsed::Help) } else { parser.parse(arguments) };
    let ended = match parsed {
        Ok(Parsed::Matches(matches)) => perform(&matches, env),
        Ok(Parsed::Help) => {
            return write!(env.out, "{}", parser.help(parser)).map(|()| u8::from(!arguments.is_empty()));
        }
        Err(fault) => Err(fault.into()),
    };
    Ending::argparse(parser).report(ended, env)
}
