//! Watches the catalog while the task streams: publishes new tables, and queues the snapshots that DDL and
//! signals call for.

use std::rc::Rc;
use std::time::Duration;

use klamm_connect_api::{Failure, FailureKind};
use klamm_connect_postgres::connection::{Connection, quote_identifier};
use tokio::time::Instant;

use super::status::StatusWarnings;
use super::{publication, standbys, survey};
use crate::events::Relation;
use crate::settings::Options;
use crate::settings::operation::CATALOG_INTERVAL;
use crate::settings::supported::USER;
use crate::tables::publishing::Planner;
use crate::tables::{Inventory, Ledger, Signal};

/// The pause after a check is at least this many times its duration, which limits the cost of a large catalog.
const PAUSE_FACTOR: u32 = 50;
/// Maximum of that pause, so that one slow response does not end the checks for long.
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// Pause after a statement has failed. Each attempt can delay the application for a moment.
const RETRY_PAUSE: Duration = Duration::from_secs(10);

pub struct Watcher {
    options: Rc<Options>,
    connector: String,
    pub inventory: Inventory,
    next_check: Instant,
    next_statements: Instant,
    about_tables: StatusWarnings,
    about_statements: StatusWarnings,
    about_standbys: StatusWarnings,
    about_signals: StatusWarnings,
}

impl Watcher {
    pub fn new(options: Rc<Options>, connector: &str) -> Watcher {
        Watcher {
            connector: connector.to_owned(),
            inventory: Inventory::default(),
            next_check: Instant::now(),
            next_statements: Instant::now(),
            about_tables: StatusWarnings::new(&options.warnings),
            about_statements: StatusWarnings::new(&options.warnings),
            about_standbys: StatusWarnings::new(&options.warnings),
            about_signals: StatusWarnings::new(&options.warnings),
            options,
        }
    }

    pub fn is_due(&self) -> bool {
        Instant::now() >= self.next_check
    }

    /// Notes how the stream describes a table.
    pub fn compare(&mut self, relation: &Relation, ledger: &mut Ledger) {
        if ledger.compare(relation, &self.inventory, &self.options) {
            // A later check would find the same DDL, and begin the snapshot again.
            self.next_check = Instant::now();
        }
    }

    pub async fn check(&mut self, connection: &mut Connection, ledger: &mut Ledger) -> Result<(), Failure> {
        let start = Instant::now();
        self.inventory = survey::read(connection, &self.options).await?;
        let pause = (start.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        if self.inventory.publication.is_none() {
            // PostgreSQL 18 only logs this, and skips all changes.
            let message = "it has been dropped, so changes may be lost. Empty the copies, which may have \
                           deleted rows; then drop the slot, and delete the connector's offsets to \
                           copy the tables again";
            return Err(publication::named(&self.options, Failure::fatal(message)));
        }
        if start >= self.next_statements && self.publish(connection).await? {
            self.inventory = survey::read(connection, &self.options).await?;
        }
        let attached = ledger.attached_partitions(&self.inventory);
        survey::note_empty(connection, &mut self.inventory, &attached).await;
        ledger.observe(&self.inventory, &self.options);
        let stall = standbys::stall(connection, &self.options).await?;
        self.about_standbys.replace(stall.into_iter().collect());
        let planner = Planner::new(&self.inventory, &self.options)?;
        let mut warnings = ledger.warnings(&self.connector);
        warnings.extend(planner.broken_tables());
        warnings.extend(planner.omissions());
        self.about_tables.replace(warnings);
        self.next_check = Instant::now() + pause.max(self.options.settings.millis(&CATALOG_INTERVAL));
        Ok(())
    }

    /// Returns whether it has tried any statement. One that fails must not stop the other tables' changes.
    async fn publish(&mut self, connection: &mut Connection) -> Result<bool, Failure> {
        let planned = Planner::new(&self.inventory, &self.options)?.steps();
        let (steps, refusal) = planned.unwrap_or_else(|failure| (Vec::new(), Some(failure.message)));
        let mut warnings: Vec<String> = refusal.into_iter().collect();
        for step in &steps {
            if let Err(failure) = publication::run(connection, step).await {
                warnings.push(retry_warning(&failure, self.options.text(&USER)));
                self.next_statements = Instant::now() + RETRY_PAUSE;
            }
        }
        self.about_statements.replace(warnings);
        Ok(!steps.is_empty())
    }

    /// An invalid signal is a warning until the next one. A failure would recur at each restart.
    pub fn apply(&mut self, signals: &[Signal], ledger: &mut Ledger) {
        if signals.is_empty() {
            return;
        }
        let mut warnings = Vec::new();
        for signal in signals {
            if let Err(failure) = signal.apply(&mut ledger.queue, &self.inventory) {
                warnings.push(format!("A signal is invalid, so correct it and send it again: {failure}"));
            }
        }
        self.about_signals.replace(warnings);
    }
}

/// One role must own both the publication and the table, so the table's owner cannot run the statement either.
fn retry_warning(failure: &Failure, role: &str) -> String {
    let warning = format!("The task will try again to run {failure}");
    if failure.kind == FailureKind::Transient {
        return warning;
    }
    format!(
        "{warning}. Its role must own the publication and the table. For a table of another role, a superuser \
         runs ALTER TABLE ... OWNER TO {}, and in the same transaction grants the former owner the rights that \
         it needs on the table and its sequences",
        quote_identifier(role)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_owner_is_advised_for_a_refusal_but_not_for_a_lock() {
        assert!(retry_warning(&Failure::fatal("must be owner"), "cdc").contains(r#"OWNER TO "cdc""#));
        assert!(!retry_warning(&Failure::transient("lock timeout"), "cdc").contains("OWNER"));
    }
}
