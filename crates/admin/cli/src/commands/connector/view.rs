//! Connectors, their changes and their classes as tables.

use klamm_operations::connectors::{
    ChangedConnector, Connector, ConnectorOffset, ConnectorState, ConnectorSummary, ConnectorType, Plugin,
    PluginSetting,
};

use crate::output::{Cell, Page, Tone};

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Action {
    Create,
    Set,
    Pause,
    Resume,
    Stop,
    Restart,
    RestartTask,
    Delete,
    AlterOffsets,
}

pub fn list(page: &mut Page, connectors: &[ConnectorSummary]) {
    let is_wide = page.is_wide();
    page.table(connectors)
        .column("NAME", |it| &it.name)
        .column("TYPE", |it| Cell::text(it.kind))
        .column(
            "CLASS",
            |it| if is_wide { &*it.class } else { it.class.rsplit('.').next().unwrap_or_default() },
        )
        .column("STATE", |it| state(it.state))
        .column("TASKS", tasks)
        .column("LAG", lag)
        .wide("WORKER", |it| &it.worker)
        .column("LAST-ERROR", |it| &it.last_error);
    let mut unknown: Vec<(&str, Vec<&str>)> = Vec::new();
    for sink in connectors.iter().filter(|it| it.kind != ConnectorType::Source) {
        let Some(reason) = sink.lag_unknown.as_deref() else { continue };
        match unknown.iter_mut().find(|(other, _)| *other == reason) {
            Some((_, names)) => names.push(&sink.name),
            None => unknown.push((reason, vec![&sink.name])),
        }
    }
    for (reason, names) in unknown {
        let more = if names.len() > 1 { format!(" and {} more", names.len() - 1) } else { String::new() };
        page.note(format_args!("the lag of {}{more} is unknown: {reason}", names[0]));
    }
    for ConnectorSummary { name, warnings, .. } in connectors {
        let Some((first, others)) = warnings.split_first() else { continue };
        let more = if others.is_empty() { String::new() } else { format!(" (and {} more)", others.len()) };
        page.warn(format_args!("{name}: {first}{more}"));
    }
    if connectors.is_empty() {
        page.note("no connectors found");
    }
}

pub fn connector(page: &mut Page, connector: &Connector) {
    let Connector { summary, .. } = connector;
    let unknown = summary.lag_unknown.as_ref().map(|reason| Cell::text(format_args!("unknown: {reason}")));
    page.field("Name", &summary.name)
        .field("Type", Cell::text(summary.kind))
        .field("Class", &summary.class)
        .field("State", state(summary.state))
        .field("Worker", &summary.worker)
        .field("Tasks", tasks(summary))
        .field("Topics", &connector.topics)
        .field("Group", &summary.group)
        .field("Lag", unknown.unwrap_or_else(|| lag(summary)))
        .field("Last error", &summary.last_error);
    if !summary.warnings.is_empty() {
        page.section("Warnings").text(&summary.warnings.join("\n"));
    }
    if !connector.progress.is_empty() {
        page.section("Progress").text(&connector.progress.join("\n"));
    }
    if !connector.tasks.is_empty() {
        page.section("Tasks")
            .table(&connector.tasks)
            .column("ID", |task| task.id)
            .column("STATE", |task| state(task.state))
            .column("WORKER", |task| &task.worker)
            .column("LAST-ERROR", |task| &task.last_error);
    }
    page.section("Settings").table(&connector.config).column("NAME", |it| it.0).column("VALUE", |it| it.1);
    offsets(page, connector);
    traces(page, connector);
    page.missing(&connector.missing);
}

fn offsets(page: &mut Page, connector: &Connector) {
    let topics = connector.positions.iter();
    let rows = Vec::from_iter(topics.flat_map(|topic| topic.partitions.iter().map(|at| (&topic.name, at))));
    if !rows.is_empty() {
        page.section("Offsets")
            .table(rows)
            .column("TOPIC", |(topic, _)| topic)
            .column("PARTITION", |(_, at)| at.partition)
            .column("OFFSET", |(_, at)| at.offset)
            .column("END", |(_, at)| at.end_offset)
            .column("LAG", |(_, at)| at.lag);
    } else if !connector.offsets.is_empty() {
        stored_offsets(page.section("Offsets"), &connector.offsets);
    }
}

pub fn stored_offsets(page: &mut Page, offsets: &[ConnectorOffset]) {
    page.table(offsets)
        .column("PARTITION", |it| it.partition.to_string())
        .column("OFFSET", |it| it.offset.to_string());
    if offsets.is_empty() {
        page.note("the connector has no committed offsets");
    }
}

