//! The committed state of one process of `klamm-streams`.
