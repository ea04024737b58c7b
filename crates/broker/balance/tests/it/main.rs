//! Plans for chosen clusters, and the executor in a simulated one.

mod build;
mod directories;
mod executor;
mod plans;
mod safety;
mod simulation;
mod users;
mod world;
