//! Plays the scripts in `tests/scripts`. A line that begins in the first column is a command; the indented lines below it
//! are its result. `UPDATE=1` writes the results into the scripts.

use std::fs;
use std::path::Path;
use std::str::FromStr;

use klamm_base::ErrorCode;

use crate::follower::FollowerScript;
use crate::leader::LeaderScript;

/// Executes a command and returns the lines of its result.
type Execute = Box<dyn FnMut(&str) -> Vec<String>>;

#[test]
fn leaders_do_as_written() {
    play_all("leader", 7, || {
        let mut script = LeaderScript::default();
        Box::new(move |command| script.execute(command))
    });
}

#[test]
fn followers_do_as_written() {
    play_all("follower", 4, || {
        let mut script = FollowerScript::default();
        Box::new(move |command| script.execute(command))
    });
}

/// The value of `key=value` in a command.
pub fn argument<T: FromStr>(command: &str, key: &str) -> Option<T> {
    let text = command.split(' ').find_map(|word| word.strip_prefix(key)?.strip_prefix('='))?;
    Some(text.parse().unwrap_or_else(|_| panic!("{text} is no value of {key}")))
}

/// The first number of a command.
pub fn number(command: &str) -> i64 {
    let number = command.split(' ').find_map(|word| word.parse().ok());
    number.unwrap_or_else(|| panic!("{command}: no number"))
}

/// The values of `key=1,2,3`.
pub fn list(command: &str, key: &str) -> Vec<i32> {
    let text: String = argument(command, key).unwrap_or_else(|| panic!("{command}: no {key}"));
    text.split(',').map(|id| id.parse().expect("a broker id")).collect()
}

/// An error code by Kafka's name.
pub fn error(command: &str) -> ErrorCode {
    let named = |error: &&ErrorCode| command.split(' ').any(|word| word == error.name());
    *ErrorCode::ALL.iter().find(named).unwrap_or_else(|| panic!("{command}: no error"))
}

fn play_all(directory: &str, at_least: usize, new: impl Fn() -> Execute) {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts").join(directory);
    let entries = fs::read_dir(&directory).expect("the folder exists");
    let mut scripts: Vec<_> = entries.map(|entry| entry.expect("a readable entry").path()).collect();
    scripts.sort();
    assert!(scripts.len() >= at_least, "only {} scripts were found", scripts.len());
    let mut differences = Vec::new();
    for path in scripts {
        let expected = fs::read_to_string(&path).expect("a readable script");
        let actual = play(&expected, new());
        if std::env::var_os("UPDATE").is_some() {
            fs::write(&path, actual).expect("a writable script");
        } else if actual != expected {
            differences.push(format!("{}:\n{actual}", path.display()));
        }
    }
    assert!(differences.is_empty(), "the results differ:\n{}", differences.join("\n"));
}

fn play(script: &str, mut execute: Execute) -> String {
    let mut out = String::new();
    for line in script.lines().filter(|line| !line.starts_with("  ")) {
        out += &format!("{line}\n");
        if !line.is_empty() && !line.starts_with('#') {
            execute(line).iter().for_each(|result| out += &format!("  {result}\n"));
        }
    }
    out
}
