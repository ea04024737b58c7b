//! Settings of librdkafka, so that programs and files which were written for it keep working.

use klamm_client_core::group::Assignor;
use klamm_client_core::properties::Properties;

use crate::error::{Error, ErrorKind, Result};

/// Names that [`translate`] replaces.
pub const TRANSLATED: [&str; 5] =
    ["sasl.username", "sasl.password", "ssl.ca.location", "ssl.certificate.location", "ssl.key.location"];

/// The Java client's name of a setting that has the same values in both.
pub fn kafka_name(name: &str) -> &str {
    match name {
        "metadata.broker.list" => "bootstrap.servers",
        "queue.buffering.max.ms" => "linger.ms",
        "compression.codec" => "compression.type",
        "request.required.acks" => "acks",
        "message.timeout.ms" => "delivery.timeout.ms",
        "message.send.max.retries" => "retries",
        "max.in.flight" => "max.in.flight.requests.per.connection",
        "fetch.wait.max.ms" => "fetch.max.wait.ms",
        "fetch.message.max.bytes" => "max.partition.fetch.bytes",
        "sasl.mechanisms" => "sasl.mechanism",
        other => other,
    }
}

/// What to use in place of a setting that this client does not have.
pub fn replacement(name: &str) -> Option<&'static str> {
    Some(match name {
        "queue.buffering.max.kbytes" | "queue.buffering.max.messages" => "use buffer.memory",
        "queued.max.messages.kbytes" | "queued.min.messages" => "use fetch.max.bytes",
        "batch.num.messages" => "use batch.size",
        "message.max.bytes" => "use max.request.size",
        "socket.timeout.ms" => "use request.timeout.ms",
        "enable.auto.offset.store" => "set enable.auto.commit=false and call commit_offsets",
        "enable.partition.eof" => "call KafkaConsumer::lag",
        "statistics.interval.ms" | "metric.reporters" => "call statistics or monitor",
        "debug" | "log_level" => "log lines are events of the crate tracing",
        "schema.registry.url" => "it needs one of the features avro, json-schema, protobuf and registry",
        "interceptor.classes" => "call Config::interceptor",
        "key.serializer" | "value.serializer" | "key.deserializer" | "value.deserializer" => {
            "the types of the client select them"
        }
        _ => return None,
    })
}

/// Replaces settings whose values have another form in the Java client.
pub fn translate(properties: &mut Properties) -> Result<()> {
    credentials(properties)?;
    certificates(properties)?;
    if let Some(names) = properties.get_mut("partition.assignment.strategy") {
        let class = |name: &str| Assignor::from_name(name.trim()).map_or(name.to_owned(), Assignor::class);
        *names = names.split(',').map(class).collect::<Vec<_>>().join(",");
    }
    if let Some(reset) = properties.get_mut("auto.offset.reset") {
        match reset.trim() {
            "smallest" | "beginning" => "earliest".clone_into(reset),
            "largest" | "end" => "latest".clone_into(reset),
            "error" => "none".clone_into(reset),
            _ => {}
        }
    }
    Ok(())
}

fn credentials(properties: &mut Properties) -> Result<()> {
    let Some([user, password]) = both(properties, "sasl.username", "sasl.password")? else { return Ok(()) };
    let module = match properties.get("sasl.mechanism").map(|mechanism| mechanism.trim()) {
        Some("PLAIN") => "plain.PlainLoginModule",
        Some("SCRAM-SHA-256" | "SCRAM-SHA-512") => "scram.ScramLoginModule",
        _ => {
            return Err(Error::config(
                "sasl.username needs the sasl.mechanism PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
            ));
        }
    };
    let quoted = |text: String| {
        text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n").replace('\r', "\\r")
    };
    let user = quoted(user);
    let password = quoted(password);
    let entry = format!(
        r#"org.apache.kafka.common.security.{module} required username="{user}" password="{password}";"#
    );
    properties.insert("sasl.jaas.config".to_owned(), entry);
    Ok(())
}

fn certificates(properties: &mut Properties) -> Result<()> {
    let mut translated = Vec::new();
    if let Some(path) = properties.remove("ssl.ca.location") {
        translated.extend([("ssl.truststore.type", "PEM".to_owned()), ("ssl.truststore.location", path)]);
    }
    if let Some(paths) = both(properties, "ssl.certificate.location", "ssl.key.location")? {
        let [chain, key] = paths.map(|path| {
            let unreadable = |error: std::io::Error| {
                Error::caused(ErrorKind::Config, format_args!("cannot read {path}"), error.into())
            };
            std::fs::read_to_string(path.trim()).map_err(unreadable)
        });
        translated.extend([
            ("ssl.keystore.type", "PEM".to_owned()),
            ("ssl.keystore.certificate.chain", chain?),
            ("ssl.keystore.key", key?),
        ]);
    }
    properties.extend(translated.into_iter().map(|(name, value)| (name.to_owned(), value)));
    if let Some(algorithm) =
        properties.get_mut("ssl.endpoint.identification.algorithm").filter(|it| it.trim() == "none")
    {
        algorithm.clear();
    }
    Ok(())
}

/// Removes two settings that are only valid together.
fn both(properties: &mut Properties, one: &str, other: &str) -> Result<Option<[String; 2]>> {
    match (properties.remove(one), properties.remove(other)) {
        (Some(one), Some(other)) => Ok(Some([one, other])),
        (None, None) => Ok(None),
        _ => Err(Error::config(format_args!("{one} and {other} must be set together"))),
    }
}
