//! Formats a node's directories before its first start.
//!
//! An empty directory may also be a new or unmounted disk of a node in a running cluster. So a node founds a quorum only if its
//! settings name no other controller, and chooses a cluster id only then.
//!
//! | The settings name | New cluster | Default id | Given id |
//! |---|---|---|---|
//! | only this controller | founds | founds | founds |
//! | the same with `controller.quorum.auto.join.enable`, without a marker | refused | refused | refused |
//! | other static voters; other bootstrap servers, on a broker | refused | joins | joins |
//! | other bootstrap servers, on a controller | refused | joins with `controller.quorum.auto.join.enable` | joins, unless the only one may be this node |

use std::path::Path;

use klamm_base::rng::random_uuid;
use klamm_log::disk::Disk;
use klamm_log::files::log_files::replace_file;
use klamm_metadata::bootstrap::{Format, FormatQuorum};
use klamm_raft::VoterSet;
use klamm_settings::Settings;
use klamm_tool_base::Environment;

use super::ambiguity::Ambiguity;
use super::directories::{Directories, names};
use super::fault::StorageFault;
use super::format::{Request, format, listener, only_me};
use super::voters;

/// The cluster for which directories are formatted.
#[derive(Clone, Copy, Debug)]
pub enum Cluster<'a> {
    /// Formatted directories must belong to it.
    Given(&'a str),
    /// Formatted directories may belong to another one.
    Default(&'a str),
    /// One with a random id.
    New,
}

/// How a start formats directories, unless one of them is formatted.
#[derive(Clone, Copy, Debug)]
pub struct FirstStart<'a> {
    pub cluster: Cluster<'a>,
    /// The host name of this machine.
    pub machine: &'a str,
    /// A file outside the log directories that shows that they have been formatted before.
    pub marker: Option<&'a Path>,
}

impl FirstStart<'_> {
    /// Whether the node founds a quorum; otherwise it joins one.
    ///
    /// # Errors
    /// [`Ambiguity`]
    pub fn plan(&self, settings: &Settings, disk: &dyn Disk) -> Result<bool, Ambiguity> {
        if let Some(dir) = names(settings).into_iter().find(|dir| has_records(disk, Path::new(dir))) {
            return Err(Ambiguity::HasRecords { dir });
        }
        if let Some(marker) = self.marker.filter(|marker| disk.stat(marker).is_ok()) {
            return Err(Ambiguity::FormattedBefore { marker: marker.display().to_string() });
        }
        let quorum = &settings.quorum;
        let own = &settings.listeners.controller;
        let needs_voters = settings.identity.is_controller && quorum.voters.is_empty() && !quorum.auto_join;
        // The only bootstrap server may be another name of this machine.
        let may_be_own =
            matches!(quorum.bootstrap_servers[..], [(_, port)] if own.iter().any(|it| it.port == port));
        match self.cluster {
            _ if is_only_controller(settings, self.machine) => {
                match quorum.auto_join && quorum.voters.is_empty() && self.marker.is_none() {
                    true => Err(Ambiguity::MayHaveGrown),
                    false => Ok(true),
                }
            }
            Cluster::New => Err(Ambiguity::NoClusterId),
            Cluster::Default(_) if needs_voters => Err(Ambiguity::NoVoters),
            Cluster::Given(_) if needs_voters && may_be_own => Err(Ambiguity::NoVoters),
            Cluster::Default(_) | Cluster::Given(_) => Ok(false),
        }
    }

    /// Returns the id of the cluster if it has formatted the directories. `users` are values of `--add-scram`.
    pub fn format(
        &self,
        settings: &Settings,
        users: &[String],
        env: &mut Environment<'_>,
    ) -> Result<Option<String>, StorageFault> {
        let directories = Directories::load(env.disk.as_ref(), &names(settings));
        if let Cluster::Given(id) = self.cluster {
            directories.check(id, settings.identity.node_id)?;
        }
        if !directories.formatted.is_empty() || !directories.broken.is_empty() {
            self.mark(env.disk.as_ref())?;
            return Ok(None);
        }
        let founds = self.plan(settings, env.disk.as_ref()).map_err(StorageFault::Ambiguous)?;
        let quorum = match settings.quorum.voters.is_empty() {
            true if founds => FormatQuorum::Dynamic(only_me(settings, random_uuid(env.rng))?),
            true => FormatQuorum::Dynamic(VoterSet::default()),
            false => FormatQuorum::Static,
        };
        let cluster_id = match self.cluster {
            Cluster::Given(id) | Cluster::Default(id) => id.to_owned(),
            Cluster::New => random_uuid(env.rng).to_string(),
        };
        format(
            &Request {
                settings,
                cluster_id: &cluster_id,
                format: Format::latest(quorum),
                users,
                ignore_formatted: false,
            },
            env,
        )?;
        self.mark(env.disk.as_ref())?;
        Ok(Some(cluster_id))
    }

    fn mark(&self, disk: &dyn Disk) -> Result<(), StorageFault> {
        let Some(marker) = self.marker.filter(|marker| disk.stat(marker).is_err()) else { return Ok(()) };
        let text = b"The log directories have been formatted. Delete this file to let the next start format empty ones.\n";
        Ok(replace_file(disk, &Path::new(".").join(marker), text)?)
    }
}

