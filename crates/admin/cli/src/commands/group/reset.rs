//! `klamm group reset`

use std::cell::RefCell;

use clap::{ArgGroup, Args};
use klamm_operations::Mode;
use klamm_operations::change::perform;
use klamm_operations::groups::group::TopicPartitions;
use klamm_operations::groups::reset::plan::ResetTarget;
use klamm_operations::groups::reset::{OffsetsReset, ResetOffsets};

use crate::change::ChangeFlags;
use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{count, exact_time};
use crate::output::{Cell, Page, Tone};
use crate::parse;

pub const EXAMPLES: &str = "Examples:
  klamm group reset billing --to earliest --dry-run
  klamm group reset billing --to-time 2h --topic orders
  klamm group reset billing --shift 1 --topic orders:3
  klamm group reset billing-v2 --to-group billing
  klamm group reset mailers --share --to earliest --topic mails";

#[derive(Args)]
#[command(group = ArgGroup::new("position").required(true))]
pub struct Flags {
    /// Id of the group; with --topic it need not exist
    group: String,
    /// The start or the end of each partition
    #[arg(long, group = "position", value_parser = parse::choice::<ResetTarget>(&["earliest", "latest"]))]
    to: Option<ResetTarget>,
    /// The first record at or after a time, such as '2026-03-01 14:30' or 2h (ago)
    #[arg(long, group = "position", value_name = "TIME", value_parser = parse::time, allow_hyphen_values = true)]
    to_time: Option<i64>,
    /// This offset in each partition
    #[arg(long, group = "position", value_name = "OFFSET")]
    to_offset: Option<i64>,
    /// Skip this many records in each partition; a negative number goes back
    #[arg(long, group = "position", value_name = "COUNT", allow_negative_numbers = true)]
    shift: Option<i64>,
    /// The offsets of another group; the group that gets them need not exist
    #[arg(long, group = "position", value_name = "GROUP")]
    to_group: Option<String>,
    /// A topic, or some of its partitions as in orders:0,1; can be repeated [default: all that the group has]
    #[arg(short, long = "topic", value_name = "TOPIC", value_parser = topic_partitions)]
    topics: Vec<TopicPartitions>,
    /// Create the group as a share group if it does not exist
    #[arg(long)]
    share: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Flags {
    pub fn change(&self) -> ResetOffsets {
        let to = self
            .to
            .clone()
            .or(self.to_group.clone().map(ResetTarget::Group))
            .or(self.to_time.map(ResetTarget::TimeMs))
            .or(self.to_offset.map(ResetTarget::Offset));
        let to = to.unwrap_or(ResetTarget::Shift(self.shift.unwrap_or(0)));
        ResetOffsets {
            group: self.group.clone(),
            to,
            topics: self.topics.clone(),
            previewed: Vec::new(),
            share: self.share,
        }
    }
}

fn topic_partitions(text: &str) -> Result<TopicPartitions, String> {
    let expected = || "expected a topic, or one with partitions such as orders:0,1".to_owned();
    let (topic, list) = text.split_once(':').unwrap_or((text, ""));
    let numbers = list.split([',', ' ']).filter(|number| !number.is_empty());
    let partitions: Vec<i32> = numbers.map(str::parse).collect::<Result<_, _>>().map_err(|_| expected())?;
    // An empty variable in `orders:$PARTITION` must not choose all partitions.
    if topic.trim().is_empty() || (partitions.is_empty() && text.contains(':')) {
        return Err(expected());
    }
    Ok(TopicPartitions { topic: topic.trim().to_owned(), partitions })
}

/// After a confirmation, the offsets that were shown are set.
pub async fn run(flags: Flags, context: &Context) -> Done {
    let cluster = context.cluster().await?;
    let shown = RefCell::new(Vec::new());
    let run = async |mode| {
        let changed =
            perform(&ResetOffsets { previewed: shown.take(), ..flags.change() }, &cluster, mode).await?;
        if let Some(obstacle) = changed.outcome.obstacle.clone().filter(|_| flags.flags.mode() == Mode::Apply)
        {
            return Err(obstacle);
        }
        shown.replace(changed.outcome.partitions.iter().map(|reset| reset.change.clone()).collect());
        Ok(changed)
    };
    let describe = |page: &mut Page, reset: &OffsetsReset| {
        show(page, reset);
        if let Some(time) = flags.to_time {
            page.note(format_args!("the time was read as {}", exact_time(time)));
        }
    };
    context.change_with(run, flags.flags, Some("Reset the offsets?"), describe).await
}

fn show(page: &mut Page, reset: &OffsetsReset) {
    page.names([&reset.group])
        .table(&reset.partitions)
        .column("TOPIC", |at| &at.change.topic)
        .column("PARTITION", |at| at.change.partition)
        .column("FROM", |at| at.change.from)
        .column("TO", |at| Cell::from(at.change.to).tone_if(at.is_limited, Tone::Warning))
        .column("READ-AGAIN", |at| at.read_again)
        .column("SKIPPED", |at| at.skipped)
        .column("NEW-LAG", |at| at.lag);
    let OffsetsReset { group, read_again, skipped, lag, .. } = reset;
    let verb = page.tense("Reset", "Would reset");
    let again = count(read_again, "record");
    page.gap().line(format!("{verb} group {group}: {again} to read again, {skipped} skipped, new lag {lag}"));
    remarks(page, reset);
}

fn remarks(page: &mut Page, reset: &OffsetsReset) {
    let limited = reset.partitions.iter().filter(|at| at.is_limited).count();
    if limited > 0 {
        page.warn(format!(
            "in {} the offset is outside the log, so its start or end is used",
            count(limited, "partition")
        ));
    }
    if reset.pending_dead > 0 {
        let verb = page.tense("has discarded", "would discard");
        let letters = count(reset.pending_dead, "dead letter");
        page.warn(format!("the reset {verb} {letters} that the dead-letter topic does not have yet"));
    }
    if reset.is_new_group {
        page.warn(format!("group {} is new; the reset creates it", reset.group));
    }
    if let Some(obstacle) = &reset.obstacle {
        page.fail(format!(
            "the reset would be refused: {obstacle}. {}",
            obstacle.remedy.as_deref().unwrap_or_default()
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn partitions_follow_a_colon() {
        assert_eq!(topic_partitions(" orders : 0, 2,").unwrap().to_string(), "orders:0,2");
        assert_eq!(topic_partitions("orders").unwrap().to_string(), "orders");
        assert!(["orders:", "orders:x", ":1", ""].iter().all(|text| topic_partitions(text).is_err()));
    }
}
