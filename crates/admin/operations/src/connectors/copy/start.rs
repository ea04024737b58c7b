//! Creates the two connectors. A second run continues an interrupted one.

use klamm_client_core::Cluster;

use super::super::change::ConnectorChange;
use super::super::client::Connect;
use super::super::configure::CreateConnector;
use super::super::lag::same_cluster;
use super::settings::CopySettings;
use crate::brokers::layout::Layout;
use crate::{Fault, FaultKind, LocalBoxFuture, Mode, Result};

impl CopySettings {
    /// Lets a worker check both databases, and then starts the source and the sink. Returns the warnings.
    /// `overwrites` allows a target that has tables.
    ///
    /// # Errors
    /// A database lacks a setting or a right, the name is in use, or the workers or the brokers cannot be reached.
    pub fn start<'a>(
        connectors: &'a [CopySettings; 2],
        connect: &'a Connect,
        cluster: &'a Cluster,
        overwrites: bool,
        mode: Mode,
    ) -> LocalBoxFuture<'a, Result<Vec<String>>> {
        Box::pin(async move {
            let [source, sink] = connectors;
            let layout = Layout::all(same_cluster(connect, Ok(cluster)).await?).await?;
            let old_topic = layout.topics.keys().find(|topic| source.owns(topic));
            let exist = [source.exists(connect).await?, sink.exists(connect).await?];
            if let Some(topic) = old_topic.filter(|_| !exist[0]) {
                let fault = Fault::new(
                    FaultKind::Conflict,
                    format_args!("the topic {topic} is left from an earlier source"),
                );
                return Err(fault.with_remedy("Choose another --name, or delete the topics of that source."));
            }
            // Its offsets are those of the earlier topics.
            if exist == [false, true] {
                let message = format!("connector {} is left from an earlier source", sink.name);
                return Err(Fault::new(FaultKind::Conflict, message)
                    .with_remedy("Choose another --name, or delete it."));
            }
            let mut checked = connectors.each_ref().map(CopySettings::creation);
            if !exist[1] && !overwrites {
                checked[1].config.insert("klamm.check.empty".to_owned(), "true".to_owned());
            }
            let warnings =
                validate(checked, connect).await.map_err(|fault| with_rights(fault, connectors))?;
            if mode.is_dry_run() {
                return Ok(warnings);
            }
            for (connector, exists) in connectors.iter().zip(exist) {
                if !exists {
                    connector.creation().run(connect, mode).await?;
                }
                connector.run(connect, !exists || old_topic.is_none()).await?;
            }
            Ok(warnings)
        })
    }

    /// Whether a topic is one of this source.
    pub(super) fn owns(&self, topic: &str) -> bool {
        topic.strip_prefix(&self.name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }
}

/// Reports the faults of both, so that one round of changes is enough.
async fn validate([source, sink]: [CreateConnector; 2], connect: &Connect) -> Result<Vec<String>> {
    match (source.validate(connect).await, sink.validate(connect).await) {
        (Ok(of_source), Ok(of_sink)) => Ok([of_source, of_sink].concat()),
        (Err(first), Err(second)) if first.message != second.message => {
            Err(Fault { message: format!("{}\n{}", first.message, second.message), ..first })
        }
        (Err(fault), _) | (_, Err(fault)) => Err(fault),
    }
}

/// A server names one missing right at a time.
fn with_rights(fault: Fault, [source, sink]: &[CopySettings; 2]) -> Fault {
    let message = fault.message.to_lowercase();
    if !["grant", "denied", "right", "replication"].iter().any(|word| message.contains(word)) {
        return fault;
    }
    let of_source = match source.config.contains_key("slot.name") {
        true => "REPLICATION, CREATE on its database, and membership in the roles that own the tables",
        false => "REPLICATION SLAVE, REPLICATION CLIENT and RELOAD on *.*, and SELECT on its database",
    };
    let of_sink =
        match sink.config.get("connection.url").is_some_and(|url| url.starts_with("jdbc:postgresql")) {
            true => "CREATE on its database and its schema",
            false => "SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER and DROP on its database",
        };
    fault.with_remedy(format!("The source's user needs {of_source}. The target's user needs {of_sink}."))
}
