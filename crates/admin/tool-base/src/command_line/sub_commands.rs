//! Reads the command line of a command with sub-commands, whose options [`argparse`](crate::command_line::argparse) parses.

use crate::Environment;
use crate::command_line::argparse::{ArgParser, Matches, Parsed, UsageFault, expand_files};
use crate::command_line::exit::Exit;

/// A command with its sub-commands.
pub struct SubCommands {
    /// Parser of the options before the name of the sub-command.
    pub main: &'static ArgParser,
    /// Parsers of the sub-commands by name.
    pub parsers: &'static [(&'static str, &'static ArgParser)],
    /// Exit code after the help.
    pub help_code: u8,
    /// Whether an argument `@file` stands for the lines of the file.
    pub reads_files: bool,
}

/// The sub-command of a valid command line.
pub struct SubCommand {
    pub name: &'static str,
    /// Options before the name.
    pub common: Matches,
    /// Options after the name.
    pub matches: Matches,
}

impl SubCommands {
    /// # Errors
    /// The end of the command, after the help or the message about an invalid command line.
    pub fn parse(&self, arguments: &[String], env: &mut Environment<'_>) -> Result<SubCommand, Exit> {
        let expanded = match self.reads_files {
            true => expand_files(arguments, |path| std::fs::read_to_string(path).ok()),
            false => Ok(arguments.to_vec()),
        };
        let arguments = expanded.map_err(|fault| self.usage(self.main, &fault, env))?;
        let command = self.main.command(&arguments).map_err(|fault| self.usage(self.main, &fault, env))?;
        let Some(command) = command else { return Err(self.help(self.main, env)) };
        let parser = self.parsers.iter().find(|(name, _)| *name == command.name);
        let parser = parser.expect("every sub-command has a parser").1;
        let matches = match parser.parse(command.rest).map_err(|fault| self.usage(parser, &fault, env))? {
            Parsed::Matches(matches) => matches,
            Parsed::Help => return Err(self.help(parser, env)),
        };
        self.main.check(&command.options).map_err(|fault| self.usage(self.main, &fault, env))?;
        Ok(SubCommand { name: command.name, common: command.options, matches })
    }

    fn help(&self, parser: &ArgParser, env: &mut Environment<'_>) -> Exit {
        let written = write!(env.out, "{}", parser.help(self.main));
        written.map_or_else(Exit::Output, |()| Exit::Code(self.help_code))
    }

    fn usage(&self, parser: &ArgParser, fault: &UsageFault, env: &mut Environment<'_>) -> Exit {
        let written = write!(env.err, "{}", parser.fault(self.main, fault));
        written.map_or_else(Exit::Output, |()| Exit::Code(1))
    }
}
