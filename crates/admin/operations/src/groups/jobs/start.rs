//! Finds the first unfinished offset of a share partition.
//!
//! The start offset that a coordinator reports may be the stored one, which is from before the last acknowledgement.
//! The response does not say whether it is, so the leader is asked which of the following offsets are finished.

use klamm_client_core::admin::share_groups::share_offsets;
use klamm_client_core::{Cluster, TopicPartition};
use klamm_wire::jobs::{JobAction, action, outcome};

use super::actions::{ACTIONS_MAX, MEMBER_ID, send};
use crate::{FaultKind, Result};

/// Returns the first offset from `start` on that the group has not finished, or the `end` of the log.
///
/// # Errors
/// The leader does not say, and the lag does not rule out that `start` is finished.
pub async fn first_unfinished(
    cluster: &Cluster,
    group: &str,
    id: &TopicPartition,
    start: i64,
    end: i64,
) -> Result<i64> {
    let fault = match ask_leader(cluster, group, id, start, end).await {
        Err(fault) if fault.kind != FaultKind::Forbidden => fault,
        found => return found,
    };
    // The lag does not count finished offsets. If it is the distance to the end, there are none.
    let stored = share_offsets(cluster, group).await?.remove(id).transpose()?;
    if stored.is_some_and(|stored| stored.lag >= 0 && stored.lag == end - stored.start_offset) {
        return Ok(start);
    }
    let remedy = format!("It is {start} or a later one. Reset to an offset or to a time instead.");
    Err(fault.context(format!("the first unfinished offset of {id} is unknown")).with_remedy(remedy))
}

/// The release of a job that the holder has not locked changes nothing, and its outcome says whether the job is
/// finished.
async fn ask_leader(
    cluster: &Cluster,
    group: &str,
    id: &TopicPartition,
    start: i64,
    end: i64,
) -> Result<i64> {
    let release = |offset| JobAction { offset, kind: action::RELEASE, holder: MEMBER_ID.to_owned(), ms: -1 };
    let mut next = start;
    let mut step = 1;
    while next < end {
        let actions = Vec::from_iter((next..end).take(step).map(release));
        let outcomes = send(cluster, group, id, &actions).await?;
        // An offset in the log that has no job is that of a marker, or of an aborted or compacted record.
        let is_finished = |code: &&i8| matches!(**code, outcome::FINISHED | outcome::UNKNOWN);
        let finished = outcomes.iter().take_while(is_finished).count();
        next += finished as i64;
        if finished < outcomes.len() {
            break;
        }
        step = ACTIONS_MAX;
    }
    Ok(next)
}
