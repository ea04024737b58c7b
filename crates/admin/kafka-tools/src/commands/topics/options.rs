//! The flags of `kafka-topics`, and which of them go together.

use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};
use klamm_tool_base::exception::Exception;

pub const SERVER: Opt = Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
    .takes("server to connect to");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("command config property file");
pub const LIST: Opt = Opt::new("list", "List the names of topics.");
pub const CREATE: Opt = Opt::new("create", "Create a topic.");
pub const DELETE: Opt = Opt::new("delete", "Delete topics.");
pub const ALTER: Opt =
    Opt::new("alter", "Increase the number of partitions. To change settings, use kafka-configs.");
pub const DESCRIBE: Opt = Opt::new("describe", "Print the partitions, replicas and settings of topics.");
pub const TOPIC: Opt =
    Opt::new("topic", "Name of the topic, or, except with --create, a regular expression.").takes("topic");
pub const TOPIC_ID: Opt = Opt::new("topic-id", "Id of the topic to describe.").takes("topic-id");
pub const CONFIG: Opt = Opt::new(
    "config",
    "With --create: a setting of the topic; may be repeated. To change settings of existing topics, use \
     kafka-configs.",
)
.takes("name=value");
pub const DELETE_CONFIG: Opt =
    Opt::new("delete-config", "No longer supported; use kafka-configs.").takes("name");
pub const PARTITIONS: Opt = Opt::new(
    "partitions",
    "Number of partitions, with --create (default: the broker's num.partitions) or --alter. A new number \
     changes the partition of most keys.",
)
.takes("# of partitions")
.of(Kind::Integer);
pub const REPLICATION_FACTOR: Opt = Opt::new(
    "replication-factor",
    "With --create: number of replicas of each partition (default: the broker's default.replication.factor).",
)
.takes("replication factor")
.of(Kind::Integer);
pub const REPLICA_ASSIGNMENT: Opt =
    Opt::new("replica-assignment", "Brokers of each partition's replicas, the preferred leader first.")
        .takes(
            "broker_id_for_part1_replica1 : broker_id_for_part1_replica2 , broker_id_for_part2_replica1 : \
         broker_id_for_part2_replica2 , ...",
        );
pub const UNDER_REPLICATED: Opt = Opt::new(
    "under-replicated-partitions",
    "With --describe: only partitions with a replica that is not in sync.",
);
pub const UNAVAILABLE: Opt =
    Opt::new("unavailable-partitions", "With --describe: only partitions whose leader is not available.");
pub const UNDER_MIN_ISR: Opt = Opt::new(
    "under-min-isr-partitions",
    "With --describe: only partitions whose ISR has fewer than min.insync.replicas members.",
);
pub const AT_MIN_ISR: Opt = Opt::new(
    "at-min-isr-partitions",
    "With --describe: only partitions whose ISR has exactly min.insync.replicas members.",
);
pub const WITH_OVERRIDES: Opt =
    Opt::new("topics-with-overrides", "With --describe: only topics with overridden settings.");
pub const IF_EXISTS: Opt =
    Opt::new("if-exists", "With --alter, --delete or --describe: do nothing if the topic does not exist.");
pub const IF_NOT_EXISTS: Opt = Opt::new("if-not-exists", "With --create: do nothing if the topic exists.");
pub const EXCLUDE_INTERNAL: Opt =
    Opt::new("exclude-internal", "With --list or --describe: omit internal topics.");
pub const LIMIT: Opt = Opt::new(
    "partition-size-limit-per-response",
    "With --describe: maximum number of partitions in one response.",
)
.takes("maximum number of partitions per response")
.of(Kind::Integer);

pub const PARSER: Parser = Parser::new(&[
    SERVER,
    COMMAND_CONFIG,
    LIST,
    CREATE,
    DELETE,
    ALTER,
    DESCRIBE,
    TOPIC,
    TOPIC_ID,
    CONFIG,
    DELETE_CONFIG,
    PARTITIONS,
    REPLICATION_FACTOR,
    REPLICA_ASSIGNMENT,
    UNDER_REPLICATED,
    UNAVAILABLE,
    UNDER_MIN_ISR,
    AT_MIN_ISR,
    WITH_OVERRIDES,
    IF_EXISTS,
    IF_NOT_EXISTS,
    EXCLUDE_INTERNAL,
    LIMIT,
]);

/// What is to be done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TopicAction {
    Create,
    List,
    Alter,
    Describe,
    Delete,
}

