//! Rules for combinations of settings. Kafka: `KafkaConfig.validateValues`, in its order.

use klamm_config::addresses::is_host_char;
use klamm_config::definition::{Definition, Refusal, Status};
use klamm_config::store::Backend;
use klamm_config::value::Value;
use klamm_config::with_variables;

use crate::SettingsFault;
use crate::fault::{Conflict, ListenerFault, ListenerRule, RemoteFault, Rule};
use crate::replica_selector::ReplicaSelector;
use crate::settings::Settings;
use crate::settings::listeners::{Endpoint, pairs};
use crate::settings::remote::Selection;
use crate::settings::remote::retention::{TOPIC_SIZE, TOPIC_TIME};
use crate::settings::topic::TopicValues;
use crate::settings::values::Values;
use crate::table;

type Check = Result<(), SettingsFault>;

fn require(holds: bool, rule: impl Into<SettingsFault>) -> Check {
    if holds { Ok(()) } else { Err(rule.into()) }
}

/// Refuses combinations of valid values that Kafka refuses.
pub(super) fn check_kafkas_rules(settings: &Settings, values: &Values) -> Check {
    kafkas_rules(settings, values).into_iter().next().map_or(Ok(()), Err)
}

/// The faults of all groups of rules, at most one of each.
pub(super) fn kafkas_rules(settings: &Settings, values: &Values) -> Vec<SettingsFault> {
    let is_broker = settings.identity.is_broker;
    let protocols = values.list("group.coordinator.rebalance.protocols");
    let broker_id = values.int("broker.id");
    let checks = [
        super::groups::rules::check(values),
        check_early_start(settings, values),
        require(protocols.iter().any(|protocol| protocol == "classic"), Rule::ClassicProtocol),
        require(settings.identity.node_id == broker_id, Rule::NodeIdIsBrokerId),
        check_log(settings, values),
        require(values.text("metadata.log.dir") != Some(""), Rule::MetadataDirEmpty),
        check_replication(values),
        check_quorum(settings),
        check_roles(settings, values),
        if is_broker { check_broker_listeners(settings) } else { Ok(()) },
        if is_broker { check_cordoned(settings, values) } else { Ok(()) },
        check_advertised(settings, values),
        check_connections(values),
    ];
    checks.into_iter().filter_map(Result::err).collect()
}

fn check_advertised(settings: &Settings, values: &Values) -> Check {
    let listeners = &settings.listeners;
    let explicit = !values.is_null("advertised.listeners");
    let mut told = listeners.advertised.iter().chain(&listeners.advertised_controller);
    let told_unroutable = told.any(|endpoint| endpoint.host == "0.0.0.0");
    require(!(told_unroutable && (explicit || settings.identity.is_broker)), ListenerRule::AdvertisedRoutable)
}

fn check_early_start(settings: &Settings, values: &Values) -> Check {
    let listeners = &settings.listeners;
    let known = |name: &String| listeners.broker.iter().chain(&listeners.controller).any(|e| e.name == *name);
    match values.list("early.start.listeners").iter().find(|name| !known(name)) {
        Some(listener) => Err(ListenerFault::EarlyStartUnknown { listener: listener.clone() }.into()),
        None => Ok(()),
    }
}

fn check_log(settings: &Settings, values: &Values) -> Check {
    let defaults = &settings.topic_defaults;
    require(defaults.segment_ms >= 1, Rule::RollTime)?;
    require(defaults.segment_jitter_ms >= 0, Rule::RollJitter)?;
    require(defaults.retention_ms >= 1 || defaults.retention_ms == -1, Rule::RetentionTime)?;
    let buffer_bytes = values.long("log.cleaner.dedupe.buffer.size");
    // With 0 threads Kafka fails too, with a division by zero.
    let per_thread = buffer_bytes.checked_div(values.long("log.cleaner.threads")).unwrap_or(0);
    require(per_thread > 1024 * 1024, Rule::DedupeBuffer)
}

fn check_replication(values: &Values) -> Check {
    let wait_ms = values.long("replica.fetch.wait.max.ms");
    require(wait_ms <= values.long("replica.socket.timeout.ms"), Rule::FetchWaitWithinSocketTimeout)?;
    require(wait_ms <= values.long("replica.lag.time.max.ms"), Rule::FetchWaitWithinReplicaLag)
}

