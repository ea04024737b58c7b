//! Definitions of `klamm dev` and the like, read from their help, so that their flags are described only once.

use clap::{Arg, ArgAction, Command};

use crate::program::OtherCommand;

/// The help begins with `klamm NAME OPERANDS: summary`, and has lines such as `  --flag VALUE  description`.
pub fn command(other: &OtherCommand) -> Command {
    let command = Command::new(other.name);
    let Some(help) = &other.help else { return command.arg(Arg::new("FILE").num_args(0..)) };
    let (first, rest) = help.split_once('\n').unwrap_or((help, ""));
    let (usage, summary) = first.split_once(": ").unwrap_or((first, ""));
    let operands = ["FILE", "DIR"].into_iter().filter(|name| usage.contains(name));
    let entries = entries(rest);
    let (flags, remarks): (Vec<_>, Vec<_>) = entries.iter().partition(|entry| entry.starts_with("  --"));
    let remarks: Vec<_> = remarks.iter().map(|remark| remark.trim().replacen("  ", ": ", 1)).collect();
    command
        .about(capitalized(summary))
        .args(operands.map(|name| Arg::new(name).required(!usage.contains(&format!("[{name}]")))))
        .args(flags.into_iter().map(|entry| flag(entry.trim_start_matches([' ', '-']))))
        .after_help(remarks.iter().map(|remark| single_spaced(remark)).collect::<Vec<_>>().join("\n\n"))
}

/// Joins each line with the lines that continue it.
fn entries(text: &str) -> Vec<String> {
    let mut entries: Vec<String> = Vec::new();
    for paragraph in text.split("\n\n") {
        for (index, line) in paragraph.trim_matches('\n').lines().enumerate() {
            let is_continued = index > 0 && (line.starts_with("   ") || !line.starts_with(' '));
            match entries.last_mut().filter(|_| is_continued) {
                Some(entry) => entry.extend([" ", line.trim()]),
                None => entries.push(line.to_owned()),
            }
        }
    }
    entries
}

fn flag(entry: &str) -> Arg {
    // The parser keeps names for the life of the program.
    let entry: &'static str = entry.to_owned().leak();
    let (form, description) = entry.split_once("  ").unwrap_or((entry, ""));
    let arg = |name: &'static str| Arg::new(name).long(name).help(capitalized(description.trim()));
    match form.split_once(' ') {
        Some((name, value)) => arg(name).value_name(value).action(ArgAction::Set),
        None => arg(form).action(ArgAction::SetTrue),
    }
}

fn single_spaced(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

fn capitalized(text: &str) -> String {
    let (first, rest) = text.split_at_checked(1).unwrap_or(("", text));
    first.to_uppercase() + rest
}
