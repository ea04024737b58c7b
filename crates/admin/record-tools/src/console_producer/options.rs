//! The command line of the console producer (Kafka: `ConsoleProducerOptions`).

use klamm_client_core::registry::Format;
use klamm_config::Properties;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::registry;
use klamm_tool_base::cluster::settings::{command_config, validate_servers};
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Kind, Opt, Options, Parser, checks};

use super::{reader, schemas};

const TOPIC: Opt = Opt::new("topic", "REQUIRED: Topic to write to.").takes("topic");
const BOOTSTRAP_SERVER: Opt =
    Opt::new("bootstrap-server", "REQUIRED: Brokers to connect to, host:port,host:port.")
        .takes("server to connect to");
const SYNC: Opt = Opt::new("sync", "Wait for each acknowledgement before sending the next record.");
const COMPRESSION_CODEC: Opt = Opt::new(
    "compression-codec",
    "Compression codec: none, gzip, snappy, lz4 or zstd. Without a value, gzip.",
)
.may_take("compression-codec");
const BATCH_SIZE: Opt = Opt::new("batch-size", "Maximum size of a batch, in bytes (batch.size).")
    .takes("size")
    .of(Kind::Integer)
    .or("16384");
const MESSAGE_SEND_MAX_RETRIES: Opt =
    Opt::new("message-send-max-retries", "Maximum number of retries (retries).")
        .takes("")
        .of(Kind::Integer)
        .or("3");
const RETRY_BACKOFF_MS: Opt = Opt::new("retry-backoff-ms", "Pause before a retry, in ms (retry.backoff.ms).")
    .takes("")
    .of(Kind::Long)
    .or("100");
const TIMEOUT: Opt =
    Opt::new("timeout", "Maximum time that a batch waits for more records, in ms (linger.ms).")
        .takes("timeout_ms")
        .of(Kind::Long)
        .or("1000");
const REQUEST_REQUIRED_ACKS: Opt = Opt::new(
    "request-required-acks",
    "Number of replicas that must acknowledge a record: 0, 1, or -1 for all in-sync replicas (acks).",
)
.takes("request required acks")
.or("-1");
const REQUEST_TIMEOUT_MS: Opt =
    Opt::new("request-timeout-ms", "Time to wait for an acknowledgement, in ms (request.timeout.ms).")
        .takes("request timeout ms")
        .of(Kind::Integer)
        .or("1500");
const METADATA_EXPIRY_MS: Opt =
    Opt::new("metadata-expiry-ms", "Age at which metadata is refreshed, in ms (metadata.max.age.ms).")
        .takes("metadata expiration interval")
        .of(Kind::Long)
        .or("300000");
const MAX_BLOCK_MS: Opt = Opt::new(
    "max-block-ms",
    "Maximum time that sending a record waits for metadata and memory, in ms (max.block.ms).",
)
.takes("max block on send")
.of(Kind::Long)
.or("60000");
const MAX_MEMORY_BYTES: Opt =
    Opt::new("max-memory-bytes", "Memory for unsent records, in bytes (buffer.memory).")
        .takes("total memory in bytes")
        .of(Kind::Long)
        .or("33554432");
const MAX_PARTITION_MEMORY_BYTES: Opt =
    Opt::new("max-partition-memory-bytes", "(DEPRECATED) Another name of --batch-size.")
        .takes("memory in bytes per partition")
        .of(Kind::Integer)
        .or("16384");
const LINE_READER: Opt = Opt::new("line-reader", "Class that turns input lines into records.")
    .takes("reader_class")
    .or(reader::CLASS);
const SOCKET_BUFFER_SIZE: Opt =
    Opt::new("socket-buffer-size", "Size of the TCP send buffer, in bytes (send.buffer.bytes).")
        .takes("size")
        .of(Kind::Integer)
        .or("102400");
const PROPERTY: Opt = Opt::new("property", "(DEPRECATED) Old name of --reader-property.").takes("prop");
const READER_PROPERTY: Opt = Opt::new(
    "reader-property",
    "Setting of the line reader, key=value:\n parse.key=false\n parse.headers=false\n ignore.error=false\n \
     key.separator=\\t\n headers.delimiter=\\t\n headers.separator=,\n headers.key.separator=:\n \
     null.marker=   (text that means null)\nA line with headers and key:\n  \"h1:v1,h2:v2\\tkey\\tvalue\"",
)
.takes("prop");
const READER_CONFIG: Opt =
    Opt::new("reader-config", "Properties file for the line reader; --reader-property overrides it.")
        .takes("config file");
