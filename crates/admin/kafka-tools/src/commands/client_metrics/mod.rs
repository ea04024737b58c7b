//! `kafka-client-metrics`: subscriptions to the metrics of clients (KIP-714; Kafka: `ClientMetricsCommand`).

mod options;

use std::io;

use klamm_base::rng::random_uuid;
use klamm_client_core::admin::configs::{
    Change, DescribeConfigsResourceResult, Operation, Resource, ResourceType, alter_configs,
    describe_configs, list_config_resources,
};
use klamm_client_core::{ClientFault, Cluster};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::{connect, settings};
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::jopt::Options;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;

use options::{
    ALTER, BOOTSTRAP_SERVER, COMMAND_CONFIG, DELETE, DESCRIBE, INTERVAL, MATCH, METRICS, NAME, PARSER,
};

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<u8, Exit> {
    let options = options::parse(arguments)?;
    let mut properties = settings::command_config(&options, &COMMAND_CONFIG)?;
    let servers = options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default();
    properties.insert("bootstrap.servers".to_owned(), servers.to_owned());
    let acted = connect::cluster(&properties, env)
        .and_then(|cluster| connect::block_on(act(&cluster, &options, env))?);
    let Err(Exit::Exception(exception)) = acted else { return acted.map(|()| 0) };
    writeln!(env.out, "Error while executing client metrics command : {}", exception.message())?;
    log::error(env, "org.apache.kafka.tools.ClientMetricsCommand", format_args!("{exception}\n"))?;
    Ok(1)
}

async fn act(cluster: &Cluster, options: &Options, env: &mut Environment<'_>) -> Result<(), Exit> {
    let name = options.value(&NAME)?;
    if options.has(&ALTER) {
        let name = name.map_or_else(|| random_uuid(env.rng).to_string(), str::to_owned);
        let given = [("interval.ms", INTERVAL), ("metrics", METRICS), ("match", MATCH)];
        let given = given.iter().filter(|(_, option)| options.has(option));
        let changes = given.map(|(key, option)| change(key, &options.values(option).join(",")));
        alter(cluster, &name, changes.collect()).await?;
        writeln!(env.out, "Altered client metrics config for {name}.")?;
    } else if options.has(&DELETE) {
        let name = name.unwrap_or_default();
        alter(cluster, name, settings_of(cluster, name).await?.keys().map(|key| change(key, "")).collect())
            .await?;
        writeln!(env.out, "Deleted client metrics config for {name}.")?;
    } else if options.has(&DESCRIBE) {
        describe(cluster, name, env).await?;
    } else {
        writeln!(env.out, "{}", names(cluster).await?.join("\n"))?;
    }
    Ok(())
}

async fn describe(cluster: &Cluster, wanted: Option<&str>, env: &mut Environment<'_>) -> Result<(), Exit> {
    let mut names = names(cluster).await?;
    names.retain(|name| wanted.is_none_or(|wanted| wanted == name));
    if let Some(wanted) = wanted.filter(|_| names.is_empty()) {
        writeln!(
            env.out,
            "The client metric resource {wanted} doesn't exist and doesn't have dynamic config."
        )?;
    }
    for name in names {
        writeln!(env.out, "Client metrics configs for {name} are:")?;
        for (key, value) in settings_of(cluster, &name).await? {
            writeln!(env.out, "  {key}={}", value.as_deref().unwrap_or("null"))?;
        }
    }
    Ok(())
}

/// An empty value deletes the setting.
fn change(key: &str, value: &str) -> Change {
    let operation = if value.is_empty() { Operation::Delete } else { Operation::Set };
    Change { name: key.to_owned(), operation, value: (!value.is_empty()).then(|| value.to_owned()) }
}

fn resource(name: &str) -> Resource {
    Resource { kind: ResourceType::ClientMetrics, name: name.to_owned() }
}

async fn names(cluster: &Cluster) -> Result<Vec<String>, Exception> {
    let listed = list_config_resources(cluster, &[ResourceType::ClientMetrics]).await;
    let listed = listed.map_err(|fault| Exception::of_fault(fault, "listConfigResources"))?;
    Ok(listed.into_iter().map(|resource| resource.name).collect())
}

async fn settings_of(
    cluster: &Cluster,
    name: &str,
) -> Result<JavaHashMap<String, Option<String>>, Exception> {
    let thrown = |fault: ClientFault| Exception::of_fault(fault, "describeConfigs");
    let described = describe_configs(cluster, &[resource(name)]).await.map_err(thrown)?.into_values().next();
    let entry = |setting: DescribeConfigsResourceResult| (setting.name, setting.value);
    Ok(described.transpose().map_err(thrown)?.into_iter().flatten().map(entry).collect())
}

async fn alter(cluster: &Cluster, name: &str, changes: Vec<Change>) -> Result<(), Exception> {
    let thrown = |fault: ClientFault| Exception::of_fault(fault, "incrementalAlterConfigs");
    let altered = alter_configs(cluster, [(resource(name), changes)].into(), false).await.map_err(thrown)?;
    altered.into_values().try_for_each(|result| result.map_err(thrown))
}
