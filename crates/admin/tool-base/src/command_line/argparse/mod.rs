//! Command lines as argparse4j reads them, for the commands that Kafka wrote with it.
//!
//! Differences from most parsers: `--name value`, `--name=value`, `-nvalue`, `-n=value`, joined
//! short flags, any unambiguous beginning of a long name or a sub-command, `@file` for more arguments,
//! the last value of a repeated option, options before the remaining arguments. A value may not begin with a
//! dash unless it is a number. Usage errors are printed to standard error with the usage; the exit code is 1.

mod similar;
mod usage;
mod wrap;

use std::collections::BTreeMap;
use std::fmt;

/// What an option takes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArgTakes {
    Nothing,
    /// One value, the last one given.
    Value,
    /// One value, the last one given, that a Java `Integer` holds.
    Integer,
    /// The same, for a Java `Short`.
    Short,
    /// The same, for a Java `Long`.
    Long,
    /// The same, for a Java `Double`.
    Double,
    /// One value, the last one given, of these.
    OneOf(&'static [&'static str]),
    /// A value each time it is given.
    Values,
    /// One or more values, up to the next option; those of the last time.
    Several,
    /// Any number of words that are no options. Not an option itself.
    Words,
}

/// One option.
#[derive(Clone, Copy, Debug)]
pub struct ArgOpt {
    /// The long name without dashes, e.g. `cluster-id`.
    pub long: &'static str,
    pub short: Option<char>,
    pub takes: ArgTakes,
    pub required: bool,
    /// At most one option of those with the same number may be given; one must be, when they are required.
    pub exclusive: Option<u8>,
    /// Name of the value in the usage; `None`: the option's own.
    pub metavar: Option<&'static str>,
    /// The usage has the short name.
    pub is_shown_short: bool,
    pub help: &'static str,
}

/// A command or sub-command: `prog` is its whole name, e.g. `kafka-storage format`.
#[derive(Clone, Copy, Debug)]
pub struct ArgParser {
    pub prog: &'static str,
    pub description: &'static str,
    pub options: &'static [ArgOpt],
    /// Name and one line of help each; empty for a command without.
    pub subcommands: &'static [(&'static str, &'static str)],
    /// What the usage has instead of their names.
    pub metavar: Option<&'static str>,
}

/// The options given, by long name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Matches {
    values: BTreeMap<&'static str, Vec<String>>,
}

/// Why a command line was not understood. The text is argparse4j's, unwrapped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UsageFault {
    TooFewArguments,
    InvalidChoice {
        given: String,
        choices: Vec<&'static str>,
    },
    Unrecognized {
        given: String,
    },
    Ambiguous {
        given: String,
        matches: Vec<String>,
    },
    ExpectedOneArgument {
        option: String,
    },
    UnexpectedArgument {
        option: String,
        given: String,
    },
    NotAllowedWith {
        option: String,
        other: String,
    },
    Required {
        option: String,
    },
    /// One of these options is required.
    OneRequired {
        options: Vec<String>,
    },
    NoNumber {
        option: String,
        given: String,
        /// The Java class.
        class: &'static str,
    },
    UnreadableFile {
        path: String,
    },
    NotOneOf {
        option: String,
        given: String,
        choices: &'static [&'static str],
    },
    /// Options that are invalid together, or a value out of its range; in the words of the command.
    Invalid(&'static str),
    /// The message of an exception that the command has caught.
    Caught(String),
}

/// A sub-command, with the options before it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Command<'a> {
    pub options: Matches,
    pub name: &'static str,
    /// Arguments after its name.
    pub rest: &'a [String],
}

/// What parsing ended in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Parsed {
    Matches(Matches),
    /// `-h` or `--help`: to be answered with [`ArgParser::help`].
    Help,
}

/// What follows a row of options.
enum Read<'a> {
    Help,
    Word(&'a String),
    End,
}

impl Matches {
    pub fn is_given(&self, long: &str) -> bool {
        self.values.contains_key(long)
    }

    /// The last value.
    pub fn value(&self, long: &str) -> Option<&str> {
        self.values.get(long).and_then(|values| values.last()).map(String::as_str)
    }

    pub fn values(&self, long: &str) -> &[String] {
        self.values.get(long).map_or(&[], Vec::as_slice)
    }
}

