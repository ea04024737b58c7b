//! What a task does first.
//!
//! | Stored offset | First step | Exceptions by `snapshot.mode` |
//! |---|---|---|
//! | none | a snapshot | `never` reads the whole log; `recovery` fails |
//! | of an incomplete snapshot | catches up, then a snapshot | `never` fails |
//! | any other | streams | `always` catches up, then a snapshot; `initial_only` does nothing |
//! | not in the server's log | fails | `when_needed`, `always` and `initial_only` warn, then a snapshot |

use klamm_connect_api::{Context, Failure, FailureKind, Fields};
use klamm_connect_mysql::Connection;
use tracing::{info, warn};

use super::phase::Phase;
use super::probe::check_server;
use crate::capture::Capture;
use crate::history::History;
use crate::incremental::Carried;
use crate::offset::Offset;
use crate::server::{continuity, log, requirements};
use crate::settings::SnapshotMode;
use crate::snapshot::{View, listing, recovery};
use crate::stream::Streaming;

const DELETES: &str = "Consumers keep the rows whose deletes were missed, unless the connector has klamm.snapshot.on.schema.change=true and \
     skipped.operations=none";

pub(super) async fn first_phase(
    mut connection: Connection,
    context: &Context,
    capture: &mut Capture,
) -> Result<Phase, Failure> {
    let mode = capture.options.snapshot_mode;
    let captured = listing::captured(&mut connection, &capture.options).await?;
    check_server(&mut connection, &capture.options, &capture.facts, &captured).await?;
    let Some(stored) = context.offset(&capture.partition).await? else {
        return Box::pin(without_offset(connection, capture)).await;
    };
    let mut offset = Offset::from_fields(&stored)?;
    capture.carried = Carried::from_fields(&stored)?;
    if mode == SnapshotMode::InitialOnly && !offset.is_snapshot {
        connection.close().await;
        return Ok(Phase::finished(capture));
    }
    if mode == SnapshotMode::Never && offset.is_snapshot {
        return Err(Failure::fatal(
            "the last snapshot is incomplete; set snapshot.mode=initial to repeat it",
        ));
    }
    // Debezium's MySQL connector has counted a placeholder for each of MariaDB's annotations.
    offset.counts_annotations |=
        capture.facts.is_mariadb && offset.gtids.is_none() && offset.server.is_none();
    if let Some(gap) = Box::pin(find_gap(&mut connection, &mut offset, capture)).await? {
        tolerate_gap(&gap, &offset, capture)?;
        Box::pin(recall_definitions(&offset, context, capture)).await?;
        return Ok(Phase::Defining(open_view(connection, capture).await?));
    }
    Box::pin(recover_history(&mut connection, &offset, capture)).await?;
    Box::pin(recovery::complete(&mut connection, &captured, &offset, capture)).await?;
    info!("Continuing at {}:{}", offset.file, offset.pos);
    if offset.is_snapshot || mode == SnapshotMode::Always {
        let view = open_view(connection, capture).await?;
        let streaming = Box::pin(Streaming::open(offset, Some(view.offset.clone()), capture)).await?;
        return Ok(Phase::CatchingUp(Box::new(streaming), view));
    }
    connection.close().await;
    Ok(Phase::Streaming(Box::new(Box::pin(Streaming::open(offset, None, capture)).await?)))
}

async fn without_offset(mut connection: Connection, capture: &mut Capture) -> Result<Phase, Failure> {
    // The history outlasts a reset of the offsets, and so do the rows that consumers have.
    if !capture.history.is_empty().await? {
        capture.carried.note_gap(&capture.options);
    }
    match capture.options.snapshot_mode {
        SnapshotMode::Recovery => Err(Failure::fatal(
            "snapshot.mode=recovery needs a stored offset, and this connector has none; check its name and \
             topic.prefix, or set snapshot.mode=initial for a new connector",
        )),
        SnapshotMode::Never => {
            let offset = log::beginning(&mut connection, &capture.facts).await?;
            if let Some(id) = recovery::rebuild(&mut connection, &offset, capture).await? {
                return Err(Failure::fatal(format!(
                    "the binary log changes the definition of {id}, but lacks its first one; set snapshot.mode=initial"
                )));
            }
            connection.close().await;
            Ok(Phase::Connecting(Box::new(offset)))
        }
        _ => Ok(Phase::Defining(open_view(connection, capture).await?)),
    }
}

async fn open_view(connection: Connection, capture: &Capture) -> Result<Box<View>, Failure> {
    let view = Box::pin(View::open(connection, &capture.options, &capture.facts)).await?;
    info!("Taking a snapshot at {}:{}", view.offset.file, view.offset.pos);
    Ok(Box::new(view))
}

async fn find_gap(
    connection: &mut Connection,
    offset: &mut Offset,
    capture: &Capture,
) -> Result<Option<String>, Failure> {
    let Capture { options, facts, .. } = capture;
    // This mode also runs where the log cannot be read.
    if options.snapshot_mode == SnapshotMode::InitialOnly {
        match requirements::check(connection, options, facts, &[]).await {
            Err(failure) if failure.kind == FailureKind::Fatal => return Ok(Some(failure.message)),
            result => result?,
        }
    }
    continuity::find_gap(connection, options, facts, offset).await
}

fn tolerate_gap(gap: &str, offset: &Offset, capture: &mut Capture) -> Result<(), Failure> {
    let problem = format!("The changes after {}:{} are not available: {gap}", offset.file, offset.pos);
    match capture.options.snapshot_mode {
        SnapshotMode::WhenNeeded | SnapshotMode::Always | SnapshotMode::InitialOnly => {
            warn!("{problem}");
 capture.carried.note_gap(&capture.options);
            Ok(())
        }
        _ => Err(Failure::fatal(problem).remedy(format!(
            "restart the task with a server that has them, or set snapshot.mode=when_needed for a new snapshot. {DELETES}"
        ))),
    }
}

/// Keeps the definitions from before a gap, whose DDL may have renamed hidden columns.
async fn recall_definitions(
    offset: &Offset,
    context: &Context,
    capture: &mut Capture,
) -> Result<(), Failure> {
    let mut history = capture.other_history(context).await?;
    match recover_until(offset, &mut history).await {
        // The new snapshot replaces a damaged history.
        Err(failure) if failure.kind == FailureKind::Fatal => {}
        result => result?,
    }
    capture.before_gap = Some(history.catalog().clone());
    Ok(())
}

async fn recover_history(
    connection: &mut Connection,
    offset: &Offset,
    capture: &mut Capture,
) -> Result<(), Failure> {
    let mode = capture.options.snapshot_mode;
    let takes_snapshots =
        matches!(mode, SnapshotMode::WhenNeeded | SnapshotMode::Always) || offset.is_snapshot;
    if mode == SnapshotMode::Recovery || (takes_snapshots && capture.history.is_empty().await?) {
        let Some(id) = recovery::rebuild(connection, offset, capture).await? else { return Ok(()) };
        // The mode may be left over from an earlier recovery, whose history is good.
        if capture.history.is_empty().await? {
            return Err(Failure::fatal(format!(
                "the schema history cannot be rebuilt, because DDL has changed {id} since the offset; restore the \
                 history, or reset the connector's offsets and set snapshot.mode=initial. {DELETES}"
            )));
        }
    }
    recover_until(offset, &mut capture.history).await
}

async fn recover_until(offset: &Offset, history: &mut History) -> Result<(), Failure> {
    let is_reached = |position: &Fields| Ok(Offset::from_history(position)?.is_at_or_before(offset));
    history.recover(&is_reached).await
}
