//! `klamm-connect check`: which connectors of a running cluster can move to this worker.

use klamm_connect_api::Plugins;
use klamm_connect_runtime::{self as runtime, WorkerConfig};
use klamm_connect_worker::{StoredConnector, read_connectors};
use klamm_process::java_options;

use crate::arguments::WorkerArguments;
use crate::{files, serve};

/// What the command prints.
pub struct Report {
    pub text: String,
    pub all_can_move: bool,
}

/// # Errors
/// One line: the worker's settings are invalid, or its config topic cannot be read.
pub fn run(arguments: &WorkerArguments, plugins: &Plugins) -> Result<Report, String> {
    let properties =
        files::worker(arguments.file.as_deref(), &arguments.overrides, &java_options::variables())?;
    java_options::apply(properties.values(), None)?;
    let config = WorkerConfig::new(&properties, runtime::Mode::Distributed, Vec::new())
        .map_err(|failure| failure.message)?;
    let connectors =
        serve::block_on(async { read_connectors(properties).await.map_err(|fault| fault.to_string()) })?;
    Ok(report(&config, plugins, &connectors))
}

fn report(config: &WorkerConfig, plugins: &Plugins, connectors: &[StoredConnector]) -> Report {
    let (mut lines, mut movable) = (Vec::new(), 0);
    for connector in connectors {
        let (obstacles, notes) = match runtime::check(config, plugins, &connector.config) {
            Ok(validation) => {
                (validation.problems().into_iter().map(|it| it.message).collect(), validation.remarks)
            }
            Err(message) => match connector.config.get("connector.class") {
                Some(class) => (vec![format!("this worker has no connector {class}")], Vec::new()),
                None => (vec![message], Vec::new()),
            },
        };
        movable += usize::from(obstacles.is_empty());
        lines.push(format!(
            "{}: {}",
            connector.name,
            if obstacles.is_empty() { "can move" } else { "cannot move" }
        ));
        lines.extend(obstacles.iter().map(|obstacle| format!("  {obstacle}")));
        lines.extend(notes.iter().map(|note| format!("  note: {}", note.message)));
    }
    lines.push(format!("{movable} of {} connectors can move.", connectors.len()));
    // Names and values come from the topic, and must not control the terminal.
    let text = lines.iter().map(|line| line.replace(char::is_control, "?") + "\n").collect();
    Report { text, all_can_move: movable == connectors.len() }
}
