//! The options of an application's clients. A longer prefix replaces a shorter one, and that replaces a plain name.

use std::sync::Arc;
use std::time::Duration;

use klamm_client::Config;
use klamm_client_core::connection::Connector;
use klamm_client_core::consumer::{IsolationLevel, OffsetReset};
use klamm_client_core::properties::{self, Properties, PropertiesFault, PropertiesNote};
use klamm_client_core::{Cluster, ClusterOptions, ConsumerOptions, ProducerOptions, Security};

use super::given::{Entry, Given, refusal};
use super::other::{self, Treatment};
use crate::error::{Error, ErrorKind, Result};

/// `group.instance.id` and `max.poll.interval.ms`.
type Membership = (Option<String>, Duration);

const PREFIXES: [&str; 6] =
    ["consumer.", "main.consumer.", "restore.consumer.", "global.consumer.", "producer.", "admin."];

/// The options of one kind of client.
#[derive(Clone)]
pub struct Client<T> {
    pub options: T,
    pub cluster_options: ClusterOptions,
    security: Security,
    pub connector: Option<Arc<dyn Connector>>,
}

impl<T> Client<T> {
    /// A cluster with connections of its own, whose client id is `<client.id>-<role>`. The first request connects.
    pub fn cluster(&self, role: &str) -> Cluster {
        let mut options = self.cluster_options.clone();
        options.connection.client_id = format!("{}-{role}", options.connection.client_id);
        Cluster::with_connector(options, self.security.clone(), self.connector.clone())
    }
}

#[derive(Clone)]
pub struct Clients {
    /// Reads the inputs of tasks.
    pub main: Client<ConsumerOptions>,
    /// Reads committed records, and never resets an offset.
    pub restore: Client<ConsumerOptions>,
    /// Never resets an offset.
    pub global: Client<ConsumerOptions>,
    /// It has no transactional id yet.
    pub producer: Client<ProducerOptions>,
    pub admin: Client<()>,
    /// Kafka: `group.instance.id`. Each thread adds its number.
    pub instance_id: Option<String>,
    /// Kafka: `max.poll.interval.ms`
    pub poll_interval_max: Duration,
}

/// The settings that are left for clients, each with its prefix.
struct Layers<'a> {
    config: &'a Config,
    application_id: &'a str,
    entries: Vec<(&'static str, &'a str, &'a str)>,
}

type Read<T> = Result<(T, ClusterOptions, Vec<PropertiesNote>), PropertiesFault>;

impl Clients {
    /// Takes all remaining settings. `transaction` is the usual duration of transactions, if there are any.
    pub(super) fn of<'a>(
        given: &mut Given<'a>,
        config: &'a Config,
        application_id: &'a str,
        transaction: Option<Duration>,
    ) -> Result<Clients> {
        if config.has_extensions() {
            return Err(refusal("Streams applies no partitioner, assignor or interceptor of a Config"));
        }
        let mut layers = Layers { config, application_id, entries: Vec::new() };
        given.rest().into_iter().try_for_each(|entry| layers.add(entry))?;
        let (mut main, group) = layers.consumer("main.consumer.", transaction.is_some())?;
        let (mut restore, _) = layers.consumer("restore.consumer.", transaction.is_some())?;
        let (mut global, _) = layers.consumer("global.consumer.", transaction.is_some())?;
        restore.options.isolation_level = IsolationLevel::ReadCommitted;
        restore.options.offset_reset = OffsetReset::Fail;
        global.options.offset_reset = OffsetReset::Fail;
        for consumer in [&mut main, &mut restore, &mut global] {
            consumer.options.create_topics = false;
        }
        let admin = |given: &Properties| properties::admin(given).map(|it| ((), it.cluster, it.notes));
        Ok(Clients {
            producer: layers.producer(transaction)?,
            admin: layers.client(&["admin."], &[], &admin)?,
            instance_id: group.0,
            poll_interval_max: group.1,
            main,
            restore,
            global,
        })
    }

    /// Maximum size of a record that the producer accepts.
    pub(super) fn record_bytes_max(&self) -> usize {
        self.producer.options.request_size_max.min(self.producer.options.buffer_memory)
    }
}

impl<'a> Layers<'a> {
    fn add(&mut self, Entry { name: full, value, is_from_file }: Entry<'a>) -> Result<()> {
        let prefix = PREFIXES.into_iter().find(|prefix| full.starts_with(prefix)).unwrap_or_default();
        let name = &full[prefix.len()..];
        match other::of_streams(full, value)
            .or_else(|| other::of_client(name, value))
            .or_else(|| other::of_one_consumer(prefix, name, value))
        {
            Some(Treatment::Logged(reason)) => tracing::warn!("{full} has no effect: {reason}"),
            Some(Treatment::Refused(way)) => {
                return Err(refusal(format!("{full}={value} is not supported: {way}")));
            }
            None => match problem(prefix, name) {
                None => self.entries.push((prefix, name, value)),
                Some(problem) if is_from_file || name.starts_with("metric") => tracing::warn!("{problem}"),
                Some(problem) => return Err(refusal(problem)),
            },
        }
        Ok(())
    }

