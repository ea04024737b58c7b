//! The new offsets of input topics and intermediate topics.

use klamm_base::TopicPartition;
use klamm_client_core::admin::plans::offsets::{Position, Target};
use klamm_client_core::consumer::{OffsetReset, OffsetSpec};
use klamm_client_core::{Cluster, ConsumerOptions};
use klamm_java::java_list;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::files::read_text;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::options::{DRY_RUN, FROM_FILE, INPUT_TOPICS, INTERMEDIATE_TOPICS};
use crate::commands::consumer_groups::datetime;
use crate::commands::consumer_groups::options::{SHIFT_BY, TO_DATETIME, TO_LATEST, TO_OFFSET};
use crate::commands::consumer_groups::plan::Offsets;
use crate::commands::consumer_groups::resetter::{self, Current, Request};

const PARSE: &str = "java.text.ParseException";
const NO_OFFSET: &str = "org.apache.kafka.clients.consumer.NoOffsetForPartitionException";

/// The application's group.
pub struct Group<'a> {
    pub cluster: &'a Cluster,
    pub id: &'a str,
    /// Kafka's tool finds the offsets with a consumer, so its isolation level and `auto.offset.reset` apply.
    pub consumer: &'a ConsumerOptions,
}

/// `topics` are those that exist. Returns whether all named topics do.
pub async fn reset(
    group: &Group<'_>,
    topics: &[String],
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<bool, Exit> {
    let Group { cluster, id, .. } = *group;
    let inputs = options.values(&INPUT_TOPICS);
    let intermediates = options.values(&INTERMEDIATE_TOPICS);
    announce(&inputs, &intermediates, env)?;
    let exists = |name: &&str| topics.iter().any(|topic| topic == name);
    let (inputs, missing_inputs): (Vec<&str>, Vec<&str>) = inputs.into_iter().partition(exists);
    let (mut intermediates, missing_intermediates): (Vec<&str>, Vec<&str>) =
        intermediates.into_iter().partition(exists);
    for (kind, label, missing) in
        [("input", "Topic: ", &missing_inputs), ("intermediate", "Topic:", &missing_intermediates)]
    {
        if !missing.is_empty() {
            writeln!(env.out, "Following {kind} topics are not found, skipping them")?;
        }
        missing.iter().try_for_each(|topic| writeln!(env.out, "{label}{topic}"))?;
    }
    intermediates.retain(|topic| !inputs.contains(topic));
    let mut plan = match of_inputs(group, &inputs, options, env).await {
        Err(Exit::Exception(thrown)) if [PARSE, "java.io.IOException"].contains(&&*thrown.class) => {
            writeln!(env.err, "ERROR: Resetting offsets failed.")?;
            return Err(thrown.into());
        }
        plan => plan?,
    };
    if !intermediates.is_empty() {
        writeln!(
            env.out,
            "Following intermediate topics offsets will be reset to end (for consumer group {id})"
        )?;
    }
    for (partition, position) in positions(group, &intermediates, Target::Latest).await? {
        writeln!(env.out, "Topic: {}", partition.topic)?;
        plan.insert(partition, position.end);
    }
    if !plan.is_empty() {
        if !options.has(&DRY_RUN) {
            resetter::execute(id, &plan, cluster).await?;
        }
        writeln!(env.out, "Done.")?;
    }
    Ok(missing_inputs.is_empty() && missing_intermediates.is_empty())
}

fn announce(inputs: &[&str], intermediates: &[&str], env: &mut Environment<'_>) -> Result<(), Exit> {
    if !intermediates.is_empty() {
        writeln!(
            env.out,
            "WARN: `--intermediate-topics` is deprecated and will be removed in a future release"
        )?;
    } else if inputs.is_empty() {
        writeln!(env.out, "No input or intermediate topics specified. Skipping seek.")?;
    }
    for (action, topics) in
        [("Reset-offsets for input", inputs), ("Seek-to-end for intermediate", intermediates)]
    {
        if !topics.is_empty() {
            writeln!(env.out, "{action} topics {}", java_list(topics))?;
        }
    }
    Ok(())
}

/// The partitions of topics, in the order in which Kafka's tool prints them.
async fn positions(
    group: &Group<'_>,
    topics: &[&str],
    target: Target,
) -> Result<Vec<(TopicPartition, Position)>, Exit> {
    let Group { cluster, id, consumer } = *group;
    let partitions = resetter::named_partitions(cluster, topics).await?;
    let isolation = consumer.isolation_level;
    let positions =
        resetter::positions(cluster, id, &partitions, target, isolation, Current::Committed).await?;
    Ok(positions.into_iter().collect::<klamm_java::JavaHashMap<_, _>>().into_iter().collect())
}

async fn of_inputs(
    group: &Group<'_>,
    inputs: &[&str],
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<Offsets, Exit> {
    let mut plan = Offsets::default();
    let id = group.id;
    if inputs.is_empty() {
        return Ok(plan);
    }
    writeln!(env.out, "Following input topics offsets will be reset to (for consumer group {id})")?;
    let target = target(options, env)?;
    let file = options.value(&FROM_FILE)?.map(read_plan).transpose()?;
    let mut found = positions(group, inputs, target).await?;
    if let Target::Shift(_) = target {
        begin_without_commits(group, inputs, &mut found, env.now_ms).await?;
    }
    for (partition, position) in found {
        let lacks = || Exception::illegal_argument(format!("The reset plan has no offset for {partition}"));
        let in_file =
            file.as_ref().map(|file| file.get(&partition).copied().ok_or_else(lacks)).transpose()?;
        let offset = new_offset(&partition, position, in_file.map_or(target, Target::Offset), env)?;
        plan.insert(partition, offset);
    }
    if let Some((other, _)) = file.iter().flat_map(|file| file.iter()).find(|(id, _)| plan.get(*id).is_none())
    {
        return Err(Exception::illegal_argument(format!(
            "{other} of the reset plan is not in an input topic"
        ))
        .into());
    }
    for (TopicPartition { topic, partition }, offset) in plan.iter() {
        writeln!(env.out, "Topic: {topic} Partition: {partition} Offset: {offset}")?;
    }
    Ok(plan)
}

/// Without a commit, a shift begins where `auto.offset.reset` says.
async fn begin_without_commits(
    group: &Group<'_>,
    inputs: &[&str],
    found: &mut [(TopicPartition, Position)],
    now_ms: i64,
) -> Result<(), Exit> {
    let by_time = match group.consumer.offset_reset {
        OffsetReset::ByDuration { ago_ms } => {
            positions(group, inputs, Target::TimeMs(now_ms.saturating_sub_unsigned(ago_ms).max(0))).await?
        }
        _ => Vec::new(),
    };
    for (id, position) in found.iter_mut().filter(|(_, position)| position.committed.is_none()) {
        position.committed = match group.consumer.offset_reset {
            OffsetReset::To(OffsetSpec::Earliest) => Some(position.start),
            OffsetReset::Fail => {
                let text = format!("Undefined offset with no reset policy for partitions: [{id}]");
                return Err(Exception::new(NO_OFFSET, text).into());
            }
            _ => by_time
                .iter()
                .find(|(other, _)| other == id)
                .and_then(|(_, it)| it.at_time)
                .or(Some(position.end)),
        };
    }
    Ok(())
}

/// With a file, an offset that the file replaces.
fn target(options: &Options, env: &Environment<'_>) -> Result<Target, Exit> {
    if let Some(text) = options.value(&TO_DATETIME)? {
        let thrown = |fault: datetime::NoDateTime| {
            Exception::new(PARSE, fault.to_string().trim_start_matches("java.text.ParseException: "))
        };
        return Ok(Target::TimeMs(datetime::date_time(text).map_err(thrown)?));
    }
    Ok(
        match (options.number(&TO_OFFSET)?, options.number(&SHIFT_BY)?, Request::of(options)?.timestamp(env)?)
        {
            (Some(offset), ..) => Target::Offset(offset),
            (_, Some(by), _) => Target::Shift(by),
            (.., Some(ms)) => Target::TimeMs(ms),
            _ if options.has(&FROM_FILE) => Target::Offset(0),
            _ if options.has(&TO_LATEST) => Target::Latest,
            _ => Target::Earliest,
        },
    )
}

/// Prints why the offset is not the requested one.
fn new_offset(
    id: &TopicPartition,
    position: Position,
    target: Target,
    env: &mut Environment<'_>,
) -> Result<i64, Exit> {
    let requested = position.requested(target).unwrap_or_default();
    let offset = position.limited(requested);
    match target {
        Target::TimeMs(_) if position.at_time.is_none() => writeln!(
            env.out,
            "Partition {} from topic {} is empty, without a committed record. Falling back to latest known offset.",
            id.partition, id.topic
        )?,
        Target::Offset(_) | Target::Shift(_) if offset == position.end || offset == position.start => {
            let what =
                if requested >= position.end.into() { "higher than latest" } else { "lower than earliest" };
            writeln!(env.out, "New offset ({requested}) is {what} offset. Value will be set to {offset}")?;
        }
        _ => {}
    }
    Ok(offset)
}

fn read_plan(path: &str) -> Result<Offsets, Exception> {
    parse_plan(&read_text(path)?)
}

fn parse_plan(text: &str) -> Result<Offsets, Exception> {
    let text = text.trim_start_matches('\u{feff}').trim_end();
    if text.is_empty() {
        return Err(Exception::new(PARSE, "Error parsing reset plan CSV file. It is empty,"));
    }
    let row = |line: &str| {
        let [topic, partition, offset] = Vec::from_iter(line.split(',').map(str::trim))[..] else {
            return Err(Exception::new(
                PARSE,
                "Reset plan CSV file is not following the format `TOPIC,PARTITION,OFFSET`.",
            ));
        };
        let invalid =
            |text| Exception::new("java.lang.NumberFormatException", format!("For input string: \"{text}\""));
        let partition = TopicPartition::new(topic, partition.parse().map_err(|_| invalid(partition))?);
        Ok((partition, offset.parse().map_err(|_| invalid(offset))?))
    };
    text.lines().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plans_are_read_as_spreadsheets_save_them() {
        let plan = parse_plan("\u{feff}orders,0,7\r\norders,1,9\r\n\r\n").expect("a plan");
        assert_eq!((plan.get(&TopicPartition::new("orders", 0)), plan.len()), (Some(&7), 2));
        assert_eq!(parse_plan("orders,x,7").expect_err("no number").message(), "For input string: \"x\"");
        assert!(["", "orders,0", "a,0,1\n\nb,0,1"].iter().all(|text| parse_plan(text).is_err()));
    }
}
