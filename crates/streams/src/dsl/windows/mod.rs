//! Time windows and sessions.
