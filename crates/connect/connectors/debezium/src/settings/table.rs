//! All settings: those that are read, those that cannot change the output, and those that are refused.

use klamm_connect_api::Setting;

use super::supported::*;

/// A setting that is accepted but has no effect, for this reason.
const fn ignored(name: &'static str, reason: &'static str) -> Setting {
    Setting::string(name).no_effect(reason)
}

/// Like [`ignored`], for all settings that begin with `prefix`.
const fn all_ignored(prefix: &'static str, reason: &'static str) -> Setting {
    Setting::prefix(prefix).no_effect(reason)
}

/// A setting that must be missing or have this value.
const fn only(name: &'static str, default: &'static str) -> Setting {
    Setting::string(name).default(default).unsupported()
}

/// A setting that must be missing.
const fn refused(name: &'static str) -> Setting {
    Setting::string(name).unsupported()
}

/// Like [`refused`], for all settings that begin with `prefix`.
const fn all_refused(prefix: &'static str) -> Setting {
    Setting::prefix(prefix).unsupported()
}

const NO_QUEUE: &str = "the task reads only when the worker asks for records";
const RESTARTS: &str = "the worker restarts the task after transient failures";
const STREAMED: &str = "a snapshot streams one table after the other";
const NO_SIGNALS: &str = "it concerns signals, which are not supported";
const NO_METRICS: &str = "the task's metrics and their labels are fixed";
const OTHER_MODE: &str = "it belongs to a mode that is not supported";
const OTHER_CONNECTOR: &str = "Debezium 3.7 does not use it for PostgreSQL";
const FIXED_TIMEOUT: &str = "database.query.timeout.ms limits the waits";
const IN_MEMORY: &str = "the task keeps the description of each captured table in memory";

