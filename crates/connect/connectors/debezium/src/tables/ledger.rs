//! The tables that the connector has seen, and which of them must be copied. Each offset stores both in
//! fields that Debezium ignores, so they are committed together with the records.
//!
//! | A streamed table | By default | With `klamm.snapshot.on.schema.change` |
//! |---|---|---|
//! | at the first start, or after an offset without tables | noted | noted |
//! | new, and streamed since its creation | noted | copied, because DDL may have followed |
//! | new otherwise | copied | copied |
//! | altered | a warning until it is copied | copied |
//! | has lost rows, or has the name of an earlier table | also a warning | truncated first |

use std::collections::BTreeMap;
use std::sync::Arc;

use klamm_connect_api::{Failure, Fields, Value};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tracing::warn;

use super::definition::{Definition, Effect, hash};
use super::inventory::{Inventory, TableInfo, some_names};
use super::queue::{Job, Queue};
use super::recent::RecentDdl;
use crate::events::Relation;
use crate::settings::operation::{NEW_TABLES, ON_SCHEMA_CHANGE, overrides};
use crate::settings::supported::{SCHEMAS, TABLES};
use crate::settings::{Options, SnapshotMode};

const TABLES_FIELD: &str = "klamm_tables";
const QUEUE_FIELD: &str = "klamm_snapshots";
/// Maximum size of the tables in an offset, which must fit into a record of 1 MB with its escapes.
const TABLES_BYTES_MAX: usize = 500_000;
/// Maximum number of names that are remembered after their tables are gone.
const GONE_MAX: usize = 100;

#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
struct Known {
    /// The highest oid of any table. One with a higher oid has been created since.
    newest: u32,
    /// The hash of the filters and of the publication's oid.
    scope: u32,
    /// By `schema.table`, which is also what names a topic.
    tables: BTreeMap<String, Definition>,
}

impl Known {
    fn names(&self, applies: fn(&Definition) -> bool) -> Vec<String> {
        self.tables.iter().filter(|(_, definition)| applies(definition)).map(|(id, _)| id.clone()).collect()
    }
}

#[derive(Default)]
pub struct Ledger {
    known: Option<Known>,
    pub queue: Queue,
    /// The texts for offsets, which are kept because each batch needs them.
    known_text: Option<Arc<str>>,
    queue_text: Option<Arc<str>>,
    is_known_encoded: bool,
    encoded_queue: Queue,
}

impl Ledger {
    pub fn from_fields(fields: &Fields) -> Result<Ledger, Failure> {
        let known = decode(fields, TABLES_FIELD)?;
        let queue = decode(fields, QUEUE_FIELD)?.unwrap_or_default();
        Ok(Ledger { known, queue, ..Ledger::default() })
    }

    /// Prepares the fields for [`Ledger::add_to`]. Returns whether they may have changed.
    pub fn encode(&mut self) -> bool {
        let has_new_tables = !self.is_known_encoded;
        if has_new_tables {
            self.known_text = self.known.as_ref().and_then(json).filter(|it| it.len() <= TABLES_BYTES_MAX);
            self.is_known_encoded = true;
        }
        let has_new_queue = self.queue != self.encoded_queue;
        if has_new_queue {
            self.queue_text = json(&self.queue).filter(|text| &**text != "{}");
            self.encoded_queue = self.queue.clone();
        }
        has_new_tables || has_new_queue
    }

    pub fn add_to(&self, mut offset: Fields) -> Fields {
        for (name, text) in [(TABLES_FIELD, &self.known_text), (QUEUE_FIELD, &self.queue_text)] {
            if let Some(text) = text {
                offset = offset.with(name, text.clone());
            }
        }
        offset
    }

    pub fn forget_tables(&mut self) {
        self.known = None;
        self.is_known_encoded = false;
    }

    /// Takes these tables as copied, unless it already knows some.
    pub fn begin_with(&mut self, inventory: &Inventory, options: &Options) {
        if self.known.is_none() {
            self.observe(inventory, options);
        }
    }

