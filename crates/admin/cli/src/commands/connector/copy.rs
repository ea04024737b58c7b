//! `klamm connector copy`

use std::time::{Duration, Instant};

use clap::Args;
use klamm_client_core::Cluster;
use klamm_operations::connectors::{Connect, CopyDatabase, CopyProgress, CopySettings, DatabaseUrl};
use klamm_operations::{Fault, Mode, Result};
use serde_json::json;

use super::polls::next_answer;
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Progress, Tone, notify};
use crate::parse;

/// Time between two lines about the progress, for logs, which have no progress bar.
const TELL_INTERVAL: Duration = Duration::from_secs(10);
/// Time in which the warnings of a copy that follows may still end, before they are shown.
const REPAIR_TIME: Duration = Duration::from_secs(10);

#[derive(Args)]
pub struct CopyFlags {
    /// URL of the database to copy, such as postgresql://USER:PASSWORD@HOST/DATABASE, mysql://... or mariadb://...
    source: String,
    /// URL of the database that gets the copy
    target: String,
    /// Name of the source connector and of its topics; the sink is NAME-copy [default: that of the database]
    #[arg(long)]
    name: Option<String>,
    /// Copy only this table; may be repeated
    #[arg(long, conflicts_with = "exclude")]
    table: Vec<String>,
    /// Leave this table out; may be repeated
    #[arg(long, value_name = "TABLE")]
    exclude: Vec<String>,
    /// Accept a target that has tables; those that the source also has lose their rows
    #[arg(long)]
    overwrite: bool,
    /// A further setting of the source; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::pair)]
    set_source: Vec<(String, String)>,
    /// A further setting of the sink; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::pair)]
    set_sink: Vec<(String, String)>,
    /// Only show the settings of both connectors, without their passwords
    #[arg(long, conflicts_with = "dry_run")]
    pub print: bool,
    /// Only check both databases
    #[arg(long)]
    dry_run: bool,
}

impl CopyFlags {
    fn connectors(&self) -> Result<[CopySettings; 2]> {
        let copy = CopyDatabase {
            source: url(&self.source, "the source")?,
            target: url(&self.target, "the target")?,
            name: self.name.clone(),
            tables: self.table.clone(),
            excluded: self.exclude.clone(),
            source_settings: self.set_source.iter().cloned().collect(),
            sink_settings: self.set_sink.iter().cloned().collect(),
        };
        copy.connectors()
    }
}

fn url(text: &str, role: &str) -> Result<DatabaseUrl> {
    let mut url = DatabaseUrl::parse(text).map_err(|fault| fault.context(role))?;
    url.password = url.password.take().or_else(|| std::env::var(url.password_variable()).ok());
    Ok(url)
}

pub fn print(flags: &CopyFlags, context: &Context) -> Done {
    let shown = json!(flags.connectors()?.each_ref().map(CopySettings::without_secrets));
    context.show(&shown, |page| {
        page.text(&format!("{shown:#}"));
    })
}

pub async fn copy(flags: CopyFlags, connect: &Connect, context: &Context) -> Done {
    let connectors = flags.connectors()?;
    let cluster = context.cluster().await?;
    let mode = if flags.dry_run { Mode::DryRun } else { Mode::Apply };
    let warnings = CopySettings::start(&connectors, connect, &cluster, flags.overwrite, mode).await?;
    let [source, sink] = connectors.each_ref().map(|connector| &connector.name);
    if flags.dry_run {
        return context.show(&json!({"source": source, "sink": sink, "warnings": warnings}), |page| {
            page.line("Both databases are ready for the copy.").warn_all(&warnings);
        });
    }
    warnings.iter().for_each(|warning| notify(Tone::Warning, "warning", warning));
    notify(
        Tone::Dim,
        "note",
        &format!("connectors {source} and {sink} are started, and go on if you interrupt this"),
    );
    let mut progress = follow(&connectors, connect, &cluster).await?;
    if progress.has_doubts() {
        progress.warnings.iter().for_each(|warning| notify(Tone::Warning, "warning", warning));
        let fault =
            Fault::invalid("the copy lacks the tables in the warnings; all others follow their source");
        return Err(fault.with_remedy("Remove the cause, and the connectors copy these tables too.").into());
    }
    progress.warnings.retain(|warning| !warnings.contains(warning));
    context.show(&json!({"source": source, "sink": sink, "progress": progress}), |page| {
        let CopyProgress { tables, written, warnings, .. } = &progress;
        page.line(format_args!("The copy follows its source. Tables: {tables}. Records: {written}."));
        page.line(format_args!("Compare it with `klamm connector verify {sink}`.")).warn_all(warnings);
        page.names([source, sink]);
    })
}

async fn follow(
    connectors: &[CopySettings; 2],
    connect: &Connect,
    cluster: &Cluster,
) -> Result<CopyProgress> {
    let mut state = CopyProgress::default();
    let mut bar = Progress::start();
    let [mut told, mut behind] = [Instant::now(); 2];
    let mut told_warnings = Vec::new();
    loop {
        next_answer(async || state.update(connectors, connect, cluster).await).await?;
        let answered = Instant::now();
        let is_behind = !state.follows || state.is_repairing();
        if is_behind {
            behind = answered;
        } else if state.warnings.is_empty() || behind.elapsed() > REPAIR_TIME {
            return Ok(state);
        }
        let CopyProgress { tables, read, written, has_snapshot_ended, .. } = state;
        let text = format!("{read} records of {tables} tables are read, and {written} are written");
        if is_behind && told.elapsed() > TELL_INTERVAL {
            told = answered;
            bar.clear();
            notify(Tone::Dim, "copying", &text);
            for warning in state.warnings.iter().filter(|warning| !told_warnings.contains(*warning)) {
                notify(Tone::Warning, "warning", warning);
            }
            told_warnings.clone_from(&state.warnings);
        }
        bar.update(written, has_snapshot_ended.then_some(read), text);
    }
}
