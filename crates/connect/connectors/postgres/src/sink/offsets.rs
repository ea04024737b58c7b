//! Offsets in a table, which change in the transaction of the rows.
//!
//! An offset changes only from the value that the task has last read or written. So of two owners of a partition only one
//! writes each record; the other fails, and begins again at the stored offset.

use klamm_base::SortedMap;
use klamm_connect_api::{Failure, SinkOffsets, SinkRecord, SourceOffset, TopicPartition, Value};

use super::catalog::{Columns, define};
use crate::connection::{Connection, Error};

/// The offset of a partition from which nothing was written.
const NONE: i64 = -1;
const IS_ROW: &str = "connector = $1 AND topic = $2 AND partition = $3";

/// The offsets of the next records.
pub type Positions = SortedMap<TopicPartition, i64>;

pub struct OffsetsTable {
    /// As SQL.
    table: String,
    connector: String,
    /// What the table should contain for the partitions of this task.
    pub expected: Positions,
}

impl OffsetsTable {
    /// Creates the table if it is missing.
    pub async fn open(
        table: &str,
        connector: &str,
        connection: &mut Connection,
    ) -> Result<OffsetsTable, Failure> {
        // IF NOT EXISTS alone needs the right to create tables.
        if !Columns::load(connection, table).await?.exist() {
            let columns = "connector text, topic text, partition integer, next_offset bigint NOT NULL";
            let sql = format!(
                "CREATE TABLE IF NOT EXISTS {table} ({columns}, PRIMARY KEY (connector, topic, partition))"
            );
            define(connection, &sql).await?;
        }
        Ok(OffsetsTable {
            table: table.to_owned(),
            connector: connector.to_owned(),
            expected: Positions::new(),
        })
    }

    /// Reads the offsets of new partitions, which replace those of the group. The group's are higher if the last
    /// records were filtered out, or if the database has lost its last transactions in a failover.
    pub async fn load(
        &mut self,
        partitions: &[TopicPartition],
        offsets: &mut SinkOffsets,
        connection: &mut Connection,
    ) -> Result<(), Failure> {
        // Unlike a SELECT, this waits for a transaction of the previous owner that is still being committed.
        connection.prepare("", &(self.upsert("t") + " RETURNING next_offset"))?;
        partitions.iter().try_for_each(|partition| self.execute(partition, &[NONE], connection))?;
        for (partition, result) in partitions.iter().zip(connection.sync().await?) {
            let stored = result.rows.first().and_then(|row| row.text(0).parse().ok());
            let stored = stored
                .ok_or_else(|| Failure::fatal(format!("{} has no offset of {partition}", self.table)))?;
            self.expected.insert(partition.clone(), stored);
            if stored != NONE {
                offsets.entry(partition.clone()).or_default().offset = stored;
            }
        }
        Ok(())
    }

    /// Stores offsets as the first step of a transaction, which has been queued. Another owner then waits for its end.
    pub async fn advance(&self, next: &Positions, connection: &mut Connection) -> Result<(), Failure> {
        // Otherwise an owner that is cut off would block its successor until TCP gives up.
        connection.prepare("", "SET LOCAL idle_in_transaction_session_timeout = '5min'")?;
        connection.execute("", &[])?;
        connection.prepare(
            "",
            &format!("UPDATE {} SET next_offset = $4 WHERE {IS_ROW} AND next_offset = $5", self.table),
        )?;
        for (partition, offset) in next.iter() {
            self.execute(
                partition,
                &[*offset, self.expected.get(partition).copied().unwrap_or(NONE)],
                connection,
            )?;
        }
        let updated: u64 = connection.sync().await?.iter().map(|result| result.count()).sum();
        match updated == next.len() as u64 {
            true => Ok(()),
            false => {
                Err(Failure::transient(format!("another task has changed the offsets in {}", self.table)))
            }
        }
    }

