//! `kafka-reassign-partitions`: moves partitions to other brokers or log directories (Kafka: `ReassignPartitionsCommand`).
//!
//! * [`options`] – the command line; [`plan`] – the files with the partitions, and the assignments that are printed
//! * [`throttles`] – limits of the traffic between brokers while partitions move; [`verify`] – how far moves are

mod options;
mod plan;
mod throttles;
mod verify;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::{Duration, Instant};

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::log_dirs::{alter_replica_directories, describe_replicas};
use klamm_client_core::admin::nodes::describe_cluster;
use klamm_client_core::admin::reassignments::{Reassignment, alter_reassignments, list_reassignments};
use klamm_client_core::admin::topics::describe_topics;
use klamm_client_core::{Cluster, Node};
use klamm_config::Properties;
use klamm_java::JavaHashMap;
use klamm_metadata::placement::{PlacementSpec, UsableBroker, place};

use self::options::{PARSER, ReassignmentAction};
use self::plan::{Plan, Replica, Replicas, names};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::connect::PARTITIONS_PER_ANSWER;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit};
use klamm_tool_base::command_line::files;
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

const UNKNOWN_TOPIC: &str = "org.apache.kafka.common.errors.UnknownTopicOrPartitionException";
const FAILED: &str = "org.apache.kafka.tools.AdminCommandFailedException";
const REFUSED: &str = "org.apache.kafka.tools.AdminOperationException";
/// Between two attempts to start a move to a log directory.
const PAUSE: Duration = Duration::from_millis(100);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let parsed = PARSER.parse(arguments).map_err(Exit::from);
    let parsed = parsed.and_then(|options| options::action(&options).map(|action| (options, action)));
    let (options, action) = match parsed {
        Ok(parsed) => parsed,
        Err(exit) => return ENDING.report(Err(exit), env),
    };
    match perform(action, &options, env) {
        Err(Exit::Line(line)) => writeln!(env.out, "{line}").map(|()| 1),
        Err(Exit::Exception(exception)) => {
            writeln!(env.out, "Error: {}\n{exception}\n", exception.message()).map(|()| 1)
        }
        ended => ENDING.report(ended.map(|()| 0), env),
    }
}

fn perform(action: ReassignmentAction, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let mut properties = match options.value(&options::COMMAND_CONFIG)? {
        Some(path) => settings::load_properties(path)?,
        None => Properties::new(),
    };
    let (option, name) = match options.has(&options::CONTROLLER) {
        true => (&options::CONTROLLER, "bootstrap.controllers"),
        false => (&options::SERVER, "bootstrap.servers"),
    };
    properties.insert(name.to_owned(), options.value(option)?.unwrap_or_default().to_owned());
    properties.entry("client.id".to_owned()).or_insert_with(|| "reassign-partitions-tool".to_owned());
    let cluster = connect::cluster(&properties, env)?;
    let text = match action {
        ReassignmentAction::List => String::new(),
        ReassignmentAction::Generate => {
            files::read_text(options.value(&options::TOPICS_FILE)?.unwrap_or_default())?
        }
        _ => files::read_text(options.value(&options::FILE)?.unwrap_or_default())?,
    };
    let work = async {
        match action {
            ReassignmentAction::List => list(&cluster, env).await,
            ReassignmentAction::Generate => generate(&cluster, &text, options, env).await,
            ReassignmentAction::Execute => execute(&cluster, &text, options, env).await,
            ReassignmentAction::Verify => verify::verify(&cluster, &plan::parse(&text)?, options, env).await,
            ReassignmentAction::Cancel => cancel(&cluster, &plan::parse(&text)?, options, env).await,
        }
    };
    connect::block_on(work)?
}

async fn reassignments(cluster: &Cluster) -> Result<BTreeMap<TopicPartition, Reassignment>, Exception> {
    let listed = list_reassignments(cluster).await;
    listed.map_err(|fault| Exception::of_fault(fault, "listPartitionReassignments").in_future())
}