const ACTIONS: [(Opt, TopicAction); 5] = [
    (CREATE, TopicAction::Create),
    (LIST, TopicAction::List),
    (ALTER, TopicAction::Alter),
    (DESCRIBE, TopicAction::Describe),
    (DELETE, TopicAction::Delete),
];

/// Kafka: `TopicCommandOptions.checkArgs`.
///
/// # Errors
/// The end of the command.
pub fn check(options: &Options, env: &mut Environment<'_>) -> Result<TopicAction, Exit> {
    if options.is_empty() {
        return Err(Exit::usage("Create, delete, describe, or change a topic."));
    }
    checks::maybe_print_help_or_version(
        options,
        "This tool helps to create, delete, describe, or change a topic.",
    )?;
    let mut given = ACTIONS.iter().filter(|(option, _)| options.has(option));
    let (Some((_, action)), None) = (given.next(), given.next()) else {
        return Err(Exit::usage(
            "Command must include exactly one action: --list, --describe, --create, --alter or --delete",
        ));
    };
    if options.has(&DELETE_CONFIG) {
        writeln!(
            env.err,
            "delete-config option is no longer supported and deprecated since version 4.0. The config will be fully \
             removed in future releases."
        )?;
    }
    check_required(options, *action, env)?;
    check_combinations(options)?;
    Ok(*action)
}

fn check_required(options: &Options, action: TopicAction, env: &mut Environment<'_>) -> Result<(), Exit> {
    if !options.has(&SERVER) {
        return Err(Exception::illegal_argument("--bootstrap-server must be specified").into());
    }
    if action == TopicAction::Describe && options.has(&IF_EXISTS) {
        if !options.has(&TOPIC) && !options.has(&TOPIC_ID) {
            return Err(Exit::usage("--topic or --topic-id is required to describe a topic"));
        }
        if options.has(&TOPIC) && options.has(&TOPIC_ID) {
            writeln!(
                env.out,
                "Only topic id will be used when both --topic and --topic-id are specified and topicId is not \
                 Uuid.ZERO_UUID"
            )?;
        }
    }
    if !matches!(action, TopicAction::List | TopicAction::Describe) {
        checks::check_required_args(options, &[&TOPIC])?;
    }
    if action == TopicAction::Alter {
        let elsewhere = " (To alter topic configurations, the kafka-configs tool can be used.)";
        checks::check_invalid_args_set(options, &[&CONFIG, &SERVER], &[&ALTER], elsewhere)?;
        checks::check_required_args(options, &[&PARTITIONS])?;
    }
    Ok(())
}

/// Kafka: `checkInvalidArgs`.
fn check_combinations(options: &Options) -> Result<(), Exit> {
    check_actions(options, &CONFIG, &[], &[&ALTER, &CREATE])?;
    check_actions(options, &PARTITIONS, &[], &[&ALTER, &CREATE])?;
    check_actions(options, &REPLICATION_FACTOR, &[], &[&CREATE])?;
    check_actions(options, &REPLICA_ASSIGNMENT, &[], &[&ALTER, &CREATE])?;
    if options.has(&CREATE) {
        checks::check_invalid_args(options, &REPLICA_ASSIGNMENT, &[&PARTITIONS, &REPLICATION_FACTOR])?;
    }
    let reports = [&UNDER_REPLICATED, &UNDER_MIN_ISR, &AT_MIN_ISR, &UNAVAILABLE];
    for report in reports {
        check_actions(options, report, &[&WITH_OVERRIDES], &[&DESCRIBE])?;
    }
    check_actions(options, &WITH_OVERRIDES, &reports, &[&DESCRIBE])?;
    check_actions(options, &IF_EXISTS, &[], &[&ALTER, &DELETE, &DESCRIBE])?;
    check_actions(options, &IF_NOT_EXISTS, &[], &[&CREATE])?;
    check_actions(options, &EXCLUDE_INTERNAL, &[], &[&LIST, &DESCRIBE])
}

/// `used` goes with no action but those, and with none of `others`.
fn check_actions(options: &Options, used: &Opt, others: &[&Opt], actions: &[&Opt]) -> Result<(), Exit> {
    let foreign = ACTIONS.iter().map(|(option, _)| option);
    let foreign = foreign.filter(|option| !actions.iter().any(|action| action.name == option.name));
    let invalid: Vec<&Opt> = foreign.chain(others.iter().copied()).collect();
    checks::check_invalid_args(options, used, &invalid)
}
