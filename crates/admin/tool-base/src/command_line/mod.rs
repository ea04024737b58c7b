//! What a command gets from its caller, and gives back.
//!
//! - [`jopt`]: flags of the commands that Kafka wrote with joptsimple; [`argparse`]: those with argparse4j
//! - [`single_command`]: runs commands without sub-commands; [`sub_commands`]: reads the command lines of others;
//!   [`producer_options`]: options of two of them
//! - [`exit`]: early ends of a command; [`interrupt`]: signals; [`files`]: files that a command line names
//! - [`environment`]: streams, disk, time; [`print_stream`]: standard output and error, which readers may close early
//! - [`pattern`]: regular expressions; [`log`]: lines of Java's logger; [`tables`]: tables with tabs
//! - [`secrets`]: what is hidden when metadata is printed

pub mod argparse;
pub mod environment;
pub mod exit;
pub mod files;
pub mod interrupt;
pub mod jopt;
pub mod log;
pub mod pattern;
pub mod print_stream;
pub mod producer_options;
pub mod secrets;
pub mod single_command;
pub mod sub_commands;
pub mod tables;