const PRODUCER_PROPERTY: Opt =
    Opt::new("producer-property", "(DEPRECATED) Old name of --command-property.").takes("producer_prop");
const COMMAND_PROPERTY: Opt =
    Opt::new("command-property", "Setting of the producer, key=value.").takes("producer_prop");
const PRODUCER_CONFIG: Opt =
    Opt::new("producer.config", "(DEPRECATED) Old name of --command-config.").takes("config file");
const COMMAND_CONFIG: Opt =
    Opt::new("command-config", "Properties file for the producer; --command-property overrides it.")
        .takes("config file");

pub const PARSER: Parser = Parser::new(&[
    TOPIC,
    BOOTSTRAP_SERVER,
    SYNC,
    COMPRESSION_CODEC,
    BATCH_SIZE,
    MESSAGE_SEND_MAX_RETRIES,
    RETRY_BACKOFF_MS,
    TIMEOUT,
    REQUEST_REQUIRED_ACKS,
    REQUEST_TIMEOUT_MS,
    METADATA_EXPIRY_MS,
    MAX_BLOCK_MS,
    MAX_MEMORY_BYTES,
    MAX_PARTITION_MEMORY_BYTES,
    LINE_READER,
    SOCKET_BUFFER_SIZE,
    PROPERTY,
    READER_PROPERTY,
    READER_CONFIG,
    PRODUCER_PROPERTY,
    COMMAND_PROPERTY,
    PRODUCER_CONFIG,
    COMMAND_CONFIG,
]);

/// How an option's value is read.
type ReadValue = fn(&Options, &Opt) -> Result<Option<String>, Exit>;

/// Options that set a property of the producer, in Kafka's order: a later one wins over an earlier of the same property.
const MERGED: [(&str, Opt, ReadValue); 11] = [
    ("linger.ms", TIMEOUT, long),
    ("acks", REQUEST_REQUIRED_ACKS, text),
    ("request.timeout.ms", REQUEST_TIMEOUT_MS, int),
    ("retries", MESSAGE_SEND_MAX_RETRIES, int),
    ("retry.backoff.ms", RETRY_BACKOFF_MS, long),
    ("send.buffer.bytes", SOCKET_BUFFER_SIZE, int),
    ("buffer.memory", MAX_MEMORY_BYTES, long),
    ("batch.size", BATCH_SIZE, int),
    ("batch.size", MAX_PARTITION_MEMORY_BYTES, int),
    ("metadata.max.age.ms", METADATA_EXPIRY_MS, long),
    ("max.block.ms", MAX_BLOCK_MS, long),
];

fn text(options: &Options, option: &Opt) -> Result<Option<String>, Exit> {
    Ok(options.value(option)?.map(str::to_owned))
}

fn int(options: &Options, option: &Opt) -> Result<Option<String>, Exit> {
    Ok(options.number::<i32>(option)?.map(|number| number.to_string()))
}

fn long(options: &Options, option: &Opt) -> Result<Option<String>, Exit> {
    Ok(options.number::<i64>(option)?.map(|number| number.to_string()))
}

/// A valid command line.
pub struct ProducerCommand {
    options: Options,
    /// That of the tool's name.
    format: Option<Format>,
    reader_property: Opt,
    command_property: Opt,
    command_config: Opt,
}

