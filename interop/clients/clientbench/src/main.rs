//! Runs one job with Klamm's client or with librdkafka, and prints its figures as a line of JSON.

mod figures;
mod job;
mod klamm;
mod librdkafka;

use job::{Job, Result};

fn main() -> Result<()> {
    let job = Job::parse(std::env::args().skip(1))?;
    let mut figures = match (job.client.as_str(), job.mode.as_str()) {
        ("klamm", "produce") => klamm::produce(&job)?,
        ("klamm", "consume") => klamm::consume_with_poll(&job)?,
        ("klamm-recv", "consume") => klamm::consume_with_recv(&job)?,
        ("klamm", "latency") => klamm::latency(&job)?,
        ("librdkafka", "produce") => librdkafka::produce(&job)?,
        ("librdkafka", "consume") => librdkafka::consume(&job)?,
        ("librdkafka", "latency") => librdkafka::latency(&job)?,
        (client, mode) => return Err(format!("the client {client} has no mode {mode}").into()),
    };
    figures.push(("peak_kib", figures::peak_kib()?));
    let fields: Vec<String> = figures.iter().map(|(name, value)| format!("\"{name}\": {value}")).collect();
    println!("{{{}}}", fields.join(", "));
    Ok(())
}