    /// Compares the tables with the known ones, and queues the snapshots that are needed.
    pub fn observe(&mut self, inventory: &Inventory, options: &Options) {
        let newest = inventory.tables.keys().next_back().copied().unwrap_or_default();
        let mut now = Known { newest, scope: scope(inventory, options), tables: BTreeMap::new() };
        let before = self.known.take();
        let all_partitions = inventory.partitions();
        for table in inventory.streamed() {
            let partitions = all_partitions.get(&table.oid).map(Vec::as_slice).unwrap_or_default();
            let entry = inventory.published_by(table).and_then(|member| member.entry);
            let mut definition = Definition::new(table, partitions, entry);
            if let Some(before) = &before {
                let old = before.tables.get(&table.id());
                definition.has_leftovers = old.is_some_and(|old| old.has_leftovers);
                let has_lost_rows = match old {
                    Some(old) if old.oid == table.oid && !old.is_gone => {
                        definition.is_withheld = old.is_withheld;
                        if old.is_exposed_by(table) {
                            self.withhold(&mut definition);
                        }
                        let effect = old.effect(&definition, table, partitions);
                        let is_repaired = repairs(table, options) && !definition.is_withheld;
                        definition.is_stale = self.altered(table, effect, old.is_stale, is_repaired, options);
                        effect == Effect::RemovedRows
                    }
                    _ if is_exposed_by_new_name(table, before, options) => {
                        self.withhold(&mut definition);
                        old.is_some()
                    }
                    _ => {
                        let is_complete =
                            before.scope == now.scope && is_streamed_since_creation(table, inventory, before);
                        self.added(table, is_complete, old.is_some(), options);
                        old.is_some()
                    }
                };
                if has_lost_rows {
                    definition.has_leftovers = definition.is_withheld || !may_truncate(table, options);
                }
            }
            now.tables.insert(table.id(), definition);
        }
        if let Some(before) = &before {
            remember_gone(before, &mut now);
        }
        self.queue.jobs.retain(|job| inventory.streamed_table(job.oid).is_some());
        self.is_known_encoded &= before.as_ref() == Some(&now);
        self.known = Some(now);
    }

    /// `is_complete` says that the stream has all its rows, and `replaces` that its topic has older ones.
    fn added(&mut self, table: &TableInfo, is_complete: bool, replaces: bool, options: &Options) {
        if replaces && repairs(table, options) {
            return self.queue.add(Job::repair(table.oid, may_truncate(table, options)));
        }
        let is_wanted = options.snapshot_mode != SnapshotMode::NoData
            && options.settings.flag(&NEW_TABLES)
            && table.is_in_snapshots;
        let is_needed = !is_complete || (repairs(table, options) && !table.key.is_empty());
        if !is_complete {
            let rows =
                if is_wanted { "a snapshot follows" } else { "klamm connector snapshot copies its rows" };
            warn!("{} is captured from now on, and its earlier changes may be missing; {rows}", table.id());
        }
        if is_wanted && is_needed {
            self.queue.add(Job::first(table.oid));
        }
    }

    /// Cancels the snapshots of a table, because they would publish what was hidden under an earlier name.
    fn withhold(&mut self, definition: &mut Definition) {
        let oid = definition.oid;
        definition.is_withheld = true;
        definition.has_leftovers |= self.queue.jobs.iter().any(|job| job.oid == oid && job.truncates);
        self.queue.jobs.retain(|job| job.oid != oid);
    }

    /// Returns whether the table is stale afterwards.
    fn altered(
        &mut self,
        table: &TableInfo,
        effect: Effect,
        was_stale: bool,
        is_repaired: bool,
        options: &Options,
    ) -> bool {
        if effect == Effect::None && !was_stale {
            return false;
        }
        if is_repaired {
            let truncates = effect == Effect::RemovedRows && may_truncate(table, options);
            self.queue.add(Job::repair(table.oid, truncates));
            return false;
        }
        let has_changed = matches!(effect, Effect::ChangedRows | Effect::RemovedRows);
        if has_changed {
            self.queue.restart(table.oid);
        }
        was_stale || has_changed
    }