pub const SETTINGS: &[Setting] = &[
    HOSTNAME,
    PORT,
    USER,
    PASSWORD,
    DATABASE,
    SSL_MODE,
    SSL_ROOT_CERT,
    SSL_CERT,
    SSL_KEY,
    SSL_PASSWORD,
    TCP_KEEPALIVE,
    QUERY_TIMEOUT,
    TOPIC_PREFIX,
    TOPIC_DELIMITER,
    TOPIC_TRANSACTION,
    HEARTBEAT_PREFIX,
    HEARTBEAT_NAME,
    HEARTBEAT_INTERVAL,
    HEARTBEAT_QUERY,
    PLUGIN,
    SLOT,
    PUBLICATION,
    PUBLICATION_MODE,
    VIA_ROOT,
    MISMATCH,
    STATUS_INTERVAL,
    BATCH_SIZE,
    SNAPSHOT_MODE,
    SNAPSHOT_TABLES,
    LOCK_TIMEOUT,
    SCHEMAS[0],
    SCHEMAS[1],
    TABLES[0],
    TABLES[1],
    COLUMNS[0],
    COLUMNS[1],
    MESSAGES[0],
    MESSAGES[1],
    KEY_COLUMNS,
    SKIPPED,
    SKIP_UNCHANGED,
    TOMBSTONES,
    TRANSACTIONS,
    HEADERS,
    SCHEMA_NAMES,
    FIELD_NAMES,
    DECIMAL_MODE,
    TIME_MODE,
    BINARY_MODE,
    INTERVAL_MODE,
    HSTORE_MODE,
    MONEY_DIGITS,
    UNKNOWN_TYPES,
    PLACEHOLDER,
    REREADS,
    CONVERTING_FAILURES,
    // Without an effect.
    ignored("max.queue.size", NO_QUEUE),
    ignored("max.queue.size.in.bytes", NO_QUEUE),
    ignored("queue.provider.type", NO_QUEUE),
    ignored("poll.interval.ms", NO_QUEUE),
    ignored("poll.dispatch.interval.ms", NO_QUEUE),
    ignored("errors.max.retries", RESTARTS),
    ignored("retriable.restart.connector.wait.ms", RESTARTS),
    ignored("slot.max.retries", RESTARTS),
    ignored("slot.retry.delay.ms", RESTARTS),
    ignored("internal.custom.retriable.exception", RESTARTS),
    ignored("snapshot.fetch.size", STREAMED),
    ignored("query.fetch.size", STREAMED),
    all_ignored("snapshot.max.threads", STREAMED),
    ignored("legacy.snapshot.max.threads", STREAMED),
    ignored("internal.legacy.snapshot.max.threads", STREAMED),
    ignored("snapshot.delay.ms", "the snapshot begins at once"),
    ignored("streaming.delay.ms", "the end of the snapshot is stored with its last record"),
    ignored("snapshot.isolation.mode", "a snapshot is one transaction with REPEATABLE READ"),
    Setting::string("snapshot.locking.mode")
        .default("none")
        .supports(&["none", "shared"])
        .doc("With both values, a snapshot takes the ACCESS SHARE locks of all its tables at its start."),
    ignored("snapshot.mode.custom.name", OTHER_MODE),
    all_ignored("snapshot.mode.configuration.based.", OTHER_MODE),
    ignored("snapshot.locking.mode.custom.name", OTHER_MODE),
    ignored("snapshot.query.mode.custom.name", OTHER_MODE),
    all_ignored("incremental.snapshot.", NO_SIGNALS),
    all_ignored("signal.", NO_SIGNALS),
    ignored("read.only", NO_SIGNALS),
    all_ignored("notification.", "it concerns notifications, which are not supported"),
    all_ignored("openlineage.integration.", "it concerns OpenLineage, which is not supported"),
    ignored("custom.metric.tags", NO_METRICS),
    ignored("statistics.metrics.enabled", NO_METRICS),
    ignored("internal.advanced.metrics.enable", NO_METRICS),
    ignored("internal.offset.activity.monitor.interval.ms", NO_METRICS),
    ignored("custom.sanitize.pattern", "the task does not log its settings"),
    ignored("include.schema.changes", OTHER_CONNECTOR),
    ignored("database.include.list", OTHER_CONNECTOR),
    ignored("database.exclude.list", OTHER_CONNECTOR),
    ignored("database.server.name", OTHER_CONNECTOR),
    ignored("database.server.id", OTHER_CONNECTOR),
    all_ignored("database.history", OTHER_CONNECTOR),
    all_ignored("schema.history.", OTHER_CONNECTOR),
    ignored("internal.snapshot.scan.all.columns.force", OTHER_CONNECTOR),
    ignored("schema.refresh.mode", "pgoutput announces each change of a table"),
    ignored("lsn.flush.timeout.ms", FIXED_TIMEOUT),
    ignored("lsn.flush.timeout.action", FIXED_TIMEOUT),
    ignored("connection.validation.timeout.ms", FIXED_TIMEOUT),
    ignored("internal.create.slot.command.timeout", FIXED_TIMEOUT),
    ignored("executor.shutdown.timeout.ms", "the task has no further threads"),
    ignored("internal.log.position.check.enable", "the slot is always compared with the offset"),
    ignored("internal.slot.seek.to.known.offset.on.start", "streaming always begins at the offset"),
    ignored("topic.cache.size", IN_MEMORY),
    all_ignored("memory.management.", IN_MEMORY),
    ignored("guardrail.collections.limit.action", "it belongs to guardrail.collections.max"),
    // Refused.
    Setting::string("lsn.flush.mode")
        .default("connector")
        .supports(&["connector", "connector_and_driver"])
        .doc("With both values, the slot advances to each committed offset."),
    only("flush.lsn.source", "true"),
    only("slot.drop.on.stop", "false"),
    only("slot.failover", "false"),
    refused("slot.stream.params"),
    refused("replica.identity.autoset.values"),
    only("xmin.fetch.interval.ms", "0"),
    only("table.ignore.builtin", "true"),
    only("include.schema.comments", "false"),
    only("event.processing.failure.handling.mode", "fail"),
    only("guardrail.collections.max", "0"),
    only("heartbeat.topics.prefix", "__debezium-heartbeat"),
    only("snapshot.query.mode", "select_all"),
    only("snapshot.tables.order.by.row.count", "disabled"),
    all_refused("snapshot.select.statement.overrides"),
    refused("signal.data.collection"),
    only("signal.enabled.channels", "source"),
    refused("notification.enabled.channels"),
    only("openlineage.integration.enabled", "false"),
    refused("converters"),
    refused("post.processors"),
    only("topic.naming.strategy", "io.debezium.schema.SchemaTopicNamingStrategy"),
    only("sourceinfo.struct.maker", "io.debezium.connector.postgresql.PostgresSourceInfoStructMaker"),
    only("transaction.metadata.factory", "io.debezium.pipeline.txmetadata.DefaultTransactionMetadataFactory"),
    refused("column.propagate.source.type"),
    refused("datatype.propagate.source.type"),
    all_refused("column.mask."),
    all_refused("column.truncate."),
    refused("database.initial.statements"),
    refused("database.sslfactory"),
    // Debezium passes all other settings with these prefixes to the JDBC driver.
    all_refused("database."),
    all_refused("driver."),
];
