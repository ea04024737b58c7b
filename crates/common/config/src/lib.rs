//! Every property of Kafka 4.4 in one typed table, and the settings a node reads from it.
//!
//! A value travels one way: text (file, `--override`, a stored config record) is looked up in the table,
//! parsed and checked with Kafka's own messages, stacked in layers and then read through the typed
//! structs of [`settings`]. Other crates do not compare property names.
//!
//! Callers read files and the environment. Plug-in classes are in the table and refused.
//!
//! - [`definition`]: the columns of the table: type, default, bounds, dynamic mode, status
//! - [`table`]: the rows, one file per area
//! - [`value`]: text to typed value and back
//! - [`properties`]: the text of a properties file; [`environment`]: variables as properties
//! - [`settings`]: layers, cross-key rules, typed views by reader; [`topic`]: the configs of one topic
//! - [`docs`]: the table as Markdown
//! - [`fault`]: why a value is refused
//! - `addresses`: addresses of controllers
//! - `replica_selector`: classes for `replica.selector.class`
//! - [`nearest`]: a known name for a misspelt one
//! - [`zookeeper`]: lines for a file of a cluster with ZooKeeper; `jvm`: variables and options of Java

mod addresses;
pub mod bitnami;
pub mod definition;
pub mod docs;
mod duration;
pub mod environment;
pub mod fault;
pub mod jvm;
pub mod lists;
mod nearest;
pub mod properties;
mod replica_selector;
pub mod settings;
pub mod table;
pub mod value;
pub mod zookeeper;

pub use fault::ConfigFault;
pub use nearest::nearest;
pub use properties::{Properties, parse_properties, with_variables};
pub use replica_selector::ReplicaSelector;
pub use settings::topic::{self, TopicConfig};
pub use settings::{
    BoundedSetting, ConsumerGroupOverrides, ConsumerGroupSettings, MigrationPolicy, ServerAssignor, Settings,
};
pub use settings::{DynamicLevel, SettingsFindings, check_client_metrics};
pub use settings::{OffsetReset, QueueConfig, ShareCoordinatorSettings, ShareGroupConfig, ShareSettings};
pub use settings::{StreamsGroupConfig, StreamsGroupSettings, TelemetryReceiver, TelemetrySettings};