    /// Treats the tables as altered whose older changes may overwrite the rows of a new snapshot.
    pub fn expect_backlog(&mut self, ddl: &RecentDdl, inventory: &Inventory, options: &Options) {
        for table in inventory.streamed() {
            // A partition that was dropped or detached leaves no trace in its table's part of the catalog.
            let effect = if table.is_partitioned { Effect::RemovedRows } else { ddl.effect(table) };
            if effect != Effect::None {
                self.repair_or_warn(table, effect == Effect::RemovedRows, options);
            }
        }
    }

    /// Returns whether a snapshot is queued.
    fn repair_or_warn(&mut self, table: &TableInfo, has_lost_rows: bool, options: &Options) -> bool {
        let definition = self.known.as_mut().and_then(|known| known.tables.get_mut(&table.id()));
        let Some(definition) = definition else { return false };
        let is_repaired = repairs(table, options) && !definition.is_withheld;
        let truncates = has_lost_rows && is_repaired && may_truncate(table, options);
        definition.is_stale |= !is_repaired;
        definition.has_leftovers |= has_lost_rows && !truncates;
        self.is_known_encoded = false;
        if is_repaired {
            self.queue.add(Job::repair(table.oid, truncates));
        }
        is_repaired
    }

    /// Compares the stream's description of a table with the catalog's. That finds DDL which was undone
    /// between two checks, and old changes that follow a newer snapshot. Returns whether a snapshot is queued.
    pub fn compare(&mut self, relation: &Relation, inventory: &Inventory, options: &Options) -> bool {
        // The changes of a replaced table go to the topic of its successor.
        let successor =
            inventory.tables.values().find(|it| it.oid > relation.oid && it.has_name_of(relation));
        let is_queued =
            successor.is_some_and(|it| inventory.is_sent(it) && self.repair_or_warn(it, true, options));
        self.compare_definition(relation, inventory, options) || is_queued
    }

    fn compare_definition(&mut self, relation: &Relation, inventory: &Inventory, options: &Options) -> bool {
        let Some(table) = inventory.streamed_table(relation.oid) else { return false };
        let is_renamed = !table.has_name_of(relation);
        if (!is_renamed && table.has_columns_of(relation)) || !repairs(table, options) {
            return false;
        }
        let definition = self.known.as_ref().and_then(|known| known.tables.get(&table.id()));
        if definition.is_some_and(|definition| definition.is_withheld) {
            return false;
        }
        if is_renamed && exposes(table, &format!("{}.{}", relation.schema, relation.name), options) {
            return false;
        }
        // The deletes under another name are in another topic.
        self.queue.add(Job::repair(table.oid, is_renamed && may_truncate(table, options)));
        true
    }

    /// Ends the warnings about a table that `job` has copied. Some need the user to act, and so to request it.
    pub fn note_copied(&mut self, id: &str, job: &Job) {
        let Some(definition) = self.known.as_mut().and_then(|known| known.tables.get_mut(id)) else { return };
        let before = definition.clone();
        definition.is_stale = false;
        if !job.is_repair && !job.is_first {
            definition.is_withheld = false;
            definition.has_leftovers = false;
        }
        self.is_known_encoded &= *definition == before;
    }

    pub fn warnings(&self, connector: &str) -> Vec<String> {
        let Some(known) = &self.known else { return Vec::new() };
        let mut warnings = Vec::new();
        let withheld = known.names(|it| it.is_withheld);
        if let Some(first) = withheld.first() {
            warnings.push(format!(
                "After a rename, masks, column filters or snapshot.select.statement.overrides no longer match {}. \
                 Changes can show hidden columns, and the rows are not copied automatically. Correct the \
                 settings first. Then `klamm connector snapshot {connector} {first}` copies all rows, without \
                 the overrides; the signal execute-snapshot takes a filter",
                some_names(&withheld)
            ));
        }
        let with_leftovers = known.names(|it| it.has_leftovers);
        if let Some(first) = with_leftovers.first() {
            warnings.push(format!(
                "DDL may have removed rows or keys of {} without events, and consumers keep them. Remove them \
                 there; `klamm connector snapshot {connector} {first}` does not, but ends this warning. With \
                 klamm.snapshot.on.schema.change=true and skipped.operations=none, later DDL gives a new \
                 snapshot after a truncate event, which ExtractNewRecordState would drop",
                some_names(&with_leftovers)
            ));
        }
        // This advice would publish the hidden columns of a withheld table.
        let stale = known.names(|it| it.is_stale && !it.is_withheld);
        if let Some(first) = stale.first() {
            warnings.push(format!(
                "DDL may have changed the rows of {} without events. Copy each again, as with `klamm connector \
                 snapshot {connector} {first}`, or set klamm.snapshot.on.schema.change=true",
                some_names(&stale)
            ));
        }
        if self.is_known_encoded && self.known_text.is_none() {
            warnings.push(format!(
                "The offset cannot list all tables, so those that are added or altered while the task is \
                 stopped are not noticed. Copy them with `klamm connector snapshot {connector} TABLE`"
            ));
        }
        warnings
    }
}

