//! `klamm config`

mod check;

use clap::Subcommand;

use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Verb {
    /// Classify each line of a server.properties, and list what keeps the node from starting
    Check(check::Flags),
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Check(flags) => check::run(&flags, context),
    }
}
