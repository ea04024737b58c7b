//! `klamm topic table`

use clap::Args;
use clap::builder::NonEmptyStringValueParser;
use klamm_operations::connectors::{TableSink, TopicTable};
use klamm_operations::{Mode, Result};
use klamm_record_operations::sample::content_of;
use serde_json::json;

use super::polls::next_answer;
use crate::context::Context;
use crate::exit::Done;
use crate::output::Page;
use crate::parse;

#[derive(Args)]
pub struct TableFlags {
    /// The topic, whose records or subjects decide the converters
    topic: String,
    /// URL of an Iceberg REST catalog
    #[arg(long, value_name = "URL")]
    catalog: String,
    /// Name of the table; the connector is iceberg-NAME [default: the last two parts of the topic's name, or default.TOPIC]
    #[arg(long, value_name = "NAMESPACE.TABLE")]
    name: Option<String>,
    /// Columns that identify a row, so that a record replaces it and a tombstone deletes it
    #[arg(long, value_name = "COLUMNS", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    key: Vec<String>,
    /// Partitioning of a new table, such as day(created),country
    #[arg(long, value_name = "SPEC")]
    partition_by: Option<String>,
    /// Warehouse of the catalog
    #[arg(long)]
    warehouse: Option<String>,
    /// A further setting of the connector; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse::pair)]
    set: Vec<(String, String)>,
    /// Only show the settings of the connector, without its passwords
    #[arg(long, conflicts_with = "dry_run")]
    print: bool,
    /// Only let a worker check the settings
    #[arg(long)]
    dry_run: bool,
}

impl TableFlags {
    pub async fn run(self, context: &Context) -> Done {
        if self.print {
            let sink = self.sink(context).await?;
            let shown = json!(sink.connector.without_secrets());
            return context.show(&shown, |page| {
                page.text(&format!("{shown:#}")).warn_all(&sink.warnings);
            });
        }
        let connect = context.connect()?;
        let sink = self.sink(context).await?;
        let mode = if self.dry_run { Mode::DryRun } else { Mode::Apply };
        let mut warnings = sink.warnings.clone();
        warnings.extend(sink.start(&connect, &context.cluster().await?, mode).await?);
        if !self.dry_run {
            let mut of_tasks = next_answer(async || sink.check_running(&connect).await).await?;
            of_tasks.retain(|warning| !warnings.contains(warning));
            warnings.extend(of_tasks);
        }
        let result = json!({
            "connector": sink.connector.name, "table": sink.table, "has_upserts": sink.has_upserts, "warnings": warnings,
        });
        context.show(&result, |page| {
            self.describe(page, &sink).warn_all(&warnings);
        })
    }

    async fn sink(&self, context: &Context) -> Result<TableSink> {
        let cluster = context.cluster().await?;
        let content = content_of(&cluster, &self.topic, context.registry_in_use().await?).await?;
        let table = TopicTable {
            topic: self.topic.clone(),
            catalog: self.catalog.clone(),
            name: self.name.clone(),
            key: self.key.clone(),
            partition_by: self.partition_by.clone(),
            warehouse: self.warehouse.clone(),
            settings: self.set.iter().cloned().collect(),
        };
        table.sink(&content)
    }

    fn describe<'a>(&self, page: &'a mut Page, sink: &TableSink) -> &'a mut Page {
        let name = &sink.connector.name;
        let table = &sink.table;
        let verb = if self.dry_run { "would write" } else { "writes" };
        let rows = if sink.has_upserts { "key" } else { "record" };
        page.line(format_args!(
            "Connector {name} {verb} topic {} to table {table}, with one row for each {rows}.",
            self.topic
        ));
        if !self.dry_run {
            page.line(format_args!("Follow it with `klamm connector describe {name}`."));
        }
        page.names([name])
    }
}
