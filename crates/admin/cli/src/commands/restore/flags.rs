//! The flags of `klamm restore`.

use std::path::{Path, PathBuf};

use clap::{ArgGroup, Args, ValueHint};
use klamm_base::Uuid;
use klamm_client_core::properties::Resolved;
use klamm_config::{Properties, parse_properties};
use klamm_operations::restore::{BackupChoice, Restore, Selection};
use klamm_operations::{CommandLine, Fault, Result};
use klamm_settings::remote::{LayoutSettings, StoreSettings, store_of_properties};

use crate::change::ChangeFlags;
use crate::input;

pub const EXAMPLES: &str = "\
The cluster must be running with the same store. Stop the old cluster for good first: two clusters
with one store delete each other's segments. Start clients only afterwards.

Tiered topics come back with their ids, offsets and settings, and with their groups' offsets; ACLs
too. Records that were not yet copied are lost. Other topics are created empty. Schemas, users,
quotas, settings of brokers and groups, transactions and share groups are not in the store.
After an interruption, the same command continues.

Examples:
  klamm restore --from s3://archive/production --dry-run
  klamm restore --server-properties /etc/kafka/server.properties --topic orders";

#[derive(Args)]
#[command(group = ArgGroup::new("store").required(true).args(["from", "server_properties"]))]
pub struct Flags {
    /// The store: s3://BUCKET[/PREFIX] or a directory. Credentials are found as by Amazon's tools
    #[arg(long, value_name = "STORE", value_hint = ValueHint::AnyPath)]
    from: Option<String>,
    /// Address of the service that has the bucket, if it is not Amazon S3
    #[arg(long, value_name = "URL", conflicts_with = "server_properties")]
    endpoint: Option<String>,
    /// Region of the bucket
    #[arg(long, value_name = "REGION", conflicts_with = "server_properties")]
    region: Option<String>,
    /// Take the store and its credentials from the settings of a broker
    #[arg(long, value_name = "FILE")]
    server_properties: Option<PathBuf>,
    /// Restore only this topic; may be repeated
    #[arg(long, value_name = "NAME")]
    topic: Vec<String>,
    /// Leave out this topic; may be repeated
    #[arg(long, value_name = "NAME")]
    exclude: Vec<String>,
    /// The id to use where a name has several in the store; may be repeated
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    topic_id: Vec<Uuid>,
    /// Number of replicas [default: that of the backup, or of the cluster]
    #[arg(short, long, value_name = "COUNT", value_parser = clap::value_parser!(i16).range(1..))]
    replication_factor: Option<i16>,
    /// Set retention.ms and retention.bytes of tiered topics to -1, so that nothing expires
    #[arg(long)]
    unlimited_retention: bool,
    /// With --yes: accept that retention deletes restored segments at once
    #[arg(long, conflicts_with = "unlimited_retention")]
    allow_expiry: bool,
    /// The backup of settings, ACLs and group offsets, if the store has several
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    backup: Option<Uuid>,
    /// Use only the segments
    #[arg(long, conflicts_with = "backup")]
    no_backup: bool,
    /// Do not create the ACLs of the backup
    #[arg(long)]
    skip_acls: bool,
    #[command(flatten)]
    pub change: ChangeFlags,
}

impl Flags {
    pub(super) fn restore(&self) -> Result<Restore> {
        let selection = Selection {
            topics: self.topic.clone(),
            excluded: self.exclude.clone(),
            ids: self.topic_id.clone(),
            replication_factor: self.replication_factor,
            has_unlimited_retention: self.unlimited_retention,
        };
        let default = if self.no_backup { BackupChoice::None } else { BackupChoice::Only };
        let store = match &self.server_properties {
            Some(path) => store_of_file(path).map_err(|fault| fault.context(path.display()))?,
            None => self.store(self.from.as_deref().unwrap_or_default())?,
        };
        Ok(Restore {
            store,
            selection,
            backup: self.backup.map_or(default, BackupChoice::Id),
            skips_acls: self.skip_acls,
            accepts_expiry: self.allow_expiry || self.change.dry_run || !self.change.yes,
        })
    }

    fn store(&self, from: &str) -> Result<StoreSettings> {
        let url = match from.contains("://") {
            true => from.to_owned(),
            false => std::path::absolute(from)
                .map_err(|error| Fault::invalid(error).context("--from"))?
                .display()
                .to_string(),
        };
        let directory = Path::new(url.strip_prefix("file://").unwrap_or(&url));
        let is_local = directory.join("kafka-tiered-storage").is_dir();
        let mut properties = Properties::new();
        for (name, value) in
            [("url", Some(&url)), ("endpoint", self.endpoint.as_ref()), ("region", self.region.as_ref())]
        {
            properties.extend(value.map(|value| (format!("klamm.remote.storage.{name}"), value.clone())));
        }
        let store = store_of_properties(&properties).map_err(|fault| {
            let text = fault.to_string().replace("klamm.remote.storage.url", "--from");
            Fault::invalid(text.replace("klamm.remote.storage.", "--"))
        })?;
        Ok(if is_local {
            StoreSettings { layout: LayoutSettings::LocalTieredStorage, ..store }
        } else {
            store
        })
    }

    pub(super) fn command(&self) -> CommandLine {
        CommandLine::new("restore")
            .option("from", &self.from)
            .option("endpoint", &self.endpoint)
            .option("region", &self.region)
            .option("server-properties", self.server_properties.as_ref().map(|path| path.display()))
            .option("topic", &self.topic)
            .option("exclude", &self.exclude)
            .option("topic-id", &self.topic_id)
            .option("replication-factor", self.replication_factor)
            .flag("unlimited-retention", self.unlimited_retention)
            .flag("allow-expiry", self.allow_expiry)
            .option("backup", self.backup)
            .flag("no-backup", self.no_backup)
            .flag("skip-acls", self.skip_acls)
    }
}

/// Variables of other settings, such as the passwords of key stores, need no value.
fn store_of_file(path: &Path) -> Result<StoreSettings> {
    let written = parse_properties(&input::bytes(path)?).map_err(Fault::invalid)?;
    let (resolved, unresolved) = Resolved::as_far_as_possible(&written);
    let is_of_store = |name: &&String| {
        ["remote.storage.", "remote.log.storage.", "rsm."].iter().any(|it| name.contains(it))
    };
    match (klamm_config::with_variables(&resolved.properties).find(is_of_store), unresolved) {
        (Some(name), Some(why)) => Err(Fault::invalid(format!("cannot use {name}: {why}"))),
        _ => store_of_properties(&resolved.properties).map_err(Fault::invalid),
    }
}
