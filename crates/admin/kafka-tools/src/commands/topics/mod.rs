//! `kafka-topics`: make, delete, describe and enlarge topics. Kafka: `TopicCommand`.
//!
//! - [`options`]: the flags; [`create`], [`alter`], [`describe`]: what takes more than a question
//! - [`names`]: the topics that `--topic` means; [`uuid`]: the one that `--topic-id` means

mod alter;
mod create;
mod describe;
mod names;
mod options;

use std::io;

use klamm_client_core::admin::topics::{ByTopic, delete_topics};
use klamm_client_core::{ClientFault, Cluster};

use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::settings::command_config;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;
use options::{COMMAND_CONFIG, PARSER, SERVER, TopicAction};

const LOGGER: &str = "org.apache.kafka.tools.TopicCommand";

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = PARSER.parse(arguments)?;
    let action = options::check(&options, env)?;
    let mut properties = command_config(&options, &COMMAND_CONFIG)?;
    let servers = options.value(&SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    let cluster = connect::cluster(&properties, env)?;
    let exception = match connect::block_on(act(action, &options, &cluster, env))? {
        Ok(()) => return Ok(0),
        Err(Exit::Exception(exception)) => exception,
        Err(Exit::Option(fault)) => Exception::new(fault.class(), fault.to_string()),
        Err(exit) => return Err(exit),
    };
    writeln!(env.out, "Error while executing topic command : {}", exception.message())?;
    // Java's stack trace ends its lines.
    log::error(env, LOGGER, format_args!("{exception}\n"))?;
    Ok(1)
}

async fn act(
    action: TopicAction,
    options: &Options,
    cluster: &Cluster,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    match action {
        TopicAction::Create => create::create(options, cluster, env).await,
        TopicAction::Alter => alter::alter(options, cluster).await,
        TopicAction::List => {
            let names = names::matching(options, cluster).await?;
            Ok(writeln!(env.out, "{}", names.join("\n"))?)
        }
        TopicAction::Describe => describe::describe(options, cluster, env).await,
        TopicAction::Delete => {
            let names = names::existing(options, cluster).await?;
            if names.is_empty() {
                return Ok(());
            }
            all(delete_topics(cluster, &names).await, "deleteTopics")?;
            Ok(())
        }
    }
}

/// Every topic's result, or the first fault (Kafka: `KafkaFuture.allOf`).
fn all<T>(results: Result<ByTopic<T>, ClientFault>, call: &str) -> Result<Vec<(String, T)>, Exception> {
    let of_fault = |fault| Exception::of_fault(fault, call);
    let results = results.map_err(of_fault)?.into_iter();
    results.map(|(name, result)| Ok((name, result.map_err(of_fault)?))).collect()
}
