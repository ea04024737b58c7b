//! `klamm audit`
//!
//! - `read`: the events in files; `event`: their fields, and what they are about

mod event;
mod read;

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;

use clap::Args;
use klamm_audit::TopicPatterns;
use serde_json::Value;

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::{count, time};
use crate::output::{Cell, Page, Tone};
use crate::parse;
use event::{Event, Wanted};

pub const EXAMPLES: &str = "Examples:
  klamm audit /var/log/klamm/audit.log* --topic orders
  klamm audit node-*/audit.log* --by alice --since 2d --kind change
  kubectl logs kafka-0 | klamm audit - --failed";

#[derive(Args)]
pub struct Flags {
    /// The audit logs of any nodes, also compressed with gzip; - is standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,
    /// Only the events of this user
    #[arg(long, value_name = "USER")]
    by: Option<String>,
    /// Only what came from this IP address
    #[arg(long, value_name = "ADDRESS")]
    from: Option<IpAddr>,
    /// Only what concerns this topic: also its ACLs, schemas, connectors and defaults; * stands for any text
    #[arg(long, value_name = "NAME", value_parser = topic)]
    topic: Option<(String, TopicPatterns)>,
    /// Only what concerns this group or its ACLs
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
    /// Only what concerns anything with this name, such as a user, a link or a connector
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// Only operations whose names contain this text, or those that create, read, update or delete
    #[arg(long, value_name = "TEXT")]
    operation: Option<String>,
    /// Only these kinds of events
    #[arg(long, value_delimiter = ',', value_parser = ["login", "change", "denial", "access", "start", "stop", "lost"])]
    kind: Vec<String>,
    /// Only what has failed or was denied, at least in part
    #[arg(long)]
    failed: bool,
    /// Only from this time on, such as 2h or 2027-01-31T08:00
    #[arg(long, value_name = "TIME", value_parser = parse::time, allow_hyphen_values = true)]
    since: Option<i64>,
    /// Only before this time
    #[arg(long, value_name = "TIME", value_parser = parse::time, allow_hyphen_values = true)]
    until: Option<i64>,
    /// Maximum number of events; the latest are shown
    #[arg(long, value_name = "COUNT", default_value_t = 10_000, value_parser = clap::value_parser!(u32).range(1..))]
    limit: u32,
}

fn topic(text: &str) -> Result<(String, TopicPatterns), String> {
    let pattern = TopicPatterns::parse(&[text.to_owned()]);
    Ok((text.to_owned(), pattern.ok_or("no topic has such a name; --resource takes any text")?))
}

impl Flags {
    fn is_in_time(&self, event: &Event) -> bool {
        self.since.is_none_or(|since| since <= event.time_ms())
            && self.until.is_none_or(|until| event.start_ms() < until)
    }

    /// Returns the event if it matches, with only the resources that were asked for.
    fn select(&self, mut event: Event) -> Option<Event> {
        let matches = self.is_in_time(&event)
            && self
                .by
                .as_deref()
                .is_none_or(|user| user.strip_prefix("User:").unwrap_or(user) == event.user())
            && self.from.is_none_or(|address| event.address().parse() == Ok(address.to_canonical()))
            && self.operation.as_ref().is_none_or(|text| event.has_operation(text))
            && (self.kind.is_empty() || self.kind.iter().any(|kind| event.is_of_kind(kind)))
            && !(self.failed && event.is_success());
        let topic = self.topic.as_ref().map(|(text, pattern)| Wanted::Topic(text, pattern));
        let group = self.group.as_deref().map(Wanted::Group);
        let any = self.resource.as_deref().map(Wanted::Any);
        let wanted = Vec::from_iter([topic, group, any].into_iter().flatten());
        (matches && event.narrow(&wanted)).then_some(event)
    }
}

pub fn run(flags: &Flags, context: &Context) -> Done {
    let limit = flags.limit as usize;
    let mut events: Vec<Event> = Vec::new();
    let mut omitted = 0;
    let mut keep_latest = |events: &mut Vec<Event>| {
        events.sort_by_key(Event::time_ms);
        omitted += events.drain(..events.len().saturating_sub(limit)).count();
    };
    let mut lost = 0;
    let mut warnings = Vec::new();
    let mut starts_and_stops = Vec::new();
    // Patterns of the shell often overlap.
    let mut seen = BTreeSet::new();
    for file in
        flags.files.iter().filter(|file| seen.insert(file.canonicalize().unwrap_or_else(|_| file.into())))
    {
        warnings.extend(read::events(file, &mut |event| {
            if event.is_of_kind("lost") && flags.is_in_time(&event) {
                lost += event.count();
            }
            if event.is_of_kind("start") || event.is_of_kind("stop") {
                starts_and_stops.push((event.process(), event.time_ms(), event.is_of_kind("start")));
            }
            events.extend(flags.select(event));
            if events.len() >= 2 * limit {
                keep_latest(&mut events);
            }
        })?);
    }
    keep_latest(&mut events);
    warnings.extend(crashes(starts_and_stops, flags.since.unwrap_or(i64::MIN)));
    if lost > 0 {
        warnings.push(format!("{} were lost in this time; --kind lost shows when", count(lost, "event")));
    }
    if omitted > 0 {
        warnings.push(format!(
            "left out {}; narrow the search, or raise --limit",
            count(omitted, "earlier event")
        ));
    }
    let whole: Vec<&Value> = events.iter().map(Event::json).collect();
    context.show(&whole, |page| {
        table(page, &events);
        page.warn_all(&warnings);
    })
}

/// A warning for each start that follows another one. The events are a process, a time, and whether it has started.
fn crashes(mut events: Vec<(String, i64, bool)>, since_ms: i64) -> Vec<String> {
    events.sort();
    let warning = |[(before, _, had_started), (process, time_ms, has_started)]: &[(String, i64, bool); 2]| {
        let is_crash = before == process && *had_started && *has_started && since_ms <= *time_ms;
        is_crash.then(|| {
            format!("{process} has no stop before its start at {}, so events may be missing", time(*time_ms))
        })
    };
    events.array_windows().filter_map(warning).collect()
}

fn table(page: &mut Page, events: &[Event]) {
    if events.is_empty() {
        page.note("no event matches");
    }
    let text = |text: &str| Cell::from(Some(text).filter(|text| !text.is_empty()));
    let rows = Vec::from_iter(events.iter().flat_map(Event::rows));
    page.table(&rows)
        .column("TIME", |row| time(row.event.time_ms()))
        .wide("LOG", |row| text(row.event.log_name()))
        .wide("SERVICE", |row| text(row.event.service()))
        .column("USER", |row| text(row.event.user()))
        .column("ADDRESS", |row| text(row.event.address()))
        .wide("CLIENT", |row| text(row.event.client_id()))
        .column("OPERATION", |row| text(row.event.operation()))
        .column("RESOURCE", |row| text(&row.resource))
        .column("RESULT", |row| text(row.result).tone_if(row.result != "OK", Tone::Warning))
        .column("DETAILS", |row| text(&row.details));
    page.names(BTreeSet::from_iter(events.iter().map(Event::user).filter(|it| !it.is_empty())));
}
