//! The nouns. Each module has an enum `Verb` or a struct `Flags`, and a function `run`.
//!
//! | Verb | Meaning |
//! |---|---|
//! | `list` | one row for each |
//! | `describe NAME` | fields and sections of one |
//! | `create NAME` | fails if it exists |
//! | `set NAME ...` | changes what is given, and keeps the rest |
//! | `delete NAME...` | asks first |

mod acl;
mod audit;
mod backup;
mod balance;
mod cluster;
mod config;
mod connector;
mod doctor;
mod group;
mod link;
mod profile;
mod quota;
mod reassignment;
mod record;
pub(crate) mod restore;
mod schema;
mod store_flags;
mod stray;
mod topic;
mod transaction;
mod user;

use clap::Subcommand;

use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Noun {
    /// List, create, change and delete topics
    #[command(
        subcommand,
        after_help = "`topic consume` and `topic produce` are the same as `record consume` and `record produce`."
    )]
    Topic(topic::Verb),
    /// Read, search and write records
    #[command(subcommand)]
    Record(record::Verb),
    /// Show groups and their lag; reset or delete their offsets
    #[command(subcommand)]
    Group(group::Verb),
    /// Show the nodes, the quorum and the disks, and check the health of the cluster
    #[command(subcommand)]
    Cluster(cluster::Verb),
    /// Read and change settings, or check a server.properties
    #[command(subcommand)]
    Config(config::Verb),
    /// List, create, delete and check ACLs
    #[command(subcommand)]
    Acl(acl::Verb),
    /// Manage users with SCRAM credentials
    #[command(subcommand)]
    User(user::Verb),
    /// Limit what users, client ids and addresses may use
    #[command(subcommand)]
    Quota(quota::Verb),
    /// Search audit logs by user, topic, group or time
    #[command(after_help = audit::EXAMPLES)]
    Audit(audit::Flags),
    /// Manage the subjects of a Schema Registry
    #[command(subcommand)]
    Schema(schema::Verb),
    /// Manage the connectors of a Kafka Connect cluster
    #[command(subcommand)]
    Connector(connector::Verb),
    /// Show transactions and producers; end transactions that are stuck
    #[command(subcommand)]
    Transaction(transaction::Verb),
    /// Move partitions between brokers
    #[command(subcommand)]
    Reassignment(reassignment::Verb),
    /// Even out replicas, leaders and disks over the brokers
    #[command(after_help = balance::EXAMPLES)]
    Balance(balance::Flags),
    /// Empty a broker or a log directory so that it can be removed
    #[command(subcommand)]
    Broker(balance::broker::Verb),
    /// List, delete or restore the replicas that brokers have set aside
    #[command(subcommand)]
    Stray(stray::Verb),
    /// Copy the topics of another cluster at equal offsets, to migrate or to keep a standby
    #[command(subcommand)]
    Link(link::Verb),
    /// Show how far back the backup reaches; erase a topic's earlier states
    #[command(subcommand)]
    Backup(backup::Verb),
    /// Restore a lost cluster, a deleted topic or an earlier state from remote storage
    #[command(after_help = restore::EXAMPLES)]
    Restore(restore::Flags),
    /// Save the addresses and credentials of clusters under names
    #[command(subcommand)]
    Profile(profile::Verb),
    /// Find out why clients cannot connect
    Doctor(doctor::Flags),
}

pub async fn run(noun: Noun, context: &Context) -> Done {
    match noun {
        Noun::Topic(verb) => topic::run(verb, context).await,
        Noun::Record(verb) => record::run(verb, context).await,
        Noun::Group(verb) => group::run(verb, context).await,
        Noun::Cluster(verb) => cluster::run(verb, context).await,
        Noun::Config(verb) => config::run(verb, context).await,
        Noun::Acl(verb) => acl::run(verb, context).await,
        Noun::User(verb) => user::run(verb, context).await,
        Noun::Quota(verb) => quota::run(verb, context).await,
        Noun::Audit(flags) => audit::run(&flags, context),
        Noun::Schema(verb) => schema::run(verb, context).await,
        Noun::Connector(verb) => connector::run(verb, context).await,
        Noun::Transaction(verb) => transaction::run(verb, context).await,
        Noun::Reassignment(verb) => reassignment::run(verb, context).await,
        Noun::Balance(flags) => balance::run(flags, context).await,
        Noun::Broker(verb) => balance::broker::run(verb, context).await,
        Noun::Stray(verb) => stray::run(verb, context).await,
        Noun::Link(verb) => link::run(verb, context).await,
        Noun::Backup(verb) => backup::run(verb, context).await,
        Noun::Restore(flags) => restore::run(flags, context).await,
        Noun::Profile(verb) => profile::run(verb, context),
        Noun::Doctor(flags) => doctor::run(flags, context).await,
    }
}
