//! Shows and changes the offsets of a connector (KIP-875).

use klamm_http::Method;
use serde_json::{Value, json};

use super::change::{ChangedConnector, ChangedOffset, ConnectorChange};
use super::client::Connect;
use super::declared::Declarations;
use super::describe::{ConnectorOffset, offset};
use super::secrets::{HIDDEN, Secrets};
use super::status::{ConnectorState, config, items};
use crate::{CommandLine, Fault, FaultKind, LocalBoxFuture, Mode, Result};

/// The place of a record in a topic of a sink.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SinkPosition {
    pub topic: String,
    pub partition: u32,
    pub offset: u64,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OffsetEdit {
    /// Both are objects that the connector's class defines. A null removes the offset.
    Set { partition: Value, offset: Value },
    /// Removes all offsets.
    Reset,
    /// Lets a sink continue after this record, which must be its next one.
    Skip(SinkPosition),
}

/// The connector must be stopped, and stays so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlterOffsets {
    pub name: String,
    pub edit: OffsetEdit,
}

impl SinkPosition {
    /// The edit after which a sink reads this record next.
    pub fn seek(&self) -> OffsetEdit {
        OffsetEdit::Set { partition: self.partition_json(), offset: json!({"kafka_offset": self.offset}) }
    }

    fn partition_json(&self) -> Value {
        json!({"kafka_topic": self.topic, "kafka_partition": self.partition})
    }

    /// A task can fail before it has written the records before the bad one. They must not be skipped with it.
    fn check_is_next(&self, connector: &str, committed: &Value) -> Result<()> {
        let SinkPosition { topic, partition, offset } = self;
        let next = committed["kafka_offset"].as_u64().unwrap_or(0);
        if next == *offset {
            return Ok(());
        }
        if next > *offset {
            let message = format!("the sink is already at offset {next} of {topic}-{partition}");
            return Err(Fault::new(FaultKind::Conflict, message));
        }
        let last = offset - 1;
        let message = format!(
            "offsets {next} to {last} of {topic}-{partition} are not committed, and would be skipped too"
        );
        let command = CommandLine::new("connector set-offset")
            .operand(connector)
            .option("topic", [topic])
            .option("partition", [partition])
            .option("offset", [offset.saturating_add(1)]);
        Err(Fault::new(FaultKind::Conflict, message).with_remedy(format!(
            "Check with `klamm record consume` that they have no records that the destination lacks, and then use \
             `{command}`."
        )))
    }
}

/// What the workers have about a connector.
struct Stored {
    path: String,
    info: Value,
    secrets: Secrets,
    /// The entries of the response, with their secrets.
    offsets: Vec<Value>,
}

impl Stored {
    async fn read(connect: &Connect, name: &str) -> Result<Stored> {
        let (path, info) = connect.find(name).await?;
        let path = format!("{path}/offsets");
        let config = config(&info);
        let secrets = Secrets::new(Declarations::default().passwords(connect, &config).await, &[&config]);
        let response = connect.get(&path).await.map_err(|fault| explained(fault, &secrets))?;
        let offsets = response["offsets"].as_array().ok_or_else(|| connect.unexpected())?.clone();
        Ok(Stored { path, info, secrets, offsets })
    }

    fn is_sink(&self) -> bool {
        self.info["type"] == "sink"
    }

    /// `partition` may be written as it is shown, without its secrets.
    fn change_of(&self, partition: &Value, new: Value) -> Result<ChangedOffset> {
        let is_meant =
            |it: &&Value| it["partition"] == *partition || offset(it, &self.secrets).partition == *partition;
        match Vec::from_iter(self.offsets.iter().filter(is_meant)).as_slice() {
            [stored] => Ok(replacing(stored, new)),
            [] if !partition.to_string().contains(HIDDEN) => {
                Ok(ChangedOffset { partition: partition.clone(), old: Value::Null, new })
            }
            _ => Err(Fault::invalid(format_args!("the partition contains {HIDDEN}; give its real value"))),
        }
    }

    fn plan(&self, connector: &str, edit: &OffsetEdit) -> Result<Vec<ChangedOffset>> {
        let change = match edit {
            OffsetEdit::Reset => {
                return Ok(self.offsets.iter().map(|it| replacing(it, Value::Null)).collect());
            }
            OffsetEdit::Set { partition, offset } => self.change_of(partition, offset.clone())?,
            OffsetEdit::Skip(_) if !self.is_sink() => {
                return Err(Fault::invalid(
                    "only a sink can skip a record; a source defines its own offsets",
                ));
            }
            OffsetEdit::Skip(record) => {
                let after = json!({"kafka_offset": record.offset.saturating_add(1)});
                let change = self.change_of(&record.partition_json(), after)?;
                record.check_is_next(connector, &change.old)?;
                change
            }
        };
        Ok(vec![change])
    }