    fn client<T>(
        &self,
        prefixes: &[&str],
        defaults: &[(&str, &str)],
        read: &dyn Fn(&Properties) -> Read<T>,
    ) -> Result<Client<T>> {
        let mut entries = [&[("client.id", self.application_id)], defaults].concat();
        for prefix in [""].iter().chain(prefixes) {
            entries.extend(self.entries.iter().filter(|it| it.0 == *prefix).map(|it| (it.1, it.2)));
        }
        let checked =
            self.config.engine_settings(&entries).map_err(|error| Error::new(ErrorKind::Config, error))?;
        let (options, cluster_options, notes) =
            read(&checked.properties).map_err(|fault| Error::new(ErrorKind::Config, fault))?;
        for note in notes {
            let PropertiesNote::Unused { names } = note else {
                tracing::warn!("{note}");
                continue;
            };
            let is_misplaced = |it: &&(&str, &str, &str)| {
                prefixes.last() == Some(&it.0) && names.iter().any(|name| name == it.1)
            };
            for (prefix, name, _) in self.entries.iter().filter(is_misplaced) {
                tracing::warn!("{prefix}{name} has no effect: it is a setting of another kind of client");
            }
        }
        Ok(Client { options, cluster_options, security: checked.security, connector: checked.connector })
    }

    /// Also returns `group.instance.id` and `max.poll.interval.ms`.
    fn consumer(&self, prefix: &str, is_exactly_once: bool) -> Result<(Client<ConsumerOptions>, Membership)> {
        let defaults = [
            ("group.id", self.application_id),
            ("auto.offset.reset", "earliest"),
            ("max.poll.records", "1000"),
            ("isolation.level", if is_exactly_once { "read_committed" } else { "read_uncommitted" }),
        ];
        let read = |given: &Properties| {
            properties::consumer(given).map(|it| ((it.consumer, it.group), it.cluster, it.notes))
        };
        let Client { options: (options, group), cluster_options, security, connector } =
            self.client(&["consumer.", prefix], &defaults, &read)?;
        if is_exactly_once && options.isolation_level != IsolationLevel::ReadCommitted {
            return Err(refusal("processing.guarantee=exactly_once_v2 needs isolation.level=read_committed"));
        }
        let group = group.map(|group| (group.group_instance_id, group.rebalance_timeout)).unwrap_or_default();
        Ok((Client { options, cluster_options, security, connector }, group))
    }

    fn producer(&self, transaction: Option<Duration>) -> Result<Client<ProducerOptions>> {
        const DEFAULTS: [(&str, &str); 4] = [
            ("linger.ms", "100"),
            ("delivery.timeout.ms", "2147483647"),
            ("enable.idempotence", "true"),
            ("transaction.timeout.ms", "10000"),
        ];
        let defaults = if transaction.is_some() { &DEFAULTS } else { &DEFAULTS[..1] };
        let read =
            |given: &Properties| properties::producer(given).map(|it| (it.producer, it.cluster, it.notes));
        let mut producer = self.client(&["producer."], defaults, &read)?;
        // A deleted topic would return with the brokers' number of partitions and retention.
        producer.options.create_topics = false;
        match transaction {
            Some(_) if !producer.options.idempotent => {
                Err(refusal("processing.guarantee=exactly_once_v2 needs enable.idempotence=true"))
            }
            Some(interval) if interval >= producer.options.transaction_timeout => Err(refusal(format!(
                "commit.interval.ms={} must be less than transaction.timeout.ms={}, or every transaction is aborted",
                interval.as_millis(),
                producer.options.transaction_timeout.as_millis()
            ))),
            None if !producer.options.idempotent && producer.options.in_flight_max > 1 => {
                tracing::warn!(
                    "Without acks=all and enable.idempotence=true, a retry can put an older value of a key after a newer \
                     one, also in changelogs"
                );
                Ok(producer)
            }
            _ => Ok(producer),
        }
    }
}

fn problem(prefix: &str, name: &str) -> Option<String> {
    let problem = Config::problem_of(name)?;
    Some(match prefix {
        "" => problem.replace("of Kafka's clients", "of Kafka Streams or its clients"),
        _ => format!("{prefix}{name}: {problem}"),
    })
}