pub fn valid(page: &mut Page, name: &str, warnings: &[String]) {
    page.line(format_args!("The configuration of connector {name} is valid.")).names([name]);
    page.warn_all(warnings);
}

/// Tasks often fail for one reason, whose trace is printed once.
fn traces(page: &mut Page, connector: &Connector) {
    if let Some(trace) = &connector.trace {
        page.section("Trace of the connector").text(trace);
    }
    for (place, task) in connector.tasks.iter().enumerate() {
        let is_new = connector.tasks[..place].iter().all(|earlier| earlier.trace != task.trace);
        if let Some(trace) = task.trace.as_ref().filter(|_| is_new) {
            let ids = connector.tasks.iter().filter(|other| other.trace == task.trace).map(|other| other.id);
            page.section(format_args!("Trace of {}", task_list(&Vec::from_iter(ids)))).text(trace);
        }
    }
}

pub fn changed(page: &mut Page, outcome: &ChangedConnector, action: Action) {
    let ChangedConnector { name, tasks, settings, .. } = outcome;
    let (applied, tried) = match action {
        Action::Create => ("Created", "Would create"),
        Action::Set if settings.is_empty() => ("Nothing to change in", "Nothing to change in"),
        Action::Set => ("Changed", "Would change"),
        Action::Pause => ("Pausing", "Would pause"),
        Action::Resume => ("Resuming", "Would resume"),
        Action::Stop => ("Stopping", "Would stop"),
        Action::Restart | Action::RestartTask => ("Restarting", "Would restart"),
        Action::Delete => ("Deleted", "Would delete"),
        Action::AlterOffsets => ("Changed the offsets of", "Would change the offsets of"),
    };
    let what = match action {
        Action::RestartTask => format!("{} of connector {name}", task_list(tasks)),
        _ if tasks.is_empty() => format!("connector {name}"),
        _ => format!("connector {name} and {}", task_list(tasks)),
    };
    let more = match action {
        Action::Delete => " Its offsets stay.",
        Action::AlterOffsets => " It stays stopped until it is resumed.",
        _ => "",
    };
    page.line(format_args!("{} {what}.{more}", page.tense(applied, tried))).names([name]);
    page.table(settings)
        .column("SETTING", |it| &it.name)
        .column_if(action == Action::Set, "OLD", |it| &it.old)
        .column(if action == Action::Set { "NEW" } else { "VALUE" }, |it| &it.new);
    page.table(&outcome.offsets)
        .column("PARTITION", |it| it.partition.to_string())
        .column("OLD", |it| it.old.to_string())
        .column("NEW", |it| it.new.to_string());
    page.warn_all(&outcome.warnings);
}

pub fn plugins(page: &mut Page, plugins: &[Plugin]) {
    page.table(plugins)
        .column("CLASS", |it| &it.class)
        .column("TYPE", |it| &it.kind)
        .column("VERSION", |it| &it.version);
}

pub fn plugin_settings(page: &mut Page, settings: &[PluginSetting]) {
    page.table(settings)
        .column("NAME", |it| &it.name)
        .column("TYPE", |it| &it.kind)
        .column("REQUIRED", |it| it.required)
        .column("DEFAULT", |it| &it.default)
        .wide("DESCRIPTION", |it| &it.description);
}

fn state(state: ConnectorState) -> Cell {
    Cell::text(state).tone(match state {
        ConnectorState::Running => Tone::Good,
        ConnectorState::Failed => Tone::Bad,
        _ => Tone::Warning,
    })
}

/// Running tasks and all tasks.
fn tasks(summary: &ConnectorSummary) -> Cell {
    Cell::text(format_args!("{}/{}", summary.tasks_running, summary.tasks_total))
        .tone_if(summary.tasks_failed > 0, Tone::Bad)
}

fn lag(summary: &ConnectorSummary) -> Cell {
    match summary.lag {
        Some(lag) => Cell::number(format_args!("{}{lag}", if summary.is_lag_partial { ">=" } else { "" })),
        None if summary.kind == ConnectorType::Source => Cell::absent(),
        None => Cell::text("unknown").tone(Tone::Dim),
    }
}

/// `task 0` or `tasks 0,1`
fn task_list(ids: &[i32]) -> String {
    format!("task{} {}", if ids.len() == 1 { "" } else { "s" }, Cell::list(ids))
}