fn check_quorum(settings: &Settings) -> Check {
    let quorum = &settings.quorum;
    require(!quorum.voters.is_empty() || !quorum.bootstrap_servers.is_empty(), Rule::SomeQuorum)
}

/// The rules that depend on `process.roles`.
fn check_roles(settings: &Settings, values: &Values) -> Check {
    let identity = &settings.identity;
    let node_id = identity.node_id;
    let voters: Vec<i32> = settings.quorum.voters.iter().map(|voter| voter.id).collect();
    let listeners = &settings.listeners;
    if !identity.is_controller {
        if voters.contains(&node_id) {
            return Err(Conflict::AmongTheVoters { node_id, voters }.into());
        }
        require(listeners.controller.is_empty(), ListenerRule::ControllerListenersNotBound)?;
        return require(!settings.quorum.auto_join, Rule::AutoJoinIsForControllers);
    }
    if !identity.is_broker {
        require(listeners.broker.is_empty(), ListenerRule::ControllerListenersOnly)?;
        let explicit = !values.is_null("inter.broker.listener.name");
        let clash = explicit && listeners.controller_names.contains(&listeners.inter_broker);
        require(!clash, ListenerRule::ControllerListenersNotInterBroker)?;
    }
    if !voters.is_empty() && !voters.contains(&node_id) {
        return Err(Conflict::NotAmongTheVoters { node_id, voters }.into());
    }
    require(!listeners.advertised_controller.is_empty(), ListenerRule::SomeControllerListener)?;
    let bound = |name: &String| listeners.controller.iter().any(|endpoint| endpoint.name == *name);
    require(listeners.controller_names.iter().all(bound), ListenerRule::ControllerListenersBound)
}

fn check_broker_listeners(settings: &Settings) -> Check {
    let listeners = &settings.listeners;
    let names = |endpoints: &[Endpoint]| endpoints.iter().map(|e| e.name.clone()).collect::<Vec<_>>();
    let advertised = names(&listeners.advertised);
    require(!advertised.is_empty(), ListenerRule::SomeBrokerListener)?;
    if !advertised.contains(&listeners.inter_broker) {
        return Err(ListenerFault::InterBrokerNotAdvertised { advertised }.into());
    }
    let bound = [names(&listeners.broker), names(&listeners.controller)].concat();
    if !advertised.iter().all(|name| bound.contains(name)) {
        return Err(ListenerFault::AdvertisedNotBound { advertised, bound }.into());
    }
    Ok(())
}

/// `cordoned.log.dirs` must be `*` alone or contain only log directories.
fn check_cordoned(settings: &Settings, values: &Values) -> Check {
    let cordoned = values.list("cordoned.log.dirs");
    if cordoned.iter().any(|dir| dir == "*") {
        return require(cordoned.len() == 1, Rule::CordonedAllAlone);
    }
    let known = |dir: &str| settings.log.dirs.iter().any(|known| known.as_os_str() == dir);
    let missing: Vec<String> = cordoned.iter().filter(|dir| !known(dir)).cloned().collect();
    if missing.is_empty() { Ok(()) } else { Err(Conflict::CordonedUnknown { missing }.into()) }
}

fn check_connections(values: &Values) -> Check {
    let queued = values.long("queued.max.request.bytes");
    // Kafka's default is unlimited. The finite default here must not refuse a file that Kafka accepts.
    let is_default = !values.is_set("queued.max.request.bytes");
    let holds_one = is_default || queued <= 0 || queued >= values.long("socket.request.max.bytes");
    require(holds_one, Rule::QueuedBytesHoldARequest)?;
    const OVERRIDES: &str = "max.connections.per.ip.overrides";
    let overrides = pairs(OVERRIDES, values.text(OVERRIDES).unwrap_or_default())?;
    if let Some((_, text)) = overrides.iter().find(|(_, count)| count.parse::<i32>().is_err()) {
        return Err(Conflict::ConnectionOverrideCount { text: text.clone() }.into());
    }
    let none_at_all = values.int("max.connections.per.ip") == 0 && overrides.is_empty();
    require(!none_at_all, Rule::SomeConnections)?;
    let invalid = |address: &String| !address.chars().all(is_host_char);
    let addresses: Vec<String> = overrides.into_iter().map(|(address, _)| address).filter(invalid).collect();
    if !addresses.is_empty() {
        return Err(Conflict::ConnectionOverrideAddresses { addresses }.into());
    }
    let delay_ms = values.long("connection.failed.authentication.delay.ms");
    let max_idle_ms = values.long("connections.max.idle.ms");
    if max_idle_ms >= 0 && delay_ms >= max_idle_ms {
        return Err(Conflict::FailedAuthenticationDelay { delay_ms, max_idle_ms }.into());
    }
    Ok(())
}

