//! The connectors of a Kafka Connect cluster, of Klamm's workers or of Java's. These operations use the workers' REST API
//! through a [`Connect`], and the brokers only for the lag of sinks.
//!
//! - `workers`: URLs, logins and TLS; `client`: requests; `secrets`: what results hide; `declared`: passwords of classes
//! - `status`: states of a connector and its tasks; `trace`: a stack trace in one line; `lag`: the groups of sinks
//! - `list`: all connectors; `describe`: one; `plugins`: the classes and their settings
//! - `change`: what changes have in common; `configure`: create and set; `file`: their input; `control`: the other changes
//! - `offsets`: shows and changes them; `actions`: snapshots and comparisons; `copy`: the two connectors that copy a database
//! - `table`: the sink that writes a topic to an Iceberg table; `planned`: what it shares with `copy`

mod actions;
mod change;
mod client;
mod configure;
mod control;
mod copy;
mod declared;
mod describe;
mod file;
mod lag;
mod list;
mod offsets;
mod planned;
mod plugins;
mod secrets;
mod status;
mod table;
mod trace;
mod workers;

pub use actions::{DifferentRow, Snapshot, Verification, VerifiedTable, VerifyQuery, snapshot, verify};
pub use change::{ChangedConnector, ChangedOffset, ChangedSetting, ConnectorChange, perform};
pub use client::Connect;
pub use configure::{CreateConnector, SetConnector};
pub use control::{DeleteConnector, PauseConnector, RestartConnector, ResumeConnector, StopConnector};
pub use copy::{CopyDatabase, CopyProgress, CopySettings, DatabaseUrl};
pub use describe::{Connector, ConnectorOffset, describe};
pub use lag::end_offset;
pub use list::{ConnectorQuery, ConnectorSort, all, list};
pub use offsets::{AlterOffsets, OffsetEdit, SinkPosition, offsets};
pub use planned::PlannedConnector;
pub use plugins::{Plugin, PluginSetting, plugin_settings, plugins};
pub use secrets::HIDDEN;
pub use status::{ConnectorState, ConnectorSummary, ConnectorTask, ConnectorType};
pub use table::{RecordPart, Serialization, TableSink, TopicContent, TopicTable};
pub use workers::{TOKEN, URL, USER_INFO, is_setting};
