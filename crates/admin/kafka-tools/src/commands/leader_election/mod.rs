//! `kafka-leader-election`: elects the preferred leaders of partitions, or unclean ones (Kafka: `LeaderElectionCommand`).

mod json;

use std::collections::BTreeSet;
use std::io;
use std::str::FromStr;

use klamm_base::{ErrorCode, TopicPartition};
use klamm_client_core::admin::elections::{Elected, ElectionType, elect_leaders};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::JavaHashMap;

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::files;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::exception::{Exception, TIMEOUT};

const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.").takes("host:port");
const ADMIN_CONFIG: Opt =
    Opt::new("admin.config", "(DEPRECATED) Old name of --command-config.").takes("config file");
const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("Config file");
const PATH_TO_JSON_FILE: Opt = Opt::new(
    "path-to-json-file",
    "JSON file with the partitions:\n{\"partitions\":\n  [{\"topic\": \"foo\", \"partition\": 1}]}",
)
.takes("Path to JSON file");
const TOPIC: Opt = Opt::new("topic", "With --partition: elect the leader of one partition of this topic.")
    .takes("topic name");
const PARTITION: Opt =
    Opt::new("partition", "With --topic: number of the partition.").takes("partition id").of(Kind::Integer);
const ALL: Opt = Opt::new("all-topic-partitions", "Elect leaders for all partitions that need it.");
const ELECTION_TYPE: Opt = Opt::new(
    "election-type",
    "REQUIRED: preferred makes the first replica of each partition the leader. unclean elects a replica that \
     is not in sync if there is no other; this may lose records.",
)
.takes("election type");
const PARSER: Parser = Parser::new(&[
    BOOTSTRAP_SERVER,
    ADMIN_CONFIG,
    COMMAND_CONFIG,
    PATH_TO_JSON_FILE,
    TOPIC,
    PARTITION,
    ALL,
    ELECTION_TYPE,
]);

/// The client's timeouts when its settings have none.
const TIMEOUTS: [(&str, &str); 2] = [("default.api.timeout.ms", "30000"), ("request.timeout.ms", "15000")];

/// An [`ElectionType`] as the option names it, in any case.
struct Named(ElectionType);

impl FromStr for Named {
    type Err = ();

    fn from_str(name: &str) -> Result<Named, ()> {
        match name.to_lowercase().as_str() {
            "preferred" => Ok(Named(ElectionType::Preferred)),
            "unclean" => Ok(Named(ElectionType::Unclean)),
            _ => Err(()),
        }
    }
}

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    let purpose = "This tool attempts to elect a new leader for a set of topic partitions. The type of elections \
                   supported are preferred replicas and unclean replicas.";
    checks::maybe_print_help_or_version(&options, purpose)?;
    validate(&options)?;
    let election = options.number::<Named>(&ELECTION_TYPE)?.map_or(ElectionType::Preferred, |named| named.0);
    let partitions = partitions(&options)?;
    let config = if options.has(&ADMIN_CONFIG) {
        writeln!(
            env.out,
            "Option --admin.config has been deprecated and will be removed in a future version. Use --command-config \
             instead."
        )?;
        ADMIN_CONFIG
    } else {
        COMMAND_CONFIG
    };
    let mut properties = settings::command_config(&options, &config)?;
    let servers = options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    for (name, value) in TIMEOUTS {
        properties.entry(name.to_owned()).or_insert_with(|| value.to_owned());
    }
    let cluster = connect::cluster(&properties, env)?;
    connect::block_on(elect(&cluster, election, partitions.as_ref(), env))?
}

