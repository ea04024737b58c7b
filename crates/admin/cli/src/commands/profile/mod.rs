//! `klamm profile`

mod edit;
mod view;

use clap::Subcommand;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::parse;

#[derive(Subcommand)]
pub enum Verb {
    /// List the profiles
    #[command(visible_alias = "ls")]
    List,
    /// Show the properties of a profile, without secrets
    Describe {
        /// Name of the profile [default: the profile in use]
        #[arg(value_name = "PROFILE")]
        name: Option<String>,
    },
    /// Save -b, --command-config, -X, --registry, --connect-url and --timeout as a profile
    ///
    /// The first profile becomes the current one.
    #[command(
        after_help = "Examples:\n  klamm profile create test -b kafka-1:9092 --registry http://kafka-1:8081\n  \
                            klamm profile create production --command-config client.properties"
    )]
    Create {
        /// Name of the new profile
        name: String,
        /// Make it the current profile
        #[arg(long = "use")]
        is_used: bool,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Change properties of a profile
    ///
    /// Also saves -b, --command-config, -X, --registry, --connect-url and --timeout.
    Set {
        /// Name of the profile
        #[arg(value_name = "PROFILE")]
        name: String,
        /// Properties of a Kafka client; an empty value removes one
        #[arg(value_name = "NAME=VALUE", value_parser = parse::pair)]
        properties: Vec<(String, String)>,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Choose the profile for commands that name no cluster
    Use {
        /// Name of the profile
        #[arg(value_name = "PROFILE", required_unless_present = "none")]
        name: Option<String>,
        /// Use no profile, but localhost:9092
        #[arg(long, conflicts_with = "name")]
        none: bool,
        #[command(flatten)]
        flags: ChangeFlags,
    },
    /// Delete a profile
    Delete {
        /// Name of the profile
        #[arg(value_name = "PROFILE")]
        name: String,
        #[command(flatten)]
        flags: ChangeFlags,
    },
}

pub fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List => view::list(context),
        Verb::Describe { name } => view::describe(name, context),
        Verb::Create { name, is_used, flags } => edit::create(&name, is_used, flags, context),
        Verb::Set { name, properties, flags } => edit::set(&name, properties, flags, context),
        Verb::Use { name, flags, .. } => edit::choose(name.as_deref(), flags, context),
        Verb::Delete { name, flags } => edit::delete(&name, flags, context),
    }
}
