//! The flags that name the store of tiered storage.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::{Args, ValueHint};
use klamm_client_core::properties::Resolved;
use klamm_config::tls::Password;
use klamm_config::{Properties, parse_properties};
use klamm_operations::{CommandLine, Fault, Result};
use klamm_settings::remote::{LOCAL_CLASS, StoreSettings, properties_of_store, store_of_properties};

use crate::input;

#[derive(Args)]
pub struct LocationFlags {
    /// The store: an s3://, gs:// or az:// URL, or a directory. Credentials are found as by a broker
    #[arg(long, value_name = "STORE", value_hint = ValueHint::AnyPath, conflicts_with = "server_properties")]
    from: Option<String>,
    /// Address of the service that has the bucket, if it is not Amazon S3
    #[arg(long, value_name = "URL", requires = "from", conflicts_with = "server_properties")]
    endpoint: Option<String>,
    /// Region of the bucket
    #[arg(long, value_name = "REGION", requires = "from", conflicts_with = "server_properties")]
    region: Option<String>,
    /// Take the store and its credentials from the settings of a broker
    #[arg(long, value_name = "FILE")]
    server_properties: Option<PathBuf>,
}

/// The flags of a command that also reads encrypted objects.
#[derive(Args)]
pub struct StoreFlags {
    #[command(flatten)]
    location: LocationFlags,
    /// A file with further secrets of the backup, one in each line, such as those before a change
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
}

impl StoreFlags {
    pub fn is_given(&self) -> bool {
        self.location.from.is_some() || self.location.server_properties.is_some()
    }

    /// The store that is given, and the secrets of its backup.
    pub fn resolve(&self) -> Result<(StoreSettings, Vec<Password>)> {
        let (properties, secrets) = self.properties()?;
        Ok((store_of_properties(&properties).map_err(Fault::invalid)?, secrets))
    }

    /// The same, with the store as the settings of a broker.
    pub fn properties(&self) -> Result<(Properties, Vec<Password>)> {
        let (store, secret) = self.location.properties()?;
        let listed = self.secret_file.as_deref().map(input::text).transpose()?.unwrap_or_default();
        let variable = std::env::var("KLAMM_BACKUP_SECRET").ok();
        let all = variable
            .iter()
            .chain(&secret)
            .map(String::as_str)
            .chain(listed.trim_start_matches('\u{feff}').lines());
        let distinct = BTreeSet::from_iter(all.map(str::trim).filter(|text| !text.is_empty()));
        Ok((store, distinct.into_iter().map(Password::new).collect()))
    }

    /// Adds these flags to a command.
    pub fn add_to(&self, command: CommandLine) -> CommandLine {
        self.location
            .add_to(command)
            .option("secret-file", self.secret_file.as_ref().map(|path| path.display()))
    }
}

impl LocationFlags {
    pub fn resolve(&self) -> Result<StoreSettings> {
        store_of_properties(&self.properties()?.0).map_err(Fault::invalid)
    }

    /// The store as the settings of a broker, and the secret of the backup if the file has one.
    fn properties(&self) -> Result<(Properties, Option<String>)> {
        match &self.server_properties {
            Some(path) => store_of_file(path).map_err(|fault| fault.context(path.display())),
            None => Ok((self.store(self.from.as_deref().unwrap_or_default())?, None)),
        }
    }

    fn store(&self, from: &str) -> Result<Properties> {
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
        store_of_properties(&properties).map_err(|fault| {
            let text = fault.to_string().replace("klamm.remote.storage.url", "--from");
            Fault::invalid(text.replace("klamm.remote.storage.", "--"))
        })?;
        if !is_local {
            return Ok(properties);
        }
        Ok(Properties::from([
            ("remote.log.storage.manager.class.name".to_owned(), LOCAL_CLASS.to_owned()),
            ("rsm.config.dir".to_owned(), directory.display().to_string()),
        ]))
    }

    /// Adds these flags to a command.
    pub fn add_to(&self, command: CommandLine) -> CommandLine {
        command
            .option("from", &self.from)
            .option("endpoint", &self.endpoint)
            .option("region", &self.region)
            .option("server-properties", self.server_properties.as_ref().map(|path| path.display()))
    }
}

/// Also returns the secret of the backup. Variables of other settings, such as the passwords of key stores, need no value.
fn store_of_file(path: &Path) -> Result<(Properties, Option<String>)> {
    let written = parse_properties(&input::bytes(path)?).map_err(Fault::invalid)?;
    let (resolved, unresolved) = Resolved::as_far_as_possible(&written);
    let store = properties_of_store(&resolved.properties);
    let is_of_store = |name: &&String| store.contains_key(*name) || name.contains("backup.secret");
    match (klamm_config::with_variables(&resolved.properties).find(is_of_store), unresolved) {
        (Some(name), Some(why)) => Err(Fault::invalid(format!("cannot use {name}: {why}"))),
        _ => {
            store_of_properties(&resolved.properties).map_err(Fault::invalid)?;
            Ok((store, resolved.properties.get("klamm.remote.backup.secret").cloned()))
        }
    }
}