    /// What the edit means for the data.
    fn consequence(&self, edit: &OffsetEdit) -> &'static str {
        match edit {
            OffsetEdit::Skip(_) => "the destination will lack this record, and no dead letter is written",
            OffsetEdit::Set { .. } => {
                "a later offset leaves records out for good, and an earlier one repeats them"
            }
            OffsetEdit::Reset if self.is_sink() => {
                "the sink begins where auto.offset.reset says: by default it writes all records again"
            }
            OffsetEdit::Reset => {
                "the source begins like a new one: it may repeat records, and miss changes that it has not read yet"
            }
        }
    }
}

/// The committed offsets.
///
/// # Errors
/// The connector does not exist, or the workers refuse a request or cannot be reached.
pub fn offsets<'a>(connect: &'a Connect, name: &'a str) -> LocalBoxFuture<'a, Result<Vec<ConnectorOffset>>> {
    Box::pin(async move {
        let stored = Stored::read(connect, name).await?;
        Ok(stored.offsets.iter().map(|it| offset(it, &stored.secrets)).collect())
    })
}

impl ConnectorChange for AlterOffsets {
    fn command(&self) -> CommandLine {
        self.command_after(&ChangedConnector::default())
    }

    fn command_after(&self, outcome: &ChangedConnector) -> CommandLine {
        match &self.edit {
            OffsetEdit::Reset => CommandLine::new("connector reset-offsets").operand(&self.name),
            OffsetEdit::Set { partition, offset } => CommandLine::new("connector set-offset")
                .operand(&self.name)
                .option("partition", [shown(partition, &outcome.secrets)])
                .option("offset", [offset]),
            OffsetEdit::Skip(record) => CommandLine::new("connector skip")
                .operand(&self.name)
                .option("topic", [&record.topic])
                .option("partition", [record.partition])
                .option("offset", [record.offset]),
        }
    }

    fn run<'a>(&'a self, connect: &'a Connect, mode: Mode) -> LocalBoxFuture<'a, Result<ChangedConnector>> {
        Box::pin(async move {
            let name = self.name.clone();
            let stored = Stored::read(connect, &name).await?;
            // A stop removes the tasks at once, while the status follows later.
            if !items(&stored.info["tasks"]).is_empty() {
                let fault = Fault::new(FaultKind::Conflict, format_args!("connector {name} is not stopped"));
                return Err(fault.with_remedy("Use `klamm connector stop` before, and `resume` afterwards."));
            }
            let mut offsets = stored.plan(&name, &self.edit)?;
            let mut warnings = vec![stored.consequence(&self.edit).to_owned()];
            if offsets.iter().any(|change| change.old.is_null() && !change.new.is_null()) {
                warnings.push("this partition has no offset yet; check its spelling".to_owned());
            }
            if !mode.is_dry_run() {
                let entries: Value =
                    offsets.iter().map(|it| json!({"partition": it.partition, "offset": it.new})).collect();
                let body = json!({"offsets": entries});
                let request = match self.edit {
                    OffsetEdit::Reset => connect.change(Method::Delete, &stored.path, None),
                    _ => connect.change(Method::Patch, &stored.path, Some(&body)),
                };
                request.await.map_err(|fault| explained(fault, &stored.secrets))?;
            }
            let secrets = stored.secrets;
            for change in &mut offsets {
                change.partition = shown(&change.partition, &secrets);
            }
            let previous_state = Some(ConnectorState::Stopped);
            Ok(ChangedConnector {
                name,
                previous_state,
                offsets,
                warnings,
                secrets,
                ..ChangedConnector::default()
            })
        })
    }
}

fn replacing(stored: &Value, new: Value) -> ChangedOffset {
    ChangedOffset { partition: stored["partition"].clone(), old: stored["offset"].clone(), new }
}

fn shown(partition: &Value, secrets: &Secrets) -> Value {
    offset(&json!({"partition": partition}), secrets).partition
}

fn explained(fault: Fault, secrets: &Secrets) -> Fault {
    if fault.kind == FaultKind::Unsupported {
        return fault.with_remedy("Java's workers show offsets since Kafka 3.5, and change them since 3.6.");
    }
    Fault { message: secrets.hide(&fault.message), ..fault }
}
