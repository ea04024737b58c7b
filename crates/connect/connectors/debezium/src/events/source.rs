//! The block `source`, which says where a change is from (Debezium: `PostgresSourceInfoStructMaker`).

use std::sync::Arc;

use klamm_connect_api::data::write_integer;
use klamm_connect_api::{Field, Schema, Struct, Type, Value};

use crate::offset::Lsn;
use crate::settings::Options;
use crate::settings::supported::{DATABASE, TOPIC_PREFIX};
use crate::types::{optional, required, semantic};

/// The release of Debezium whose format this is. Consumers compare it to learn which fields exist.
const VERSION: &str = "3.7.1.Final";
const MARKERS: &str = "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental";
/// The position of the field `snapshot`.
pub const MARKER_INDEX: usize = 4;

/// When and where a change has happened.
#[derive(Clone)]
pub struct Stamp {
    pub lsn: Lsn,
    pub last_commit: Option<Lsn>,
    pub tx_id: Option<i64>,
    /// Of the commit.
    pub time_us: i64,
    pub origin: Option<(Arc<str>, Lsn)>,
    /// When the task has read it.
    pub now_ns: i64,
}

pub struct SourceBlock {
    pub schema: Schema,
    /// `version`, `connector`, `name` and `db`.
    constants: [Value; 4],
    /// A buffer for `sequence`.
    text: Vec<u8>,
    /// The last `sequence`, with its two positions.
    last: (Option<(Option<Lsn>, Lsn)>, Value),
}

impl SourceBlock {
    pub fn new(options: &Options) -> SourceBlock {
        let marker = semantic(Type::String, "data.Enum").with_parameter("allowed", MARKERS);
        let text = |name| required(name, Type::String);
        let number = |name| optional(name, Type::Int64);
        let fields = vec![
            text("version"),
            text("connector"),
            text("name"),
            required("ts_ms", Type::Int64),
            Field::new("snapshot", marker.optional().with_default("false".into())),
            text("db"),
            optional("sequence", Type::String),
            number("ts_us"),
            number("ts_ns"),
            text("schema"),
            text("table"),
            number("txId"),
            number("lsn"),
            number("xmin"),
            optional("origin", Type::String),
            number("origin_lsn"),
        ];
        SourceBlock {
            schema: semantic(Type::Struct(fields), "connector.postgresql.Source").build(),
            constants: [VERSION, "postgresql", options.text(&TOPIC_PREFIX), options.text(&DATABASE)]
                .map(Value::from),
            text: Vec::new(),
            last: (None, Value::Null),
        }
    }

    /// `names` are those of the schema and the table.
    pub fn value(&mut self, names: &[Value; 2], stamp: &Stamp) -> Value {
        let [version, connector, name, database] = self.constants.clone();
        let [schema, table] = names.clone();
        let values = vec![
            version,
            connector,
            name,
            (stamp.time_us / 1000).into(),
            Value::Null,
            database,
            self.sequence(stamp),
            stamp.time_us.into(),
            stamp.time_us.saturating_mul(1000).into(),
            schema,
            table,
            stamp.tx_id.into(),
            stamp.lsn.cast_signed().into(),
            Value::Null,
            stamp.origin.as_ref().map(|(name, _)| name.clone()).into(),
            stamp.origin.as_ref().map(|(_, lsn)| lsn.cast_signed()).into(),
        ];
        Struct::new(self.schema.clone(), values).into()
    }

    /// `["commit","lsn"]`. The rows of a snapshot, and those of a page in a `COPY`, share one text.
    fn sequence(&mut self, stamp: &Stamp) -> Value {
        if self.last.0 != Some((stamp.last_commit, stamp.lsn)) {
            self.text.clear();
            for (lsn, before) in [(stamp.last_commit, b'['), (Some(stamp.lsn), b',')] {
                self.text.push(before);
                self.text.extend_from_slice(if lsn.is_some() { b"\"" } else { b"null" });
                if let Some(lsn) = lsn {
                    write_integer(&mut self.text, lsn.cast_signed());
                    self.text.push(b'"');
                }
            }
            self.text.push(b']');
            self.last =
                (Some((stamp.last_commit, stamp.lsn)), str::from_utf8(&self.text).unwrap_or_default().into());
        }
        self.last.1.clone()
    }
}
