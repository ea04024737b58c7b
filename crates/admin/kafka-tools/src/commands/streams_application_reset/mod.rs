//! `kafka-streams-application-reset`: resets the offsets of a Kafka Streams application, and deletes its internal topics
//! (Kafka: `StreamsResetter`).
//!
//! Differences from Kafka: a dry run with `--force` removes no member; a running application with `group.protocol=streams` is
//! refused before anything is deleted; the file of `--from-file` may have a byte-order mark and CRLF.
//!
//! - [`options`]: the command line; [`members`]: the check that the application has stopped; [`offsets`]: the reset

mod members;
mod offsets;
mod options;

use std::io;

use klamm_client_core::admin::streams_groups::is_internal_topic;
use klamm_client_core::admin::topics::{delete_topics, list_topics};
use klamm_client_core::{Cluster, ConsumerOptions, properties};
use klamm_java::{hash_order, java_list};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, settings};
use klamm_tool_base::command_line::exit::{Ending, Exit};
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::exception::Exception;

use super::consumer_groups::options::COMMAND_CONFIG;
use options::{
    APPLICATION_ID, BOOTSTRAP_SERVER, CONFIG_FILE, DRY_RUN, INPUT_TOPICS, INTERMEDIATE_TOPICS,
    INTERNAL_TOPICS, PARSER,
};

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let exception = match perform(arguments, env) {
        Err(Exit::Exception(exception)) => exception,
        Err(Exit::Option(fault)) => Exception::new(fault.class(), fault.to_string()),
        ended => return Ending::jopt(&PARSER).report(ended, env),
    };
    writeln!(env.err, "ERROR: {exception}\n{exception}").map(|()| 1)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = options::parse(arguments)?;
    if options.has(&CONFIG_FILE) {
        writeln!(
            env.out,
            "Option --config-file has been deprecated and will be removed in a future version. Use --command-config instead."
        )?;
    }
    let file = if options.has(&CONFIG_FILE) { CONFIG_FILE } else { COMMAND_CONFIG };
    let mut properties = settings::command_config(&options, &file)?;
    properties.insert(
        "bootstrap.servers".to_owned(),
        options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default().to_owned(),
    );
    let cluster = connect::cluster(&properties, env)?;
    properties.retain(|name, _| {
        ["bootstrap.servers", "auto.offset.reset", "isolation.level"].contains(&name.as_str())
    });
    let consumer = properties::consumer(&properties)
        .map_err(|fault| connect::invalid_settings(&fault, "consumer"))?
        .consumer;
    connect::block_on(reset(&cluster, &consumer, &options, env))?
}

async fn reset(
    cluster: &Cluster,
    consumer: &ConsumerOptions,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<u8, Exit> {
    let id = options.value(&APPLICATION_ID)?.unwrap_or_default();
    members::check_or_remove(cluster, id, options, env).await?;
    let listed =
        list_topics(cluster).await.map_err(|fault| Exception::of_fault(fault, "listTopics").in_future())?;
    let mut topics =
        Vec::from_iter(listed.into_iter().filter(|topic| !topic.is_internal).map(|topic| topic.name));
    hash_order(&mut topics);
    if options.has(&DRY_RUN) {
        writeln!(
            env.out,
            "----Dry run displays the actions which will be performed when running Streams Reset Tool----"
        )?;
    }
    let are_all_found =
        offsets::reset(&offsets::Group { cluster, id, consumer }, &topics, options, env).await?;
    let of_user = [options.values(&INPUT_TOPICS), options.values(&INTERMEDIATE_TOPICS)].concat();
    topics.retain(|topic| is_internal_topic(topic, id) && !of_user.contains(&topic.as_str()));
    delete_internal_topics(cluster, topics, options, env).await?;
    Ok(u8::from(!are_all_found))
}

async fn delete_internal_topics(
    cluster: &Cluster,
    inferred: Vec<String>,
    options: &Options,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let named = Vec::from_iter(options.values(&INTERNAL_TOPICS).into_iter().map(str::to_owned));
    if !named.iter().all(|topic| inferred.contains(topic)) {
        return Err(Exception::illegal_argument(
            "Invalid topic specified in the --internal-topics option. Ensure that the topics specified are all internal \
             topics. Do a dry run without the --internal-topics option to see the list of all internal topics that can be \
             deleted.",
        )
        .into());
    }
    let (how, topics) = if named.is_empty() { ("inferred", inferred) } else { ("specified", named) };
    writeln!(env.out, "Deleting {how} internal topics {}", java_list(&topics))?;
    if !options.has(&DRY_RUN) && !topics.is_empty() {
        let thrown = |fault| Exception::of_fault(fault, "deleteTopics").in_future();
        let mut has_failed = false;
        for (topic, result) in delete_topics(cluster, &topics).await.map_err(thrown)? {
            let Err(fault) = result else { continue };
            writeln!(env.err, "ERROR: deleting topic {topic}\n{}", thrown(fault))?;
            has_failed = true;
        }
        if has_failed {
            return Err(Exception::new(
                "java.lang.RuntimeException",
                "Encountered an error deleting one or more topics",
            )
            .into());
        }
    }
    Ok(writeln!(env.out, "Done.")?)
}
