//! Log lines about links.

use std::fmt;

use super::line::Severity;

#[derive(Clone, Debug)]
pub enum LinkEvent {
    /// This broker has applied the settings of a link; `state` is also `deleted`.
    Changed {
        link: String,
        state: &'static str,
    },
    Aborted {
        partition: String,
        transactions: usize,
    },
}

impl LinkEvent {
    pub fn severity(&self) -> Severity {
        Severity::Info
    }

    pub fn logger(&self) -> &'static str {
        "klamm.link"
    }
}

impl fmt::Display for LinkEvent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LinkEvent::Changed { link, state } => write!(f, "link {link} is {state}"),
            LinkEvent::Aborted { partition, transactions } => {
                write!(
                    f,
                    "the link of {partition} has ended; copied transactions that were aborted: {transactions}"
                )
            }
        }
    }
}
