//! The verbs of `klamm topic` that change something.

use clap::Args;
use klamm_operations::FaultKind;
use klamm_operations::brokers::layout::Layout;
use klamm_operations::topics::{
    AddPartitions, AddedPartitions, CreateTopic, CreatedTopic, DeleteRecords, DeleteTopics, DeletedRecords,
    DeletedTopic, ElectLeaders, Elections,
};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::{Done, Exit};
use crate::output::Page;
use crate::output::units::{bytes, count};
use crate::parse;

#[derive(Args)]
pub struct Create {
    name: String,
    /// Number of partitions [default: num.partitions of the brokers]
    #[arg(short, long, value_name = "COUNT")]
    partitions: Option<i32>,
    /// Number of replicas of each partition [default: default.replication.factor of the brokers]
    #[arg(short, long, alias = "replicas", value_name = "COUNT")]
    replication_factor: Option<i16>,
    /// A setting, such as retention.ms=7d; may be repeated
    #[arg(short, long, alias = "topic-config", value_name = "KEY=VALUE", value_parser = parse::pair)]
    config: Vec<(String, String)>,
    /// Take partition count, replication factor and settings from this topic
    #[arg(long, value_name = "TOPIC")]
    like: Option<String>,
    /// Succeed if the topic exists, whatever its settings are
    #[arg(long)]
    if_not_exists: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Create {
    pub fn change(&self) -> CreateTopic {
        let Create { partitions, replication_factor, .. } = *self;
        let config = self.config.iter().cloned().collect();
        CreateTopic {
            name: self.name.clone(),
            partitions,
            replication_factor,
            config,
            like: self.like.clone(),
        }
    }

    pub async fn run(self, context: &Context) -> Done {
        let describe = |page: &mut Page, topic: &CreatedTopic| {
            let shape = topic.partitions.zip(topic.replication_factor).map(|(partitions, factor)| {
                format!(" with {} and {} of each", count(partitions, "partition"), count(factor, "replica"))
            });
            let verb = page.tense("Created", "Would create");
            page.line(format_args!("{verb} topic {}{}.", topic.name, shape.unwrap_or_default()))
                .names([&topic.name]);
            for (key, value) in &topic.config {
                page.field(key, value);
            }
            page.warn_all(&topic.warnings);
        };
        match context.change(&self.change(), self.flags, describe).await {
            Err(Exit::Fault(fault)) if self.if_not_exists && fault.code == Some("TOPIC_ALREADY_EXISTS") => {
                context.show(&serde_json::json!({"dry_run": self.flags.dry_run, "outcome": null}), |page| {
                    page.line(format_args!("Topic {} exists; nothing has changed.", self.name))
                        .names([&self.name]);
                })
            }
            done => done,
        }
    }
}

#[derive(Args)]
pub struct Enlarge {
    #[arg(value_name = "TOPIC")]
    name: String,
    /// Number of partitions after the change
    #[arg(long, value_name = "COUNT")]
    total: i32,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Enlarge {
    pub fn change(&self) -> AddPartitions {
        AddPartitions { name: self.name.clone(), total: self.total }
    }

    pub async fn run(self, context: &Context) -> Done {
        let describe = |page: &mut Page, added: &AddedPartitions| {
            let verb = page.tense("Added", "Would add");
            let new = count(added.after - added.before, "partition");
            page.line(format_args!("{verb} {new} to topic {}, for a total of {}.", added.name, added.after));
            page.warn_all(&added.warnings);
        };
        context.destructive_change(&self.change(), self.flags, "Add the partitions?", describe).await
    }
}

#[derive(Args)]
pub struct Delete {
    #[arg(value_name = "TOPIC", required = true)]
    names: Vec<String>,
    /// Leave out the topics that do not exist
    #[arg(long)]
    if_exists: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Delete {
    pub fn change(&self) -> DeleteTopics {
        DeleteTopics { names: self.names.iter().cloned().collect() }
    }

    pub async fn run(self, context: &Context) -> Done {
        let mut change = self.change();
        if self.if_exists {
            let layout = Layout::of(&context.cluster().await?, &change.names).await?;
            change
                .names
                .retain(|name| !layout.topic(name).is_err_and(|fault| fault.kind == FaultKind::NotFound));
        }
        let question = match (change.names.first(), change.names.len()) {
            (Some(only), 1) => format!("Delete topic {only}?"),
            (_, count) => format!("Delete {count} topics?"),
        };
        let flags = ChangeFlags { yes: self.flags.yes || change.names.is_empty(), ..self.flags };
        context
            .destructive_change(&change, flags, &question, |page, deleted| show_deleted(page, deleted))
            .await
    }
}

fn show_deleted(page: &mut Page, deleted: &[DeletedTopic]) {
    page.names(deleted.iter().map(|deleted| &deleted.topic.name));
    for DeletedTopic { topic, warnings } in deleted {
        let records = topic.records.map(|records| count(records, "record"));
        let size = topic.size_bytes.map(|size| bytes(size).to_string());
        let figures: Vec<_> =
            [Some(count(topic.partitions, "partition")), records, size].into_iter().flatten().collect();
        let verb = page.tense("Deleted", "Would delete");
        page.line(format_args!("{verb} topic {} ({}).", topic.name, figures.join(", ")));
        page.warn_all(warnings);
    }
}

#[derive(Args)]
pub struct Truncate {
    #[arg(value_name = "TOPIC")]
    name: String,
    /// Only these partitions
    #[arg(short, long = "partition", value_name = "INDEXES", value_delimiter = ',')]
    partitions: Vec<i32>,
    /// The first offset to keep
    #[arg(long, value_name = "OFFSET", required_unless_present = "all")]
    before: Option<u64>,
    /// Delete all records
    #[arg(long, conflicts_with = "before")]
    all: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Truncate {
    pub fn change(&self) -> DeleteRecords {
        DeleteRecords { name: self.name.clone(), partitions: self.partitions.clone(), before: self.before }
    }

    pub async fn run(self, context: &Context) -> Done {
        let describe = |page: &mut Page, deleted: &DeletedRecords| {
            let verb = page.tense("Deleted", "Would delete");
            page.line(format_args!("{verb} {} of topic {}.", count(deleted.records, "record"), deleted.name));
            page.table(&deleted.partitions)
                .column("PARTITION", |range| range.partition)
                .column("OLD-START", |range| range.old_start_offset)
                .column("NEW-START", |range| range.new_start_offset)
                .column("END", |range| range.end_offset);
        };
        context.destructive_change(&self.change(), self.flags, "Delete the records?", describe).await
    }
}

#[derive(Args)]
pub struct Elect {
    /// Only this topic
    #[arg(value_name = "TOPIC")]
    topic: Option<String>,
    /// Only these partitions
    #[arg(short, long = "partition", value_name = "INDEXES", value_delimiter = ',', requires = "topic")]
    partitions: Vec<i32>,
    /// Instead, give partitions without a leader one that is out of sync; this loses records
    #[arg(long)]
    unclean: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Elect {
    pub fn change(&self) -> ElectLeaders {
        ElectLeaders { topic: self.topic.clone(), partitions: self.partitions.clone(), unclean: self.unclean }
    }

    pub async fn run(self, context: &Context) -> Done {
        match self.unclean {
            true => {
                context.destructive_change(&self.change(), self.flags, "Elect them?", show_elections).await
            }
            false => context.change(&self.change(), self.flags, show_elections).await,
        }
    }
}

fn show_elections(page: &mut Page, Elections { elections, warnings }: &Elections) {
    let verb = page.tense("Elected", "Would elect");
    page.line(format_args!("{verb} {}.", count(elections.len(), "leader")));
    page.table(elections)
        .column("TOPIC", |election| &election.topic)
        .column("PARTITION", |election| election.partition)
        .column("OLD-LEADER", |election| election.old_leader)
        .column("NEW-LEADER", |election| election.new_leader);
    page.warn_all(warnings);
}
