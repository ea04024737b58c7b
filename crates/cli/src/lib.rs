//! `klamm topic`, `klamm group` and the other commands for people. See ADR 0010.