fn validate(options: &Options) -> Result<(), Exit> {
    let required = [("bootstrap-server", &BOOTSTRAP_SERVER), ("election-type", &ELECTION_TYPE)];
    let missing: Vec<&str> =
        required.iter().filter(|(_, option)| !options.has(option)).map(|(name, _)| *name).collect();
    if !missing.is_empty() {
        return Err(failed(format!("Missing required option(s): {}", missing.join(", "))).into());
    }
    checks::check_invalid_args(options, &ADMIN_CONFIG, &[&COMMAND_CONFIG])?;
    let choices = [&TOPIC, &ALL, &PATH_TO_JSON_FILE];
    if choices.iter().filter(|option| options.has(option)).count() != 1 {
        let message = "One and only one of the following options is required: topic, all-topic-partitions, \
                       path-to-json-file";
        return Err(failed(message).into());
    }
    match (options.has(&TOPIC), options.has(&PARTITION)) {
        (true, false) => Err(failed("Missing required option(s): partition").into()),
        (false, true) => Err(failed("Option partition is only allowed if topic is used").into()),
        _ => Ok(()),
    }
}

/// The partitions that are named; `None` for all.
fn partitions(options: &Options) -> Result<Option<BTreeSet<TopicPartition>>, Exit> {
    if let Some(path) = options.value(&PATH_TO_JSON_FILE)? {
        let text = files::read_text(path);
        let text = text.map_err(|why| Exception::new("java.lang.RuntimeException", why.to_string()))?;
        return Ok(Some(json::parse(&text)?));
    }
    let topic = options.value(&TOPIC)?;
    let partition = options.number::<i32>(&PARTITION)?;
    let named = topic.zip(partition);
    Ok(named.map(|(topic, partition)| BTreeSet::from([TopicPartition::new(topic, partition)])))
}

async fn elect(
    cluster: &Cluster,
    election: ElectionType,
    partitions: Option<&BTreeSet<TopicPartition>>,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let elected = match elect_leaders(cluster, election, partitions).await {
        Ok(elected) => elected,
        Err(fault) => {
            let exception = Exception::of_fault(fault, "electLeaders");
            let message = match &*exception.class {
                TIMEOUT => "Timeout waiting for election results",
                "org.apache.kafka.common.errors.ClusterAuthorizationException" => {
                    "Not authorized to perform leader election"
                }
                _ => {
                    let thrown = exception.in_future();
                    return Err(Exception::new("java.lang.RuntimeException", thrown.to_string()).into());
                }
            };
            writeln!(env.out, "{message}")?;
            return Err(failed(message).into());
        }
    };
    report(elected, election, env)
}

fn report(elected: Elected, election: ElectionType, env: &mut Environment<'_>) -> Result<(), Exit> {
    let election = if election == ElectionType::Preferred { "PREFERRED" } else { "UNCLEAN" };
    let mut succeeded = JavaHashMap::default();
    let mut needless = JavaHashMap::default();
    let mut refused = JavaHashMap::default();
    for (partition, result) in elected {
        match result {
            Ok(()) => succeeded.insert(partition, ()),
            Err(ClientFault::Refused { error: ErrorCode::ElectionNotNeeded, .. }) => {
                needless.insert(partition, ());
            }
            Err(fault) => refused.insert(partition, Exception::of_fault(fault, "electLeaders")),
        }
    }
    let names = |partitions: &JavaHashMap<TopicPartition, ()>| {
        let names: Vec<String> = partitions.iter().map(|(partition, ())| partition.to_string()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    };
    if let Some(names) = names(&succeeded) {
        writeln!(env.out, "Successfully completed leader election ({election}) for partitions {names}")?;
    }
    if let Some(names) = names(&needless) {
        writeln!(env.out, "Valid replica already elected for partitions {names}")?;
    }
    for (partition, why) in refused.iter() {
        writeln!(env.out, "Error completing leader election ({election}) for partition: {partition}: {why}")?;
    }
    match refused.iter().count() {
        0 => Ok(()),
        count => Err(failed(format!("{count} replica(s) could not be elected")).into()),
    }
}

fn failed(message: impl Into<String>) -> Exception {
    Exception::new("org.apache.kafka.tools.AdminCommandFailedException", message)
}
