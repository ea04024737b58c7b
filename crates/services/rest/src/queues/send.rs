//! Writes jobs to the topic of a queue. A time that the group would not keep is refused.

use std::ops::RangeInclusive;
use std::time::Duration;

use klamm_client_core::runtime::now_ms;
use klamm_http::Response;
use klamm_settings::QueueConfig;
use klamm_wire::share::jobs::NEVER_MS;
use tokio::time::{Instant, sleep};

use super::job::{self, Format};
use super::{RETRY_PAUSE, SCHEDULE, group_of, results, topic_of};
use crate::call::Call;
use crate::fault::{Fault, Kind, Result};
use crate::json::{Fields, Json, missing};
use crate::producing::{Draft, produce};

pub const FIELDS: &[&str] = &["jobs", "format"];
const DELIVER_AT: &str = "klamm.deliver.at";
/// The times of jobs, from the year 2001 on. A smaller number is most likely one of seconds.
const TIMES_MS: RangeInclusive<i64> = 1_000_000_000_000..=NEVER_MS - 1;
/// Time in which a node learns of settings that were changed at another one.
const NEW_SETTINGS_TIME: Duration = Duration::from_secs(1);

pub async fn send(call: &Call<'_>) -> Result<Response> {
    let group = group_of(call)?;
    let fields = call.fields(FIELDS)?;
    let format = Format::of_request(&fields)?;
    let now_ms = now_ms();
    let mut longest_delay_ms = 0;
    let drafts = fields.list("jobs", |json| {
        let (draft, time_ms) = new_job(json, format, now_ms)?;
        longest_delay_ms = longest_delay_ms.max(time_ms.unwrap_or(now_ms) - now_ms);
        Ok(Draft { timestamp_ms: Some(now_ms), ..draft })
    });
    let drafts = drafts?.ok_or_else(|| missing("jobs"))?;
    let topic = topic_of(call).await?;
    let start = Instant::now();
    while let Some(cause) = broken_promise(call, group, longest_delay_ms) {
        if start.elapsed() >= NEW_SETTINGS_TIME {
            return Err(Fault::new(Kind::Conflict, format!("no job was sent: {cause}")));
        }
        sleep(RETRY_PAUSE).await;
    }
    let delivered = produce(call, &topic.name, &drafts).await?.into_iter();
    let described = delivered
        .map(|result| result.map(|it| format!(",\"partition\":{},\"offset\":{}", it.partition, it.offset)));
    Ok(results::response(&Vec::from_iter(described)))
}

/// The record of a job, and its time if it has one.
fn new_job(json: Json<'_>, format: Format, now_ms: i64) -> Result<(Draft, Option<i64>)> {
    let fields = Fields::of(json, job::FIELDS)?;
    fields.at_most_one("delay_ms", "deliver_at_ms")?;
    let mut draft = job::draft(&fields, format)?;
    let delay_ms = fields.integer("delay_ms", 0..=TIMES_MS.end() - now_ms)?;
    let after_delay = delay_ms.filter(|delay_ms| *delay_ms > 0).map(|delay_ms| now_ms + delay_ms);
    let time_ms = fields.integer("deliver_at_ms", TIMES_MS)?.or(after_delay);
    let own_headers: Vec<_> =
        draft.headers.iter().filter(|(name, _)| name == DELIVER_AT.as_bytes()).collect();
    match (time_ms, own_headers.as_slice()) {
        (None, []) => Ok((draft, None)),
        (Some(time_ms), []) => {
            draft.headers.push((DELIVER_AT.into(), Some(time_ms.to_string().into_bytes())));
            Ok((draft, Some(time_ms)))
        }
        (None, [(_, value)]) => {
            let message = || format!("the header {DELIVER_AT} must be milliseconds since 1970, in digits");
            let time_ms =
                value.as_deref().and_then(time_of_header).ok_or_else(|| Fault::invalid(message()))?;
            Ok((draft, Some(time_ms)))
        }
        _ => Err(Fault::invalid(format!("it has two times; remove the header {DELIVER_AT}"))),
    }
}

fn time_of_header(value: &[u8]) -> Option<i64> {
    let digits = str::from_utf8(value).ok().filter(|_| value.iter().all(u8::is_ascii_digit))?;
    digits.parse().ok().filter(|time_ms| TIMES_MS.contains(time_ms))
}

/// Why a job with this delay would run early, or never. The node is asked, because a sender needs no right on the group.
fn broken_promise(call: &Call<'_>, group: &str, delay_ms: i64) -> Option<String> {
    if delay_ms == 0 {
        return None;
    }
    let node = &call.context.options.node;
    let topic = call.parameter("topic");
    let Some(queue) = QueueConfig::of_group(&node.group_settings(group)).filter(|it| it.has_schedule) else {
        return Some(format!(
            "group {group} would deliver a job before its time; create the queue with PUT, or set {SCHEDULE}=true for \
             the group"
        ));
    };
    if delay_ms > queue.delay_max_ms {
        let limit = queue.delay_max_ms;
        return Some(format!(
            "a job would wait {delay_ms} ms, but group {group} has klamm.share.delay.max.ms={limit}"
        ));
    }
    let retention_ms = node.retention_ms(topic).filter(|retention_ms| delay_ms >= *retention_ms)?;
    Some(format!(
        "a job would wait {delay_ms} ms, but topic {topic} deletes it after retention.ms={retention_ms}; raise that in \
         topic_settings of PUT"
    ))
}
