//! `klamm connector`

mod actions;
mod copy;
mod flags;
mod offsets;
mod polls;
mod table;
mod view;

use std::time::Duration;

use clap::{Args, Subcommand};
use klamm_client_core::Cluster;
use klamm_operations::brokers::ask::within;
use klamm_operations::connectors::{
    self, AlterOffsets, ConnectorChange, ConnectorQuery, ConnectorSort, DeleteConnector, OffsetEdit,
    PauseConnector, RestartConnector, ResumeConnector, StopConnector,
};
use klamm_operations::{Fault, Mode, Result};
use serde_json::json;

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::parse;
use actions::{SnapshotFlags, VerifyFlags};
use copy::CopyFlags;
use flags::{CreateFlags, NewConnector, SetFlags};
use offsets::{SetOffsetFlags, SkipFlags};
pub use table::TableFlags;
use view::Action;

/// Maximum time for the connection to the brokers, which only the lag needs.
const BROKERS_TIME_LIMIT: Duration = Duration::from_secs(3);

#[derive(Subcommand)]
pub enum Verb {
    /// List the connectors with their state, lag and last error
    #[command(visible_alias = "ls")]
    List {
        /// Words that must all occur in the name, type, class or state
        search: Vec<String>,
        /// Only connectors that have failed, or have a failed task
        #[arg(long)]
        failed: bool,
        /// Order of the connectors; lag is sorted from the largest
        #[arg(long, default_value = "name")]
        #[arg(value_parser = parse::choice::<ConnectorSort>(&["name", "type", "class", "state", "lag"]))]
        sort: ConnectorSort,
    },
    /// Show the tasks, errors, settings and offsets of a connector
    Describe {
        /// Name of the connector
        name: String,
    },
    /// Create a connector; with --dry-run, only validate it
    #[command(after_help = "Examples:\n  klamm connector create orders-sink.json --set tasks.max=4\n  \
        klamm connector create --name lines -c connector.class=FileStreamSource -c file=in.txt -c topic=lines")]
    Create(CreateFlags),
    /// Show the errors and warnings of a configuration
    Validate(NewConnector),
    /// Change settings of a connector, which restarts it
    #[command(visible_alias = "alter")]
    #[command(after_help = "Examples:\n  klamm connector set orders-sink tasks.max=4 --unset batch.size\n  \
        klamm connector set orders-sink --file orders-sink.json --replace --dry-run")]
    Set(SetFlags),
    /// Pause a connector; its tasks keep their connections
    Pause(Named),
    /// Resume a paused or stopped connector
    Resume(Named),
    /// End the tasks of a connector, and keep its settings and offsets
    Stop(Named),
    /// Restart a connector and its failed tasks
    Restart {
        #[command(flatten)]
        named: Named,
        /// Restart only this task
        #[arg(long, value_name = "NUMBER")]
        task: Option<i32>,
        /// Also restart the tasks that have not failed
        #[arg(long, conflicts_with = "task")]
        all: bool,
    },
    /// Delete a connector; its offsets stay
    Delete(Named),
    /// Show the committed offsets of a connector
    Offsets {
        /// Name of the connector
        name: String,
    },
    /// Set the offset of one partition of a stopped connector
    SetOffset(SetOffsetFlags),
    /// Remove all offsets of a stopped connector
    ResetOffsets(Named),
    /// Let a stopped sink continue after the record at which it has failed
    Skip(SkipFlags),
    /// Copy a database of PostgreSQL, MySQL or MariaDB into another, and keep the copy up to date
    #[command(
        after_help = "Example:\n  klamm connector copy mysql://capture@db/shop postgresql://connect@reports/shop\n\n\
        A password can be in the URL, also as a worker's placeholder, or in PGPASSWORD or MYSQL_PWD."
    )]
    Copy(CopyFlags),
    /// Let a source of change events copy tables again while it runs
    Snapshot(SnapshotFlags),
    /// Compare the tables of a JDBC sink with their source
    Verify(VerifyFlags),
    /// List the classes of connectors, or the settings of one class
    Plugins {
        /// Name of the class
        class: Option<String>,
        /// Also list converters, transforms and predicates
        #[arg(long, conflicts_with = "class")]
        all: bool,
    },
}

