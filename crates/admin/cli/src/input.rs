//! Files, standard input, and questions on a terminal.

use std::io::{self, IsTerminal, Read, Write};
use std::path::Path;
use std::process::{Command, Stdio};

use klamm_operations::{Fault, Result};

use crate::output::escaped;

/// The content of a file, or of standard input for `-`.
pub fn bytes(path: &Path) -> Result<Vec<u8>> {
    let mut content = Vec::new();
    let read = match path == Path::new("-") {
        true => io::stdin().read_to_end(&mut content).map(|_| content),
        false => std::fs::read(path),
    };
    read.map_err(|error| Fault::invalid(format_args!("cannot read {}: {error}", path.display())))
}

/// The UTF-8 text of a file, or of standard input for `-`. A byte-order mark is dropped.
pub fn text(path: &Path) -> Result<String> {
    let not_text = |_| Fault::invalid(format_args!("{} is not UTF-8 text", path.display()));
    let text = String::from_utf8(bytes(path)?).map_err(not_text)?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

/// Whether a person can read a question and answer it.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question whose default answer is no.
pub fn confirm(question: &str) -> io::Result<bool> {
    write!(io::stderr(), "{} [y/N] ", escaped(question))?;
    Ok(matches!(line()?.trim().to_lowercase().as_str(), "y" | "yes"))
}

/// One line of standard input. A terminal shows the prompt, but not what is typed.
pub fn secret(prompt: &str) -> io::Result<String> {
    if !io::stdin().is_terminal() {
        return line();
    }
    set_terminal("-echo")?;
    let secret = write!(io::stderr(), "{}: ", escaped(prompt)).and_then(|()| line());
    set_terminal("echo")?;
    writeln!(io::stderr())?;
    secret
}

fn set_terminal(mode: &str) -> io::Result<()> {
    match Command::new("stty").arg(mode).stdin(Stdio::inherit()).status() {
        Ok(status) if status.success() => Ok(()),
        _ => Err(io::Error::other("stty cannot hide the input; pass the secret through a pipe")),
    }
}

fn line() -> io::Result<String> {
    let mut line = String::new();
    io::stdin().read_line(&mut line)?;
    Ok(line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']).to_owned())
}