async fn nodes(cluster: &Cluster) -> Result<Vec<Node>, Exception> {
    let described = describe_cluster(cluster, false).await;
    Ok(described.map_err(|fault| Exception::of_fault(fault, "listNodes").in_future())?.nodes)
}

async fn list(cluster: &Cluster, env: &mut Environment<'_>) -> Result<(), Exit> {
    let moving = reassignments(cluster).await?;
    if moving.is_empty() {
        return Ok(writeln!(env.out, "No partition reassignments found.")?);
    }
    writeln!(env.out, "Current partition reassignments:")?;
    for (partition, Reassignment { replicas, adding, removing }) in &moving {
        let part = |name: &str, ids: &[i32]| match ids {
            [] => String::new(),
            ids => format!(" {name}: {}.", names(ids)),
        };
        let changes = format!("{}{}", part("adding", adding), part("removing", removing));
        writeln!(env.out, "{partition}: replicas: {}.{changes}", names(replicas))?;
    }
    Ok(())
}

/// The replicas of all partitions of some topics.
async fn assignments(cluster: &Cluster, topics: BTreeSet<String>) -> Result<Replicas, Exception> {
    let topics: Vec<String> = topics.into_iter().collect();
    let described = describe_topics(cluster, &topics, PARTITIONS_PER_ANSWER).await;
    let described = described.map_err(|fault| Exception::of_fault(fault, "describeTopics").in_future())?;
    let mut found = Replicas::new();
    for (topic, description) in described {
        let description = description.map_err(|fault| match fault.error_code() {
            Some(ErrorCode::UnknownTopicOrPartition) => {
                Exception::new(UNKNOWN_TOPIC, format!("Topic {topic} not found.")).in_future()
            }
            _ => Exception::of_fault(fault, "describeTopics").in_future(),
        })?;
        let partitions = description.partitions.into_iter();
        found.extend(partitions.map(|it| (TopicPartition::new(topic.as_str(), it.index), it.replicas)));
    }
    Ok(found)
}

/// The log directories of all replicas.
async fn directories(
    cluster: &Cluster,
    partitions: &Replicas,
) -> Result<BTreeMap<Replica, String>, Exception> {
    let replicas = partitions
        .iter()
        .flat_map(|(partition, replicas)| replicas.iter().map(move |broker| (*broker, partition.clone())));
    let alive: BTreeSet<i32> = nodes(cluster).await?.into_iter().map(|node| node.id).collect();
    let replicas = replicas.filter(|(broker, _)| alive.contains(broker)).collect();
    let described = describe_replicas(cluster, &replicas).await;
    let described =
        described.map_err(|fault| Exception::of_fault(fault, "describeReplicaLogDirs").in_future())?;
    Ok(described.into_iter().filter_map(|(replica, found)| Some((replica, found.current?))).collect())
}

