//! Replication of one partition: scripts for each role, and random runs of a small cluster.

mod cluster;
mod controller;
mod follower;
mod leader;
mod log;
mod property;
mod scripts;
