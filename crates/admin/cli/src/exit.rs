//! How a command ends.

use std::io;
use std::process::ExitCode;

use klamm_client_core::ClientFault;
use klamm_operations::{Fault, FaultKind};

use crate::output::{Format, Tone, notify};

pub type Done = Result<(), Exit>;

/// Why a command ends early.
#[derive(Debug)]
pub enum Exit {
    /// Status 1.
    Fault(Fault),
    /// Status 2: arguments that the parser has accepted do not fit together.
    Usage(String),
    /// Status 1; the output has named the cause.
    Reported,
    /// The status of a program that the command has run.
    Status(u8),
    /// Status 0: the reader of the output has ended, as `head` does.
    OutputClosed,
}

impl Exit {
    /// Prints the cause on standard error, as JSON if the output is JSON.
    pub fn report(self, format: Format) -> ExitCode {
        let (fault, status) = match self {
            Exit::Fault(fault) => (fault, 1),
            Exit::Usage(message) => (Fault::invalid(message), 2),
            Exit::Reported => return ExitCode::FAILURE,
            Exit::Status(status) => return ExitCode::from(status),
            Exit::OutputClosed => return ExitCode::SUCCESS,
        };
        if format == Format::Json {
            crate::output::notify_json(&fault);
        } else {
            notify(Tone::Bad, "error", &fault.message);
            fault.remedy.iter().for_each(|remedy| notify(Tone::Dim, "hint", remedy));
        }
        ExitCode::from(status)
    }
}

impl From<Fault> for Exit {
    fn from(fault: Fault) -> Exit {
        Exit::Fault(fault)
    }
}

impl From<ClientFault> for Exit {
    fn from(fault: ClientFault) -> Exit {
        Exit::Fault(fault.into())
    }
}

impl From<io::Error> for Exit {
    fn from(error: io::Error) -> Exit {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Exit::OutputClosed,
            _ => Exit::Fault(Fault::new(FaultKind::Unavailable, error)),
        }
    }
}
