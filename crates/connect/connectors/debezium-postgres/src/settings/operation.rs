//! The settings of incremental snapshots, signals, replica identities and the slot.

use klamm_connect_api::settings::Rule;
use klamm_connect_api::{Failure, Pattern, Setting};
pub use klamm_connect_debezium::settings::operation::*;

pub const CATALOG_INTERVAL: Setting = Setting::int("klamm.catalog.check.interval.ms")
    .default("2000")
    .at_least(1)
    .doc("Minimum time between two checks for new and altered tables.");
pub const REREAD_ON_KEY_CHANGE: Setting = Setting::boolean("klamm.reread.on.key.change", true)
    .doc("Whether the unchanged large values of a row with a new key are read. Setting it ends the warning about placeholders.");
pub const IDENTITIES: Setting = Setting::string("replica.identity.autoset.values")
    .rule(Rule::Custom(invalid_identities))
    .doc("Replica identities for captured tables, as expression:DEFAULT, FULL, NOTHING or INDEX name.");
pub const MISSING_IDENTITIES: Setting = Setting::boolean("klamm.replica.identity.autoset.missing", true)
    .doc("Whether a table without a key gets REPLICA IDENTITY FULL when the connector publishes it.");
pub const FAILOVER: Setting = Setting::boolean("slot.failover", false)
    .doc("Whether standbys keep a copy of the slot. It needs a primary with PostgreSQL 17 or newer.");
pub const DROP_SLOT: Setting = Setting::boolean("slot.drop.on.stop", false)
    .doc("Whether the slot is dropped when the task stops. The changes until the next start are lost.");

/// Which columns of the old row PostgreSQL logs with an update or a delete.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Identity {
    #[default]
    Default,
    Full,
    Nothing,
    Index(String),
}

/// Parses `replica.identity.autoset.values`.
pub fn identities(text: &str) -> Result<Vec<(Pattern, Identity)>, Failure> {
    let mut identities = Vec::new();
    for entry in text.split(',').map(str::trim).filter(|entry| !entry.is_empty()) {
        let (tables, identity) = entry.rsplit_once(':').unwrap_or_default();
        let identity = identity.trim();
        let (kind, index) = identity.split_once(' ').unwrap_or((identity, ""));
        let identity = match (kind.to_ascii_uppercase().as_str(), index.trim()) {
            ("DEFAULT", "") => Identity::Default,
            ("FULL", "") => Identity::Full,
            ("NOTHING", "") => Identity::Nothing,
            ("INDEX", name) if !name.is_empty() => Identity::Index(sql_name(name)),
            _ => {
                return Err(Failure::fatal(format!(
                    "{entry} does not have the form schema.table:DEFAULT, FULL, NOTHING or INDEX name"
                )));
            }
        };
        identities.push((Pattern::ignoring_case(tables.trim())?, identity));
    }
    Ok(identities)
}

/// Reads a name as SQL does: it keeps its case only in double quotes.
fn sql_name(text: &str) -> String {
    match text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(quoted) => quoted.replace("\"\"", "\""),
        None => text.to_ascii_lowercase(),
    }
}

fn invalid_identities(text: &str) -> Option<String> {
    identities(text).err().map(|failure| failure.message)
}
