//! `klamm connector snapshot` and `verify`

use std::time::Duration;

use clap::Args;
use klamm_operations::connectors::{self, Connect, Verification, VerifiedTable, VerifyQuery};

use crate::context::Context;
use crate::exit::Done;
use crate::output::{Cell, Page, Tone};
use crate::parse;

#[derive(Args)]
pub struct SnapshotFlags {
    /// Name of the source connector
    name: String,
    /// Tables, such as public.orders
    #[arg(value_name = "TABLE", required = true)]
    tables: Vec<String>,
}

#[derive(Args)]
pub struct VerifyFlags {
    /// Name of the sink connector
    name: String,
    /// Name of the source connector [default: the one that writes the sink's topics]
    #[arg(long, value_name = "NAME")]
    source: Option<String>,
    /// Compare only this table of the source; may be repeated
    #[arg(long)]
    table: Vec<String>,
    /// Maximum time for changes to reach the copy
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = parse::duration)]
    wait: Duration,
}

pub async fn snapshot(flags: SnapshotFlags, connect: &Connect, context: &Context) -> Done {
    let SnapshotFlags { name, tables } = flags;
    let snapshot = connectors::snapshot(connect, &name, &tables).await?;
    context.show(&snapshot, |page| {
        page.line(format_args!("Connector {name} will copy {}.", snapshot.tables.join(", ")));
        page.names(&snapshot.tables);
    })
}

pub async fn verify(flags: VerifyFlags, connect: &Connect, context: &Context) -> Done {
    let query = VerifyQuery { source: flags.source, tables: flags.table, wait: flags.wait };
    let verification = connectors::verify(connect, &flags.name, &query).await?;
    context.show(&verification, |page| report(page, &verification))
}

fn report(page: &mut Page, verification: &Verification) {
    let Verification { source, tables } = verification;
    page.table(tables)
        .column("TABLE", |it| &it.table)
        .column("COPY", |it| &it.copy)
        .column("ROWS", |it| it.rows)
        .column("DIFFERENT", |it| it.different)
        .column("UNVERIFIED", |it| it.unverified)
        .column("RESULT", verdict);
    let unequal = Vec::from_iter(tables.iter().filter(|table| !table.is_equal()));
    for table in &unequal {
        differences(page, table);
    }
    page.names(unequal.iter().map(|table| &table.table));
    if tables.is_empty() {
        page.fail(format_args!("no table of connector {source} was compared"));
    } else if unequal.is_empty() {
        page.gap().line(format_args!("These copies equal the tables of connector {source}."));
    } else {
        page.fail(format_args!("{} of {} tables differ or are not verified", unequal.len(), tables.len()));
    }
}

fn verdict(table: &VerifiedTable) -> Cell {
    if table.is_equal() {
        Cell::text("equal").tone(Tone::Good)
    } else if table.different > 0 {
        Cell::text("different").tone(Tone::Bad)
    } else {
        Cell::text("unverified").tone(Tone::Warning)
    }
}

fn differences(page: &mut Page, table: &VerifiedTable) {
    page.section(&table.table);
    for problem in &table.problems {
        page.line(problem);
    }
    page.table(&table.examples)
        .column("KEY", |row| &row.key)
        .column("IN-COPY", |row| &row.kind)
        .column("COLUMNS", |row| &row.columns);
    let unnamed = table.different.saturating_sub(table.examples.len() as u64);
    if unnamed > 0 {
        page.line(format_args!("Further rows that differ: {unnamed}."));
    }
    if table.unverified > 0 {
        page.line(format_args!("Rows that are not verified: {}. Try a longer --wait.", table.unverified));
    }
}
