//! From the first record to the last response (Kafka: `ConsoleProducer.loopReader`).

use std::io;

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::Security;
use klamm_client_core::producer::{Deliveries, ProduceFault, Producer, RecordRef};
use klamm_client_core::properties::ProducerSettings;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::warnings;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::log;
use tokio::sync::mpsc;

use super::failure::{self, Sizes};
use super::input::{self, Piece};
use super::lines::lines;
use super::reader::{LineMessageReader, ReadRecord};
use super::schemas::{Encoded, SchemaEncoder};

pub struct ProducerSession {
    reader: LineMessageReader,
    encoder: Option<SchemaEncoder>,
    cluster: Cluster,
    producer: Producer,
    topic: String,
    is_sync: bool,
    max_block_ms: u128,
    /// The prefix of the log lines of Java's client.
    who: String,
    interrupts: Interrupts,
    /// The channel for failures, from the tasks that wait for responses.
    failed: mpsc::UnboundedSender<Failed>,
    failures: mpsc::UnboundedReceiver<Failed>,
}

/// A record that could not be sent.
struct Failed {
    sizes: Sizes,
    fault: ProduceFault,
}

impl ProducerSession {
    /// Must be called on a runtime.
    ///
    /// # Errors
    /// A signal handler cannot be installed.
    pub fn new(
        settings: ProducerSettings,
        security: Security,
        reader: LineMessageReader,
        encoder: Option<SchemaEncoder>,
        topic: String,
        is_sync: bool,
    ) -> io::Result<ProducerSession> {
        let who = format!("Producer clientId={}", settings.cluster.connection.client_id);
        let max_block_ms = settings.producer.block_timeout.as_millis();
        let cluster = Cluster::with_security(settings.cluster, security);
        let producer = Producer::start(cluster.clone(), settings.producer);
        let (failed, failures) = mpsc::unbounded_channel();
        let interrupts = Interrupts::watch()?;
        Ok(ProducerSession {
            reader,
            encoder,
            cluster,
            producer,
            topic,
            is_sync,
            max_block_ms,
            who,
            interrupts,
            failed,
            failures,
        })
    }

    /// Sends the records of the input, and waits for all acknowledgements, also after an error.
    ///
    /// # Errors
    /// The exit code or message with which the command ends.
    pub async fn run(mut self, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut pieces = input::read_lines(env.take_input());
        prompt(env)?;
        let outcome = self.send_all(&mut pieces, env).await;
        self.producer.flush().await;
        drop(self.failed);
        while let Some(failed) = self.failures.recv().await {
            tell(&self.topic, self.max_block_ms, failed, env)?;
        }
        outcome
    }

    async fn send_all(
        &mut self,
        pieces: &mut mpsc::Receiver<Piece>,
        env: &mut Environment<'_>,
    ) -> Result<u8, Exit> {
        let mut is_first = true;
        loop {
            tokio::select! {
                biased;
                code = self.interrupts.next() => return Ok(code),
                Some(failed) = self.failures.recv() => tell(&self.topic, self.max_block_ms, failed, env)?,
                piece = pieces.recv() => {
                    let Some(piece) = piece else { return Ok(0) };
                    let piece = piece?;
                    if std::mem::take(&mut is_first) {
                        self.look_for_topic(env).await?;
                    }
                    self.send_piece(&piece, env).await?;
                }
            }
        }
    }

    /// Java's client says so when a topic is not there at the first look. Sending looks again.
    async fn look_for_topic(&self, env: &mut Environment<'_>) -> io::Result<()> {
        let Err(fault) = self.cluster.topic(&self.topic, true).await else { return Ok(()) };
        let Some(error) = fault.error_code() else {
            return warnings::log_no_connection(&self.cluster, &self.who, &fault, env);
        };
        let issue = "The metadata response from the cluster reported a recoverable issue with correlation id";
        let text = format!("[{}] {issue} 1 : {{{}={}}}", self.who, self.topic, error.name());
        log::warn(env, "org.apache.kafka.clients.NetworkClient", text)?;
        if error == ErrorCode::InvalidTopicException {
            let text = format!("[{}] Metadata response reported invalid topics [{}]", self.who, self.topic);
            log::error(env, "org.apache.kafka.clients.Metadata", text)?;
        }
        Ok(())
    }

