//! From the first poll to leaving the group (Kafka: `ConsoleConsumer.process`, `ConsumerWrapper`).

use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use klamm_base::ErrorCode;
use klamm_client_core::Cluster;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::{Exception, TIMEOUT};
use tokio::time::Instant;

use super::batch::{self, CLASS, Formatted};
use super::options::ConsumerCommand;
use super::output::Output;
use super::source::RecordSource;

/// Maximum time of a poll without a timeout.
const POLL_MAX: Duration = Duration::from_secs(3600);

pub struct ConsumerSession<'a> {
    command: &'a ConsumerCommand,
    cluster: Cluster,
    source: RecordSource,
    /// The prefix of the log lines of Java's client.
    client: String,
    interrupts: Interrupts,
    output: Output,
    /// Number of records that were processed.
    count: u64,
}

/// Why the session ends.
pub enum End {
    Enough,
    /// Standard output is closed.
    OutputClosed,
    Signal(u8),
    /// Receiving has failed. The exception is logged, and the command succeeds.
    Receiving(Exception),
    /// Formatting has failed, and so does the command.
    Formatting(Exception),
}

impl End {
    /// Prints what Kafka's tool prints before it closes its consumer.
    pub fn say(&self, class: &str, env: &mut Environment<'_>) -> io::Result<()> {
        match self {
            End::Receiving(exception) => {
                log::error(env, class, "Error processing message, terminating consumer process: ")?;
                writeln!(env.err, "{exception}")
            }
            End::OutputClosed => writeln!(env.err, "Unable to write to standard out, closing consumer."),
            _ => Ok(()),
        }
    }

    pub fn code(self) -> Result<u8, Exit> {
        match self {
            End::Enough | End::OutputClosed | End::Receiving(_) => Ok(0),
            End::Signal(code) => Ok(code),
            End::Formatting(exception) => Err(exception.into()),
        }
    }
}

