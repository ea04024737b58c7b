//! `kafka-share-consumer-perf-test`: measures the throughput of a share group (Kafka: `ShareConsumerPerformance`).
//!
//! Differences from Kafka 4.4: `--threads` consumers share one thread for each processor; `--timeout` limits only the time
//! between records, not the whole measurement; failed acknowledgements are logged.
//!
//! - [`options`]: the command line; [`reader`]: one consumer

mod options;
mod reader;

use std::io;
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, atomic::AtomicBool, atomic::AtomicU64};

use klamm_client_core::Cluster;
use klamm_client_core::runtime::BoxFuture;
use klamm_client_core::share::ShareConsumer;
use klamm_tool_base::Environment;
use klamm_tool_base::cluster::connect;
use klamm_tool_base::cluster::warnings::log_failed_acknowledgements;
use klamm_tool_base::command_line::environment::wall_clock_ms;
use klamm_tool_base::command_line::exit::{Ending, Exit, Thrown};
use klamm_tool_base::command_line::log;
use klamm_tool_base::exception::Exception;

use crate::consumer_perf_test::options::Measurement;
use crate::consumer_perf_test::progress::{Count, Fixed, per_second};
use options::{PARSER, ShareTest};
use reader::{Goal, Report, Sample};

const CLASS: &str = "org.apache.kafka.tools.ShareConsumerPerformance";
/// What the tool prints when it ends early.
const ENDING: Ending<'_> = Ending::jopt(&PARSER).catching(Thrown::MessageAndTrace(""));

/// One run of the tool: 0 or 1.
pub fn run(arguments: &[String], env: &mut Environment<'_>) -> io::Result<u8> {
    let ended = perform(arguments, env).map(|()| 0);
    ENDING.report(ended, env)
}

fn perform(arguments: &[String], env: &mut Environment<'_>) -> Result<(), Exit> {
    let test = ShareTest::read(arguments, env)?;
    if test.measurement.has_header {
        writeln!(
            env.out,
            "start.time, end.time, data.consumed.in.MB, MB.sec, nMsg.sec, data.consumed.in.nMsg, fetch.time.ms"
        )?;
    }
    let (settings, security) = connect::share_consumer_settings(&test.properties, env)?;
    if test.asks_for_metrics {
        log::warn(env, CLASS, "--print-metrics has no effect: this client has no metrics")?;
    }
    let client_id = |index: usize| match test.consumers {
        1 => settings.cluster.connection.client_id.clone(),
        _ => format!("{}-{}", settings.cluster.connection.client_id, index + 1),
    };
    let consumers = (0..test.consumers).map(|index| {
        let mut options = settings.cluster.clone();
        options.connection.client_id = client_id(index);
        let mut consumer =
            ShareConsumer::new(Cluster::with_security(options, security.clone()), settings.share.clone());
        consumer.subscribe([test.topic.clone()].into());
        consumer
    });
    let consumers = consumers.collect();
    let start = Sample { at_ms: wall_clock_ms(), count: Count::default() };
    let (counts, ended_ms) = measure(consumers, &test, env)?;
    let line = |count| line(&test.measurement, start, Sample { at_ms: ended_ms, count });
    for (index, count) in counts.iter().enumerate().filter(|_| test.has_consumer_stats) {
        let number = index + 1;
        let client_id = client_id(index);
        writeln!(
            env.out,
            "Share consumer {number} having client id {client_id} consumption metrics- {}",
            line(*count)
        )?;
    }
    let sum = |part: fn(&Count) -> u64| counts.iter().map(part).sum();
    let total = Count { records: sum(|count| count.records), bytes: sum(|count| count.bytes) };
    test.measurement.warn_if_short(total.records, env.out)?;
    Ok(writeln!(env.out, "{}", line(total))?)
}

/// Runs the consumers. Returns the count of each, and the time at which the last has stopped reading.
fn measure(
    consumers: Vec<ShareConsumer>,
    test: &ShareTest,
    env: &mut Environment<'_>,
) -> Result<(Vec<Count>, i64), Exit> {
    let Measurement { records, timeout_ms, interval_ms, .. } = test.measurement;
    let read = AtomicU64::new(0);
    let has_failed = AtomicBool::new(false);
    let goal = Arc::new(Goal { records, timeout_ms, interval_ms, read, has_failed });
    let threads = std::thread::available_parallelism().map_or(1, usize::from).min(consumers.len());
    let mut by_thread = Vec::from_iter((0..threads).map(|_| Vec::new()));
    let (sender, reports) = mpsc::channel();
    for (index, consumer) in consumers.into_iter().enumerate() {
        let task: BoxFuture<'static, ()> =
            Box::pin(reader::run(index, consumer, goal.clone(), Sender::clone(&sender)));
        by_thread[index % threads].push(task);
    }
    drop(sender);
    std::thread::scope(|scope| {
        let threads = Vec::from_iter(by_thread.into_iter().map(|tasks| scope.spawn(|| run_all(tasks))));
        let counted = print_reports(&reports, test, env);
        for thread in threads {
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
        }
        counted
    })
}

fn run_all(tasks: Vec<BoxFuture<'static, ()>>) -> Result<(), Exception> {
    connect::block_on(async {
        for task in Vec::from_iter(tasks.into_iter().map(tokio::spawn)) {
            task.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        }
    })
}

fn print_reports(
    reports: &Receiver<Report>,
    test: &ShareTest,
    env: &mut Environment<'_>,
) -> Result<(Vec<Count>, i64), Exit> {
    let mut counts = vec![Count::default(); test.consumers];
    let mut last_ms = 0;
    let mut failure = None;
    for report in reports {
        match report {
            Report::Interval { index, from, to } if test.measurement.is_detailed => {
                writeln!(env.out, "{} for share consumer {}", line(&test.measurement, from, to), index + 1)?;
            }
            Report::Interval { .. } => {}
            Report::Unacknowledged(failed) => log_failed_acknowledgements(&failed, CLASS, env.err)?,
            Report::Done { index, ended_ms, count: Ok(count) } => {
                counts[index] = count;
                last_ms = last_ms.max(ended_ms);
            }
            Report::Done { count: Err(fault), .. } => failure = failure.or(Some(fault)),
        }
    }
    match failure {
        Some(fault) => Err(Exception::of_fault(fault, "poll").in_future().into()),
        None => Ok((counts, last_ms)),
    }
}

/// The totals at the end of a period, and the rates in it.
fn line(measurement: &Measurement, from: Sample, to: Sample) -> String {
    let format = |millis| klamm_time::Zone::system().format(&measurement.date_format, millis);
    let ms = to.at_ms - from.at_ms;
    let mib_rate = per_second(to.count.mib() - from.count.mib(), ms);
    let rate = per_second((to.count.records - from.count.records) as f64, ms);
    let times = format!("{}, {}", format(from.at_ms), format(to.at_ms));
    format!("{times}, {}, {mib_rate}, {rate}, {}, {ms}", Fixed(to.count.mib()), to.count.records)
}
