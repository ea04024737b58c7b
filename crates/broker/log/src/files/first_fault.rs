//! Whether a log or a log directory has failed.

use std::sync::OnceLock;

use crate::fault::LogFault;

/// The fault that has taken something offline, until the process ends. Later faults are often its consequences, and are not
/// kept.
#[derive(Debug, Default)]
pub struct FirstFault(OnceLock<Box<LogFault>>);

impl FirstFault {
    /// Returns false if there was a fault before.
    pub fn set(&self, fault: LogFault) -> bool {
        self.0.set(Box::new(fault)).is_ok()
    }

    pub fn get(&self) -> Option<&LogFault> {
        self.0.get().map(|fault| &**fault)
    }
}