    /// Sends the records of a piece of lines. Records before an invalid line are sent too.
    async fn send_piece(&mut self, piece: &[u8], env: &mut Environment<'_>) -> Result<(), Exit> {
        let mut records = Vec::new();
        let mut encoded = Vec::new();
        let outcome = match &self.encoder {
            Some(encoder) => tokio::select! {
                read = encoder.read(&mut self.reader, piece, &mut encoded) => read,
                code = self.interrupts.next() => return Err(Exit::Code(code)),
            },
            None => lines(piece).try_for_each(|line| {
                records.push(self.reader.read(line)?);
                Ok(())
            }),
        };
        records.extend(encoded.iter().map(Encoded::as_record));
        let sent: Vec<RecordRef<'_>> = records.iter().map(to_send).collect();
        match self.is_sync {
            true => self.send_one_by_one(&sent).await?,
            false => self.send(&sent).await?,
        }
        for _ in &records {
            prompt(env)?;
        }
        Ok(outcome?)
    }

    /// A task waits for their responses.
    async fn send(&mut self, records: &[RecordRef<'_>]) -> Result<(), Exit> {
        let sent = tokio::select! {
            sent = self.producer.send_all(&self.topic, records) => sent,
            code = self.interrupts.next() => return Err(Exit::Code(code)),
        };
        let sizes: Vec<Sizes> = records.iter().map(sizes).collect();
        let failed = self.failed.clone();
        // The receiver is gone when the command has ended.
        let tell = move |sizes: Sizes, fault| drop(failed.send(Failed { sizes, fault }));
        match sent {
            Ok(deliveries) => drop(tokio::spawn(tell_failed(deliveries, sizes, tell))),
            Err(fault) => sizes.into_iter().for_each(|sizes| tell(sizes, fault.clone())),
        }
        Ok(())
    }

    /// `--sync`: the first failure ends the command.
    async fn send_one_by_one(&mut self, records: &[RecordRef<'_>]) -> Result<(), Exit> {
        for record in records {
            let sent = async {
                let failed = self.producer.send_all(&self.topic, &[*record]).await?.failed().await;
                failed.into_iter().next().map_or(Ok(()), |(_, fault)| Err(fault))
            };
            if let Err(fault) = sent.await {
                let exception = failure::exception(fault, &self.topic, self.max_block_ms);
                return Err(exception.in_future().into());
            }
        }
        Ok(())
    }
}

async fn tell_failed(deliveries: Deliveries, sizes: Vec<Sizes>, tell: impl Fn(Sizes, ProduceFault)) {
    for (place, fault) in deliveries.failed().await {
        tell(sizes.get(place).copied().unwrap_or_default(), fault);
    }
}

fn to_send<'a>(record: &'a ReadRecord<'a>) -> RecordRef<'a> {
    RecordRef { key: record.key, value: record.value, headers: &record.headers, ..RecordRef::default() }
}

fn sizes(record: &RecordRef<'_>) -> Sizes {
    Sizes { key: record.key.map(<[u8]>::len), value: record.value.map(<[u8]>::len) }
}

/// Prints the prompt if the input is a terminal.
fn prompt(env: &mut Environment<'_>) -> io::Result<()> {
    if env.is_interactive {
        write!(env.out, ">")?;
        env.out.flush()?;
    }
    Ok(())
}

fn tell(topic: &str, max_block_ms: u128, failed: Failed, env: &mut Environment<'_>) -> io::Result<()> {
    let Failed { sizes, fault } = failed;
    let class = "org.apache.kafka.clients.producer.internals.ErrorLoggingCallback";
    log::error(env, class, failure::headline(topic, sizes))?;
    writeln!(env.err, "{}", failure::exception(fault, topic, max_block_ms))
}
