//! The resources of a command.

use std::io::{self, BufRead, Write};
use std::sync::Arc;

use klamm_base::rng::Rng;
/// The current time in ms since 1970. `Environment::now_ms` is when the command began.
pub use klamm_client_core::runtime::now_ms as wall_clock_ms;
use klamm_log::disk::Disk;

use crate::command_line::print_stream::ChecksErrors;

/// Standard streams, disk, randomness and the time of the start.
pub struct Environment<'a> {
    /// May be written on another thread.
    pub out: &'a mut (dyn Write + Send),
    pub err: &'a mut dyn Write,
    /// Whether `out` returns errors; else output that cannot be written is discarded.
    pub checks_output: ChecksErrors,
    /// Standard input. A command that reads it in the background takes it to another thread.
    pub input: Box<dyn BufRead + Send>,
    /// Standard input and output are terminals (Java: there is a `System.console`).
    pub is_interactive: bool,
    pub disk: Arc<dyn Disk>,
    pub rng: &'a mut dyn Rng,
    /// Wall clock, ms since 1970.
    pub now_ms: i64,
}

impl<'a> Environment<'a> {
    /// Standard input is empty, and not a terminal.
    pub fn new(
        out: &'a mut (dyn Write + Send),
        err: &'a mut dyn Write,
        disk: Arc<dyn Disk>,
        rng: &'a mut dyn Rng,
        now_ms: i64,
    ) -> Environment<'a> {
        Environment {
            out,
            err,
            checks_output: ChecksErrors::default(),
            input: Box::new(io::empty()),
            is_interactive: false,
            disk,
            rng,
            now_ms,
        }
    }

    /// Takes standard input, which is empty from then on.
    pub fn take_input(&mut self) -> Box<dyn BufRead + Send> {
        std::mem::replace(&mut self.input, Box::new(io::empty()))
    }
}
