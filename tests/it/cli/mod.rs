//! Runs `klamm topic` and the other commands for people against nodes of `klamm dev`.

mod access;
mod audit;
mod balance;
mod cluster;
mod config_check;
mod connector;
mod cuts;
mod doctor;
mod files;
mod group;
mod jobs;
mod link;
mod manual;
mod profile;
mod queue;
mod record;
mod redrive;
mod restore;
mod resume;
mod schema;
mod stray;
mod streams;
mod tiered;
mod topic;
mod transaction;
