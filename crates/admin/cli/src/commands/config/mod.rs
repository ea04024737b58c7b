//! `klamm config`

mod check;
mod values;

use clap::Subcommand;

use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Verb {
    #[command(flatten)]
    Values(values::Verb),
    /// Classify each line of a server.properties, and list what keeps the node from starting
    Check(check::Flags),
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::Values(verb) => values::run(verb, context).await,
        Verb::Check(flags) => check::run(&flags, context),
    }
}
