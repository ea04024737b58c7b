//! From the first poll to leaving the group (Kafka: `ConsoleShareConsumer.process`).

use std::io;
use std::time::Duration;

use klamm_client_core::share::{AcknowledgeType, AcquiredRecord, ShareConsumer};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::warnings::log_failed_acknowledgements;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::interrupt::Interrupts;
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;
use tokio::time::Instant;

use super::options::ShareCommand;
use crate::console_consumer::output::Output;
use crate::console_consumer::session::{End, timed_out};

/// The logger of the tool.
pub const CLASS: &str = "org.apache.kafka.tools.consumer.ConsoleShareConsumer";

pub struct ShareSession<'a> {
    command: &'a ShareCommand,
    consumer: ShareConsumer,
    interrupts: Interrupts,
    output: Output,
    /// Number of records that were processed.
    count: u64,
}

impl<'a> ShareSession<'a> {
    /// Must be called on a runtime.
    ///
    /// # Errors
    /// An error of the operating system: signals cannot be watched.
    pub fn new(command: &'a ShareCommand, consumer: ShareConsumer, output: Output) -> io::Result<Self> {
        Ok(ShareSession { command, consumer, interrupts: Interrupts::watch()?, output, count: 0 })
    }

    /// Shows records until the end.
    ///
    /// # Errors
    /// The end of the command.
    pub async fn run(mut self, env: &mut Environment<'_>) -> Result<u8, Exit> {
        let mut end = None;
        while end.is_none() && self.command.max_messages.is_none_or(|max| self.count < max) {
            end = match self.receive(env).await? {
                Ok(records) => self.show(&records, env).await?,
                Err(end) => Some(end),
            };
        }
        let end = end.unwrap_or(End::Enough);
        end.say(CLASS, env)?;
        let closed = tokio::select! {
            closed = self.consumer.close() => closed,
            _ = self.interrupts.next() => Ok(()),
        };
        log_failed_acknowledgements(&self.consumer.take_results(), CLASS, env.err)?;
        if let Err(fault) = closed {
            log::warn(env, CLASS, format!("Failed to leave the group: {fault}"))?;
        }
        writeln!(env.err, "Processed a total of {} messages", self.count)?;
        end.code()
    }

    /// The next records, at least one.
    async fn receive(&mut self, env: &mut Environment<'_>) -> io::Result<Result<Vec<AcquiredRecord>, End>> {
        let started = Instant::now();
        loop {
            let left = self.command.timeout.map_or(Duration::MAX, |it| it.saturating_sub(started.elapsed()));
            let polled = tokio::select! {
                biased;
                code = self.interrupts.next() => return Ok(Err(End::Signal(code))),
                polled = self.consumer.poll(left) => polled,
            };
            log_failed_acknowledgements(&self.consumer.take_results(), CLASS, env.err)?;
            match polled {
                Ok(records) if !records.is_empty() => return Ok(Ok(records)),
                Ok(_) if left.is_zero() => return Ok(Err(End::Receiving(timed_out()))),
                Ok(_) => {}
                Err(fault) => return Ok(Err(End::Receiving(Exception::of_fault(fault.into(), "poll")))),
            }
        }
    }

    /// Writes records, and acknowledges those that were written. Closing releases the others.
    async fn show(
        &mut self,
        records: &[AcquiredRecord],
        env: &mut Environment<'_>,
    ) -> io::Result<Option<End>> {
        let left = self.command.max_messages.map_or(u64::MAX, |max| max - self.count);
        let mut text = Vec::new();
        let mut ends = Vec::new();
        let mut failure = None;
        for acquired in records.iter().take(usize::try_from(left).unwrap_or(usize::MAX)) {
            let printing =
                self.command.printer.print(&acquired.record, Some(acquired.delivery_count), &mut text);
            let kind = match printing.await {
                Ok(()) => self.command.acknowledgement,
                Err(failed) if failed.is_of_record && self.command.rejects_on_error => {
                    log::error(env, CLASS, "Error processing message, rejecting this message: ")?;
                    writeln!(env.err, "{}", failed.exception)?;
                    AcknowledgeType::Reject
                }
                Err(failed) => {
                    failure = Some(failed);
                    break;
                }
            };
            ends.push((text.len(), kind));
        }
        let (written, signal) = self.output.write_or_signal(text, &mut self.interrupts).await;
        let Some(written) = written else { return Ok(signal.map(End::Signal)) };
        for (AcquiredRecord { record, .. }, (_, kind)) in
            records.iter().zip(ends.iter().take_while(|(end, _)| *end <= written.bytes))
        {
            let is_held = self.consumer.acknowledge(&record.partition, record.offset, *kind);
            debug_assert!(is_held, "the last poll has returned offset {}", record.offset);
            self.count += 1;
        }
        if written.result.is_err() {
            return Ok(Some(End::OutputClosed));
        }
        let Some(failure) = failure else { return Ok(signal.map(End::Signal)) };
        self.count += u64::from(failure.is_of_record);
        Ok(Some(End::Formatting(failure.exception)))
    }
}
