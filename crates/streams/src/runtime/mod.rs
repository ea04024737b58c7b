//! Runs a topology on a cluster.