#[derive(Args)]
pub struct Named {
    /// Name of the connector
    name: String,
    #[command(flatten)]
    flags: ChangeFlags,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    if let Verb::Copy(given) = &verb
        && given.print
    {
        return copy::print(given, context);
    }
    let connect = context.connect()?;
    let (change, flags, action): (Box<dyn ConnectorChange>, _, _) = match verb {
        Verb::List { search, failed, sort } => {
            let cluster = brokers(context).await;
            let all = connectors::all(&connect, cluster.as_ref().map_err(Fault::clone)).await?;
            let search = search.join(" ");
            let descending = sort == ConnectorSort::Lag;
            let query = ConnectorQuery { search, failed, sort, descending, ..ConnectorQuery::default() };
            let found = connectors::list(&all, &query);
            return context.show(&found, |page| view::list(page, &found.items));
        }
        Verb::Describe { name } => {
            let cluster = brokers(context).await;
            let found = connectors::describe(&connect, cluster.as_ref().map_err(Fault::clone), &name).await?;
            return context.show(&found, |page| view::connector(page, &found));
        }
        Verb::Plugins { class: None, all } => {
            let found = connectors::plugins(&connect, all).await?;
            return context.show(&found, |page| view::plugins(page, &found));
        }
        Verb::Plugins { class: Some(class), .. } => {
            let found = connectors::plugin_settings(&connect, &class).await?;
            return context.show(&found, |page| view::plugin_settings(page, &found));
        }
        Verb::Validate(given) => {
            let new = given.read()?;
            let warnings = new.validate(&connect).await?;
            let result = json!({"name": new.name, "warnings": warnings});
            return context.show(&result, |page| view::valid(page, &new.name, &warnings));
        }
        Verb::Offsets { name } => {
            let found = connectors::offsets(&connect, &name).await?;
            return context.show(&found, |page| view::stored_offsets(page, &found));
        }
        Verb::Copy(given) => return Box::pin(copy::copy(given, &connect, context)).await,
        Verb::Snapshot(given) => return actions::snapshot(given, &connect, context).await,
        Verb::Verify(given) => return actions::verify(given, &connect, context).await,
        Verb::SetOffset(mut given) => {
            given.resolve_end(&connect, context).await?;
            (Box::new(given.change()?), given.flags, Action::AlterOffsets)
        }
        Verb::Skip(given) => (Box::new(given.change()), given.flags, Action::AlterOffsets),
        Verb::ResetOffsets(Named { name, flags }) => {
            (Box::new(AlterOffsets { name, edit: OffsetEdit::Reset }), flags, Action::AlterOffsets)
        }
        Verb::Create(given) => (Box::new(given.change()?), given.flags, Action::Create),
        Verb::Set(given) => (Box::new(given.change()?), given.flags, Action::Set),
        Verb::Pause(Named { name, flags }) => (Box::new(PauseConnector { name }), flags, Action::Pause),
        Verb::Resume(Named { name, flags }) => (Box::new(ResumeConnector { name }), flags, Action::Resume),
        Verb::Stop(Named { name, flags }) => (Box::new(StopConnector { name }), flags, Action::Stop),
        Verb::Delete(Named { name, flags }) => (Box::new(DeleteConnector { name }), flags, Action::Delete),
        Verb::Restart { named: Named { name, flags }, task, all } => {
            let action = if task.is_some() { Action::RestartTask } else { Action::Restart };
            (Box::new(RestartConnector { name, task, all }), flags, action)
        }
    };
    let perform = async |mode: Mode| connectors::perform(&*change, &connect, mode).await;
    let question = match action {
        Action::Delete => Some("Delete this connector?"),
        Action::AlterOffsets => Some("Change these offsets?"),
        _ => None,
    };
    context.change_with(perform, flags, question, |page, outcome| view::changed(page, outcome, action)).await
}

async fn brokers(context: &Context) -> Result<Cluster> {
    within(BROKERS_TIME_LIMIT, context.cluster()).await
}

#[cfg(test)]
mod tests {
    use klamm_config::Properties;
    use klamm_operations::connectors::{ConnectorState, CreateConnector, SetConnector};

    use super::*;
    use crate::testing::parsed;

    #[test]
    fn commands_make_the_same_changes() {
        let (name, config) = ("-a b".to_owned(), Properties::from([("-x".to_owned(), "=1,\n2".to_owned())]));
        let initial_state = Some(ConnectorState::Paused);
        let create = CreateConnector { name: name.clone(), config: config.clone(), initial_state };
        assert!(
            matches!(parsed(&create.command()), Verb::Create(flags) if flags.change().unwrap() == create)
        );
        let set =
            SetConnector { name: name.clone(), set: config, unset: vec!["y".to_owned()], replace: true };
        assert!(matches!(parsed(&set.command()), Verb::Set(flags) if flags.change().unwrap() == set));
        for (task, all) in [(None, true), (Some(2), false)] {
            let restart = RestartConnector { name: name.clone(), task, all };
            let Verb::Restart { named, task, all } = parsed(&restart.command()) else { panic!() };
            assert_eq!(RestartConnector { name: named.name, task, all }, restart);
        }
        let name = || name.clone();
        assert!(
            matches!(parsed(&PauseConnector { name: name() }.command()), Verb::Pause(it) if it.name == name())
        );
        assert!(matches!(parsed(&ResumeConnector { name: name() }.command()), Verb::Resume(_)));
        assert!(matches!(parsed(&StopConnector { name: name() }.command()), Verb::Stop(_)));
        assert!(matches!(parsed(&DeleteConnector { name: name() }.command()), Verb::Delete(_)));
    }
}