async fn generate(
    cluster: &Cluster,
    text: &str,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let is_rack_aware = !options.has(&options::DISABLE_RACK_AWARE);
    let brokers = plan::broker_list(options.value(&options::BROKER_LIST)?.unwrap_or_default())?;
    let topics = plan::topics(text)?;
    let current = assignments(cluster, topics.into_iter().collect()).await?;
    let directories = directories(cluster, &current).await?;
    let usable: Vec<UsableBroker> = nodes(cluster)
        .await?
        .into_iter()
        .filter(|node| brokers.contains(&node.id))
        .map(|node| UsableBroker { id: node.id, rack: node.rack.filter(|_| is_rack_aware), fenced: false })
        .collect();
    let without_rack = usable.iter().filter(|broker| broker.rack.is_none()).count();
    if is_rack_aware && without_rack != 0 && without_rack != usable.len() {
        let why = "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica \
                   assignment without rack information.";
        return Err(Exception::new(REFUSED, why).into());
    }
    let mut proposed = Replicas::new();
    let topics: BTreeSet<&str> = current.keys().map(|partition| &*partition.topic).collect();
    for topic in topics {
        let replicas: Vec<&Vec<i32>> =
            current.iter().filter(|(partition, _)| *partition.topic == *topic).map(|(_, it)| it).collect();
        let spec = PlacementSpec {
            num_partitions: replicas.len() as i32,
            replication_factor: replicas[0].len() as i16,
        };
        let placed = place(spec, usable.clone(), env.rng).map_err(|fault| {
            Exception::new(
                "org.apache.kafka.common.errors.InvalidReplicationFactorException",
                fault.to_string(),
            )
        })?;
        proposed.extend((0..).zip(placed).map(|(index, it)| (TopicPartition::new(topic, index), it)));
    }
    let current = plan::json(&current, &directories);
    writeln!(env.out, "Current partition replica assignment\n{current}\n")?;
    let proposed = plan::json(&proposed, &BTreeMap::new());
    Ok(writeln!(env.out, "Proposed partition reassignment configuration\n{proposed}")?)
}

async fn execute(
    cluster: &Cluster,
    text: &str,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let Plan { partitions, directories: targets } = plan::parse(text)?;
    let proposed = plan::check(&partitions)?;
    let moving = reassignments(cluster).await?;
    if !options.has(&options::ADDITIONAL) && !moving.is_empty() {
        return Err(Exit::line(
            "Cannot execute because there is an existing partition assignment.  Use --additional to override this and \
             create a new partition assignment in addition to the existing one. The --additional flag can also be used to \
             change the throttle by resubmitting the current reassignment.",
        ));
    }
    let alive: BTreeSet<i32> = nodes(cluster).await?.into_iter().map(|node| node.id).collect();
    let mut brokers = JavaHashMap::default();
    for broker in proposed.values().flatten() {
        brokers.insert(*broker, ());
    }
    if let Some((unknown, ())) = brokers.iter().find(|(broker, ())| !alive.contains(broker)) {
        return Err(Exception::new(FAILED, format!("Unknown broker id {unknown}")).into());
    }
    let topics = proposed.keys().map(|partition| partition.topic.to_string()).collect();
    let mut current = assignments(cluster, topics).await?;
    current.retain(|partition, _| proposed.contains_key(partition));
    let missing: Vec<String> = proposed
        .keys()
        .filter(|partition| !current.contains_key(partition))
        .map(ToString::to_string)
        .collect();
    if !missing.is_empty() {
        let why = format!("Unable to find partition: {}", missing.join(", "));
        return Err(Exception::new(UNKNOWN_TOPIC, why).in_future().into());
    }
    let assignment = plan::json(&current, &directories(cluster, &current).await?);
    writeln!(
        env.out,
        "Current partition replica assignment\n\n{assignment}\n\nSave this to use as the --reassignment-json-file \
         option during rollback"
    )?;
    throttles::set(cluster, &moving, &proposed, &current, &targets, options, env).await?;
    let wanted = proposed.iter().map(|(partition, replicas)| (partition.clone(), Some(replicas.clone())));
    let allow_other_factor = !options.has(&options::SAME_FACTOR);
    alter(cluster, wanted.collect(), allow_other_factor, "Error reassigning partition(s):").await?;
    let plural = if proposed.len() == 1 { "" } else { "s" };
    let started: Vec<String> = proposed.keys().map(ToString::to_string).collect();
    writeln!(env.out, "Successfully started partition reassignment{plural} for {}", started.join(","))?;
    move_directories(cluster, targets, options, env).await
}