/// Formats the empty directories of one of the first voters of a new dynamic quorum. `first_voters` has the syntax of
/// `--initial-controllers`.
pub fn format_first_voter(
    settings: &Settings,
    cluster_id: &str,
    first_voters: &str,
    users: &[String],
    env: &mut Environment<'_>,
) -> Result<(), StorageFault> {
    if let Some(dir) = names(settings).into_iter().find(|dir| has_records(env.disk.as_ref(), Path::new(dir)))
    {
        return Err(StorageFault::Ambiguous(Ambiguity::HasRecords { dir }));
    }
    let quorum = FormatQuorum::Dynamic(voters::parse(first_voters, listener(settings))?);
    let request =
        Request { settings, cluster_id, format: Format::latest(quorum), users, ignore_formatted: false };
    format(&request, env)
}

/// Whether the settings name no other controller than this node, which runs on the host `machine`.
pub fn is_only_controller(settings: &Settings, machine: &str) -> bool {
    let voters = &settings.quorum.voters;
    settings.identity.is_controller
        && match voters.is_empty() {
            true => settings.names_only_this_controller(Some(machine)),
            false => voters.iter().all(|voter| voter.id == settings.identity.node_id),
        }
}

/// Whether a subdirectory has a segment. An interrupted format leaves none.
pub fn has_records(disk: &dyn Disk, dir: &Path) -> bool {
    let entries = |dir: &Path| disk.list(dir).unwrap_or_default().into_iter();
    let is_segment = |name: &str| name.strip_suffix(".log").is_some_and(|it| it.parse::<u64>().is_ok());
    entries(dir).any(|log| entries(&dir.join(log.name)).any(|file| is_segment(&file.name)))
}

#[cfg(test)]
mod tests {
    use klamm_base::rng::SeededRng;
    use klamm_log::disk::real::RealDisk;
    use klamm_settings::dev_properties;

    use super::*;
    use crate::commands::storage::directories::{meta_properties_path, read_identity};

    const ID: &str = "5L6g3nShT-eMCtK--X86sw";

    fn first_start(cluster: Cluster<'_>) -> FirstStart<'_> {
        FirstStart { cluster, machine: "here", marker: None }
    }

    #[test]
    fn a_node_founds_a_quorum_only_if_it_knows_no_other_controller() {
        let plans = |changes: &[(&str, &str)]| {
            let mut properties = dev_properties(Path::new("/missing"), 9092, 9093);
            properties.remove("controller.quorum.voters");
            properties.insert("listeners".to_owned(), "PLAINTEXT://:9092,CONTROLLER://:9093".to_owned());
            properties.extend(changes.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
            let settings = Settings::for_tool(&properties).unwrap();
            [Cluster::New, Cluster::Default(ID), Cluster::Given(ID)]
                .map(|it| first_start(it).plan(&settings, &RealDisk).ok())
        };
        let (voters, servers) = ("controller.quorum.voters", "controller.quorum.bootstrap.servers");
        for own in [(voters, "1@any:9093"), (servers, "localhost:9093"), (servers, "HERE:9093")] {
            assert_eq!(plans(&[own]), [Some(true); 3], "{own:?}");
        }
        for others in ["here:9093,there:9093", "localhost:9094"] {
            assert_eq!(plans(&[(servers, others)]), [None, None, Some(false)], "{others}");
        }
        assert_eq!(plans(&[(servers, "alias:9093")]), [None; 3]);
        assert_eq!(
            plans(&[(servers, "here:9093"), ("controller.quorum.auto.join.enable", "true")]),
            [None; 3]
        );
        let broker =
            [(servers, "localhost:9093"), ("process.roles", "broker"), ("listeners", "PLAINTEXT://:9092")];
        let joining = [(servers, "there:9093"), ("controller.quorum.auto.join.enable", "true")];
        for joins in [&broker[..], &joining, &[(voters, "1@here:9093,2@there:9093")]] {
            assert_eq!(plans(joins), [None, Some(false), Some(false)], "{joins:?}");
        }
    }

    #[test]
    fn a_folder_is_formatted_once_and_again_after_a_break_but_not_over_records() {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let dir = directory.path().join("data");
        let settings = Settings::dev(&dir, 9092, 9093, &[]).expect("valid settings");
        let disk = RealDisk::shared();
        let (out, err, rng) = (&mut std::io::sink(), &mut std::io::sink(), &mut SeededRng::new(1));
        let mut env = Environment::new(out, err, disk.clone(), rng, 0);
        let mut format = || first_start(Cluster::New).format(&settings, &[], &mut env);
        let name = dir.display().to_string();
        let first = format().expect("writable").expect("empty");
        let identity = read_identity(disk.as_ref(), &name).expect("readable").expect("formatted");
        assert_eq!(identity.cluster_id.as_ref(), Some(&first));
        assert_eq!(identity.node_id, Some(1));
        assert_eq!(format().expect("readable"), None);
        // Without its last file, the format is incomplete.
        std::fs::remove_file(meta_properties_path(&name)).expect("there is one");
        assert_ne!(first, format().expect("writable").expect("not done"));
        let partition = dir.join("__cluster_metadata-0");
        let files: Vec<_> =
            std::fs::read_dir(&partition).expect("there").map(|f| f.expect("listed").file_name()).collect();
        assert_eq!(files, ["00000000000000000000-0000000000.checkpoint"]);
        std::fs::remove_file(meta_properties_path(&name)).expect("there is one");
        std::fs::write(partition.join("00000000000000000000.log"), "records").expect("writable");
        assert!(matches!(format(), Err(StorageFault::Ambiguous(Ambiguity::HasRecords { .. }))));
    }
}