impl<'a> ConsumerSession<'a> {
    /// Must be called on a runtime.
    ///
    /// # Errors
    /// An error of the operating system: signals cannot be watched.
    pub fn new(
        command: &'a ConsumerCommand,
        cluster: Cluster,
        source: RecordSource,
        client: String,
        output: Output,
    ) -> io::Result<ConsumerSession<'a>> {
        let interrupts = Interrupts::watch()?;
        Ok(ConsumerSession { command, cluster, source, client, interrupts, output, count: 0 })
    }

    /// Shows records until the end. With `topic`, it first requests the metadata of this topic.
    ///
    /// # Errors
    /// The end of the command.
    pub async fn run(mut self, topic: Option<String>, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut left = VecDeque::new();
        let ended = match self.command.max_messages() {
            Ok(max) => Ok(self.show_all(topic, max, &mut left, env).await?),
            Err(exit) => Err(exit),
        };
        ended.iter().try_for_each(|end| end.say(CLASS, env))?;
        // If leaving fails, the coordinator removes the member when its session expires.
        let closed = tokio::select! {
            closed = self.source.close(left) => closed,
            _ = self.interrupts.next() => Ok(()),
        };
        if let Err(fault) = closed {
            log::warn(env, CLASS, format!("[{}] Failed to leave the group: {fault}", self.client))?;
        }
        writeln!(env.err, "Processed a total of {} messages", self.count)?;
        ended?.code()
    }

    /// `left`: records that were received and not written.
    async fn show_all(
        &mut self,
        topic: Option<String>,
        max: Option<u64>,
        left: &mut VecDeque<ConsumedRecord>,
        env: &mut Environment<'_>,
    ) -> io::Result<End> {
        let mut deadline = self.deadline();
        if let Some(topic) = topic
            && max != Some(0)
            && let Some(end) = self.look_for_topic(&topic, env).await?
        {
            return Ok(end);
        }
        while max.is_none_or(|max| self.count < max) {
            match self.receive(deadline).await {
                Ok(records) => *left = records,
                Err(end) => return Ok(end),
            }
            if let Some(end) = self.show(left, max, env).await? {
                return Ok(end);
            }
            deadline = self.deadline();
        }
        Ok(End::Enough)
    }

    fn deadline(&self) -> Option<Instant> {
        self.command.timeout.and_then(|timeout| Instant::now().checked_add(timeout))
    }

    /// The next records, at least one.
    async fn receive(&mut self, deadline: Option<Instant>) -> Result<VecDeque<ConsumedRecord>, End> {
        loop {
            let now = Instant::now();
            let at_last = deadline.unwrap_or(now + POLL_MAX);
            let polled = tokio::select! {
                biased;
                code = self.interrupts.next() => return Err(End::Signal(code)),
                polled = self.source.poll(at_last.saturating_duration_since(now)) => polled,
                () = tokio::time::sleep_until(at_last) => Ok(VecDeque::new()),
            };
            match polled {
                Ok(records) if !records.is_empty() => return Ok(records),
                Ok(_) if deadline.is_some_and(|deadline| Instant::now() >= deadline) => {
                    return Err(End::Receiving(timed_out()));
                }
                Ok(_) => {}
                Err(fault) => return Err(End::Receiving(Exception::of_fault(fault, "poll"))),
            }
        }
    }

    /// Writes `records` and removes those that were written, so that only these are committed.
    async fn show(
        &mut self,
        records: &mut VecDeque<ConsumedRecord>,
        max: Option<u64>,
        env: &mut Environment<'_>,
    ) -> io::Result<Option<End>> {
        let left = max.map_or(u64::MAX, |max| max - self.count);
        let left = usize::try_from(left).unwrap_or(usize::MAX);
        let Formatted { text, ends, failure } = tokio::select! {
            biased;
            formatted = batch::format(self.command, records.iter().take(left), env) => formatted?,
            code = self.interrupts.next() => return Ok(Some(End::Signal(code))),
        };
        let (written, signal) = self.output.write_or_signal(text, &mut self.interrupts).await;
        let signal = signal.map(End::Signal);
        let Some(written) = written else { return Ok(signal) };
        let count = ends.partition_point(|end| *end <= written.bytes);
        records.drain(..count);
        self.count += count as u64;
        if written.result.is_err() {
            return Ok(Some(End::OutputClosed));
        }
        let Some(failure) = failure else { return Ok(signal) };
        // The record that cannot be formatted counts as read.
        self.count += u64::from(records.pop_front_if(|_| failure.is_of_record).is_some());
        Ok(Some(End::Formatting(failure.exception)))
    }

    /// Requests the metadata of the topic, which may create it. Logs as Java's client does when it does not exist.
    async fn look_for_topic(&mut self, topic: &str, env: &mut Environment<'_>) -> io::Result<Option<End>> {
        let looked = tokio::select! {
            looked = self.cluster.topic(topic, true) => looked,
            code = self.interrupts.next() => return Ok(Some(End::Signal(code))),
        };
        let Err(fault) = looked else { return Ok(None) };
        if fault.authentication().is_some() {
            return Ok(Some(End::Receiving(Exception::of_fault(fault, "poll"))));
        }
        let Some(error) = fault.error_code() else { return Ok(None) };
        self.say_issue(topic, error, env)?;
        let invalid = || {
            let message = format!("Invalid topics: [{topic}]");
            End::Receiving(Exception::of_code(ErrorCode::InvalidTopicException, Some(message)))
        };
        Ok((error == ErrorCode::InvalidTopicException).then(invalid))
    }

    fn say_issue(&self, topic: &str, error: ErrorCode, env: &mut Environment<'_>) -> io::Result<()> {
        let client = &self.client;
        let issue = "The metadata response from the cluster reported a recoverable issue with correlation id";
        let text = format!("[{client}] {issue} 2 : {{{topic}={}}}", error.name());
        log::warn(env, "org.apache.kafka.clients.NetworkClient", text)?;
        if error == ErrorCode::InvalidTopicException {
            let text = format!("[{client}] Metadata response reported invalid topics [{topic}]");
            log::error(env, "org.apache.kafka.clients.Metadata", text)?;
        }
        Ok(())
    }
}

/// Kafka throws this exception without a message.
pub fn timed_out() -> Exception {
    Exception { class: TIMEOUT.into(), message: None, cause: None, wrapped: None }
}
