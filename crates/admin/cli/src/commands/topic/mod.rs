//! `klamm topic`

mod changes;
mod view;

use clap::Subcommand;

use super::connector::TableFlags;
use crate::context::Context;
use crate::exit::Done;

#[derive(Subcommand)]
pub enum Verb {
    /// List topics with their size and health
    #[command(visible_alias = "ls")]
    List(view::List),
    /// Show a topic with its settings and partitions
    Describe {
        #[arg(value_name = "TOPIC")]
        name: String,
    },
    /// Create a topic
    #[command(after_help = "Examples:\n  klamm topic create orders -p 12 -r 3 -c retention.ms=7d")]
    Create(changes::Create),
    /// Add partitions to a topic; most keys then get another partition
    AddPartitions(changes::Enlarge),
    /// Delete topics with all their records
    Delete(changes::Delete),
    /// Delete the oldest records of a topic, or all
    #[command(after_help = "Examples:\n  klamm topic delete-records orders -p 0 --before 5000")]
    DeleteRecords(changes::Truncate),
    /// Make the first replica of each partition its leader
    ElectLeaders(changes::Elect),
    /// Create a connector that writes a topic to an Iceberg table
    #[command(
        after_help = "Examples:\n  klamm topic table orders --catalog https://lake.example/catalog --name shop.orders --key id\n  \
        klamm topic table clicks --catalog http://localhost:8181 --set iceberg.catalog.s3.endpoint=http://localhost:9000\n\n\
        Debezium's events replace and delete rows without --key. Logins for the catalog, the storage and the\n\
        Schema Registry need --set, and can be placeholders of the worker."
    )]
    Table(TableFlags),
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    match verb {
        Verb::List(flags) => flags.run(context).await,
        Verb::Describe { name } => view::describe(&name, context).await,
        Verb::Create(flags) => flags.run(context).await,
        Verb::AddPartitions(flags) => flags.run(context).await,
        Verb::Delete(flags) => flags.run(context).await,
        Verb::DeleteRecords(flags) => flags.run(context).await,
        Verb::ElectLeaders(flags) => flags.run(context).await,
        Verb::Table(flags) => Box::pin(flags.run(context)).await,
    }
}

#[cfg(test)]
mod tests {
    use klamm_operations::Change;
    use klamm_operations::topics::{AddPartitions, CreateTopic, DeleteRecords, DeleteTopics, ElectLeaders};

    use super::*;
    use crate::testing::parsed;

    macro_rules! assert_parses_back {
        ($verb:path, $change:expr) => {
            let change = $change;
            let $verb(flags) = parsed(&change.command()) else { panic!("{}", change.command()) };
            assert_eq!(flags.change(), change);
        };
    }

    #[test]
    fn commands_make_the_same_changes() {
        let name = || "-a".to_owned();
        let config =
            [("cleanup.policy".into(), "compact,delete".into()), ("retention.ms".into(), "-1".into())].into();
        let create = CreateTopic {
            name: name(),
            partitions: Some(3),
            replication_factor: Some(2),
            config,
            like: Some(name()),
        };
        assert_parses_back!(Verb::Create, create);
        assert_parses_back!(Verb::AddPartitions, AddPartitions { name: name(), total: 5 });
        assert_parses_back!(
            Verb::DeleteRecords,
            DeleteRecords { name: name(), partitions: vec![0, 2], before: Some(7) }
        );
        assert_parses_back!(
            Verb::DeleteRecords,
            DeleteRecords { name: name(), partitions: Vec::new(), before: None }
        );
        assert_parses_back!(
            Verb::ElectLeaders,
            ElectLeaders { topic: Some(name()), partitions: vec![1], unclean: true }
        );
        assert_parses_back!(Verb::ElectLeaders, ElectLeaders::default());
        assert_parses_back!(Verb::Delete, DeleteTopics { names: [name(), "b".into()].into() });
    }
}