impl ArgOpt {
    pub const fn new(long: &'static str, short: char, takes: ArgTakes, help: &'static str) -> ArgOpt {
        ArgOpt { short: Some(short), ..ArgOpt::long_only(long, takes, help) }
    }

    /// An option without a short name.
    pub const fn long_only(long: &'static str, takes: ArgTakes, help: &'static str) -> ArgOpt {
        ArgOpt {
            long,
            short: None,
            takes,
            required: false,
            exclusive: None,
            metavar: None,
            is_shown_short: false,
            help,
        }
    }

    pub const fn required(mut self) -> ArgOpt {
        self.required = true;
        self
    }

    pub const fn exclusive(mut self, group: u8) -> ArgOpt {
        self.exclusive = Some(group);
        self
    }

    pub const fn metavar(mut self, metavar: &'static str) -> ArgOpt {
        self.metavar = Some(metavar);
        self
    }

    pub const fn shown_short(mut self) -> ArgOpt {
        self.is_shown_short = true;
        self
    }

    /// `--cluster-id/-t`.
    fn both_names(&self) -> String {
        let short = self.short.map_or_else(String::new, |short| format!("/-{short}"));
        format!("--{}{short}", self.long)
    }
}

impl fmt::Display for UsageFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UsageFault::TooFewArguments => f.write_str("too few arguments"),
            UsageFault::InvalidChoice { given, choices } => {
                let choices: Vec<String> = choices.iter().map(|choice| format!("'{choice}'")).collect();
                write!(f, "invalid choice: '{given}' (choose from {})", choices.join(", "))
            }
            UsageFault::Unrecognized { given } => write!(f, "unrecognized arguments: '{given}'"),
            UsageFault::Ambiguous { given, matches } => {
                write!(f, "ambiguous option: {given} could match {}", matches.join(", "))
            }
            UsageFault::ExpectedOneArgument { option } => {
                write!(f, "argument {option}: expected one argument")
            }
            UsageFault::UnexpectedArgument { option, given } => {
                write!(f, "argument {option}: ignore implicit argument '{given}'")
            }
            UsageFault::NotAllowedWith { option, other } => {
                write!(f, "argument {option}: not allowed with argument {other}")
            }
            UsageFault::Required { option } => write!(f, "argument {option} is required"),
            UsageFault::OneRequired { options } => {
                write!(f, "one of the arguments {} is required", options.join(" "))
            }
            UsageFault::NoNumber { option, given, class } => {
                write!(f, "argument {option}: could not convert '{given}' to {class} (")?;
                match given.parse::<i32>() {
                    Ok(_) => write!(f, "Value out of range. Value:\"{given}\" Radix:10)"),
                    Err(_) => write!(f, "For input string: \"{given}\")"),
                }
            }
            UsageFault::NotOneOf { option, given, choices } => write!(
                f,
                "argument {option}: invalid choice: '{given}' (choose from {{{}}})",
                choices.join(",")
            ),
            UsageFault::Invalid(text) => f.write_str(text),
            UsageFault::Caught(text) => f.write_str(text),
            UsageFault::UnreadableFile { path } => write!(f, "Could not read arguments from file '{path}'"),
        }
    }
}

/// `args` with each `@file` replaced by the file's lines, which `read` gives.
pub fn expand_files(
    args: &[String],
    read: impl Fn(&str) -> Option<String>,
) -> Result<Vec<String>, UsageFault> {
    let mut expanded = Vec::with_capacity(args.len());
    for arg in args {
        match arg.strip_prefix('@') {
            Some(path) => {
                let text = read(path).ok_or_else(|| UsageFault::UnreadableFile { path: path.to_string() })?;
                expanded.extend(text.lines().map(str::to_string));
            }
            None => expanded.push(arg.clone()),
        }
    }
    Ok(expanded)
}

