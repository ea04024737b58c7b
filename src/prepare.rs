//! `klamm prepare-for-kafka`: replays the write-ahead logs that a crash has left, and removes files that Kafka cannot read.
//! Kafka's own recovery does the rest.

use std::path::Path;
use std::process::ExitCode;

use klamm_assembly::{Checkpoint, DirKind, LogDir, LogFault, RealDisk, Replayed};
use klamm_tool_base::command_line::print_stream::{print, print_error};

use crate::arguments::SettingsArguments;
use crate::serve::stopped_settings;

/// Prints a line for each log directory. One that fails does not stop the others.
pub fn run(arguments: SettingsArguments) -> ExitCode {
    let outcomes = match stopped_settings(arguments) {
        Ok(settings) => settings.log.dirs.iter().map(|dir| prepare(dir)).collect(),
        Err(fault) => vec![Err(fault.to_string())],
    };
    for outcome in &outcomes {
        match outcome {
            Ok(line) => print(format_args!("{line}\n")),
            Err(line) => print_error(format_args!("klamm: {line}\n")),
        }
    }
    if outcomes.iter().all(Result::is_ok) { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

fn prepare(dir: &Path) -> Result<String, String> {
    let name = dir.display();
    if let Err(error) = std::fs::metadata(dir.join("meta.properties")) {
        return Err(format!(
            "{name} is not a formatted log directory: meta.properties: {error}; check log.dirs"
        ));
    }
    match repair(dir) {
        Ok((_, Some(partition))) => Err(format!(
            "{name} is not ready for Kafka: partition.metadata of {partition} is missing or damaged; start Klamm once, \
             which restores it"
        )),
        Ok((Some(replayed), None)) => Ok(format!("{name} is ready for Kafka: {replayed}")),
        Ok((None, None)) => Ok(format!("{name} is ready for Kafka: it has no write-ahead log")),
        Err(fault @ LogFault::Locked { .. }) => Err(format!("{fault}; stop the node first")),
        Err(fault) => Err(format!("{name} is not ready for Kafka: {fault}")),
    }
}

/// Also returns the name of a partition whose topic id only Klamm can restore.
fn repair(dir: &Path) -> Result<(Option<Replayed>, Option<String>), LogFault> {
    let log_dir = LogDir::open(RealDisk::shared(), dir)?;
    let listed = log_dir.read_checkpoint(Checkpoint::TopicIds).unwrap_or_default();
    for partition in log_dir.partition_dirs()?.into_iter().filter(|partition| partition.topic_id.is_none()) {
        if partition.kind == DirKind::Live && listed.contains_key(&partition.topic_partition) {
            return Ok((log_dir.replayed(), Some(partition.name)));
        }
        log_dir.remove_unsynced_topic_id(&partition)?;
    }
    Ok((log_dir.replayed(), None))
}
