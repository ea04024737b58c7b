//! `kafka-storage format`: makes log directories ready for their first start. Kafka: `Formatter`.
//!
//! Every directory gets a `meta.properties`; the metadata directory of a controller gets, before that, the
//! snapshot `__cluster_metadata-0/00000000000000000000-0000000000.checkpoint` with the first records (KIP-1170). A
//! directory without `meta.properties` counts as unformatted even if it has other files, so that a format that was
//! interrupted can be repeated.

use std::collections::BTreeMap;
use std::path::Path;

use klamm_base::Uuid;
use klamm_base::rng::{Rng, random_uuid};
use klamm_log::disk::Disk;
use klamm_log::fault::DiskOp;
use klamm_log::files::log_files::{replace_file, write_file};
use klamm_log::format::meta_properties::{self, MetaProperties};
use klamm_log::{DiskFault, SnapshotId};
use klamm_metadata::MetadataVersion;
use klamm_metadata::bootstrap::{BootstrapMetadata, Format, FormatQuorum, Formatted};
use klamm_metadata::record::{MetadataRecord, VersionedRecord};
use klamm_raft::{ReplicaKey, VoterEndpoint, VoterSet};
use klamm_settings::Settings;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::argparse::{ArgOpt, ArgParser, ArgTakes, Matches};

use super::directories::{Directories, meta_properties_path, names};
use super::fault::{FlagFault, StorageFault};
use super::versions::release;
use super::{CONFIG, scram, voters};

pub(super) const PARSER: ArgParser = ArgParser {
    prog: "kafka-storage format",
    description: "",
    options: &[
        CONFIG,
        ArgOpt::new("cluster-id", 't', ArgTakes::Value, "Id of the node's cluster.").required(),
        ArgOpt::new(
            "add-scram",
            'S',
            ArgTakes::Values,
            "Initial SCRAM user, such as 'SCRAM-SHA-256=[name=alice,password=alice-secret]' or \
             'SCRAM-SHA-512=[name=alice,iterations=8192,salt=\"N3E=\",saltedpassword=\"YCE=\"]'.",
        ),
        ArgOpt::new(
            "ignore-formatted",
            'g',
            ArgTakes::Nothing,
            "Skip directories that are already formatted, instead of failing.",
        ),
        ArgOpt::new(
            "release-version",
            'r',
            ArgTakes::Value,
            "Release that sets the initial feature levels, 3.3-IV3 or later; by default the newest. Do not \
             start an older broker than this tool on the directory, even with an old release.",
        ),
        ArgOpt::new("feature", 'f', ArgTakes::Values, "Initial level of a feature, such as group.version=1."),
        ArgOpt::new(
            "standalone",
            's',
            ArgTakes::Nothing,
            "Make this controller the only voter of a quorum that can grow; controller.quorum.voters must \
             not be set.",
        )
        .exclusive(0),
        ArgOpt::new(
            "no-initial-controllers",
            'N',
            ArgTakes::Nothing,
            "Format a node that finds the voters of its quorum when it starts; controller.quorum.voters must \
             not be set.",
        )
        .exclusive(0),
        ArgOpt::new(
            "initial-controllers",
            'I',
            ArgTakes::Value,
            "Initial voters of the quorum as id@host:port:directory-id, comma-separated, the same on all \
             nodes; controller.quorum.voters must not be set.",
        )
        .exclusive(0),
    ],
    subcommands: &[],
    metavar: None,
};

/// What to format with.
pub struct Request<'a> {
    pub settings: &'a Settings,
    pub cluster_id: &'a str,
    pub format: Format,
    /// The first SCRAM users, as the values of `--add-scram`.
    pub users: &'a [String],
    pub ignore_formatted: bool,
}

/// The command: flags to a request.
pub(super) fn run(
    settings: &Settings,
    matches: &Matches,
    env: &mut Environment<'_>,
) -> Result<(), StorageFault> {
    let (metadata_version, feature_levels) = levels(matches)?;
    let quorum = quorum(settings, matches, env.rng)?;
    let request = Request {
        settings,
        cluster_id: matches.value("cluster-id").unwrap_or_default(),
        format: Format { metadata_version, feature_levels, quorum },
        users: matches.values("add-scram"),
        ignore_formatted: matches.is_given("ignore-formatted"),
    };
    format(&request, env)
}

