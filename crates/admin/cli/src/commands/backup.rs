//! `klamm backup`

use std::cell::RefCell;

use clap::{ArgGroup, Args, Subcommand};
use klamm_base::Uuid;
use klamm_operations::restore::{BackupChoice, BackupWindow, Erase, Erased, Released, release};
use klamm_operations::units::time_text;
use klamm_operations::{Changed, CommandLine};

use super::store_flags::LocationFlags;
use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{bytes, count, millis};
use crate::output::{Page, Progress};

#[derive(Subcommand)]
pub enum Verb {
    /// Show the times for `klamm restore --at`, the changes of topics between them, and what they cost
    #[command(after_help = "Examples:\n  klamm backup describe --from s3://archive/production")]
    Describe(DescribeFlags),
    /// Remove from the store all records of a topic that it no longer has
    ///
    /// First delete the records or the topic in the cluster. The leaders then save the topic again, and the command deletes
    /// its earlier states and expired segments, and all of deleted topics with this name. No restore can bring them back.
    #[command(
        after_help = "Examples:\n  klamm backup erase customers --server-properties /etc/kafka/server.properties"
    )]
    Erase(EraseFlags),
    /// Let retention delete the records that `klamm restore` has brought back
    ///
    /// This removes the setting klamm.retention.hold. Records that are older than their topic allows are then deleted.
    #[command(after_help = "Examples:\n  klamm backup release\n  klamm backup release orders --yes")]
    Release(ReleaseFlags),
}

#[derive(Args)]
#[command(group = ArgGroup::new("store").required(true).args(["from", "server_properties"]))]
pub struct DescribeFlags {
    #[command(flatten)]
    store: LocationFlags,
    /// The backup to use, if the store has those of several clusters
    #[arg(long, value_name = "ID", allow_hyphen_values = true)]
    backup: Option<Uuid>,
}

#[derive(Args)]
#[command(group = ArgGroup::new("store").required(true).args(["from", "server_properties"]))]
pub struct EraseFlags {
    /// The name of the topic
    topic: String,
    #[command(flatten)]
    store: LocationFlags,
    #[command(flatten)]
    change: ChangeFlags,
}

#[derive(Args)]
pub struct ReleaseFlags {
    /// The names of the topics [default: all whose retention is held]
    topics: Vec<String>,
    #[command(flatten)]
    change: ChangeFlags,
}

pub async fn run(verb: Verb, context: &Context) -> Done {
    let bar = RefCell::new(Progress::start());
    let progress = |step: &str, done: usize, total: Option<usize>| {
        bar.borrow_mut().update(done as u64, total.map(|total| total as u64), step);
    };
    match verb {
        Verb::Describe(DescribeFlags { store, backup }) => {
            let choice = backup.map_or(BackupChoice::Only, BackupChoice::Id);
            let window = BackupWindow::read(&store.resolve()?, choice, &progress).await;
            bar.borrow_mut().clear();
            let window = window?;
            context.show(&window, |page| describe(page, &window))
        }
        Verb::Erase(EraseFlags { topic, store, change }) => {
            let cluster = context.cluster().await?;
            let command =
                store.add_to(CommandLine::new("backup erase").operand(&topic)).for_cluster(&cluster);
            let erase = Erase { store: store.resolve()?, topic };
            let run = async |mode| {
                let outcome = erase.run(&cluster, mode, &progress).await;
                bar.borrow_mut().clear();
                Ok(Changed { dry_run: mode.is_dry_run(), command: command.clone(), outcome: outcome? })
            };
            context.change_with(run, change, Some("No restore can undo this. Erase?"), erased).await
        }
        Verb::Release(ReleaseFlags { topics, change }) => {
            let cluster = context.cluster().await?;
            let command = topics
                .iter()
                .fold(CommandLine::new("backup release"), CommandLine::operand)
                .for_cluster(&cluster);
            let run = async |mode| {
                let outcome = release(&cluster, &topics, mode).await?;
                Ok(Changed { dry_run: mode.is_dry_run(), command: command.clone(), outcome })
            };
            context
                .change_with(run, change, Some("Let retention delete their expired records?"), released)
                .await
        }
    }
}

fn describe(page: &mut Page, window: &BackupWindow) {
    page.field("Store", &window.store)
        .field("Backup", format!("{} of cluster {}", window.id, window.cluster_id))
        .field("Window", window.window_ms.map(millis))
        .field("Interval", window.interval_ms.map(millis))
        .field("Earliest time", window.earliest_ms.map(time_text))
        .field("Last round", window.latest_ms.map(time_text))
        .field("Current records", bytes(window.current_bytes))
        .field("Kept for the window", bytes(window.window_bytes));
    page.names([&window.id]);
    if window.earliest_ms.is_none() {
        page.note("this backup has no earlier states, because an earlier release has written it");
    }
    if !window.changes.is_empty() {
        page.section("Changes")
            .table(&window.changes)
            .column("RESTORE AT", |change| time_text(change.before_ms))
            .column("TOPIC", |change| change.topic.clone())
            .column("CHANGE", |change| &change.what);
    }
}

fn erased(page: &mut Page, erased: &Erased) {
    let verb = page.tense("Erased", "Would erase");
    let Erased { topic, store, .. } = erased;
    if erased.id.is_some() {
        page.line(format_args!("{verb} the earlier states of topic {topic} in {store}."));
    }
    for id in &erased.deleted_ids {
        page.line(format_args!("{verb} the deleted topic {topic} with the id {id} in {store}."));
    }
    if !page.is_dry_run() {
        let objects = count(erased.objects, "object");
        let segments = count(erased.segments, "segment");
        page.line(format_args!(
            "Deleted {objects} and {segments}, and changed {}.",
            count(erased.packs, "pack")
        ));
    }
    page.names([topic]).warn_all(&erased.warnings).note(
        "copies and old versions of the bucket, and the backups of other clusters, keep what they have",
    );
}

fn released(page: &mut Page, released: &Released) {
    if released.topics.is_empty() {
        page.line("No topic has its own hold of retention.");
    } else {
        let verb = page.tense("Released", "Would release");
        page.line(format_args!("{verb} the retention of {}.", released.topics.join(", ")));
    }
    page.names(&released.topics).warn_all(&released.warnings);
}