impl ArgParser {
    /// Reads the options before the sub-command; `None`: help. The caller parses the rest, and then checks the options with
    /// [`ArgParser::check`].
    ///
    /// # Errors
    /// [`UsageFault`]
    pub fn command<'a>(&self, args: &'a [String]) -> Result<Option<Command<'a>>, UsageFault> {
        let mut options = Matches::default();
        let mut rest = args.iter();
        let word = match self.read_options(&mut options, &mut rest)? {
            Read::Word(word) => word,
            Read::Help => return Ok(None),
            Read::End => return Err(UsageFault::TooFewArguments),
        };
        Ok(Some(Command { options, name: self.subcommand(word)?, rest: rest.as_slice() }))
    }

    fn subcommand(&self, first: &str) -> Result<&'static str, UsageFault> {
        let choices: Vec<&'static str> = self.subcommands.iter().map(|(name, _)| *name).collect();
        if let Some(exact) = choices.iter().find(|name| **name == first) {
            return Ok(exact);
        }
        let beginning: Vec<&&'static str> =
            choices.iter().filter(|name| !first.is_empty() && name.starts_with(first)).collect();
        match beginning[..] {
            [name] => Ok(name),
            _ => Err(UsageFault::InvalidChoice { given: first.to_owned(), choices }),
        }
    }

    /// Reads the options. Other words are a fault, unless one of the options [`ArgTakes::Words`].
    pub fn parse(&self, args: &[String]) -> Result<Parsed, UsageFault> {
        let mut matches = Matches::default();
        let mut rest = args.iter();
        loop {
            let given = match self.read_options(&mut matches, &mut rest)? {
                Read::Help => return Ok(Parsed::Help),
                Read::Word(given) => given.clone(),
                Read::End => break,
            };
            let Some(words) = self.options.iter().find(|option| option.takes == ArgTakes::Words) else {
                return Err(UsageFault::Unrecognized { given });
            };
            matches.values.entry(words.long).or_default().push(given);
        }
        self.check(&matches)?;
        Ok(Parsed::Matches(matches))
    }

    /// Checks that the required options are given.
    ///
    /// # Errors
    /// [`UsageFault::Required`], [`UsageFault::OneRequired`]
    pub fn check(&self, matches: &Matches) -> Result<(), UsageFault> {
        self.missing(matches).or_else(|| self.missing_group(matches)).map_or(Ok(()), Err)
    }

    /// Reads options up to the first other word.
    fn read_options<'a>(
        &self,
        matches: &mut Matches,
        rest: &mut std::slice::Iter<'a, String>,
    ) -> Result<Read<'a>, UsageFault> {
        while let Some(arg) = rest.next() {
            if arg == "--" {
                return Ok(rest.next().map_or(Read::End, Read::Word));
            }
            if let Some(long) = arg.strip_prefix("--") {
                let (name, value) = long.split_once('=').map_or((long, None), |(n, v)| (n, Some(v)));
                let Some(option) = self.long_option(name, arg)? else { return Ok(Read::Help) };
                self.take(matches, option, value.map(str::to_string), rest)?;
            } else if arg.starts_with('-') && arg.len() > 1 {
                if self.parse_short(matches, arg, rest)? {
                    return Ok(Read::Help);
                }
            } else {
                return Ok(Read::Word(arg));
            }
        }
        Ok(Read::End)
    }

    /// The last one in the order of definition, as argparse4j goes through a hash map: with `--config`
    /// and `--cluster-id` both missing it names the latter.
    fn missing(&self, matches: &Matches) -> Option<UsageFault> {
        let is_alone = |option: &&ArgOpt| option.required && option.exclusive.is_none();
        let missing =
            self.options.iter().rev().filter(is_alone).find(|option| !matches.is_given(option.long));
        missing.map(|option| UsageFault::Required { option: option.both_names() })
    }

    /// A group of which one must be given, and none is.
    fn missing_group(&self, matches: &Matches) -> Option<UsageFault> {
        let of_group = |group| self.options.iter().filter(move |option| option.exclusive == group);
        let missing = self.options.iter().filter(|option| option.required && option.exclusive.is_some());
        let missing = missing.map(|option| option.exclusive);
        let mut missing =
            missing.filter(|group| !of_group(*group).any(|option| matches.is_given(option.long)));
        missing.next().map(|group| UsageFault::OneRequired {
            options: of_group(group).map(ArgOpt::both_names).collect(),
        })
    }

    /// The options that begin with dashes.
    fn named(&self) -> impl Iterator<Item = &'static ArgOpt> {
        self.options.iter().filter(|option| option.takes != ArgTakes::Words)
    }

    /// Finds the option with this name or unambiguous prefix; `None` for `--help`.
    fn long_option(&self, name: &str, arg: &str) -> Result<Option<&'static ArgOpt>, UsageFault> {
        if name == "help" {
            return Ok(None);
        }
        if let Some(exact) = self.named().find(|option| option.long == name) {
            return Ok(Some(exact));
        }
        let names = self.named().map(|option| option.long).chain(["help"]);
        let matching: Vec<&str> = names.filter(|long| !name.is_empty() && long.starts_with(name)).collect();
        match matching[..] {
            [] => Err(UsageFault::Unrecognized { given: arg.to_string() }),
            [long] => Ok(self.options.iter().find(|option| option.long == long)),
            _ => {
                let matches = matching.iter().map(|long| format!("--{long}")).collect();
                Err(UsageFault::Ambiguous { given: format!("--{name}"), matches })
            }
        }
    }

    /// `-abc value`, `-cvalue`, `-c=value`; true if help is wanted.
    fn parse_short<'a>(
        &self,
        matches: &mut Matches,
        arg: &str,
        rest: &mut std::slice::Iter<'a, String>,
    ) -> Result<bool, UsageFault> {
        let mut letters = arg[1..].chars();
        while let Some(letter) = letters.next() {
            if letter == 'h' {
                return Ok(true);
            }
            let Some(option) = self.options.iter().find(|option| option.short == Some(letter)) else {
                return Err(UsageFault::Unrecognized { given: arg.to_string() });
            };
            let joined = letters.as_str();
            if option.takes == ArgTakes::Nothing && !joined.starts_with('=') {
                self.take(matches, option, None, rest)?;
                continue;
            }
            let value = (!joined.is_empty()).then(|| joined.strip_prefix('=').unwrap_or(joined).to_string());
            self.take(matches, option, value, rest)?;
            break;
        }
        Ok(false)
    }

    fn take<'a>(
        &self,
        matches: &mut Matches,
        option: &'static ArgOpt,
        joined: Option<String>,
        rest: &mut std::slice::Iter<'a, String>,
    ) -> Result<(), UsageFault> {
        let clashes = |other: &&ArgOpt| {
            other.long != option.long && other.exclusive == option.exclusive && matches.is_given(other.long)
        };
        if option.exclusive.is_some()
            && let Some(other) = self.options.iter().find(clashes)
        {
            let option = option.both_names();
            let other = other.both_names();
            return Err(UsageFault::NotAllowedWith { option, other });
        }
        let values = matches.values.entry(option.long).or_default();
        if option.takes == ArgTakes::Several {
            values.clear();
        }
        match (option.takes, joined) {
            (ArgTakes::Nothing, None) => {}
            (ArgTakes::Nothing, Some(given)) => {
                return Err(UsageFault::UnexpectedArgument { option: option.both_names(), given });
            }
            (_, Some(value)) => values.push(value),
            (_, None) => match rest.next() {
                Some(value) if !is_option(value) => values.push(value.clone()),
                _ => return Err(UsageFault::ExpectedOneArgument { option: option.both_names() }),
            },
        }
        if option.takes == ArgTakes::Several {
            while let Some(value) = rest.as_slice().first().filter(|value| !is_option(value)) {
                values.push(value.clone());
                rest.next();
            }
        }
        let Some(given) = values.last().cloned() else { return Ok(()) };
        let option_name = || option.both_names();
        if let ArgTakes::OneOf(choices) = option.takes
            && !choices.contains(&&*given)
        {
            return Err(UsageFault::NotOneOf { option: option_name(), given, choices });
        }
        match option.takes.not_a_number(&given) {
            Some(class) => Err(UsageFault::NoNumber { option: option_name(), given, class }),
            None => Ok(()),
        }
    }
}

impl ArgTakes {
    /// The Java class of the number that the value should be and is not.
    fn not_a_number(self, value: &str) -> Option<&'static str> {
        let (is_number, class) = match self {
            ArgTakes::Short => (value.parse::<i16>().is_ok(), "Short"),
            ArgTakes::Integer => (value.parse::<i32>().is_ok(), "Integer"),
            ArgTakes::Long => (value.parse::<i64>().is_ok(), "Long"),
            ArgTakes::Double => (value.parse::<f64>().is_ok(), "Double"),
            _ => return None,
        };
        (!is_number).then_some(class)
    }
}

/// Whether a word begins with a dash and is no negative number.
fn is_option(word: &str) -> bool {
    let rest = word.strip_prefix('-').filter(|rest| !rest.is_empty());
    rest.is_some_and(|rest| !rest.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.'))
}

#[cfg(test)]
mod tests;