fn levels(matches: &Matches) -> Result<(MetadataVersion, BTreeMap<String, i16>), StorageFault> {
    let mut chosen = matches.value("release-version").map(release).transpose()?;
    let mut levels = BTreeMap::new();
    for text in matches.values("feature") {
        let missing = || FlagFault::FeatureWithoutLevel { text: text.clone() };
        let (name, level) = text.split_once('=').ok_or_else(missing)?;
        let bad = || FlagFault::FeatureLevel { text: text.clone(), level: level.trim().to_string() };
        levels.insert(name.trim().to_string(), level.trim().parse::<i16>().map_err(|_| bad())?);
    }
    // With a release, a level of metadata.version is left among the features, and refused later.
    if chosen.is_none()
        && let Some(level) = levels.remove(MetadataVersion::FEATURE_NAME)
    {
        let unknown = || FlagFault::UnknownMetadataLevel { level };
        chosen = Some(MetadataVersion::from_level(level).ok_or_else(unknown)?);
    }
    Ok((chosen.unwrap_or(MetadataVersion::LATEST), levels))
}

fn quorum(settings: &Settings, matches: &Matches, rng: &mut dyn Rng) -> Result<FormatQuorum, StorageFault> {
    let initial = matches.value("initial-controllers");
    let standalone = matches.is_given("standalone");
    if !settings.quorum.voters.is_empty() {
        return match initial.is_some() || standalone {
            true => Err(FlagFault::DynamicVotersBesideStatic.into()),
            false => Ok(FormatQuorum::Static),
        };
    }
    if standalone {
        return Ok(FormatQuorum::Dynamic(only_me(settings, random_uuid(rng))?));
    }
    if let Some(text) = initial {
        return Ok(FormatQuorum::Dynamic(voters::parse(text, listener(settings))?));
    }
    if settings.identity.is_controller && !matches.is_given("no-initial-controllers") {
        return Err(FlagFault::NoVoters.into());
    }
    Ok(FormatQuorum::Dynamic(VoterSet::default()))
}

/// Name of the quorum's listener.
pub(super) fn listener(settings: &Settings) -> &str {
    settings.listeners.controller_names.first().map_or("", String::as_str)
}

pub(super) fn only_me(settings: &Settings, directory_id: Uuid) -> Result<VoterSet, FlagFault> {
    let Some(told) =
        settings.listeners.advertised_controller.first().filter(|_| settings.identity.is_controller)
    else {
        return Err(FlagFault::StandaloneOnBroker);
    };
    let host = if told.host.is_empty() { "localhost" } else { &told.host };
    let endpoint = VoterEndpoint { host: host.to_string(), port: told.port };
    let key = ReplicaKey::new(settings.identity.node_id, directory_id);
    Ok(VoterSet::new([voters::voter(key, listener(settings), endpoint)]))
}

/// Formats what is not formatted yet, and prints to `env.out` what the command prints.
pub fn format(request: &Request<'_>, env: &mut Environment<'_>) -> Result<(), StorageFault> {
    let mut formatted = request.format.check()?;
    add_users(&mut formatted.bootstrap, request.users, env.rng)?;
    let settings = request.settings;
    let mut directories = Directories::load(env.disk.as_ref(), &names(settings));
    directories.check(request.cluster_id, settings.identity.node_id)?;
    if let Some(dir) = directories.formatted.keys().next().filter(|_| !request.ignore_formatted) {
        return Err(StorageFault::AlreadyFormatted { dir: dir.clone() });
    }
    for (dir, _) in &directories.broken {
        writeln!(env.out, "I/O error trying to read log directory {dir}. Ignoring...")?;
    }
    if directories.empty.is_empty() {
        if directories.formatted.is_empty() {
            return Err(StorageFault::NoDirectory);
        }
        writeln!(env.out, "All of the log directories are already formatted.")?;
        return Ok(());
    }
    writeln!(env.out, "Bootstrap metadata: {}", describe(&formatted.bootstrap))?;
    for dir in std::mem::take(&mut directories.empty) {
        let identity = identity_of(&dir, request, &formatted, &directories, env.rng);
        let kind = kind_of(&dir, request, &formatted);
        let version = formatted.bootstrap.metadata_version();
        writeln!(env.out, "Formatting {kind} {dir} with metadata.version {}.", version.name())?;
        write_directory(env, &dir, settings, &formatted, &identity)?;
        directories.formatted.insert(dir, identity);
    }
    Ok(())
}

fn add_users(
    bootstrap: &mut BootstrapMetadata,
    users: &[String],
    rng: &mut dyn Rng,
) -> Result<(), StorageFault> {
    if users.is_empty() {
        return Ok(());
    }
    if !bootstrap.metadata_version().is_scram_supported() {
        return Err(FlagFault::ScramUnsupported.into());
    }
    let mut records = bootstrap.records().to_vec();
    for text in users {
        records.push(VersionedRecord::new(scram::user(text, rng)?, 0));
    }
    *bootstrap = BootstrapMetadata::from_records(records).unwrap_or_else(|| bootstrap.clone());
    Ok(())
}

