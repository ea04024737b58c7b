//! The usage and help texts in argparse4j's form.

use super::similar::similar;
use super::wrap::justified;
use super::{ArgOpt, ArgParser, ArgTakes, UsageFault};

/// Columns of a line.
const WIDTH: usize = 75;
/// Maximum width up to the program's name, after which its options begin in the same line.
const PROGRAM_MAX: usize = 30;
/// Where the second column of the help begins.
const HELP_COLUMN: usize = 25;

impl ArgOpt {
    /// `CLUSTER_ID`.
    fn value_name(&self) -> String {
        self.metavar.map_or_else(|| self.long.replace('-', "_").to_uppercase(), str::to_owned)
    }

    fn with_metavar(&self, name: &str) -> String {
        match self.takes {
            ArgTakes::Nothing | ArgTakes::Words => name.to_string(),
            ArgTakes::Several => format!("{name} {0} [{0} ...]", self.value_name()),
            _ => format!("{name} {}", self.value_name()),
        }
    }
}

impl ArgParser {
    /// The usage, ending in a newline; parts that do not fit go below the command's own name. That of a sub-command begins
    /// with the options that `main` requires.
    pub(super) fn usage(&self, main: &ArgParser) -> String {
        let mut words = self.prog.split(' ');
        let program = words.next().unwrap_or_default();
        let mut indent = "usage: ".len() + program.len() + 1;
        let mut text = format!("usage: {program}");
        let mut column = text.len();
        // argparse4j counts the indentation of the first line below a long name twice.
        let mut surplus = 0;
        if column > PROGRAM_MAX {
            indent = "usage: ".len();
            column = WIDTH;
            surplus = "usage:".len();
        }
        let is_main = self.prog == main.prog;
        let common = if is_main { Vec::new() } else { main.option_parts(|option| option.required) };
        let parts = common.into_iter().chain(words.map(str::to_owned)).chain(self.usage_parts());
        for part in parts {
            if column + 1 + part.len() > WIDTH {
                text.push_str(&format!("\n{:indent$}{part}", ""));
                column = indent + part.len() + std::mem::take(&mut surplus);
            } else {
                text.push_str(&format!(" {part}"));
                column += 1 + part.len();
            }
        }
        text.push('\n');
        text
    }

    /// The message for an invalid command line; `main` is the parser of the program, or this one.
    pub fn fault(&self, main: &ArgParser, fault: &UsageFault) -> String {
        let message = justified(&format!("{}: error: {fault}\n", main.prog), WIDTH);
        let mut text = format!("{}{message}", self.usage(main));
        let names: Vec<String> = match fault {
            UsageFault::InvalidChoice { choices, .. } => choices.iter().map(ToString::to_string).collect(),
            UsageFault::Unrecognized { given } if given.starts_with('-') => {
                let names = ["help"].into_iter().chain(self.named().map(|option| option.long));
                names.map(|name| format!("--{name}")).collect()
            }
            _ => Vec::new(),
        };
        let (UsageFault::InvalidChoice { given, .. } | UsageFault::Unrecognized { given }) = fault else {
            return text;
        };
        let meant = similar(given, names.iter().map(String::as_str));
        if !meant.is_empty() {
            text.push_str("\nDid you mean:\n");
            meant.into_iter().for_each(|name| text.push_str(&format!("\t{name}\n")));
        }
        text
    }

    fn usage_parts(&self) -> Vec<String> {
        let mut parts = vec!["[-h]".to_string()];
        parts.extend(self.option_parts(|_| true));
        if !self.subcommands.is_empty() {
            let names: Vec<&str> = self.subcommands.iter().map(|(name, _)| *name).collect();
            parts.push(self.metavar.map_or_else(|| format!("{{{}}}", names.join(",")), str::to_owned));
            parts.push("...".to_string());
        }
        let words = self.options.iter().filter(|option| option.takes == ArgTakes::Words);
        parts.extend(words.map(|option| format!("[{0} [{0} ...]]", option.long)));
        parts
    }

    fn option_parts(&self, is_shown: impl Fn(&ArgOpt) -> bool) -> Vec<String> {
        let mut parts = Vec::new();
        let is_last = |option: &ArgOpt| {
            let same = |other: &&ArgOpt| other.exclusive == option.exclusive;
            self.options.iter().rfind(same).is_some_and(|last| last.long == option.long)
        };
        let mut inside = false;
        // Options that exclude each other are last.
        let (alone, grouped): (Vec<&ArgOpt>, Vec<&ArgOpt>) =
            self.named().filter(|option| is_shown(option)).partition(|option| option.exclusive.is_none());
        for option in alone.into_iter().chain(grouped) {
            let name = match option.short.filter(|_| option.is_shown_short) {
                Some(short) => format!("-{short}"),
                None => format!("--{}", option.long),
            };
            let plain = option.with_metavar(&name);
            let is_same = |other: &&ArgOpt| other.exclusive == option.exclusive;
            // A group needs at least two options.
            let group = option.exclusive.filter(|_| self.options.iter().filter(is_same).count() > 1);
            let (open, close) = if option.required { ("(", ")") } else { ("[", "]") };
            let open = if inside { "" } else { open };
            parts.push(match (option.required, group) {
                (true, None) => plain,
                (false, None) => format!("[{plain}]"),
                (_, Some(_)) if is_last(option) => format!("{open}{plain}{close}"),
                (_, Some(_)) => format!("{open}{plain} |"),
            });
            inside = group.is_some() && !is_last(option);
        }
        parts
    }

    /// What `--help` prints; `main` as for [`ArgParser::fault`].
    pub fn help(&self, main: &ArgParser) -> String {
        let mut text = self.usage(main);
        text.push('\n');
        if !self.description.is_empty() {
            text.push_str(&format!("{}\n\n", self.description));
        }
        if !self.subcommands.is_empty() {
            let names: Vec<&str> = self.subcommands.iter().map(|(name, _)| *name).collect();
            text.push_str(&format!("positional arguments:\n  {{{}}}\n", names.join(",")));
            for (name, help) in self.subcommands {
                push_line(&mut text, &format!("    {name}"), help);
            }
            text.push('\n');
        }
        for option in self.options.iter().filter(|option| option.takes == ArgTakes::Words) {
            text.push_str("positional arguments:\n");
            push_line(&mut text, &format!("  {}", option.long), option.help);
            text.push('\n');
        }
        text.push_str("optional arguments:\n");
        push_line(&mut text, "  -h, --help", "Print this help.");
        for option in self.named() {
            let long = option.with_metavar(&format!("--{}", option.long));
            let short = option.short.map(|short| option.with_metavar(&format!("-{short}")));
            let short = short.map_or_else(String::new, |short| format!(", {short}"));
            push_line(&mut text, &format!("  {long}{short}"), option.help);
        }
        text
    }
}

/// A name and its help, which goes below a name that is too long for its column, and is wrapped.
fn push_line(text: &mut String, name: &str, help: &str) {
    text.push_str(name);
    let mut column = name.len();
    if column + 2 > HELP_COLUMN {
        text.push('\n');
        column = 0;
    }
    let mut first = true;
    for word in help.split(' ') {
        if !first && column + 1 + word.len() > WIDTH {
            text.push('\n');
            column = 0;
        }
        if column < HELP_COLUMN {
            text.push_str(&" ".repeat(HELP_COLUMN - column));
            column = HELP_COLUMN;
        } else if !first {
            text.push(' ');
            column += 1;
        }
        text.push_str(word);
        column += word.len();
        first = false;
    }
    text.push('\n');
}
