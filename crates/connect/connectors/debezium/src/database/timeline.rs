//! Which server has written the log that an offset points into. After a failover, the same LSN means other changes.

use klamm_connect_api::{Failure, Fields, Value};
use klamm_connect_postgres::connection::Connection;

use super::catalog::first_row;
use super::slot;
use crate::offset::{Lsn, parse_lsn};
use crate::settings::Options;

/// Further fields of the offset, which Debezium ignores.
const SYSTEM_ID: &str = "system_id";
const TIMELINE: &str = "timeline";

/// The identity of the server's log. A promotion of a standby begins a new timeline, which shares the log up
/// to that point with the old one.
pub struct Timeline {
    system_id: String,
    id: i64,
    /// The earlier timelines, each with the position at which the server has left it.
    history: Vec<(i64, Lsn)>,
    /// A standby can change its timeline while the task streams, so offsets do not name it.
    is_standby: bool,
}

impl Timeline {
    pub async fn read(options: &Options) -> Result<Timeline, Failure> {
        let mut connection = slot::connect(options.connection()).await?;
        let is_standby = first_row(&mut connection, "SELECT pg_is_in_recovery()").await?.is_true(0);
        let system = first_row(&mut connection, "IDENTIFY_SYSTEM").await?;
        let id = system.text(1).parse().unwrap_or(1);
        // The first timeline has no history file.
        let history = if id > 1 { read_history(&mut connection, id).await? } else { Vec::new() };
        connection.close().await;
        Ok(Timeline { system_id: system.text(0).to_owned(), id, history, is_standby })
    }

    pub fn add_to(&self, offset: Fields) -> Fields {
        let offset = offset.with(SYSTEM_ID, self.system_id.as_str());
        if self.is_standby { offset } else { offset.with(TIMELINE, self.id) }
    }

    /// Whether the log up to `lsn`, the position of `offset`, is this server's. True if the offset names no server.
    pub fn contains(&self, offset: &Fields, lsn: Lsn) -> bool {
        if let Some(system_id) = offset.get(SYSTEM_ID).and_then(Value::as_str)
            && system_id != self.system_id
        {
            return false;
        }
        let Some(timeline) = offset.get(TIMELINE).and_then(Value::as_i64) else { return true };
        timeline == self.id || self.history.iter().any(|&(earlier, end)| earlier == timeline && lsn <= end)
    }
}

async fn read_history(connection: &mut Connection, id: i64) -> Result<Vec<(i64, Lsn)>, Failure> {
    let row = first_row(connection, &format!("TIMELINE_HISTORY {id}")).await?;
    Ok(parse_history(row.text(1)))
}

fn parse_history(file: &str) -> Vec<(i64, Lsn)> {
    file.lines().filter_map(parse_history_line).collect()
}

/// A line has the id of a timeline, the position at which the server has left it, and a reason.
fn parse_history_line(line: &str) -> Option<(i64, Lsn)> {
    let mut words = line.split_whitespace();
    let id = words.next()?.parse().ok()?;
    let end = parse_lsn(words.next()?)?;
    Some((id, end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_promoted_server_contains_the_old_log_only_up_to_its_promotion() {
        let history =
            parse_history("1\t0/50\tno recovery target specified\n\n3\t0/90\tno recovery target specified\n");
        let server = Timeline { system_id: "7".to_owned(), id: 4, history, is_standby: false };
        for (timeline, lsn, expected) in
            [(1, 0x50, true), (1, 0x51, false), (2, 1, false), (3, 0x90, true), (5, 1, false)]
        {
            assert_eq!(
                server.contains(&Fields::default().with(TIMELINE, timeline), lsn),
                expected,
                "{timeline} {lsn}"
            );
        }
        assert!(
            server.contains(&server.add_to(Fields::default()), 0x99)
                && server.contains(&Fields::default(), 0x99)
        );
        assert!(!server.contains(&Fields::default().with(SYSTEM_ID, "8"), 1));
    }
}
