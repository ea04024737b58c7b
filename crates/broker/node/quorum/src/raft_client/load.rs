//! Reads the metadata at the start: bootstrap snapshot, newest snapshot, log, quorum-state (Kafka:
//! `KafkaRaftClient.initialize`, `MetadataLoader`).

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use klamm_base::{Mono, Now, Uuid};
use klamm_log::directory::metadata_dir::{committed_end, read_bootstrap_checkpoint};
use klamm_log::format::file_name::{FileKind, FileName};
use klamm_log::{
    DiskFault, DiskOp, FileSlice, Log, LogBeginning, LogConfig, LogFault, LogView, MetadataDir, OpenLog,
    PartitionDir, ReadError, SnapshotId, Truncation,
};
use klamm_metadata::ImageHistory;
use klamm_metadata::bootstrap::BootstrapMetadata;
use klamm_metadata::snapshot::{self, SnapshotContent};
use klamm_node_data::partitions::Directory;
use klamm_node_host::fault::LoadFault;
use klamm_raft::raft_log::is_replaced;
use klamm_raft::{
    ControlRecord, Event, OffsetAndEpoch, Quorum, ReplicaKey, Timeouts, VoterEndpoint, VoterNode, VoterSet,
};
use klamm_settings::Settings;

use super::committed::CommittedEnd;
use super::copying::position_of;
use super::log_change::Batch;
use super::metadata_log::{METADATA_TOPIC, MetadataLog, metadata_partition};
use super::snapshots::{Known, Snapshots, provenance_of};
use super::{RaftClient, quorum_state_file};

/// Maximum bytes in one read of the log.
const READ_BYTES: u32 = 1 << 20;

/// The metadata of this node, before the quorum starts.
pub struct Loaded {
    pub raft: RaftClient,
    pub images: ImageHistory,
    /// The first records of an empty log.
    pub bootstrap: BootstrapMetadata,
    /// Set when recovery has truncated the log.
    pub cut: Option<Truncation>,
    /// Starts the quorum.
    pub start: Event,
}

/// Parameters of [`load`].
pub struct Load<'a> {
    pub directory: &'a Arc<Directory>,
    pub settings: &'a Arc<Settings>,
    pub now: Now,
}

/// Loads the metadata.
///
/// # Errors
/// [`LoadFault`]: an unreadable record is never skipped (invariant 62).
pub fn load(load: &Load<'_>) -> Result<Loaded, LoadFault> {
    let log_dir = &load.directory.log_dir;
    let files = MetadataDir::open(log_dir.disk().clone(), log_dir.path())?;
    let new = if load.settings.identity.is_controller { Quorum::new } else { Quorum::observer };
    let mut quorum = new(local_voter(load.settings, load.directory.id), static_voters(load.settings))
        .with_timeouts(timeouts(load.settings), seed(load));
    if load.settings.quorum.auto_join {
        quorum = quorum.joining();
    }
    if load.settings.quorum.voters.is_empty() && !load.settings.names_only_this_controller(None) {
        // The servers are asked one after the other, and each may need a timeout to connect and one to respond.
        let servers = load.settings.quorum.bootstrap_servers.len() as i64;
        quorum = quorum.asking_others(2 * servers * i64::from(load.settings.quorum.request_timeout_ms));
    }
    let ids = files.snapshots()?;
    let newest = ids.iter().copied().rfind(|id| !is_bootstrap(*id));
    let newest = newest.map(|id| Ok::<_, LoadFault>((id, read_snapshot(&files, id)?))).transpose()?;
    let bootstrap = ids.iter().copied().find(|id| is_bootstrap(*id));
    let bootstrap = bootstrap.map(|id| read_snapshot(&files, id)).transpose()?;
    if let Some(content) = &bootstrap {
        load_control_records(&mut quorum, -1, &content.control)?;
    }
    if let Some((id, content)) = &newest {
        load_control_records(&mut quorum, id.end_offset - 1, &content.control)?;
    }
    let bootstrap = bootstrap_metadata(load, bootstrap)?;
    let mut images = ImageHistory::default();
    let snapshot_end = newest.as_ref().map(|(id, _)| position_of(*id)).unwrap_or_default();
    let (log, cut) = open_log(load, snapshot_end)?;
    let known = known_snapshots(&files, &ids, &log)?;
    let mut from = log.ends().log_start;
    if let Some((id, content)) = newest {
        from = id.end_offset;
        load_snapshot(&mut images, id, content)?;
    }
    let bytes = replay(&log.view(), from..i64::MAX, Some(&mut quorum), &mut images)?;
    let log_end = end_of(&log).unwrap_or(snapshot_end);
    let committed_end = committed_end(&**log_dir.disk(), files.path()).max(snapshot_end.offset);
    // A controller whose log has lost synced records must not count as the voter that had them.
    let has_lost_records = load.settings.identity.is_controller && log_end.offset < committed_end;
    let is_only_voter = quorum.voters().is_only_voter(&quorum.local().key);
    if has_lost_records && !is_only_voter {
        // Otherwise a restart before the records are back would end its amnesia.
        files.remove_quorum_state()?;
    }
    let election = quorum_state_file::read(&files)?;
    let start = Event::Start { election, log_end };
    let snapshots = Snapshots::new(&load.settings.metadata, known, bytes);
    let log = MetadataLog::new(log, files, load.directory.clone());
    let committed = CommittedEnd::new(committed_end, log_end.offset);
    let quorum = quorum.with_committed_end(committed_end.min(log_end.offset));
    let raft = RaftClient::new(quorum, log, snapshots, committed, load.now);
    Ok(Loaded { raft, images, bootstrap, cut, start })
}

