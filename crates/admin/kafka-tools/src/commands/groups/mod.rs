//! `kafka-groups`: lists groups of all types (Kafka: `GroupsCommand`).

use std::io;

use klamm_client_core::Cluster;
use klamm_client_core::admin::group_state::GroupType;
use klamm_client_core::admin::groups::{GroupFilter, GroupListing};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::{Opt, Options, Parser, checks};
use klamm_tool_base::exception::Exception;

use crate::commands::consumer_groups::list;

const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
        .takes("server to connect to")
        .required();
const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the client.").takes("command config property file");
const LIST: Opt = Opt::new("list", "List groups.");
const GROUP_TYPE: Opt =
    Opt::new("group-type", "Only groups of this type: classic, consumer, share or streams.").takes("type");
const PROTOCOL: Opt = Opt::new("protocol", "Only groups with this protocol type.").takes("protocol");
const CONSUMER: Opt = Opt::new(
    "consumer",
    "Only consumer groups: those of type consumer, and classic groups with the protocol type consumer or \
     none.",
);
const SHARE: Opt = Opt::new("share", "Only share groups.");
const STREAMS: Opt = Opt::new("streams", "Only streams groups.");
const PARSER: Parser =
    Parser::new(&[BOOTSTRAP_SERVER, COMMAND_CONFIG, LIST, GROUP_TYPE, PROTOCOL, CONSUMER, SHARE, STREAMS]);

/// Minimum width of a column.
const WIDTH_MIN: usize = 20;

/// What the tool prints when it ends early.
const ENDING: Ending<'_> =
    Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace("")).catching_options(Thrown::Usage);

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let options = PARSER.parse(arguments)?;
    checks::maybe_print_help_or_version(&options, "This tool helps to list groups of all types.")?;
    if !options.has(&LIST) {
        return Err(Exit::usage("Command must include exactly one action: --list."));
    }
    let group_type = options.value(&GROUP_TYPE)?.map(GroupType::parse);
    if group_type == Some(GroupType::Unknown) {
        return Err(Exception::illegal_argument("--group-type must be a valid group type.").into());
    }
    checks::check_invalid_args(&options, &CONSUMER, &[&GROUP_TYPE, &PROTOCOL, &SHARE, &STREAMS])?;
    checks::check_invalid_args(&options, &SHARE, &[&CONSUMER, &GROUP_TYPE, &PROTOCOL, &STREAMS])?;
    checks::check_invalid_args(&options, &STREAMS, &[&CONSUMER, &GROUP_TYPE, &PROTOCOL, &SHARE])?;
    let mut properties = settings::command_config(&options, &COMMAND_CONFIG)?;
    let servers = options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    let cluster = connect::cluster(&properties, env)?;
    match connect::block_on(print_groups(&cluster, &options, group_type, env))? {
        Err(Exit::Exception(exception)) => {
            writeln!(env.out, "Error while executing groups command : {}", exception.message())?;
            Err(Exit::Code(1))
        }
        done => done,
    }
}

async fn print_groups(
    cluster: &Cluster,
    options: &Options,
    group_type: Option<GroupType>,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let protocol = options.value(&PROTOCOL)?;
    let groups = list::listings(cluster, &GroupFilter::default(), |_| true).await?;
    let is_wanted = |group: &&GroupListing| {
        let has_protocol = protocol.is_none_or(|protocol| group.protocol_type == protocol);
        match group_type {
            Some(_) => group.kind == group_type && has_protocol,
            None if protocol.is_some() => has_protocol,
            None if options.has(&CONSUMER) => {
                list::PROTOCOLS.contains(&group.protocol_type.as_str())
                    || group.kind == Some(GroupType::Consumer)
            }
            None if options.has(&SHARE) => group.kind == Some(GroupType::Share),
            None if options.has(&STREAMS) => group.kind == Some(GroupType::Streams),
            None => true,
        }
    };
    let rows: Vec<[&str; 3]> = groups
        .values()
        .filter(is_wanted)
        .map(|group| [&*group.group_id, group.kind.map_or("", GroupType::name), &*group.protocol_type])
        .collect();
    let width = rows.iter().flatten().map(|text| text.encode_utf16().count()).fold(WIDTH_MIN, usize::max);
    writeln!(env.out, "{:width$} {:width$} {:width$}", "GROUP", "TYPE", "PROTOCOL")?;
    for [group_id, kind, protocol] in rows {
        writeln!(env.out, "{group_id:width$} {kind:width$} {protocol:width$} ")?;
    }
    Ok(())
}
