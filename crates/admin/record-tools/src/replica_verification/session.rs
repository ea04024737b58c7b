//! Rounds of fetches and comparisons, until a signal or a finding that is final.

use std::collections::BTreeSet;
use std::fmt;
use std::io;
use std::time::Duration;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::warnings::NETWORK_CLIENT;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::log;
use tokio::time::Instant;

use super::comparison::{Comparison, Difference};
use super::fetch::{Broker, Fetcher};

/// Minimum time of a round in which no partition got further: brokers respond at once when a replica is missing.
const ROUND_MIN: Duration = Duration::from_millis(100);

/// The verification of the selected partitions.
pub struct Verification {
    pub fetcher: Fetcher,
    pub comparison: Comparison,
    /// Minimum time between two reports.
    pub report_interval_ms: i64,
}

impl Verification {
    /// Returns the exit code: 1, or that of a signal.
    ///
    /// # Errors
    /// Signals cannot be watched, or writing fails.
    pub async fn run(mut self, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut interrupts = Interrupts::watch()?;
        let mut reported = Instant::now();
        let mut missing_before = BTreeSet::new();
        say(env, "verification process is started")?;
        loop {
            let begin = Instant::now();
            let offsets = self.comparison.offsets();
            let (round, missing) = tokio::select! {
                fetched = self.fetcher.round(&offsets) => fetched,
                code = interrupts.next() => return Ok(code),
            };
            let is_new = |broker: &&&Broker| !missing_before.contains(&broker.id);
            for Broker { id, address, .. } in missing.iter().filter(is_new) {
                let text = format!(
                    "Connection to node {id} ({address}) could not be established. Node may not be available."
                );
                log::warn(env, NETWORK_CLIENT, text)?;
            }
            missing_before = missing.iter().map(|broker| broker.id).collect();
            let findings = self.comparison.compare(&round);
            for finding in &findings {
                say(env, finding)?;
            }
            if findings.last().is_some_and(Difference::is_final) {
                return Ok(1);
            }
            if i64::try_from(reported.elapsed().as_millis()).unwrap_or(i64::MAX) > self.report_interval_ms {
                say(env, self.comparison.report())?;
                reported = Instant::now();
            }
            if self.comparison.offsets() == offsets {
                tokio::select! {
                    () = tokio::time::sleep_until(begin + ROUND_MIN) => {}
                    code = interrupts.next() => return Ok(code),
                }
            }
        }
    }
}

/// A line with the time in front.
fn say(env: &mut Environment<'_>, text: impl fmt::Display) -> io::Result<()> {
    writeln!(env.out, "{}: {text}", log::time())
}
