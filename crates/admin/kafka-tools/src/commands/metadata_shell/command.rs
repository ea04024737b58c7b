//! The commands of the shell, and how their words are read (Kafka: `Commands`).

use klamm_tool_base::command_line::argparse::{ArgParser, UsageFault};

/// What follows the name of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ArgTakes {
    Nothing,
    /// At most one word.
    Maybe(&'static str),
    One(&'static str),
    /// At least one word.
    Some(&'static str),
    Any(&'static str),
}

/// A command with its words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Command {
    /// An empty line.
    Nothing,
    Cat(Vec<String>),
    /// Changes the directory, to the root if there is no path.
    Cd(Option<String>),
    Exit,
    Find(Vec<String>),
    Help,
    /// Maximum number of lines.
    History(i32),
    Ls(Vec<String>),
    /// The page of a command.
    Man(String),
    Pwd,
    Tree(Vec<String>),
}

/// Every command with a line of help.
const COMMANDS: [(&str, &str); 10] = [
    ("cat", "Print the contents of files."),
    ("cd", "Change the directory; by default to the root."),
    ("exit", "Leave the shell."),
    ("find", "Print the paths of everything in a directory."),
    ("help", "Print the list of commands."),
    ("history", "Print the last commands."),
    ("ls", "List directories."),
    ("man", "Print the help of a command."),
    ("pwd", "Print the path of the current directory."),
    ("tree", "Print everything in a directory, with the contents of files."),
];
const SHELL: ArgParser =
    ArgParser { prog: "", description: "", options: &[], subcommands: &COMMANDS, metavar: None };
/// Those that need no shell.
const SINGLE: ArgParser =
    ArgParser { subcommands: &[COMMANDS[0], COMMANDS[3], COMMANDS[6], COMMANDS[9]], ..SHELL };

fn takes(name: &str) -> ArgTakes {
    match name {
        "cat" | "tree" => ArgTakes::Some("targets"),
        "cd" => ArgTakes::Maybe("target"),
        "find" => ArgTakes::Any("paths"),
        "history" => ArgTakes::Maybe("numEntriesToShow"),
        "ls" => ArgTakes::Any("targets"),
        "man" => ArgTakes::One("cmd"),
        _ => ArgTakes::Nothing,
    }
}

impl Command {
    /// Reads the words of a command, in the shell or as arguments of the program.
    ///
    /// # Errors
    /// The message for the user.
    pub fn read(words: &[String], is_shell: bool) -> Result<Command, String> {
        let count = words.iter().rposition(|word| !word.is_empty()).map_or(0, |last| last + 1);
        let Some(first) = words[..count].first() else { return Ok(Command::Nothing) };
        let parser = if is_shell { &SHELL } else { &SINGLE };
        let Some(found) = parser.command(&words[..count]).map_err(|fault| fault.to_string())? else {
            return Ok(Command::Help);
        };
        if found.name != first {
            return Err(format!("invalid choice: '{first}': did you mean '{}'?", found.name));
        }
        if found.rest.iter().any(|word| word == "-h" || word == "--help") {
            return Ok(Command::Man(found.name.to_owned()));
        }
        Command::of(found.name, found.rest).map_err(|fault| fault.to_string())
    }

    fn of(name: &str, words: &[String]) -> Result<Command, UsageFault> {
        let (least, most) = match takes(name) {
            ArgTakes::Nothing => (0, 0),
            ArgTakes::Maybe(_) => (0, 1),
            ArgTakes::One(_) => (1, 1),
            ArgTakes::Some(_) => (1, usize::MAX),
            ArgTakes::Any(_) => (0, usize::MAX),
        };
        let is_option =
            |word: &&String| word.len() > 1 && word.starts_with('-') && word.parse::<f64>().is_err();
        if let Some(given) = words.iter().find(is_option).or_else(|| words.get(most)) {
            return Err(UsageFault::Unrecognized { given: given.clone() });
        }
        if words.len() < least {
            return Err(UsageFault::TooFewArguments);
        }
        Ok(match name {
            "cat" => Command::Cat(words.to_vec()),
            "cd" => Command::Cd(words.first().cloned()),
            "exit" => Command::Exit,
            "find" => Command::Find(paths(words)),
            "history" => Command::History(words.first().map_or(Ok(i32::MAX), |word| number(word))?),
            "ls" => Command::Ls(paths(words)),
            "man" => Command::Man(words.concat()),
            "pwd" => Command::Pwd,
            "tree" => Command::Tree(words.to_vec()),
            _ => Command::Help,
        })
    }
}

/// The directory itself where no path is given.
fn paths(words: &[String]) -> Vec<String> {
    let paths: Vec<String> = words.iter().filter(|word| !word.is_empty()).cloned().collect();
    if paths.is_empty() { vec![".".to_owned()] } else { paths }
}

fn number(word: &str) -> Result<i32, UsageFault> {
    let fault = |_| UsageFault::NoNumber {
        option: "numEntriesToShow".to_owned(),
        given: word.to_owned(),
        class: "Integer",
    };
    word.parse().map_err(fault)
}

/// The list of all commands.
pub fn help() -> String {
    let line = |(name, help): &(&str, &str)| format!("    {name:<21}{help}\n");
    format!("Commands:\n{}", COMMANDS.iter().map(line).collect::<String>())
}

/// The page of a command; `None` for an unknown one.
pub fn manual(name: &str) -> Option<String> {
    let (name, help) = COMMANDS.iter().find(|(known, _)| *known == name)?;
    let words = match takes(name) {
        ArgTakes::Nothing => String::new(),
        ArgTakes::Maybe(word) => format!(" [{word}]"),
        ArgTakes::One(word) => format!(" {word}"),
        ArgTakes::Some(word) => format!(" {word} [{word} ...]"),
        ArgTakes::Any(word) => format!(" [{word} [{word} ...]]"),
    };
    Some(format!("{name}: {help}\n\nusage: {name}{words}\n"))
}

/// The words of a line: blanks part them, except in quotes or after a backslash.
pub fn split(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    let mut letters = line.chars();
    while let Some(letter) = letters.next() {
        match letter {
            letter if quote == Some(letter) => quote = None,
            '"' | '\'' if quote.is_none() => {
                quote = Some(letter);
                word.get_or_insert_default();
            }
            '\\' => word.get_or_insert_default().push(letters.next().unwrap_or(letter)),
            letter if quote.is_none() && letter.is_whitespace() => words.extend(word.take()),
            letter => word.get_or_insert_default().push(letter),
        }
    }
    words.extend(word);
    words
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str, is_shell: bool) -> String {
        Command::read(&split(line), is_shell).map_or_else(|fault| fault, |command| format!("{command:?}"))
    }

    #[test]
    fn lines_are_commands_with_words() {
        for (line, expected) in [
            ("", "Nothing"),
            ("ls", r#"Ls(["."])"#),
            (r#"cat "a b" c\ d 'e"'"#, r#"Cat(["a b", "c d", "e\""])"#),
            ("cd ", "Cd(None)"),
            ("history 3", "History(3)"),
            ("cat", "too few arguments"),
            ("pwd x", "unrecognized arguments: 'x'"),
            ("ls --all", "unrecognized arguments: '--all'"),
            ("l", "invalid choice: 'l': did you mean 'ls'?"),
            ("tree -h", r#"Man("tree")"#),
        ] {
            assert_eq!(read(line, true), expected, "{line}");
        }
        let refused = "invalid choice: 'pwd' (choose from 'cat', 'find', 'ls', 'tree')";
        assert_eq!(read("pwd", false), refused);
    }

    #[test]
    fn each_command_has_a_page() {
        assert_eq!(
            manual("ls").as_deref(),
            Some("ls: List directories.\n\nusage: ls [targets [targets ...]]\n")
        );
        assert!(COMMANDS.iter().all(|(name, _)| manual(name).is_some() && help().contains(name)));
        assert_eq!(manual("zz"), None);
    }
}
