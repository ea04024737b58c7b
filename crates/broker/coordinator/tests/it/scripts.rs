//! Runs the scripts in `tests/scripts`: commands, each followed by its indented results. With `UPDATE=1` the results
//! are written to the scripts.

use std::fs;
use std::path::Path;

use crate::conversation::Conversation;
use crate::transactions::Transactions;

/// Carries out one command; returns what comes of it.
type Say = Box<dyn FnMut(&str) -> Vec<String>>;

#[test]
fn conversations_go_as_written() {
    play_all("", 8, || {
        let mut conversation = Conversation::new();
        Box::new(move |line| conversation.say(line))
    });
}

#[test]
fn streams_groups_go_as_written() {
    play_all("streams", 7, || {
        let mut conversation = Conversation::new();
        Box::new(move |line| conversation.say(line))
    });
}

#[test]
fn transactions_end_as_written() {
    play_all("transactions", 3, || {
        let mut transactions = Transactions::default();
        Box::new(move |line| transactions.say(line))
    });
}

/// Plays all scripts of a folder, each with a new state.
fn play_all(directory: &str, at_least: usize, new: impl Fn() -> Say) {
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts").join(directory);
    let mut scripts: Vec<_> = fs::read_dir(&directory)
        .expect("the folder of scripts")
        .map(|entry| entry.expect("an entry").path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "txt"))
        .collect();
    scripts.sort();
    assert!(scripts.len() >= at_least, "only {} scripts were found", scripts.len());
    let differ: Vec<_> = scripts.iter().filter(|script| !holds(script, new())).collect();
    assert!(differ.is_empty(), "these say something else: {differ:?}");
}

/// Runs one script; false when it went otherwise than written.
fn holds(script: &Path, say: Say) -> bool {
    let written = fs::read_to_string(script).expect("a script");
    let text = play(&written, say);
    if std::env::var_os("UPDATE").is_some() {
        fs::write(script, text).expect("a script can be written");
        return true;
    }
    if text != written {
        let pairs = written.lines().zip(text.lines()).enumerate();
        let first = pairs.into_iter().find(|(_, (written, text))| written != text);
        eprintln!("{}: {first:?}\nin full:\n{text}", script.display());
    }
    text == written
}

/// The script with what was really said below each command. A command is a line that begins in the first column.
fn play(script: &str, mut say: Say) -> String {
    let mut out = String::new();
    for line in script.lines() {
        if line.starts_with("  ") {
            continue;
        }
        out.push_str(line);
        out.push('\n');
        if !line.is_empty() && !line.starts_with('#') {
            for text in say(line) {
                out.push_str(&format!("  {text}\n"));
            }
        }
    }
    out
}
