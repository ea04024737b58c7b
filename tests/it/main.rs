//! Runs the binary: processes, ports, signals, one-line errors.

mod check;
mod cli;
mod client_api;
mod clients;
mod cluster;
mod command_line;
mod console;
mod durability;
mod earlier;
mod examples;
mod failing;
mod faults;
mod listeners;
mod metrics;
mod offered;
mod process;
mod readers;
mod readme;
mod registry;
mod scripts;
mod secure;
mod serializers;
mod stopping;
mod tls;
mod validation;
mod variables;
