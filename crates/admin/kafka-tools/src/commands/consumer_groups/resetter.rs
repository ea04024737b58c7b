//! The steps of a reset, for all kinds of groups (Kafka: `GroupOffsetsResetter`).

use std::collections::{BTreeMap, BTreeSet};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupState;
use klamm_client_core::admin::groups::alter_offsets;
use klamm_client_core::admin::plans::offsets::{Position, Target};
use klamm_client_core::admin::records::{IsolationLevel, OffsetSpec, list_offsets};
use klamm_java::{JavaHashMap, java_list};
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::{self, Exception};

use super::plan::{self, Offsets, Positions};
use super::{committed, csv, datetime, in_runtime, of_group_call, options, print_error, topics};

/// There is no record at or after the timestamp.
const UNKNOWN_OFFSET: i64 = -1;

/// The new offsets from the command line. Only one field is set.
pub struct Request {
    to_offset: Option<i64>,
    to_datetime: Option<String>,
    by_duration: Option<String>,
    shift_by: Option<i64>,
    from_file: Option<String>,
}

/// The offsets that a group has before the reset.
pub enum Current {
    Committed,
    Given(BTreeMap<TopicPartition, i64>),
}

impl Request {
    /// # Errors
    /// Values that are not numbers, or too many values.
    pub fn of(options: &Options) -> Result<Request, Exit> {
        let first = |option| options.values(option).first().map(|value| (*value).to_owned());
        Ok(Request {
            to_offset: options.numbers(&options::TO_OFFSET)?.first().copied(),
            from_file: first(&options::FROM_FILE),
            to_datetime: first(&options::TO_DATETIME),
            by_duration: options.value(&options::BY_DURATION)?.map(str::to_owned),
            shift_by: options.number(&options::SHIFT_BY)?,
        })
    }

    pub async fn plan(
        &self,
        group_id: &str,
        partitions: &[TopicPartition],
        current: Current,
        cluster: &Cluster,
        options: &Options,
        env: &mut Environment<'_>,
    ) -> Result<Offsets, Exit> {
        let target = match (self.to_offset, self.shift_by) {
            (Some(offset), _) => Target::Offset(offset),
            _ if options.has(&options::TO_EARLIEST) => Target::Earliest,
            _ if options.has(&options::TO_LATEST) => Target::Latest,
            (_, Some(by)) => Target::Shift(by),
            _ => match (self.timestamp(env)?, &self.from_file) {
                (Some(timestamp), _) => Target::TimeMs(timestamp),
                (_, Some(path)) => return from_file(path, group_id, cluster, options, env).await,
                _ if options.has(&options::TO_CURRENT) => Target::Current,
                _ => return Err(options::no_scenario()),
            },
        };
        let positions =
            positions(cluster, group_id, partitions, target, IsolationLevel::ReadUncommitted, current)
                .await?;
        if let Target::TimeMs(_) = target {
            warn_about_empty(&positions, env)?;
        }
        let plan = plan::requested(partitions, target, &positions)?;
        match target {
            Target::Offset(_) | Target::Shift(_) => clamped(&plan, &positions, env),
            _ => Ok(plan),
        }
    }

    /// The time of `--to-datetime` or `--by-duration`, ms since 1970.
    pub fn timestamp(&self, env: &Environment<'_>) -> Result<Option<i64>, Exit> {
        if let Some(text) = &self.to_datetime {
            let time = datetime::date_time(text);
            let thrown =
                |fault: datetime::NoDateTime| Exception::new("java.lang.RuntimeException", fault.to_string());
            return Ok(Some(time.map_err(thrown)?));
        }
        let Some(text) = &self.by_duration else { return Ok(None) };
        let time = datetime::before(env.now_ms, text);
        let thrown = |fault: datetime::NoDuration| {
            Exception::new("java.time.format.DateTimeParseException", fault.to_string())
        };
        Ok(Some(time.map_err(thrown)?))
    }
}

pub fn is_not_found(thrown: &Exception) -> bool {
    thrown.wraps(ErrorCode::GroupIdNotFound)
}

pub fn say_active(group_id: &str, state: GroupState, env: &mut Environment<'_>) -> std::io::Result<()> {
    let text = format!(
        "Assignments can only be reset if the group '{group_id}' is inactive, but the current state is {state}."
    );
    print_error(&text, env)
}

