//! Early ends of a command: why it ends, and what Kafka's tool prints then.

use std::io;

use super::argparse::{ArgParser, UsageFault};
use super::jopt::{JoptFault, Parser};
use crate::Environment;
use crate::exception::Exception;

/// The version that `--version` prints: the release whose tools the outputs were compared with.
pub const KAFKA_VERSION: &str = "4.4.0";

/// The end of a command, to be carried up by `?`.
#[derive(Debug)]
pub enum Exit {
    /// All messages have been printed.
    Code(u8),
    /// A message and the usage on standard error, code 1 (Kafka: `printUsageAndExit`).
    Usage(String),
    /// A line on standard error, code 1 (Kafka: `printErrorAndExit`).
    Line(String),
    Version,
    /// What argparse4j says about the command line, with the usage.
    Arguments(UsageFault),
    /// What joptsimple throws for a command line.
    Option(JoptFault),
    /// An exception that ends Kafka's tool.
    Exception(Exception),
    /// The output was closed.
    Output(io::Error),
}

impl Exit {
    pub fn usage(message: impl Into<String>) -> Exit {
        Exit::Usage(message.into())
    }

    pub fn line(message: impl Into<String>) -> Exit {
        Exit::Line(message.into())
    }
}

impl From<UsageFault> for Exit {
    fn from(fault: UsageFault) -> Exit {
        Exit::Arguments(fault)
    }
}

impl From<JoptFault> for Exit {
    fn from(fault: JoptFault) -> Exit {
        Exit::Option(fault)
    }
}

impl From<Exception> for Exit {
    fn from(exception: Exception) -> Exit {
        Exit::Exception(exception)
    }
}

impl From<io::Error> for Exit {
    fn from(fault: io::Error) -> Exit {
        Exit::Output(fault)
    }
}

/// What a tool prints of an exception. Of stack traces, only the first line is printed.
#[derive(Clone, Copy, Debug)]
pub enum Thrown {
    /// The thread that it ended and the stack trace: what Java prints if the tool does not catch it.
    Uncaught,
    /// The stack trace.
    Trace,
    /// This text and the message.
    Message(&'static str),
    /// This text, the message, and the stack trace on the next line.
    MessageAndTrace(&'static str),
    /// The message and the usage.
    Usage,
}

/// What a tool prints at its end, as data: Kafka's tools differ in it.
#[derive(Clone, Copy, Debug)]
pub struct Ending<'a> {
    parser: CommandLine<'a>,
    exceptions: Thrown,
    options: Thrown,
}

/// The parser that knows the usage.
#[derive(Clone, Copy, Debug)]
enum CommandLine<'a> {
    Jopt(&'a Parser),
    Argparse(&'a ArgParser),
}

impl<'a> Ending<'a> {
    /// The ending of a tool that catches no exceptions, and whose options joptsimple parses.
    pub const fn jopt(parser: &'a Parser) -> Ending<'a> {
        Ending { parser: CommandLine::Jopt(parser), exceptions: Thrown::Uncaught, options: Thrown::Uncaught }
    }

    /// The ending of a tool that catches no exceptions, and whose options argparse4j parses.
    pub const fn argparse(parser: &'a ArgParser) -> Ending<'a> {
        Ending {
            parser: CommandLine::Argparse(parser),
            exceptions: Thrown::Uncaught,
            options: Thrown::Uncaught,
        }
    }

    /// The tool catches exceptions, those of joptsimple too.
    pub const fn catching(self, thrown: Thrown) -> Ending<'a> {
        Ending { exceptions: thrown, options: thrown, ..self }
    }

    /// The tool catches the exceptions of joptsimple separately.
    pub const fn catching_options(self, thrown: Thrown) -> Ending<'a> {
        Ending { options: thrown, ..self }
    }

    /// Prints why the command ended, and returns the exit code.
    ///
    /// # Errors
    /// Writing fails.
    pub fn report(&self, ended: Result<u8, Exit>, env: &mut Environment<'_>) -> io::Result<u8> {
        let exit = match ended {
            Ok(code) => return Ok(code),
            Err(exit) => exit,
        };
        match exit {
            Exit::Code(code) => return Ok(code),
            Exit::Version => return writeln!(env.out, "{KAFKA_VERSION}").map(|()| 0),
            Exit::Output(fault) => return Err(fault),
            Exit::Usage(message) => self.print_usage(&message, env)?,
            Exit::Line(message) => writeln!(env.err, "{message}")?,
            Exit::Arguments(fault) => match self.parser {
                CommandLine::Argparse(parser) => write!(env.err, "{}", parser.fault(parser, &fault))?,
                CommandLine::Jopt(_) => self.print_usage(&fault.to_string(), env)?,
            },
            Exit::Option(fault) => {
                self.print(self.options, &Exception::new(fault.class(), fault.to_string()), env)?;
            }
            Exit::Exception(exception) => self.print(self.exceptions, &exception, env)?,
        }
        Ok(1)
    }

    fn print(&self, thrown: Thrown, exception: &Exception, env: &mut Environment<'_>) -> io::Result<()> {
        let message = exception.message();
        match thrown {
            Thrown::Uncaught => writeln!(env.err, "Exception in thread \"main\" {exception}"),
            Thrown::Trace => writeln!(env.err, "{exception}"),
            Thrown::Message(text) => writeln!(env.err, "{text}{message}"),
            Thrown::MessageAndTrace(text) => writeln!(env.err, "{text}{message}\n{exception}"),
            Thrown::Usage => self.print_usage(message, env),
        }
    }

    fn print_usage(&self, message: &str, env: &mut Environment<'_>) -> io::Result<()> {
        match self.parser {
            CommandLine::Jopt(parser) => write!(env.err, "{message}\n{}", parser.usage()),
            // The commands with argparse4j that print such a message print it alone.
            CommandLine::Argparse(_) => writeln!(env.err, "{message}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use klamm_base::rng::SeededRng;
    use klamm_log::disk::real::RealDisk;

    /// Exit code and standard error.
    fn report(ending: Ending<'_>, exit: Exit) -> (u8, String) {
        let (mut out, mut err, mut rng) = (Vec::new(), Vec::new(), SeededRng::new(0));
        let mut env = Environment::new(&mut out, &mut err, RealDisk::shared(), &mut rng, 0);
        let code = ending.report(Err(exit), &mut env).expect("writing to a vector does not fail");
        (code, String::from_utf8(err).expect("messages are UTF-8"))
    }

    #[test]
    fn tools_differ_in_what_they_print_of_exceptions() {
        let parser = Parser::new(&[]);
        let usage = format!("no\n{}", parser.usage());
        for (thrown, text) in [
            (Thrown::Uncaught, "Exception in thread \"main\" java.lang.IllegalArgumentException: no\n"),
            (Thrown::Trace, "java.lang.IllegalArgumentException: no\n"),
            (Thrown::Message("Error: "), "Error: no\n"),
            (Thrown::MessageAndTrace(""), "no\njava.lang.IllegalArgumentException: no\n"),
            (Thrown::Usage, &usage),
        ] {
            let exit = Exit::Exception(Exception::illegal_argument("no"));
            let ending = Ending::jopt(&parser).catching(thrown);
            assert_eq!(report(ending, exit), (1, text.to_owned()), "{thrown:?}");
        }
        let ending = Ending::jopt(&parser).catching(Thrown::Trace).catching_options(Thrown::Message(""));
        let fault = JoptFault::Unrecognized("x".to_owned());
        assert_eq!(report(ending, Exit::Option(fault.clone())), (1, format!("{fault}\n")));
    }
}
