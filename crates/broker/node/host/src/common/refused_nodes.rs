//! A node that the controllers refuse never opens its listeners, so no tool can ask it. The controllers tell the cause.

use std::fmt::Display;

use klamm_base::ErrorCode;

use crate::Common;
use crate::fault::RegistrationFault;
use crate::health::{Failure, Function, GRACE_MS, Level, sentence};
use crate::request::{Connection, ListenerRole};

impl Common {
    /// Reports the error with which a request of another node is answered, unless it is part of an election.
    pub fn refused_request(&self, connection: &Connection, error: ErrorCode) {
        if !error.is_none() && !error.is_retriable() {
            let fault = RegistrationFault::Refused { error };
            self.refused(connection, error.name(), &fault, fault.advice());
        }
    }

    pub fn refused_login(&self, connection: &Connection) {
        let advice = "correct that node's user and password for the controller's listener";
        self.refused(connection, "logins", &"its authentication has failed", advice);
    }

    /// It is only a notice, with one entry for each `kind`, because any program that reaches the port can cause it.
    fn refused(&self, connection: &Connection, kind: &str, why: &dyn Display, advice: &str) {
        if connection.role == ListenerRole::Controller {
            let cause = format!("refused a node at {}: {why}", connection.client_address);
            let failure = Failure::new(kind, cause, sentence(advice)).at_level(Level::Notice);
            self.host.health.observe(Function::Admission, failure.after_ms(GRACE_MS), GRACE_MS);
        }
    }
}