/// Refuses settings that Kafka supports and this broker does not.
pub(super) fn check_served(settings: &Settings, values: &Values) -> Check {
    let refused =
        refused_listeners(settings).into_iter().chain(refused_remote(settings)).chain(refused_values(values));
    refused.into_iter().next().map_or(Ok(()), Err)
}

/// Listeners whose security settings cannot be honoured. Kafka finds these when it opens the listeners.
pub(super) fn refused_listeners(settings: &Settings) -> Vec<SettingsFault> {
    let mut faults = settings.security.tls.faults(&settings.listeners);
    faults.extend(
        settings
            .registry
            .check(settings.identity.is_broker, &settings.listeners, &settings.security.tls)
            .err(),
    );
    faults.extend(settings.rest.check(settings.identity.is_broker, &settings.security.tls).err());
    faults.extend(settings.console.check(settings.identity.is_broker, &settings.security.tls).err());
    faults
}

/// Settings of tiered storage that cannot be honoured. Kafka finds these when a broker starts, so tools accept them.
pub(super) fn refused_remote(settings: &Settings) -> Vec<SettingsFault> {
    let selection = Selection::of(&settings.layers.file, &settings.values);
    let mut faults = Vec::from_iter(selection.faults.into_iter().map(SettingsFault::from));
    if settings.remote.is_enabled && settings.identity.is_broker {
        // Kafka: `LogConfig.validateBrokerLogConfigValues`, which has the names of topic configs in its messages.
        let defaults = TopicValues::of_broker(&settings.values);
        let checks = [TOPIC_SIZE, TOPIC_TIME].map(|names| defaults.retention(names).check_local());
        faults.extend(checks.into_iter().filter_map(Result::err).map(SettingsFault::from));
    }
    // The next start would refuse its folders, which are not partitions.
    if let Some(Backend::Directory(store)) = selection.store.map(|store| store.backend) {
        let mut dirs = settings.log.dirs.iter().chain([&settings.metadata.log_dir]);
        let is_plain = store.iter().all(|part| part != "..");
        if let Some(log_dir) = dirs.find(|dir| is_plain && store.starts_with(dir)).cloned() {
            faults.push(RemoteFault::InLogDirectory { store, log_dir }.into());
        }
    }
    faults
}

/// Whether some listener has another value than the default.
fn is_set_for_listener(values: &Values, row: &'static Definition) -> bool {
    let is_of_row = |name: &str| {
        name.starts_with("listener.name.") && name.strip_suffix(row.name).is_some_and(|it| it.ends_with('.'))
    };
    values
        .originals()
        .iter()
        .any(|(name, text)| is_of_row(name) && Value::parse(row, text) != Ok(Value::default_of(row)))
}

/// Values that only Kafka supports.
pub(super) fn refused_values(values: &Values) -> Vec<SettingsFault> {
    let class = values.text("replica.selector.class");
    let selector = class.filter(|class| ReplicaSelector::of_class(class).is_none());
    let selector = selector.map(|class| Conflict::ReplicaSelector { class: class.to_owned() }.into());
    let refused = table::broker().iter().filter_map(|(name, definition)| match definition.status {
        Status::Refused(refusal)
            if *values.get(name) != Value::default_of(definition)
                || is_set_for_listener(values, definition) =>
        {
            Some(SettingsFault::Refused { name, refusal })
        }
        _ => None,
    });
    let lacks_class = |name: &String| !values.is_set(&format!("config.providers.{name}.class"));
    let refusal = Refusal {
        reason: "a provider has no class",
        advice: "set config.providers.NAME.class for each name, or remove the name",
    };
    let classless = values.list("config.providers").iter().any(lacks_class);
    let refused =
        refused.chain(classless.then_some(SettingsFault::Refused { name: "config.providers", refusal }));
    let unresolved =
        with_variables(values.originals()).map(|name| SettingsFault::Unresolved { name: name.clone() });
    selector
        .into_iter()
        .chain(super::security::authorization::refused(values))
        .chain(refused)
        .chain(unresolved)
        .collect()
}