/// Loads the images again, from the newest snapshot and the batches after it that begin below `end`.
///
/// # Errors
/// [`LoadFault`]
pub fn read_images(files: &MetadataDir, view: &LogView, end: i64) -> Result<ImageHistory, LoadFault> {
    let mut images = ImageHistory::default();
    let newest = files.snapshots()?.into_iter().rfind(|id| !is_bootstrap(*id));
    if let Some(id) = newest {
        load_snapshot(&mut images, id, read_snapshot(files, id)?)?;
    }
    let from = newest.map_or(0, |id| id.end_offset);
    replay(view, from..end, None, &mut images)?;
    Ok(images)
}

/// The snapshots at or above the log start. Those below it remain when a process ends while it deletes them; they are
/// deleted here.
fn known_snapshots(
    files: &MetadataDir,
    ids: &[SnapshotId],
    log: &Log,
) -> Result<BTreeMap<SnapshotId, Known>, LoadFault> {
    let log_start = log.ends().log_start;
    if log_start > ids.last().map_or(0, |id| id.end_offset) {
        return Err(LoadFault::NoSnapshot { log_start });
    }
    let mut known = BTreeMap::new();
    for &id in ids {
        if id.end_offset < log_start {
            files.delete_snapshot(id)?;
        } else {
            known.insert(id, Known { bytes: files.snapshot_len(id)?, log_time_ms: None });
        }
    }
    Ok(known)
}

/// The first records of an empty log: from the bootstrap snapshot of release 4.4, or from the file of earlier releases.
fn bootstrap_metadata(
    load: &Load<'_>,
    snapshot: Option<SnapshotContent>,
) -> Result<BootstrapMetadata, LoadFault> {
    if let Some(metadata) = snapshot.and_then(|content| BootstrapMetadata::from_records(content.records)) {
        return Ok(metadata);
    }
    let log_dir = &load.directory.log_dir;
    let Some(bytes) = read_bootstrap_checkpoint(&**log_dir.disk(), log_dir.path())? else {
        return Ok(BootstrapMetadata::default());
    };
    let content = snapshot::read(&bytes).map_err(LoadFault::BootstrapCheckpoint)?;
    BootstrapMetadata::from_records(content.records).ok_or(LoadFault::NoMetadataVersion)
}

fn load_snapshot(
    images: &mut ImageHistory,
    id: SnapshotId,
    content: SnapshotContent,
) -> Result<(), LoadFault> {
    let provenance = provenance_of(id, &content);
    let records = content.records.into_iter().map(|versioned| versioned.record);
    images
        .load_snapshot(provenance, records)
        .map_err(|fault| LoadFault::Replay { base_offset: id.end_offset, fault })
}