/// The partitions of arguments such as `topic` and `topic:0,1`.
pub async fn named_partitions(cluster: &Cluster, arguments: &[&str]) -> Result<Vec<TopicPartition>, Exit> {
    let (named, whole): (Vec<&str>, Vec<&str>) =
        arguments.iter().partition(|argument| argument.contains(':'));
    let mut partitions = Vec::new();
    for argument in named {
        partitions.extend(topics::with_partitions(argument)?);
    }
    let names: BTreeSet<String> = whole.iter().map(|name| (*name).to_owned()).collect();
    let described: JavaHashMap<String, _> = topics::describe(cluster, &names).await.into_iter().collect();
    for (topic, described) in described {
        // Kafka unpacks the exception of a future here, and prints only its message.
        let described = described.map_err(|thrown| unpacked(&thrown))?;
        partitions.extend(described.partitions.iter().map(|p| TopicPartition::new(topic.as_str(), p.index)));
    }
    Ok(partitions)
}

/// One kind of offset of some partitions.
///
/// # Errors
/// The first exception, as Kafka's tool throws it.
pub async fn offsets_of(
    cluster: &Cluster,
    partitions: BTreeSet<TopicPartition>,
    spec: OffsetSpec,
) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
    isolated_offsets_of(cluster, partitions, spec, IsolationLevel::ReadUncommitted).await
}

async fn isolated_offsets_of(
    cluster: &Cluster,
    partitions: BTreeSet<TopicPartition>,
    spec: OffsetSpec,
    isolation: IsolationLevel,
) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
    let wanted = partitions.into_iter().map(|partition| (partition, spec)).collect();
    let found = list_offsets(cluster, &wanted, isolation).await;
    let found = found.into_iter().map(|(partition, offset)| {
        let thrown = |fault| Exception::of_partition_fault(fault, "listOffsets", &partition).in_future();
        let offset = offset.map_err(|fault| in_runtime(thrown(fault)))?.offset;
        Ok((partition, offset))
    });
    found.collect()
}

/// The cause of a future's exception.
fn unpacked(thrown: &Exception) -> Exception {
    let text = thrown.message();
    let (class, message) = text.split_once(": ").unwrap_or((exception::KAFKA, text));
    Exception {
        class: class.to_owned().into(),
        message: Some(message.to_owned()),
        cause: None,
        wrapped: None,
    }
}

pub async fn committed_places(
    cluster: &Cluster,
    group_id: &str,
) -> Result<BTreeMap<TopicPartition, i64>, Exception> {
    let committed = committed(cluster, group_id).await?;
    Ok(committed.into_iter().map(|(partition, committed)| (partition, committed.offset)).collect())
}

/// Checks that all partitions exist and have a leader.
pub async fn check_partitions(cluster: &Cluster, partitions: &[TopicPartition]) -> Result<(), Exit> {
    let topics = topics::describe_all(cluster, partitions.iter()).await.map_err(in_runtime)?;
    let named = |wanted: Option<bool>| {
        let matching = partitions.iter().filter(|partition| topics::has_leader(&topics, partition) == wanted);
        matching.map(TopicPartition::to_string).collect::<Vec<_>>().join(",")
    };
    let missing = named(None);
    let leaderless = named(Some(false));
    let refuse = |error, partitions: &str, what| {
        let text = format!("The partitions \"{partitions}\" {what}");
        Err(Exception::of_code(error, Some(text)).into())
    };
    if !missing.is_empty() {
        return refuse(ErrorCode::UnknownTopicOrPartition, &missing, "do not exist");
    }
    if !leaderless.is_empty() {
        return refuse(ErrorCode::LeaderNotAvailable, &leaderless, "have no leader");
    }
    Ok(())
}

/// Reads only the offsets that `target` needs, as Kafka does: a leader may be unreachable. The others limit nothing.
pub async fn positions(
    cluster: &Cluster,
    group_id: &str,
    partitions: &[TopicPartition],
    target: Target,
    isolation: IsolationLevel,
    current: Current,
) -> Result<Positions, Exception> {
    let mut all = BTreeSet::new();
    all.extend(partitions.iter().cloned());
    let mut committed = BTreeMap::new();
    let mut at_time = BTreeMap::new();
    match target {
        Target::Shift(_) | Target::Current => {
            committed = match current {
                Current::Committed => committed_places(cluster, group_id).await?,
                Current::Given(offsets) => offsets,
            }
        }
        Target::TimeMs(ms) => {
            at_time = isolated_offsets_of(cluster, all.clone(), OffsetSpec::Timestamp(ms), isolation).await?
        }
        _ => {}
    }
    at_time.retain(|_, offset| *offset != UNKNOWN_OFFSET);
    let needs_start = matches!(target, Target::Earliest | Target::Offset(_) | Target::Shift(_));
    let needs_end = |id: &TopicPartition| match target {
        Target::Earliest => false,
        Target::Current => !committed.contains_key(id),
        _ => !at_time.contains_key(id),
    };
    let mut with_start = all.clone();
    let mut with_end = all.clone();
    with_start.retain(|_| needs_start);
    with_end.retain(needs_end);
    let starts = offsets_of(cluster, with_start, OffsetSpec::Earliest).await?;
    let ends = isolated_offsets_of(cluster, with_end, OffsetSpec::Latest, isolation).await?;
    let mut positions = Positions::new();
    for id in all {
        let start = starts.get(&id).copied().unwrap_or(0);
        let end = ends.get(&id).copied().unwrap_or(i64::MAX);
        let position =
            Position { start, end, committed: committed.remove(&id), at_time: at_time.remove(&id) };
        positions.insert(id, position);
    }
    Ok(positions)
}

