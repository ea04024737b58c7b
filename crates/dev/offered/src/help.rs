//! Reads commands and flags from help texts: those of clap, and those of Kafka's tools.

use std::process::Command;

use crate::Entries;

/// The entries of a command with this help, and those of its subcommands. `command` begins with the program's name.
pub fn entries(program: fn() -> Command, command: &[&str], help: &str) -> Entries {
    let name = command.join(" ");
    let mut found: Entries = flags(help).map(|flag| format!("{name} {flag}")).collect();
    for subcommand in subcommands(help) {
        let command = [command, &[subcommand]].concat();
        let help = output(program().args(&command[1..]).arg("--help"));
        found.extend(entries(program, &command, &help));
    }
    found.insert(name);
    found
}

/// The text of both streams, because some of Kafka's tools print their help to standard error.
pub fn output(command: &mut Command) -> String {
    let output = command.output().expect("the program runs");
    String::from_utf8([output.stdout, output.stderr].concat()).expect("text")
}

fn flags(help: &str) -> impl Iterator<Item = &str> {
    // Scripts such as kafka-server-stop name their flags only in the first line, in brackets.
    let usage = help.lines().take(1).flat_map(|line| line.split('[').skip(1));
    // The names of a flag begin a line, and its description follows after two spaces.
    let rows = help.lines().map(str::trim).filter(|line| line.starts_with('-'));
    let names = rows.filter_map(|row| row.split("  ").next());
    let words = usage.chain(names).flat_map(|text| text.split([' ', ',', '=', '[', ']']));
    words.filter(|word| word.starts_with('-') && !word.trim_matches('-').is_empty())
}

fn subcommands(help: &str) -> Vec<&str> {
    if let Some((_, section)) = help.split_once("\nCommands:\n") {
        let names = section.lines().map_while(|line| line.split_whitespace().next());
        // clap adds this one, and it has no help of its own.
        return names.filter(|name| *name != "help").collect();
    }
    // Kafka's tools write `{a,b,c}`.
    let list = help.split_once("\npositional arguments:\n  {").and_then(|(_, rest)| rest.split_once('}'));
    list.map_or_else(Vec::new, |(names, _)| names.split(',').collect())
}
