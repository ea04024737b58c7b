//! Whether the components of a running broker accept new settings. Kafka: the `validateReconfiguration`
//! of `DynamicThreadPool`, `LogCleaner`, `DynamicLogConfig`, `DynamicListenerConfig`, `SocketServer` and
//! `DynamicMetricsReporters`; a component checks only changes of its own settings.

use std::collections::BTreeSet;

use klamm_config::definition::Dynamic;
use klamm_java::text::{java_set, scala_set};

use super::Settings;
use super::listeners::{Endpoint, ListenerSettings};
use super::remote::retention::{BROKER_SIZE, BROKER_TIME, Retention, TOPIC_SIZE, TOPIC_TIME};
use super::topic::TopicValues;
use super::values::Values;
use crate::fault::{DynamicFault, Reconfiguration, RetentionFault, SettingsFault};
use crate::settings::limits::threads::ThreadSettings;
use crate::table;

const THREAD_POOLS: [&str; 4] =
    ["num.io.threads", "num.replica.fetchers", "num.recovery.threads.per.data.dir", "background.threads"];

const REMOTE_THREAD_POOLS: [&str; 4] = [
    "remote.log.manager.copier.thread.pool.size",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "remote.log.reader.threads",
];

type Check = Result<(), Reconfiguration>;

/// Kafka: `DynamicBrokerConfig.processReconfiguration`.
pub(super) fn check(now: &Settings, then: &Settings) -> Result<(), SettingsFault> {
    for endpoint in &now.listeners.broker {
        check_listener(now, then, &endpoint.name).map_err(DynamicFault::Reconfiguration)?;
    }
    check_parts(&now.values, &then.values, &now.threads).map_err(DynamicFault::Reconfiguration)?;
    check_listeners(&now.listeners, &then.listeners)
}

/// Kafka opens and closes listeners. Here a change must name the listeners that are open; their addresses are ignored.
fn check_listeners(now: &ListenerSettings, then: &ListenerSettings) -> Result<(), SettingsFault> {
    let all = |listeners: &ListenerSettings| -> Vec<Endpoint> {
        listeners.broker.iter().chain(&listeners.controller).cloned().collect()
    };
    let now = all(now);
    let then = all(then);
    for endpoint in &then {
        let bound = now.iter().find(|bound| bound.name == endpoint.name);
        if bound.is_some_and(|bound| bound.protocol != endpoint.protocol) {
            let listener = endpoint.name.clone();
            return Err(DynamicFault::Reconfiguration(Reconfiguration::Protocol { listener }).into());
        }
    }
    let names = |listeners: &[Endpoint]| -> BTreeSet<String> {
        listeners.iter().map(|endpoint| endpoint.name.clone()).collect()
    };
    match names(&now) == names(&then) {
        true => Ok(()),
        false => Err(DynamicFault::ReadOnly { names: java_set(&["listeners"]) }.into()),
    }
}

fn check_parts(now: &Values, then: &Values, threads: &ThreadSettings) -> Check {
    check_reporters(now, then)?;
    for pool in THREAD_POOLS {
        let checked = check_threads(now, then, pool);
        match pool {
            "num.replica.fetchers" => or_if_unset(checked, [now, then], pool, threads.replication)?,
            _ => checked?,
        }
    }
    if is_topic_default_changed(now, then) {
        check_remote_retention(then).map_err(Reconfiguration::Retention)?;
    }
    for pool in REMOTE_THREAD_POOLS {
        check_threads(now, then, pool)?;
    }
    or_if_unset(check_cleaner(now, then), [now, then], "log.cleaner.threads", threads.cleaner)
}

/// Kafka's rule compares with Kafka's default, but a number that is not set follows the processors. So a first value may be
/// anything up to twice the threads `in_effect`, and the last value may be deleted.
fn or_if_unset(kafkas_rule: Check, [now, then]: [&Values; 2], name: &str, in_effect: usize) -> Check {
    let is_accepted = match (now.originals().get(name), then.originals().get(name)) {
        (None, Some(text)) => {
            text.trim().parse().is_ok_and(|count: usize| (1..=2 * in_effect).contains(&count))
        }
        (Some(_), None) => true,
        _ => false,
    };
    if is_accepted { Ok(()) } else { kafkas_rule }
}

