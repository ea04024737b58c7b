//! Delegation tokens.
