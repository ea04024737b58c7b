//! `klamm dev --tiered`: tiered storage in a directory, with intervals that show its effect within seconds.
//!
//! | Nodes | Store |
//! |---|---|
//! | one | `DIR-remote`, because `DIR` is its log directory, whose folders must be partitions |
//! | several | `DIR/remote` |

use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use klamm_assembly::{Disk, RealDisk};
use klamm_assembly::{Properties, Settings};

use super::files::at;
use crate::arguments::DevArguments;
use crate::fault::CommandFault;

/// File in a data directory that has been used with `--tiered`.
const MARKER: &str = "klamm-dev.tiered";
const URL: &str = "klamm.remote.storage.url";
const CLASS: &str = "remote.log.storage.manager.class.name";

/// The store of a data directory.
pub struct Tiered {
    /// `None` if `--override` selects another one.
    store: Option<PathBuf>,
}

impl Tiered {
    /// `None` without `--tiered`. Creates the store.
    ///
    /// # Errors
    /// A directory cannot be created, or `dir` has been used with a store and would now have none.
    pub fn of(dir: &Path, arguments: &DevArguments) -> Result<Option<Tiered>, CommandFault> {
        let has_own_store = arguments.overrides.iter().any(|(name, _)| name == URL || name == CLASS);
        let marker = dir.join(MARKER);
        if !arguments.tiered {
            return match marker.exists() && !has_own_store {
                true => Err(CommandFault::DevTiered { dir: dir.to_owned(), marker }),
                false => Ok(None),
            };
        }
        let dir = RealDisk.create_private_dir(dir).and_then(|()| fs::canonicalize(dir)).map_err(at(dir))?;
        let store = (!has_own_store).then(|| store_of(&dir, arguments.nodes));
        if let Some(store) = &store {
            create_store(store, arguments.secure).map_err(at(store))?;
        }
        fs::write(&marker, "").map_err(at(&marker))?;
        Ok(Some(Tiered { store }))
    }

    /// Changes the settings of a node. The metadata topic is replicated like the offsets of groups. Settings that the user
    /// has given stay.
    pub fn apply(&self, properties: &mut Properties) {
        let like = |name: &str| properties.get(name).cloned().unwrap_or_else(|| "1".to_owned());
        let replicas = like("offsets.topic.replication.factor");
        let in_sync = like("transaction.state.log.min.isr");
        let mut set = |name: &str, value: &str| {
            properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
        };
        set("remote.log.storage.system.enable", "true");
        if let Some(store) = &self.store {
            set(URL, &store.to_string_lossy());
        }
        set("rlmm.config.remote.log.metadata.topic.num.partitions", "3");
        set("rlmm.config.remote.log.metadata.topic.replication.factor", &replicas);
        set("rlmm.config.remote.log.metadata.topic.min.isr", &in_sync);
        set("remote.log.manager.task.interval.ms", "1000");
        set("log.retention.check.interval.ms", "1000");
        set("log.initial.task.delay.ms", "1000");
    }

    /// The lines that follow the banner. With `--secure`, the commands use the profile that the banner creates.
    pub fn hint(&self, program: &str, first: &Settings, is_secure: bool) -> String {
        let store =
            self.store.as_ref().map_or("the store that --override names".into(), |it| it.to_string_lossy());
        let broker = first.listeners.advertised.first().filter(|_| !is_secure);
        let target = broker.map(|it| format!(" -b {}:{}", it.host, it.port)).unwrap_or_default();
        format!(
            "  tiered     Old segments of tiered topics move to {store}
  try it     {program} topic create archive{target} \\
               -c remote.storage.enable=true -c segment.bytes=1048576 -c local.retention.ms=5000

"
        )
    }
}

fn store_of(dir: &Path, nodes: u16) -> PathBuf {
    let mut path = dir.as_os_str().to_owned();
    path.push(if nodes == 1 { "-remote" } else { "/remote" });
    path.into()
}

/// With `--secure`, only the owner may read the records, as in the data directory.
fn create_store(store: &Path, is_secure: bool) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(if is_secure { 0o700 } else { 0o770 }).create(store)
}

#[cfg(test)]
mod tests {
    use klamm_assembly::dev_properties;

    use super::*;

    fn tiered() -> DevArguments {
        DevArguments { tiered: true, ..DevArguments::default() }
    }

    fn prepared(dir: &Path, arguments: &DevArguments) -> (Tiered, Settings) {
        let tiered = Tiered::of(dir, arguments).ok().flatten().expect("a store");
        let mut properties = dev_properties(dir, 9092, 9093);
        tiered.apply(&mut properties);
        (tiered, Settings::from_properties(&properties, &arguments.overrides).expect("valid settings"))
    }

    #[test]
    fn the_store_is_outside_the_log_directories() {
        let root = tempfile::tempdir().expect("a directory");
        let (tiered, settings) = prepared(&root.path().join("data/"), &tiered());
        assert!(root.path().join("data-remote").is_dir() && settings.remote.store.is_some());
        assert!(settings.unknown.is_empty() && settings.without_effect.is_empty());
        assert_eq!(settings.internal_topics.remote_log_metadata.replication_factor, 1);
        let hint = tiered.hint("klamm", &settings, false);
        assert!(
            hint.contains("data-remote\n") && hint.contains("create archive -b localhost:9092 \\\n"),
            "{hint}"
        );
        assert_eq!(store_of(Path::new("/data"), 3), Path::new("/data/remote"));
    }

    #[test]
    fn a_store_of_the_user_replaces_the_directory() {
        let root = tempfile::tempdir().expect("a directory");
        let arguments =
            DevArguments { overrides: vec![(URL.to_owned(), "s3://archive".to_owned())], ..tiered() };
        let (_, settings) = prepared(&root.path().join("data"), &arguments);
        assert!(settings.remote.store.is_some() && !root.path().join("data-remote").exists());
    }

    #[test]
    fn a_forgotten_option_is_named() {
        let root = tempfile::tempdir().expect("a directory");
        let dir = root.path().join("data");
        let refusal = || Tiered::of(&dir, &DevArguments::default()).err().map(|fault| fault.to_string());
        assert_eq!(refusal(), None);
        prepared(&dir, &tiered());
        assert!(refusal().is_some_and(|text| text.contains("was used with --tiered; add that option")));
    }
}