fn is_metadata_dir(dir: &str, settings: &Settings) -> bool {
    Path::new(dir) == settings.metadata.log_dir
}

/// A voter's metadata directory has the id by which the voters know it.
fn identity_of(
    dir: &str,
    request: &Request<'_>,
    formatted: &Formatted,
    others: &Directories,
    rng: &mut dyn Rng,
) -> MetaProperties {
    let node_id = request.settings.identity.node_id;
    let as_voter = formatted.voters.voters().find(|voter| voter.key.id == node_id);
    let voter_id = as_voter.and_then(|voter| voter.key.directory_id);
    let directory_id = voter_id.filter(|_| is_metadata_dir(dir, request.settings));
    MetaProperties {
        version: 1,
        cluster_id: Some(request.cluster_id.to_string()),
        node_id: Some(node_id),
        directory_id: Some(directory_id.unwrap_or_else(|| others.new_id(rng))),
    }
}

/// Kafka: `Formatter.DirectoryType`.
fn kind_of(dir: &str, request: &Request<'_>, formatted: &Formatted) -> &'static str {
    if !is_metadata_dir(dir, request.settings) {
        return "data directory";
    }
    let node_id = request.settings.identity.node_id;
    match formatted.voters.voter_ids().any(|id| id == node_id) {
        true => "dynamic metadata voter directory",
        false if formatted.voters.is_empty() => "metadata directory",
        false => "dynamic metadata directory",
    }
}

/// Formats the records as Kafka prints them.
fn describe(bootstrap: &BootstrapMetadata) -> String {
    let records: Vec<String> = bootstrap
        .records()
        .iter()
        .map(|versioned| {
            let record = match &versioned.record {
                MetadataRecord::FeatureLevel(record) => {
                    format!(
                        "FeatureLevelRecord(name='{}', featureLevel={})",
                        record.name, record.feature_level
                    )
                }
                // Credentials are not printed, in contrast to Kafka.
                MetadataRecord::UserScramCredential(record) => format!(
                    "UserScramCredentialRecord(name='{}', mechanism={}, salt=(hidden), storedKey=(hidden), \
                     serverKey=(hidden), iterations={})",
                    record.name, record.mechanism, record.iterations
                ),
                // Formatting writes no other records.
                _ => "MetadataRecord()".to_owned(),
            };
            format!("ApiMessageAndVersion({record} at version {})", versioned.version)
        })
        .collect();
    let level = bootstrap.metadata_version().level();
    let records = records.join(", ");
    format!("BootstrapMetadata(records=[{records}], metadataVersionLevel={level}, source=format command)")
}

fn write_directory(
    env: &mut Environment<'_>,
    dir: &str,
    settings: &Settings,
    formatted: &Formatted,
    identity: &MetaProperties,
) -> Result<(), StorageFault> {
    let disk = env.disk.as_ref();
    create_dir(disk, Path::new(dir))?;
    if is_metadata_dir(dir, settings) && settings.identity.is_controller {
        let partition = Path::new(dir).join("__cluster_metadata-0");
        create_dir(disk, &partition)?;
        write_snapshot(disk, &partition, &formatted.snapshot(env.now_ms), env.rng.next_u64() >> 1)?;
    }
    let path = meta_properties_path(dir);
    Ok(replace_file(disk, &path, &meta_properties::encode(identity, env.now_ms))?)
}

fn create_dir(disk: &dyn Disk, dir: &Path) -> Result<(), DiskFault> {
    disk.create_private_dir(dir).map_err(|source| DiskFault::new(DiskOp::CreateDir, dir, source))
}

/// The file has a temporary name until it is complete, synced and read-only.
fn write_snapshot(disk: &dyn Disk, dir: &Path, bytes: &[u8], unique: u64) -> Result<(), DiskFault> {
    let id = SnapshotId { end_offset: 0, epoch: 0 };
    let part = dir.join(id.partial_name(unique));
    let whole = dir.join(id.file_name());
    write_file(disk, &part, bytes, true)?;
    disk.set_read_only(&part).map_err(|source| DiskFault::new(DiskOp::Create, &part, source))?;
    disk.rename(&part, &whole).map_err(|source| DiskFault::new(DiskOp::Rename, &whole, source))?;
    disk.sync_dir(dir).map_err(|source| DiskFault::new(DiskOp::SyncDir, dir, source))
}