/// The plan, limited to the offsets in the logs.
fn clamped(plan: &Offsets, positions: &Positions, env: &mut Environment<'_>) -> Result<Offsets, Exit> {
    const CLASS: &str = "org.apache.kafka.tools.GroupOffsetsResetter";
    let (plan, warnings) = plan::clamp(plan, positions);
    for warning in warnings {
        log::warn(env, CLASS, warning)?;
    }
    Ok(plan)
}

/// Prints a warning for each partition without a record at or after the requested time.
fn warn_about_empty(positions: &Positions, env: &mut Environment<'_>) -> Result<(), Exit> {
    let empty = positions.iter().filter(|(_, position)| position.at_time.is_none());
    let empty: JavaHashMap<TopicPartition, ()> =
        empty.map(|(partition, _)| (partition.clone(), ())).collect();
    for TopicPartition { topic, partition } in empty.keys() {
        writeln!(
            env.out,
            "\nWarn: Partition {partition} from topic {topic} is empty. Falling back to latest known offset."
        )?;
    }
    Ok(())
}

async fn from_file(
    path: &str,
    group_id: &str,
    cluster: &Cluster,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<Offsets, Exit> {
    let unreadable = |_| Exception::new("java.io.IOException", format!("Unable to read file {path}"));
    let text = std::fs::read(path).map_err(|fault| in_runtime(unreadable(fault)))?;
    let groups: Vec<String> = options.values(&options::GROUP).into_iter().map(str::to_owned).collect();
    let plan = csv::read_plan(String::from_utf8_lossy(&text).trim_start_matches('\u{feff}'), &groups);
    let plan = plan.map_err(|fault| Exception::new("java.lang.RuntimeException", fault.to_string()))?;
    match plan.into_iter().find(|(group, _)| group == group_id) {
        Some((_, offsets)) => {
            let partitions = Vec::from_iter(offsets.keys().cloned());
            clamped(
                &offsets,
                &positions(
                    cluster,
                    group_id,
                    &partitions,
                    Target::Offset(0),
                    IsolationLevel::ReadUncommitted,
                    Current::Committed,
                )
                .await?,
                env,
            )
        }
        None => {
            print_error(&format!("No reset plan for group {group_id} found."), env)?;
            Ok(Offsets::default())
        }
    }
}

pub async fn execute(group_id: &str, plan: &Offsets, cluster: &Cluster) -> Result<(), Exception> {
    let offsets = plan.iter().map(|(partition, offset)| (partition.clone(), *offset)).collect();
    let codes = alter_offsets(cluster, group_id, &offsets).await;
    let codes = codes.map_err(|fault| of_group_call(fault, "offsetCommit"))?;
    let failed: JavaHashMap<TopicPartition, ErrorCode> =
        codes.into_iter().filter(|(_, code)| !code.is_none()).collect();
    match failed.values().next() {
        None => Ok(()),
        Some(code) => {
            let partitions = java_list(failed.keys());
            let text = format!("Failed altering group offsets for the following partitions: {partitions}");
            Err(Exception::of_code(*code, Some(text)))
        }
    }
}

/// The plans as CSV, with an empty line behind them.
pub fn export(plans: &JavaHashMap<String, Offsets>, options: &Options) -> String {
    let with_groups = options.values(&options::GROUP).len() != 1;
    let mut text = String::new();
    for (group_id, offsets) in plans.iter() {
        let group = with_groups.then_some(group_id.as_str());
        offsets.iter().for_each(|(partition, offset)| text.push_str(&csv::write(group, partition, *offset)));
    }
    text.push('\n');
    text
}