fn is_changed(now: &Values, then: &Values, name: &str) -> bool {
    now.get(name) != then.get(name)
}

/// Whether the text of a setting has changed that is a default of topics.
fn is_topic_default_changed(now: &Values, then: &Values) -> bool {
    let inherited = table::topic().values().flat_map(|row| row.synonyms);
    let changed = |name: &str| now.originals().get(name) != then.originals().get(name);
    let dynamic = |name: &str| table::broker().get(name).is_some_and(|row| row.dynamic != Dynamic::ReadOnly);
    inherited.map(|synonym| synonym.name).any(|name| dynamic(name) && changed(name))
}

/// Accepts half to twice the current number.
fn check_threads(now: &Values, then: &Values, name: &'static str) -> Check {
    check_thread_count(name, now.int(name), then.int(name))
}

fn check_thread_count(name: &'static str, now: i32, then: i32) -> Check {
    if then == now {
        return Ok(());
    }
    if then < now / 2 {
        return Err(Reconfiguration::FewerThreads { name, then, now });
    }
    match i64::from(then) > i64::from(now) * 2 {
        true => Err(Reconfiguration::MoreThreads { name, then, now }),
        false => Ok(()),
    }
}

fn check_cleaner(now: &Values, then: &Values) -> Check {
    const THREADS: &str = "log.cleaner.threads";
    let now = now.int(THREADS);
    let then = then.int(THREADS);
    if then == now {
        return Ok(());
    }
    if then < 1 {
        return Err(Reconfiguration::NoCleanerThread);
    }
    if then < now / 2 {
        return Err(Reconfiguration::FewerCleanerThreads { now });
    }
    match i64::from(then) > i64::from(now) * 2 {
        true => Err(Reconfiguration::MoreCleanerThreads { now }),
        false => Ok(()),
    }
}

/// Checks the values of one listener: its own, else those of all listeners.
fn check_listener(now: &Settings, then: &Settings, listener: &str) -> Check {
    let value = |settings: &Settings, name: &str| {
        let own = format!("listener.name.{}.{name}", listener.to_lowercase());
        let own = settings.values.originals().get(&own).and_then(|text| text.trim().parse().ok());
        own.unwrap_or_else(|| settings.values.int(name))
    };
    const LIMITS: [&str; 2] = ["max.connections", "max.connection.creation.rate"];
    if LIMITS.into_iter().any(|name| value(now, name) != value(then, name))
        && let Some(name) = LIMITS.into_iter().find(|name| value(then, name) <= 0)
    {
        return Err(Reconfiguration::NoConnection { name, value: value(then, name) });
    }
    const THREADS: &str = "num.network.threads";
    let checked = check_thread_count(THREADS, value(now, THREADS), value(then, THREADS));
    let own = format!("listener.name.{}.{THREADS}", listener.to_lowercase());
    let values = [&*now.values, &*then.values];
    // With a number for all listeners, Kafka's rule has compared the numbers in effect.
    let has_common = values.iter().any(|values| values.is_set(THREADS));
    or_if_unset(checked, values, if has_common { THREADS } else { &own }, now.threads.network_of(listener))
}

/// Accepts only the name of Kafka's own reporter, which has no effect here.
fn check_reporters(now: &Values, then: &Values) -> Check {
    const NAME: &str = "metric.reporters";
    const KNOWN: &str = "org.apache.kafka.common.metrics.JmxReporter";
    let foreign = then.list(NAME).iter().any(|class| class != KNOWN);
    if !is_changed(now, then, NAME) || !foreign {
        return Ok(());
    }
    let texts = (now.originals(), then.originals());
    let changed: Vec<&str> = texts
        .1
        .iter()
        .filter(|(name, text)| texts.0.get(*name) != Some(text))
        .map(|(name, _)| name.as_str())
        .collect();
    Err(Reconfiguration::Reporters { changed: scala_set(&changed) })
}

/// Kafka: `DynamicLogConfig.validateReconfiguration`.
fn check_remote_retention(then: &Values) -> Result<(), RetentionFault> {
    let values = TopicValues::of_broker(then);
    let time = Retention { names: BROKER_TIME, ..values.retention(TOPIC_TIME) };
    let size = Retention { names: BROKER_SIZE, ..values.retention(TOPIC_SIZE) };
    time.check_local().and(size.check_local()).and(time.check_lag()).and(size.check_lag())
}
