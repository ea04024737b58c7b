//! Commands that users copy into a shell. Names and values reach the program as they are, whatever they contain.

use std::fmt::{self, Display};

use klamm_client_core::Cluster;

/// The arguments of `klamm`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    command: &'static str,
    operands: Vec<String>,
    options: Vec<String>,
}

impl CommandLine {
    /// `command` is noun and verb, such as `topic create`.
    pub fn new(command: &'static str) -> CommandLine {
        CommandLine { command, operands: Vec::new(), options: Vec::new() }
    }

    #[must_use]
    pub fn operand(mut self, value: impl Display) -> CommandLine {
        self.operands.push(value.to_string());
        self
    }

    /// Adds `--name VALUE` for each value, so an `Option` adds at most one.
    #[must_use]
    pub fn option(mut self, name: &'static str, values: impl IntoIterator<Item: Display>) -> CommandLine {
        for value in values {
            self.add_option(name, value.to_string());
        }
        self
    }

    fn add_option(&mut self, name: &str, value: String) {
        match value.starts_with('-') {
            true => self.options.push(format!("--{name}={value}")),
            false => self.options.extend([format!("--{name}"), value]),
        }
    }

    #[must_use]
    pub fn flag(mut self, name: &'static str, is_set: bool) -> CommandLine {
        self.options.extend(is_set.then(|| format!("--{name}")));
        self
    }

    /// The command with the cluster's addresses, so that it cannot change the cluster of the current profile instead.
    pub fn for_cluster(mut self, cluster: &Cluster) -> String {
        let addresses = Vec::from_iter(cluster.options().bootstrap.iter().map(ToString::to_string));
        self.options.extend(["-b".to_owned(), addresses.join(",")]);
        self.to_string()
    }

    /// The arguments after the program's name, without quotes.
    pub fn arguments(&self) -> Vec<&str> {
        let operands = self.operands.iter().map(String::as_str);
        let options = self.options.iter().map(String::as_str);
        let command = self.command.split(' ');
        match self.operands.iter().any(|operand| operand.starts_with('-')) {
            true => command.chain(options).chain(["--"]).chain(operands).collect(),
            false => command.chain(operands).chain(options).collect(),
        }
    }
}

impl Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("klamm")?;
        self.arguments().into_iter().try_for_each(|word| write!(f, " {}", quoted(word)))
    }
}

/// One word of a shell. Control characters are escapes in `$'...'`, because a terminal would act on them when they are
/// pasted.
pub fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.,:/=@+%".contains(c);
    // zsh expands a word that begins with `=`.
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        return word.to_owned();
    }
    if !word.contains(char::is_control) {
        return format!("'{}'", word.replace('\'', r"'\''"));
    }
    let escaped = word.chars().map(|c| match c {
        '\n' => r"\n".to_owned(),
        '\t' => r"\t".to_owned(),
        '\\' | '\'' => format!(r"\{c}"),
        c if c.is_control() => c.to_string().bytes().map(|byte| format!(r"\{byte:03o}")).collect(),
        c => c.to_string(),
    });
    format!("$'{}'", escaped.collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_not_taken_for_options() {
        let create = |name| CommandLine::new("topic create").operand(name).option("partitions", Some(3));
        assert_eq!(create("orders").to_string(), "klamm topic create orders --partitions 3");
        assert_eq!(create("--yes").to_string(), "klamm topic create --partitions 3 -- --yes");
        let reset = CommandLine::new("group reset").option("shift", [-5]).flag("yes", false);
        assert_eq!(reset.to_string(), "klamm group reset --shift=-5");
    }

    #[test]
    fn a_shell_reads_each_word_back() {
        let words = ["", "a b", "it's", "$(id)", "`id`", "*", "~", "a\\", "é\n'\\\u{1b}[2J\u{9b}1", "!x;y"];
        let script = format!("printf '%s\\0' {}", words.map(quoted).join(" "));
        assert!(!script.contains(char::is_control), "{script}");
        let output = std::process::Command::new("bash").args(["-c", &script]).output().expect("bash runs");
        assert_eq!(String::from_utf8_lossy(&output.stdout), words.map(|word| format!("{word}\0")).concat());
    }
}
