//! A [`Cluster`] of a client's settings, and the runtime on which a command waits for it.

use std::io;
use std::net::ToSocketAddrs;
use std::pin::{Pin, pin};

use klamm_client_core::properties::{
    self, ConsumerSettings, ProducerSettings, PropertiesFault, ShareSettings,
};
use klamm_client_core::{Address, Cluster, ClusterOptions, ErrorCode, Security};
use klamm_config::Properties;

use crate::Environment;
use crate::cluster::warnings::{log_advertised_addresses, log_notes, log_unreachable_servers};
use crate::command_line::exit::Exit;
use crate::command_line::log;
use crate::exception::{CONFIG, Exception, ILLEGAL_ARGUMENT, KAFKA};

/// Maximum number of partitions in one response that describes topics, as in Kafka's client.
pub const PARTITIONS_PER_ANSWER: i32 = 2_000;
/// Kafka's message when its admin client cannot be constructed.
const NO_ADMIN: &str = "Failed to create new KafkaAdminClient";
/// Kafka's message when none of the hosts has an address.
const UNRESOLVABLE: &str = "No resolvable bootstrap urls given in bootstrap.servers";

/// A cluster as an admin client's settings describe it: `bootstrap.servers` or `bootstrap.controllers`, and the rest.
/// No connection is opened yet. Warnings of Kafka's client about settings go to standard error.
///
/// # Errors
/// The exception that constructing Kafka's admin client ends in.
pub fn cluster(properties: &Properties, env: &mut Environment<'_>) -> Result<Cluster, Exit> {
    let (security, properties) = security(properties, NO_ADMIN)?;
    let mut settings = properties::admin(&properties).map_err(|fault| no_admin(&fault))?;
    log_notes(&settings.notes, "org.apache.kafka.clients.admin.AdminClientConfig", env)?;
    if !resolve(&mut settings.cluster.bootstrap, env)? {
        return Err(Exception::new(KAFKA, NO_ADMIN).caused_by(CONFIG, UNRESOLVABLE).into());
    }
    let client_id = match &*settings.cluster.connection.client_id {
        "" => "adminclient-1",
        id => id,
    };
    let client = format!("AdminClient clientId={client_id}");
    log_unreachable_servers(&mut settings.cluster, client);
    Ok(Cluster::with_security(settings.cluster, security))
}

/// TLS and SASL of a client, and its other properties.
///
/// # Errors
/// The exception that constructing Kafka's client ends in; `headline` is its message.
pub fn security(properties: &Properties, headline: &str) -> Result<(Security, Properties), Exception> {
    let mut others = properties.clone();
    match Security::take(&mut others) {
        Ok(security) => Ok((security, others)),
        Err(PropertiesFault::Security(fault)) => Err(Exception::new(KAFKA, headline).caused_by(KAFKA, fault)),
        Err(fault) => Err(Exception::new(class_of(&fault), fault.to_string())),
    }
}

/// Like [`security`], for a `client` (`producer`, `consumer`).
///
/// # Errors
/// The exception that constructing Kafka's client ends in.
pub fn client_security(properties: &Properties, client: &str) -> Result<(Security, Properties), Exception> {
    security(properties, &format!("Failed to construct kafka {client}"))
}

/// The settings of a consumer, with a server that has an address. Warnings of Kafka's client go to standard error.
///
/// # Errors
/// The exception that constructing Kafka's consumer ends in.
pub fn consumer_settings(
    properties: &Properties,
    env: &mut Environment<'_>,
) -> Result<(ConsumerSettings, Security), Exit> {
    let (security, properties) = client_security(properties, "consumer")?;
    let mut settings =
        properties::consumer(&properties).map_err(|fault| invalid_settings(&fault, "consumer"))?;
    log_notes(&settings.notes, "org.apache.kafka.clients.consumer.ConsumerConfig", env)?;
    resolve_names(&mut settings.cluster, "consumer", env)?;
    Ok((settings, security))
}

/// Like [`consumer_settings`], for a share consumer.
///
/// # Errors
/// The exception that constructing Kafka's share consumer ends in.
pub fn share_consumer_settings(
    properties: &Properties,
    env: &mut Environment<'_>,
) -> Result<(ShareSettings, Security), Exit> {
    const CLIENT: &str = "share consumer";
    let (security, properties) = client_security(properties, CLIENT)?;
    let mut settings =
        properties::share_consumer(&properties).map_err(|fault| invalid_settings(&fault, CLIENT))?;
    if settings.share.group_id.trim().is_empty() {
        let cause =
            Exception::of_code(ErrorCode::InvalidGroupId, Some("group.id must not be empty".to_owned()));
        return Err(not_constructed(CLIENT, &cause).into());
    }
    log_notes(&settings.notes, "org.apache.kafka.clients.consumer.ShareConsumerConfig", env)?;
    resolve_names(&mut settings.cluster, CLIENT, env)?;
    Ok((settings, security))
}