async fn alter(
    cluster: &Cluster,
    targets: BTreeMap<TopicPartition, Option<Vec<i32>>>,
    allow_other_factor: bool,
    head: &str,
) -> Result<(), Exit> {
    let altered = alter_reassignments(cluster, &targets, allow_other_factor).await;
    let altered = match altered {
        Ok(altered) => altered,
        Err(fault) => targets.into_keys().map(|partition| (partition, Err(fault.clone()))).collect(),
    };
    let why = |(partition, result): (TopicPartition, Result<(), klamm_client_core::ClientFault>)| {
        let exception = Exception::of_fault(result.err()?, "alterPartitionReassignments");
        Some(format!("{partition}: {}", exception.message()))
    };
    let refused: Vec<String> = altered.into_iter().filter_map(why).collect();
    match refused.is_empty() {
        true => Ok(()),
        false => Err(Exit::line(format!("{head}\n{}", refused.join("\n")))),
    }
}

/// Starts the moves between log directories. A broker refuses those of replicas that it does not have yet.
async fn move_directories(
    cluster: &Cluster,
    mut pending: BTreeMap<Replica, String>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let timeout = options.number::<i64>(&options::TIMEOUT)?.unwrap_or_default().max(0).unsigned_abs();
    let deadline = Instant::now() + Duration::from_millis(timeout);
    while !pending.is_empty() {
        let altered = alter_replica_directories(cluster, &pending).await;
        let altered = altered.map_err(|fault| Exception::of_fault(fault, "alterReplicaLogDirs"))?;
        for (replica, result) in altered {
            let name = plan::name(&replica);
            match result {
                Ok(()) => {
                    let directory = pending.remove(&replica).unwrap_or_default();
                    let (broker, partition) = replica;
                    writeln!(
                        env.out,
                        "Successfully started moving log directory to {directory} for replica {partition} with broker \
                         {broker} "
                    )?;
                }
                Err(fault) if fault.error_code() == Some(ErrorCode::ReplicaNotAvailable) => {}
                Err(_) => {
                    return Err(Exception::new(FAILED, format!("Failed to alter dir for {name}")).into());
                }
            }
        }
        if !pending.is_empty() && Instant::now() >= deadline {
            let plural = if pending.len() == 1 { "" } else { "s" };
            let late: Vec<String> = pending.keys().map(plan::name).collect();
            return Err(Exit::line(format!(
                "Timed out before log directory move{plural} could be started for: {}",
                late.join(",")
            )));
        }
        if !pending.is_empty() {
            tokio::time::sleep(PAUSE).await;
        }
    }
    Ok(())
}

async fn cancel(
    cluster: &Cluster,
    plan: &Plan,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let moving = reassignments(cluster).await?;
    let named: BTreeSet<&TopicPartition> = plan.partitions.iter().map(|(partition, _)| partition).collect();
    let moving: BTreeMap<TopicPartition, Option<Vec<i32>>> =
        moving.into_keys().filter(|partition| named.contains(partition)).map(|it| (it, None)).collect();
    if moving.is_empty() {
        writeln!(env.out, "None of the specified partition reassignments are active.")?;
    } else {
        let plural = if moving.len() == 1 { "" } else { "s" };
        let cancelled: Vec<String> = moving.keys().map(ToString::to_string).collect();
        alter(cluster, moving, true, &format!("Error cancelling partition reassignment{plural} for:"))
            .await?;
        let cancelled = cancelled.join(",");
        writeln!(env.out, "Successfully cancelled partition reassignment{plural} for: {cancelled}")?;
    }
    let active = verify::active_moves(cluster, &plan.directories).await?;
    if active.is_empty() {
        // Kafka ends this line without a line end.
        write!(env.out, "None of the specified partition moves are active.")?;
    } else {
        move_directories(cluster, active, options, env).await?;
    }
    if !options.has(&options::PRESERVE_THROTTLES) {
        throttles::clear(cluster, &plan.partitions, env).await?;
    }
    Ok(())
}

/// A setting that cannot be changed.
fn not_altered(fault: klamm_client_core::ClientFault) -> Exception {
    Exception::of_fault(fault, "incrementalAlterConfigs").in_future()
}
