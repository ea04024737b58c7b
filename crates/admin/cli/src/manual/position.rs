//! What a command line expects at its end.

use clap::{Arg, Command};

pub struct Position<'a> {
    pub command: &'a Command,
    /// The flag or operand whose value comes next.
    pub value_of: Option<&'a Arg>,
    /// Whether the word before was a flag that needs a value.
    pub is_after_flag: bool,
}

/// Splits as a shell does, but expands only `~/`. The last word is the one being typed, and may be empty.
pub fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = None::<String>;
    let mut quote = None;
    let mut characters = line.chars();
    while let Some(c) = characters.next() {
        match (c, quote) {
            (c, None) if c.is_whitespace() => words.extend(word.take()),
            ('\'' | '"', None) => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (c, Some(open)) if c == open => quote = None,
            ('\\', None | Some('"')) => word.get_or_insert_default().extend(characters.next()),
            ('~', None) if word.is_none() && characters.as_str().starts_with('/') => {
                word = std::env::var("HOME").ok()
            }
            (c, _) => word.get_or_insert_default().push(c),
        }
    }
    words.push(word.unwrap_or_default());
    words
}

/// The position after these complete words, which follow the program's name.
pub fn after<'a>(root: &'a Command, words: &[String]) -> Position<'a> {
    let mut command = root;
    let mut operands = 0;
    let mut flag = None;
    for word in words {
        if flag.take().is_some() || word == "help" && command.has_subcommands() {
            continue;
        }
        match command.find_subcommand(word) {
            Some(below) => command = below,
            None if word.starts_with('-') => {
                flag = named(command, word).filter(|arg| arg.get_action().takes_values())
            }
            None => operands += 1,
        }
    }
    let is_repeated = |arg: &&Arg| arg.get_num_args().is_some_and(|range| range.max_values() > 1);
    let operand =
        command.get_positionals().nth(operands).or(command.get_positionals().last().filter(is_repeated));
    Position { command, value_of: flag.or(operand), is_after_flag: flag.is_some() }
}

pub fn named<'a>(command: &'a Command, word: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| {
        arg.get_long().is_some_and(|long| word.strip_prefix("--") == Some(long))
            || arg.get_short().is_some_and(|short| word == format!("-{short}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_are_removed() {
        assert_eq!(words(r#"klamm  'a b' "c\"" d\ e '' 'f "#), ["klamm", "a b", "c\"", "d e", "", "f "]);
        assert_eq!(words("klamm "), ["klamm", ""]);
    }
}