fn is_bootstrap(id: SnapshotId) -> bool {
    id.end_offset == 0 && id.epoch == 0
}

fn read_snapshot(files: &MetadataDir, id: SnapshotId) -> Result<SnapshotContent, LoadFault> {
    let bytes = files.read_snapshot(id)?;
    snapshot::read(&bytes).map_err(|fault| LoadFault::Snapshot { id, fault })
}

fn load_control_records(
    quorum: &mut Quorum,
    offset: i64,
    records: &[ControlRecord],
) -> Result<(), LoadFault> {
    for record in records {
        quorum
            .step(Event::Loaded { offset, record: record.clone() }, Mono::ZERO)
            .map_err(LoadFault::Quorum)?;
    }
    Ok(())
}

/// Opens the log, or creates it in a directory that was only formatted. The clean-shutdown markers do not concern it,
/// because it is written before the start removes them. On a voter, records are synced before a snapshot contains them, so
/// only the records after the newest snapshot are checked. A node without the controller role does not sync the records
/// that it copies: its whole log is checked, and if records are missing, the log starts again at the end of the snapshot.
fn open_log(load: &Load<'_>, newest: OffsetAndEpoch) -> Result<(Log, Option<Truncation>), LoadFault> {
    let snapshot_end = newest.offset;
    let log_dir = &load.directory.log_dir;
    let open = OpenLog {
        config: log_config(load.settings),
        clean: false,
        recovery_point: if load.settings.identity.is_controller { snapshot_end } else { 0 },
        log_start: 0,
        now_ms: load.now.wall_ms,
        seed: 0,
        sync_recovered: true,
    };
    let found = log_dir.partition_dir(&metadata_partition())?;
    let promised = match &found {
        // A node without the controller role copies missing records again.
        Some(dir) if load.settings.identity.is_controller => promised_end(load, dir)?,
        _ => 0,
    };
    // Records that the snapshot contains may be missing.
    let promised = if promised > snapshot_end { promised } else { 0 };
    let existing = found.map(|mut dir| match dir.topic_id {
        None if promised > 0 => log_dir.write_topic_id(&mut dir, Uuid::METADATA_TOPIC_ID).map(|()| dir),
        _ => Ok(dir),
    });
    let Some(dir) = existing.transpose()?.filter(|dir| dir.topic_id == Some(Uuid::METADATA_TOPIC_ID)) else {
        let open = OpenLog { log_start: snapshot_end, ..open };
        let (log, recovery) = log_dir.create_log(metadata_partition(), Uuid::METADATA_TOPIC_ID, open)?;
        return Ok((log, recovery.truncated));
    };
    let (mut log, recovery) = log_dir.open_promised_log(&dir, open, promised)?;
    if is_replaced(end_of(&log).unwrap_or_default(), newest) {
        log.truncate_fully(&LogBeginning::at(snapshot_end), load.now.wall_ms)?.remove()?;
    }
    Ok((log, recovery.truncated))
}

/// Log end, and the epoch of the last record; `None` for an empty log.
fn end_of(log: &Log) -> Option<OffsetAndEpoch> {
    log.latest_epoch().map(|epoch| OffsetAndEpoch { offset: log.ends().assigned.offset, epoch })
}

/// Offset up to which the log was synced: that of the newest producer snapshot, which is written at rolls and at a clean
/// stop after a sync. If records below it are missing, the log is damaged; a power cut cannot remove them. The only voter
/// also notes the end after each sync.
fn promised_end(load: &Load<'_>, dir: &PartitionDir) -> Result<i64, LoadFault> {
    let log_dir = &load.directory.log_dir;
    let path = log_dir.path().join(&dir.name);
    let entries = log_dir.disk().list(&path);
    let entries = entries.map_err(|source| LogFault::from(DiskFault::new(DiskOp::List, path, source)))?;
    let files = entries.iter().filter_map(|entry| FileName::parse(&entry.name));
    let snapshots = files.filter(|file| file.kind == FileKind::ProducerSnapshot && file.suffix.is_none());
    let noted = MetadataDir::open(log_dir.disk().clone(), log_dir.path())?.synced_end();
    Ok(snapshots.map(|file| file.base_offset).chain(noted).max().unwrap_or(0))
}