impl ProducerCommand {
    /// Reads and checks; warns of old names on standard output.
    ///
    /// # Errors
    /// The end of the command.
    pub fn read(
        format: Option<Format>,
        arguments: &[String],
        env: &mut Environment<'_>,
    ) -> Result<ProducerCommand, Exit> {
        let options = PARSER.parse(arguments).map_err(|fault| Exit::usage(fault.to_string()))?;
        let purpose = "This tool helps to read data from standard input and publish it to Kafka.";
        checks::maybe_print_help_or_version(&options, &format.map_or(purpose.to_owned(), schemas::purpose))?;
        checks::check_required_args(&options, &[&TOPIC])?;
        for (new, old) in [
            (COMMAND_CONFIG, PRODUCER_CONFIG),
            (COMMAND_PROPERTY, PRODUCER_PROPERTY),
            (READER_PROPERTY, PROPERTY),
        ] {
            if options.has(&new) && options.has(&old) {
                let message =
                    format!("Options --{} and --{} cannot be specified together.", new.name, old.name);
                return Err(Exit::Usage(message));
            }
        }
        let mut command = ProducerCommand {
            options,
            format,
            reader_property: READER_PROPERTY,
            command_property: COMMAND_PROPERTY,
            command_config: COMMAND_CONFIG,
        };
        command.command_property = command.newest(COMMAND_PROPERTY, PRODUCER_PROPERTY, env)?;
        command.command_config = command.newest(COMMAND_CONFIG, PRODUCER_CONFIG, env)?;
        command.reader_property = command.newest(READER_PROPERTY, PROPERTY, env)?;
        if command.options.has(&MAX_PARTITION_MEMORY_BYTES) {
            writeln!(
                env.out,
                "Warning: --max-partition-memory-bytes is deprecated and will be removed in Apache Kafka 5.0. Use \
                 --batch-size instead."
            )?;
        }
        let server = command.options.value(&BOOTSTRAP_SERVER)?;
        validate_servers(server)?;
        Ok(command)
    }

    /// The old name when it was used, with its warning.
    fn newest(&self, new: Opt, old: Opt, env: &mut Environment<'_>) -> Result<Opt, Exit> {
        if !self.options.has(&old) {
            return Ok(new);
        }
        // Confluent's documentation uses --property.
        if self.format.is_some() && old.name == PROPERTY.name {
            return Ok(old);
        }
        let old_name = old.name;
        let new_name = new.name;
        writeln!(
            env.out,
            "Warning: --{old_name} is deprecated and will be removed in a future version. Use --{new_name} instead."
        )?;
        Ok(old)
    }

    pub fn is_sync(&self) -> bool {
        self.options.has(&SYNC)
    }

    /// # Errors
    /// The end of the command: more than one.
    pub fn topic(&self) -> Result<String, Exit> {
        Ok(self.options.value(&TOPIC)?.unwrap_or_default().to_owned())
    }

    /// # Errors
    /// The end of the command: more than one.
    pub fn reader_class(&self) -> Result<String, Exit> {
        match self.format.filter(|_| !self.options.has(&LINE_READER)) {
            Some(format) => Ok(registry::class(format, reader::ROLE)),
            None => Ok(self.options.value(&LINE_READER)?.unwrap_or_default().to_owned()),
        }
    }

    /// # Errors
    /// The end of the command: a file that cannot be read.
    pub fn reader_properties(&self) -> Result<Properties, Exit> {
        let mut properties = command_config(&self.options, &READER_CONFIG)?;
        self.topic()?;
        properties.extend(checks::parse_key_value_args(&self.options.values(&self.reader_property), true)?);
        Ok(properties)
    }

    /// # Errors
    /// The end of the command: an unreadable file, or an invalid number.
    pub fn producer_properties(&self) -> Result<Properties, Exit> {
        let mut properties = command_config(&self.options, &self.command_config)?;
        properties.extend(checks::parse_key_value_args(&self.options.values(&self.command_property), true)?);
        let mut set = |key: &str, value: &str| properties.insert(key.to_owned(), value.to_owned());
        set("bootstrap.servers", self.options.value(&BOOTSTRAP_SERVER)?.unwrap_or_default());
        set("compression.type", self.compression()?);
        properties.entry("client.id".to_owned()).or_insert_with(|| "console-producer".to_owned());
        for serializer in ["key.serializer", "value.serializer"] {
            let class = "org.apache.kafka.common.serialization.ByteArraySerializer";
            properties.insert(serializer.to_owned(), class.to_owned());
        }
        for (key, option, value) in MERGED {
            if (self.options.has(&option) || !properties.contains_key(key))
                && let Some(value) = value(&self.options, &option)?
            {
                properties.insert(key.to_owned(), value);
            }
        }
        Ok(properties)
    }

    fn compression(&self) -> Result<&str, Exit> {
        if !self.options.has(&COMPRESSION_CODEC) {
            return Ok("none");
        }
        Ok(self.options.value(&COMPRESSION_CODEC)?.filter(|codec| !codec.is_empty()).unwrap_or("gzip"))
    }
}
