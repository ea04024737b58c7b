//! The flags that choose jobs of a share group, and the cells that show them.

use clap::Args;
use klamm_operations::Result;
use klamm_operations::groups::jobs::JobState;
use klamm_record_operations::content::encode::Encoding;
use klamm_record_operations::content::schemas::Schemas;
use klamm_record_operations::content::view::{Content, RecordView};
use klamm_record_operations::jobs::choice::JobChoice;
use klamm_record_operations::jobs::search::{JobSelection, Reading};

use crate::context::Context;
use crate::output::units::exact_time;
use crate::output::{Cell, Page};
use crate::parse;

/// Maximum number of characters of a key and of a value in a table.
const KEY_LENGTH_MAX: usize = 30;
const VALUE_LENGTH_MAX: usize = 60;

// For `#[command(flatten)]`.
#[derive(Args)]
pub struct ChoiceFlags {
    /// Only jobs of this topic
    #[arg(short, long)]
    topic: Option<String>,
    /// Only jobs of these partitions, such as 0,2,5-7
    #[arg(short, long, alias = "partitions", value_name = "LIST")]
    partition: Vec<String>,
    /// Only jobs at these offsets of one partition, such as 17,20-25
    #[arg(long, alias = "offsets", value_name = "LIST")]
    offset: Vec<String>,
    /// Only jobs with exactly this key
    #[arg(short, long)]
    key: Option<String>,
    /// How the text of --key becomes bytes
    #[arg(long, value_name = "ENCODING", default_value = "text", value_parser = parse::encodings())]
    key_encoding: Encoding,
    /// Only jobs that match, such as 'value.customer=7'; see klamm record consume --help
    #[arg(long, allow_hyphen_values = true)]
    filter: Option<String>,
}

// For `#[command(flatten)]`.
#[derive(Args)]
pub struct SelectionFlags {
    /// Id of the share group
    group: String,
    #[command(flatten)]
    choice: ChoiceFlags,
    /// Only jobs in these states
    #[arg(
        long = "state",
        value_name = "STATE",
        value_delimiter = ',',
        value_parser = parse::choice::<JobState>(&["due", "scheduled", "behind-key", "locked", "held"])
    )]
    states: Vec<JobState>,
    /// Only jobs with this time or a later one, such as '2026-03-01 14:30', +2h or -2h
    #[arg(long, value_name = "TIME", value_parser = parse::past_or_future, allow_hyphen_values = true)]
    from: Option<i64>,
    /// Only jobs with a time before this one
    #[arg(long, value_name = "TIME", value_parser = parse::past_or_future, allow_hyphen_values = true)]
    until: Option<i64>,
    /// Maximum number of jobs, the earliest first
    #[arg(short = 'n', long, value_name = "COUNT")]
    limit: Option<usize>,
}

impl ChoiceFlags {
    pub fn choice(&self) -> JobChoice {
        let list = |items: &[String]| (!items.is_empty()).then(|| items.join(","));
        JobChoice {
            topic: self.topic.clone(),
            partitions: list(&self.partition),
            offsets: list(&self.offset),
            key: self.key.clone(),
            key_encoding: self.key_encoding,
            filter: self.filter.clone(),
        }
    }
}

impl SelectionFlags {
    pub fn selection(&self) -> JobSelection {
        JobSelection {
            group: self.group.clone(),
            choice: self.choice.choice(),
            states: self.states.clone(),
            from: self.from,
            until: self.until,
            limit: self.limit,
        }
    }

    /// Shows a person how their times were read.
    pub fn note_times(&self, page: &mut Page) {
        for (flag, time) in [("--from", self.from), ("--until", self.until)] {
            if let Some(time) = time {
                page.note(format_args!("{flag} was read as {}", exact_time(time)));
            }
        }
    }
}

pub async fn reading(context: &Context) -> Result<Reading> {
    let schemas = Schemas { registry: context.registry_in_use().await?, ..Schemas::default() };
    Ok(Reading { schemas, time_max: None })
}

pub fn key(record: Option<&RecordView>) -> Cell {
    shortened(record.and_then(|record| record.key.as_ref()), KEY_LENGTH_MAX)
}

pub fn value(record: Option<&RecordView>) -> Cell {
    shortened(record.and_then(|record| record.value.as_ref()), VALUE_LENGTH_MAX)
}

fn shortened(content: Option<&Content>, length_max: usize) -> Cell {
    let Some(Content { text, is_truncated, .. }) = content else { return Cell::absent() };
    let start: String = text.chars().take(length_max).collect();
    let is_cut = *is_truncated || start.len() < text.len();
    Cell::text(if is_cut { start + "…" } else { start })
}