/// Whether the table is copied after DDL. One whose snapshot the user has restricted is not.
fn repairs(table: &TableInfo, options: &Options) -> bool {
    options.settings.flag(&ON_SCHEMA_CHANGE)
        && table.is_in_snapshots
        && !overrides(&options.settings).contains_key(&table.id())
}

fn is_exposed_by_new_name(table: &TableInfo, before: &Known, options: &Options) -> bool {
    let mut earlier = before.tables.iter().filter(|(_, old)| old.oid == table.oid);
    earlier.any(|(id, old)| old.is_withheld || old.is_exposed_by(table) || exposes(table, id, options))
}

/// Whether a snapshot shows data that the settings hide under the name `old_id`. A failed match counts too.
fn exposes(table: &TableInfo, old_id: &str, options: &Options) -> bool {
    let shows = |id: &str, column: &str| -> Result<bool, Failure> {
        let path = format!("{id}.{column}");
        Ok(options.columns.allows(&path)? && options.rules.mask(&path)?.is_none())
    };
    let id = table.id();
    let queries = overrides(&options.settings);
    if queries.contains_key(old_id) && !queries.contains_key(&id) {
        return true;
    }
    let mut hidden = table.columns.iter().filter(|column| !shows(old_id, &column.name).unwrap_or(false));
    hidden.any(|column| shows(&id, &column.name).unwrap_or(true))
}

fn may_truncate(table: &TableInfo, options: &Options) -> bool {
    repairs(table, options) && !options.skipped.contains(&b't')
}

fn is_streamed_since_creation(table: &TableInfo, inventory: &Inventory, before: &Known) -> bool {
    let is_for_all = inventory.publication.is_some_and(|publication| publication.is_for_all);
    // A partition is also published from its creation if its root already was, as a known sibling shows.
    let root_entry = inventory.published_by(table).and_then(|member| member.entry);
    let has_known_root = root_entry.is_some() && before.tables.values().any(|old| old.entry == root_entry);
    table.oid > before.newest && table.is_as_created && (is_for_all || has_known_root)
}

fn remember_gone(before: &Known, now: &mut Known) {
    let mut gone: Vec<_> = before.tables.iter().filter(|(id, _)| !now.tables.contains_key(*id)).collect();
    // Those that have just gone come first, and then the newest.
    gone.sort_by_key(|(_, definition)| (definition.is_gone, std::cmp::Reverse(definition.oid)));
    for (id, definition) in gone.into_iter().take(GONE_MAX) {
        now.tables.insert(id.clone(), Definition::gone(definition.oid));
    }
}

fn scope(inventory: &Inventory, options: &Options) -> u32 {
    let mut parts = vec![inventory.publication.unwrap_or_default().oid.to_string()];
    for setting in SCHEMAS.iter().chain(&TABLES) {
        parts.push(options.text(setting).to_owned());
    }
    hash(&parts.join("\0"))
}

fn json<T: Serialize>(value: &T) -> Option<Arc<str>> {
    serde_json::to_string(value).ok().map(Arc::from)
}

fn decode<T: DeserializeOwned>(fields: &Fields, name: &str) -> Result<Option<T>, Failure> {
    let Some(text) = fields.get(name).and_then(Value::as_str) else { return Ok(None) };
    serde_json::from_str(text)
        .map_err(|error| Failure::fatal(format!("{name} of the offset is invalid: {error}")))
}