    /// Applies a user's changes in one transaction. Returns false if they may be a reset that has left offsets behind.
    ///
    /// A reset lists only the partitions for which the group has offsets, and it has none of a deleted topic.
    pub async fn alter(
        &self,
        changes: &[SourceOffset],
        connection: &mut Connection,
    ) -> Result<bool, Failure> {
        let rows = format!("FROM {} WHERE connector = $1", self.table);
        // Only a reset can be empty.
        if changes.is_empty() {
            connection.query_with(&format!("DELETE {rows}"), &[self.connector.as_str()]).await?;
            return Ok(true);
        }
        let changes: Option<Vec<_>> = changes.iter().map(parse).collect();
        let changes = changes
            .ok_or_else(|| Failure::fatal("expected kafka_topic, kafka_partition and kafka_offset"))?;
        connection.prepare("", &self.upsert("excluded"))?;
        changes.iter().try_for_each(|(partition, offset)| self.execute(partition, &[*offset], connection))?;
        connection.sync().await?;
        if changes.iter().any(|(_, offset)| *offset != NONE) {
            return Ok(true);
        }
        let remaining = format!("SELECT 1 {rows} AND next_offset <> {NONE} LIMIT 1");
        Ok(connection.query_with(&remaining, &[self.connector.as_str()]).await?.rows.is_empty())
    }

    fn upsert(&self, source: &str) -> String {
        format!(
            "INSERT INTO {} AS t (connector, topic, partition, next_offset) VALUES ($1, $2, $3, $4) \
             ON CONFLICT (connector, topic, partition) DO UPDATE SET next_offset = {source}.next_offset",
            self.table
        )
    }

    fn execute(
        &self,
        partition: &TopicPartition,
        offsets: &[i64],
        connection: &mut Connection,
    ) -> Result<(), Error> {
        let mut texts =
            vec![self.connector.clone(), partition.topic.to_string(), partition.partition.to_string()];
        texts.extend(offsets.iter().map(i64::to_string));
        connection.execute("", &texts.iter().map(|text| Some(text.as_bytes())).collect::<Vec<_>>())
    }
}

/// The offsets after the records.
pub fn positions_after(records: &[SinkRecord]) -> Positions {
    let mut positions = Positions::new();
    for run in records.chunk_by(|a, b| a.origin.partition == b.origin.partition) {
        positions.extend(run.last().map(|last| (last.origin.partition.clone(), last.origin.offset + 1)));
    }
    positions
}

/// Whether an offset from `positions` up to the last record has no record, for instance because it was skipped.
pub fn has_gap(positions: &Positions, records: &[SinkRecord]) -> bool {
    let mut next = positions.clone();
    records.chunk_by(|a, b| a.origin.partition == b.origin.partition).any(|run| {
        let end = run[run.len() - 1].origin.offset + 1;
        next.insert(run[0].origin.partition.clone(), end) != Some(end - run.len() as i64)
    })
}

/// The REST API also allows numbers as strings.
fn parse(change: &SourceOffset) -> Option<(TopicPartition, i64)> {
    let number =
        |value: &Value| value.as_i64().or_else(|| value.as_str()?.parse().ok()).filter(|it| *it >= 0);
    let partition = number(change.partition.get("kafka_partition")?)?.try_into().ok()?;
    let offset = change.offset.as_ref().map_or(Some(NONE), |offset| number(offset.get("kafka_offset")?))?;
    Some((TopicPartition::new(change.partition.get("kafka_topic")?.as_str()?, partition), offset))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::records::{at_offset, change, partition};

    #[test]
    fn a_missing_offset_before_or_between_records_is_a_gap() {
        for (stored, offsets, expected) in
            [(5, [5, 6], false), (5, [6, 7], true), (5, [5, 7], true), (NONE, [0, 1], true)]
        {
            let mut positions = Positions::new();
            positions.insert(partition(), stored);
            let records = offsets.map(|offset| at_offset(offset, change(0, None)));
            assert_eq!(has_gap(&positions, &records), expected, "{stored} {offsets:?}");
        }
    }
}