/// Applies the records of the batches that begin within `offsets`, and returns their size.
fn replay(
    view: &LogView,
    offsets: Range<i64>,
    mut quorum: Option<&mut Quorum>,
    images: &mut ImageHistory,
) -> Result<u64, LoadFault> {
    let mut offset = offsets.start;
    let mut replayed = 0;
    while offset < view.written().offset {
        let read = view.read(offset, READ_BYTES, view.written(), true).map_err(read_fault)?;
        let Some(slice) = read.slice else { break };
        let mut bytes = vec![0; slice.len as usize];
        read_exact(&slice, &mut bytes)?;
        let mut rest = &bytes[..];
        while let Some((batch, control)) = Batch::read(rest)? {
            if batch.base_offset >= offsets.end {
                return Ok(replayed);
            }
            rest = &rest[batch.bytes as usize..];
            replayed += batch.bytes;
            offset = batch.last_offset + 1;
            let base_offset = batch.base_offset;
            if let Some(quorum) = quorum.as_deref_mut() {
                for (offset, record) in (base_offset..).zip(control) {
                    quorum.step(Event::Loaded { offset, record }, Mono::ZERO).map_err(LoadFault::Quorum)?;
                }
            }
            let loaded = images.load(&batch.as_log_batch());
            loaded.map_err(|fault| LoadFault::Replay { base_offset, fault })?;
        }
    }
    Ok(replayed)
}

fn read_exact(slice: &FileSlice, bytes: &mut [u8]) -> Result<(), LoadFault> {
    let file = slice.source.open().map_err(|fault| LoadFault::Log(fault.into()))?;
    file.read_exact_at(bytes, slice.position).map_err(|source| {
        let path = std::path::Path::new(METADATA_TOPIC);
        LoadFault::Log(DiskFault::new(DiskOp::Read, path, source).into())
    })
}

fn read_fault(error: ReadError) -> LoadFault {
    match error {
        ReadError::Fault(fault) => LoadFault::Log(fault),
        ReadError::OutOfRange { offset, log_start, log_end } => {
            panic!("replay at {offset} outside the log from {log_start} to {log_end}")
        }
        ReadError::Outdated => panic!("a segment of the metadata log was deleted while it was replayed"),
    }
}

fn log_config(settings: &Settings) -> LogConfig {
    LogConfig {
        segment_bytes: settings.metadata.segment_bytes.max(0) as u32,
        segment_ms: settings.metadata.segment_ms,
        // Segments are deleted when a snapshot contains their records, not by age or size.
        retention_ms: -1,
        retention_bytes: -1,
        ..LogConfig::default()
    }
}

/// This node as a voter.
pub fn local_voter(settings: &Settings, directory_id: Uuid) -> VoterNode {
    let listeners = settings.listeners.advertised_controller.iter();
    let endpoint = |host: &str, port| VoterEndpoint { host: host.to_owned(), port };
    VoterNode {
        key: ReplicaKey::new(settings.identity.node_id, directory_id),
        listeners: listeners.map(|e| (e.name.clone(), endpoint(&e.host, e.port))).collect(),
        supported_kraft_versions: (klamm_raft::KRAFT_VERSION_0, klamm_raft::KRAFT_VERSION_1),
    }
}

fn timeouts(settings: &Settings) -> Timeouts {
    let quorum = &settings.quorum;
    Timeouts {
        election_ms: quorum.election_timeout_ms.into(),
        fetch_ms: quorum.fetch_timeout_ms.into(),
        backoff_max_ms: quorum.election_backoff_max_ms.into(),
        founding_ms: quorum.founding_wait_ms.into(),
    }
}

/// Seed for the random parts of election timeouts, which must differ between the voters.
fn seed(load: &Load<'_>) -> u64 {
    let node_id = i64::from(load.settings.identity.node_id);
    ((node_id << 48) ^ load.now.wall_ms).cast_unsigned()
}

fn static_voters(settings: &Settings) -> VoterSet {
    let listener = settings.listeners.controller_names.first().map_or("", |name| name);
    let voters = settings.quorum.voters.iter();
    VoterSet::from_static(
        listener,
        voters.map(|voter| (voter.id, VoterEndpoint { host: voter.host.clone(), port: voter.port })),
    )
}
