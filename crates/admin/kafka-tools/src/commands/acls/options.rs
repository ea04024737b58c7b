//! The options of `kafka-acls`, and their valid combinations.

use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

pub const SERVER: Opt =
    Opt::new("bootstrap-server", "Brokers to connect to, host:port,host:port.").takes("server to connect to");
pub const CONTROLLER: Opt =
    Opt::new("bootstrap-controller", "Controllers to connect to, host:port,host:port.")
        .takes("controller to connect to");
pub const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").may_take("command-config");
pub const TOPIC: Opt =
    Opt::new("topic", "Topic that the ACLs are about; '*' means all. May be repeated.").takes("topic");
pub const CLUSTER: Opt = Opt::new("cluster", "The ACLs are about the cluster.");
pub const GROUP: Opt =
    Opt::new("group", "Group that the ACLs are about; '*' means all. May be repeated.").takes("group");
pub const TRANSACTIONAL_ID: Opt =
    Opt::new("transactional-id", "Transactional id that the ACLs are about; '*' means all. May be repeated.")
        .takes("transactional-id");
pub const IDEMPOTENT: Opt = Opt::new("idempotent", "With --producer: also IdempotentWrite on the cluster.");
pub const DELEGATION_TOKEN: Opt =
    Opt::new("delegation-token", "Id of the token that the ACLs are about; '*' means all. May be repeated.")
        .takes("delegation-token");
pub const PATTERN_TYPE: Opt = Opt::new(
    "resource-pattern-type",
    "How names are compared: literal or prefixed. For --list and --remove also any (ACLs of both types with this name) \
     or match (all ACLs that apply to the resource, including wildcards and prefixes).",
)
.takes("")
.of(Kind::Other("ANY|MATCH|LITERAL|PREFIXED"))
.or("LITERAL");
pub const ADD: Opt = Opt::new("add", "Add ACLs.");
pub const REMOVE: Opt = Opt::new("remove", "Remove ACLs; without a principal, all ACLs of the resources.");
pub const LIST: Opt = Opt::new("list", "List the ACLs of the given resources, or all.");
pub const OPERATION: Opt = Opt::new(
    "operation",
    "Operation to allow or deny: All, Read, Write, Create, Delete, Alter, Describe, ClusterAction, DescribeConfigs, \
     AlterConfigs, IdempotentWrite, CreateTokens, DescribeTokens or TwoPhaseCommit. May be repeated.",
)
.takes("")
.or("All");
pub const ALLOW_PRINCIPAL: Opt = Opt::new(
    "allow-principal",
    "Principal to allow, such as User:alice; User:'*' means all. May be repeated.",
)
.takes("allow-principal");
pub const DENY_PRINCIPAL: Opt =
    Opt::new("deny-principal", "Principal to deny, also if another ACL allows it. May be repeated.")
        .takes("deny-principal");
pub const PRINCIPAL: Opt =
    Opt::new("principal", "With --list: only the ACLs of this principal. May be repeated.")
        .may_take("principal");
pub const ALLOW_HOST: Opt = Opt::new(
    "allow-host",
    "Address or network from which --allow-principal applies (default: all). May be repeated.",
)
.takes("allow-host");
pub const DENY_HOST: Opt = Opt::new(
    "deny-host",
    "Address or network from which --deny-principal applies (default: all). May be repeated.",
)
.takes("deny-host");
pub const PRODUCER: Opt = Opt::new(
    "producer",
    "The ACLs of a producer: Write, Describe and Create on topics, Write and Describe on transactional ids.",
);
pub const CONSUMER: Opt =
    Opt::new("consumer", "The ACLs of a consumer: Read and Describe on topics, Read on groups.");
pub const FORCE: Opt = Opt::new("force", "Remove ACLs without asking.");
pub const USER_PRINCIPAL: Opt = Opt::new(
    "user-principal",
    "User that the ACLs are about, for CreateTokens and DescribeTokens. May be repeated.",
)
.takes("user-principal");

pub const PARSER: Parser = Parser::new(&[
    SERVER,
    CONTROLLER,
    COMMAND_CONFIG,
    TOPIC,
    CLUSTER,
    GROUP,
    TRANSACTIONAL_ID,
    IDEMPOTENT,
    DELEGATION_TOKEN,
    PATTERN_TYPE,
    ADD,
    REMOVE,
    LIST,
    OPERATION,
    ALLOW_PRINCIPAL,
    DENY_PRINCIPAL,
    PRINCIPAL,
    ALLOW_HOST,
    DENY_HOST,
    PRODUCER,
    CONSUMER,
    FORCE,
    USER_PRINCIPAL,
]);

/// Checks the combination of options, with Kafka's messages in Kafka's order.
pub fn check(options: &Options) -> Result<(), Exit> {
    checks::maybe_print_help_or_version(options, "This tool helps to manage acls on kafka.")?;
    let has = |option: &Opt| options.has(option);
    let refuse = |is_wrong: bool, message: &str| if is_wrong { Err(Exit::usage(message)) } else { Ok(()) };
    let addresses = "of --bootstrap-server or --bootstrap-controller must be specified";
    refuse(has(&SERVER) && has(&CONTROLLER), &format!("Only one {addresses}"))?;
    refuse(!has(&SERVER) && !has(&CONTROLLER), &format!("One {addresses}"))?;
    let actions = [ADD, REMOVE, LIST].iter().filter(|action| has(action)).count();
    refuse(actions != 1, "Command must include exactly one action: --list, --add, --remove. ")?;
    let not_with_list = [&PRODUCER, &CONSUMER, &ALLOW_HOST, &ALLOW_PRINCIPAL, &DENY_HOST, &DENY_PRINCIPAL];
    checks::check_invalid_args(options, &LIST, &not_with_list)?;
    for role in [&PRODUCER, &CONSUMER] {
        checks::check_invalid_args(options, role, &[&OPERATION, &DENY_PRINCIPAL, &DENY_HOST])?;
    }
    refuse(has(&PRINCIPAL) && !has(&LIST), "The --principal option is only available if --list is set")?;
    refuse(has(&PRODUCER) && !has(&TOPIC), "With --producer you must specify a --topic")?;
    refuse(
        has(&IDEMPOTENT) && !has(&PRODUCER),
        "The --idempotent option is only available if --producer is set",
    )?;
    let has_others = !has(&PRODUCER) && (has(&CLUSTER) || has(&TRANSACTIONAL_ID));
    refuse(
        has(&CONSUMER) && (!has(&TOPIC) || !has(&GROUP) || has_others),
        "With --consumer you must specify a --topic and a --group and no --cluster or --transactional-id option should \
         be specified.",
    )
}