/// Like [`consumer_settings`], for a producer.
///
/// # Errors
/// The exception that constructing Kafka's producer ends in.
pub fn producer_settings(
    properties: &Properties,
    env: &mut Environment<'_>,
) -> Result<(ProducerSettings, Security), Exit> {
    let (security, properties) = client_security(properties, "producer")?;
    let mut settings =
        properties::producer(&properties).map_err(|fault| invalid_settings(&fault, "producer"))?;
    log_notes(&settings.notes, "org.apache.kafka.clients.producer.ProducerConfig", env)?;
    resolve_names(&mut settings.cluster, "producer", env)?;
    Ok((settings, security))
}

/// The exception that making a `client` (`producer`, `consumer`) of such settings ends in. Some are checked before it is
/// constructed.
pub fn invalid_settings(fault: &PropertiesFault, client: &str) -> Exception {
    let exception = Exception::new(class_of(fault), fault.to_string());
    match fault {
        PropertiesFault::InvalidUrl { .. }
        | PropertiesFault::InvalidPort { .. }
        | PropertiesFault::DeliveryTimeoutTooShort
        | PropertiesFault::HeartbeatTooSlow
        | PropertiesFault::UnknownClass { .. } => not_constructed(client, &exception),
        _ => exception,
    }
}

fn not_constructed(client: &str, cause: &Exception) -> Exception {
    Exception::new(KAFKA, format!("Failed to construct kafka {client}\nCaused by: {cause}"))
}

/// Checks that one of the servers has an address: without one Kafka constructs no `client`. Servers without an address
/// are tried last. The client logs brokers that advertise a wrong address.
///
/// # Errors
/// The end of the command.
pub fn resolve_names(
    cluster: &mut ClusterOptions,
    client: &str,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    log_advertised_addresses(cluster);
    match resolve(&mut cluster.bootstrap, env)? {
        true => Ok(()),
        false => Err(not_constructed(client, &not_resolvable()).into()),
    }
}

/// None of the servers has an address.
pub fn not_resolvable() -> Exception {
    Exception::new(CONFIG, UNRESOLVABLE)
}

/// Whether one of the hosts has an address. Warnings of Kafka's clients about the others go to standard error
/// (Kafka: `ClientUtils.parseAndValidateAddresses`).
pub fn is_resolvable(bootstrap: &[Address], env: &mut Environment<'_>) -> io::Result<bool> {
    resolve(&mut bootstrap.to_vec(), env)
}

/// Like [`is_resolvable`]; hosts without an address go to the end of the list. Kafka's clients leave them out, but a host
/// that restarts has one later.
fn resolve(bootstrap: &mut Vec<Address>, env: &mut Environment<'_>) -> io::Result<bool> {
    let mut resolved = Vec::new();
    let mut others = Vec::new();
    for address in bootstrap.drain(..) {
        let Address { host, port } = &address;
        let found = (host.as_str(), *port).to_socket_addrs();
        if found.is_ok_and(|mut addresses| addresses.next().is_some()) {
            resolved.push(address);
            continue;
        }
        let text = format!(
            "Couldn't resolve server {host}:{port} from bootstrap.servers as DNS resolution failed for {host}"
        );
        log::warn(env, "org.apache.kafka.clients.ClientUtils", text)?;
        others.push(address);
    }
    let is_resolvable = !resolved.is_empty();
    bootstrap.append(&mut resolved);
    bootstrap.append(&mut others);
    Ok(is_resolvable)
}

/// The exception that constructing Kafka's admin client ends in. Addresses are checked late, where every exception is
/// wrapped.
fn no_admin(fault: &PropertiesFault) -> Exception {
    match fault {
        PropertiesFault::InvalidUrl { .. }
        | PropertiesFault::InvalidPort { .. }
        | PropertiesFault::NoBootstrap
        | PropertiesFault::BothBootstraps => {
            Exception::new(KAFKA, NO_ADMIN).caused_by(class_of(fault), fault)
        }
        _ => Exception::new(class_of(fault), fault.to_string()),
    }
}

/// The Java class of what is wrong with a client's settings.
pub fn class_of(fault: &PropertiesFault) -> &'static str {
    match fault {
        PropertiesFault::AutoCommitWithoutGroup => {
            "org.apache.kafka.common.errors.InvalidConfigurationException"
        }
        PropertiesFault::HeartbeatTooSlow => ILLEGAL_ARGUMENT,
        PropertiesFault::InvalidPattern { .. } => "java.util.regex.PatternSyntaxException",
        PropertiesFault::UnknownClass { .. } => KAFKA,
        _ => CONFIG,
    }
}

/// Runs `work` to its end on a runtime of this thread.
///
/// # Errors
/// An error of the operating system when the runtime cannot start.
pub fn block_on<F: Future>(work: F) -> Result<F::Output, Exception> {
    let mut output = None;
    run_to_end(pin!(async { output = Some(work.await) }))?;
    Ok(output.expect("the future has ended"))
}

/// Not generic, so that the runtime is compiled once for all tools.
fn run_to_end(work: Pin<&mut dyn Future<Output = ()>>) -> Result<(), Exception> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|fault| Exception::new(KAFKA, fault.to_string()))?;
    runtime.block_on(work);
    // Does not wait for DNS requests that are still running.
    runtime.shutdown_background();
    Ok(())
}
