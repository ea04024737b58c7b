//! `klamm connector`, with responses that were recorded from Java's worker.

mod changes;
mod connections;
mod questions;
mod repairs;
mod tables;
mod worker;

use crate::harness::Shell;
use crate::process::free_port;

/// A user of these workers, whose brokers are down.
fn shell(urls: &str) -> Shell {
    Shell::new().with_flags(["-b", &format!("127.0.0.1:{}", free_port()), "--connect-url", urls])
}

/// The words of the line that begins with this one.
fn row(output: &str, first: &str) -> String {
    let line = output.lines().find(|line| line.split_whitespace().next() == Some(first));
    Vec::from_iter(line.unwrap_or_else(|| panic!("no {first} in\n{output}")).split_whitespace()).join(" ")
}
