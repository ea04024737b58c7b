//! Formatting in process, before a node's first start: for development, and as Kafka's image does it.

use klamm_base::rng::random_uuid;
use klamm_config::Settings;
use klamm_metadata::bootstrap::{Format, FormatQuorum};
use klamm_tool_base::Environment;

use super::directories::{Directories, names};
use super::fault::{FlagFault, StorageFault};
use super::format::{Request, format, only_me};

/// Formats the directories of `settings` for a new cluster of the newest release, with the voters in the settings or
/// this node alone. Returns the cluster's id; `None` if a directory is formatted already. Prints the same to
/// `env.out` as [`format`].
pub fn format_fresh(settings: &Settings, env: &mut Environment<'_>) -> Result<Option<String>, StorageFault> {
    fresh(settings, &[], env)
}

/// [`format_first_start`] if there is a `cluster_id`, otherwise [`format_fresh`]. `users` are values of `--add-scram`.
pub fn format_for_development(
    settings: &Settings,
    cluster_id: Option<&str>,
    users: &[String],
    env: &mut Environment<'_>,
) -> Result<(), StorageFault> {
    match cluster_id {
        Some(cluster_id) => first_start(settings, cluster_id, true, users, env).map(drop),
        None => fresh(settings, users, env).map(drop),
    }
}

fn fresh(
    settings: &Settings,
    users: &[String],
    env: &mut Environment<'_>,
) -> Result<Option<String>, StorageFault> {
    let directories = Directories::load(env.disk.as_ref(), &names(settings));
    if !directories.formatted.is_empty() || !directories.broken.is_empty() {
        return Ok(None);
    }
    let quorum = match settings.quorum.voters.is_empty() {
        true => FormatQuorum::Dynamic(only_me(settings, random_uuid(env.rng))?),
        false => FormatQuorum::Static,
    };
    let cluster_id = random_uuid(env.rng).to_string();
    let request = Request {
        settings,
        cluster_id: &cluster_id,
        format: Format::latest(quorum),
        users,
        ignore_formatted: false,
    };
    format(&request, env)?;
    Ok(Some(cluster_id))
}

/// Formats the directories of `settings` for the cluster `cluster_id` and the newest release, unless one of them is
/// formatted already; that one must be of that cluster if `is_expected`. True if it did. Only static voters: a quorum
/// that may grow is begun by hand. Kafka: its image, before each start.
pub fn format_first_start(
    settings: &Settings,
    cluster_id: &str,
    is_expected: bool,
    env: &mut Environment<'_>,
) -> Result<bool, StorageFault> {
    first_start(settings, cluster_id, is_expected, &[], env)
}

fn first_start(
    settings: &Settings,
    cluster_id: &str,
    is_expected: bool,
    users: &[String],
    env: &mut Environment<'_>,
) -> Result<bool, StorageFault> {
    let directories = Directories::load(env.disk.as_ref(), &names(settings));
    if !directories.formatted.is_empty() {
        if is_expected {
            directories.check(cluster_id, settings.identity.node_id)?;
        }
        return Ok(false);
    }
    if settings.quorum.voters.is_empty() {
        return Err(FlagFault::NoStaticVoters.into());
    }
    let request = Request {
        settings,
        cluster_id,
        format: Format::latest(FormatQuorum::Static),
        users,
        ignore_formatted: false,
    };
    format(&request, env)?;
    Ok(true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::storage::directories::meta_properties_path;
    use crate::commands::storage::directories::read_identity;
    use klamm_base::rng::SeededRng;
    use klamm_log::disk::real::RealDisk;

    #[test]
    fn a_fresh_folder_is_formatted_once_and_again_after_a_break() {
        let directory = tempfile::tempdir().expect("a temporary folder");
        let dir = directory.path().join("data");
        let settings = Settings::dev(&dir, 9092, 9093, &[]).expect("valid settings");
        let disk = RealDisk::shared();
        let (out, err, rng) = (&mut std::io::sink(), &mut std::io::sink(), &mut SeededRng::new(1));
        let mut env = Environment::new(out, err, disk.clone(), rng, 0);
        let name = dir.display().to_string();
        let first = format_fresh(&settings, &mut env).expect("writable").expect("empty");
        let identity = read_identity(disk.as_ref(), &name).expect("readable").expect("formatted");
        assert_eq!(identity.cluster_id.as_ref(), Some(&first));
        assert_eq!(identity.node_id, Some(1));
        assert_eq!(format_fresh(&settings, &mut env).expect("readable"), None);
        // Without its last file, the format is incomplete.
        std::fs::remove_file(meta_properties_path(&name)).expect("there is one");
        let second = format_fresh(&settings, &mut env).expect("writable").expect("not done");
        assert_ne!(first, second);
        let partition = dir.join("__cluster_metadata-0");
        let files: Vec<_> =
            std::fs::read_dir(partition).expect("there").map(|f| f.expect("listed").file_name()).collect();
        assert_eq!(files, ["00000000000000000000-0000000000.checkpoint"]);
    }
}
