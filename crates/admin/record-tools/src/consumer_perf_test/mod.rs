//! `kafka-consumer-perf-test`: measures the throughput of reading in a group (Kafka: `ConsumerPerformance`).
//!
//! - [`options`]: the command line; [`progress`]: what is printed

pub(crate) mod options;
pub(crate) mod progress;

use std::io;
use std::time::Duration;

use klamm_client_core::consumer::Consumer;
use klamm_client_core::group::{GroupConsumer, Subscription};
use klamm_client_core::{ClientFault, Cluster};
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::exception::Exception;

use crate::console_consumer::pattern;
use options::{ConsumerTest, Measurement, PARSER, Topics};
use progress::Progress;

const POLL: Duration = Duration::from_millis(100);
/// Polls are shorter until the group has assigned partitions, since that is measured.
const POLL_UNASSIGNED: Duration = Duration::from_millis(5);

/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let test = ConsumerTest::read(arguments, env)?;
    let (settings, security) = connect::consumer_settings(&test.properties, env)?;
    let subscription = match &test.topics {
        Topics::Named(topic) => Subscription::Topics([topic.clone()].into()),
        Topics::Matching(text) => Subscription::Matching(pattern(text)?),
    };
    let group = settings.group.ok_or_else(|| Exception::illegal_argument("group.id is not set"))?;
    connect::block_on(async {
        let consumer = Consumer::new(Cluster::with_security(settings.cluster, security), settings.consumer);
        let mut consumer = GroupConsumer::new(consumer, group, subscription);
        let measured = measure(&mut consumer, &test.measurement, env).await;
        // If leaving fails, the coordinator removes the member when its session expires.
        let _ = consumer.close().await;
        measured
    })?
}

async fn measure(
    consumer: &mut GroupConsumer,
    test: &Measurement,
    env: &mut Environment<'_>,
) -> Result<(), Exit> {
    let thrown = |fault: ClientFault| Exception::of_fault(fault, "poll");
    let mut progress = Progress::new(test);
    progress.print_header(env.out)?;
    let mut is_assigned = false;
    let mut last_record_ms = wall_clock_ms();
    while progress.records() < test.records {
        let timeout = if is_assigned { POLL } else { POLL_UNASSIGNED };
        let records = consumer.poll(timeout).await.map_err(thrown)?;
        let now_ms = wall_clock_ms();
        let was_assigned = std::mem::replace(&mut is_assigned, !consumer.assignment().is_empty());
        match (was_assigned, is_assigned) {
            (false, true) => progress.joined(now_ms),
            (true, false) => progress.joining(now_ms),
            _ => {}
        }
        if !records.is_empty() {
            last_record_ms = now_ms;
        }
        for record in records {
            let size = |field: &Option<bytes::Bytes>| field.as_ref().map_or(0, bytes::Bytes::len);
            progress.add(size(&record.key) + size(&record.value), now_ms, env.out)?;
        }
        if now_ms - last_record_ms > test.timeout_ms {
            break;
        }
    }
    test.warn_if_short(progress.records(), env.out)?;
    Ok(progress.print_total(env.out)?)
}
