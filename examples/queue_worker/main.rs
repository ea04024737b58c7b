//! A worker that posts the jobs of a queue to a service.

use std::time::Duration;

use klamm_client::{Acknowledgement, Config, ConsumerRecord, ErrorKind, ShareConsumer};
use tokio::signal::unix::{SignalKind, signal};

type Job = ConsumerRecord<Vec<u8>, Vec<u8>>;

/// Does the work, and decides what happens to the job.
fn run(service_url: &str, job: &Job) -> Acknowledgement {
    let id = format!("{}-{}", job.partition, job.offset);
    let request = ureq::post(service_url).header("Idempotency-Key", &id);
    let request = request.config().timeout_global(Some(Duration::from_secs(60))).build();
    let Err(error) = request.send(job.value.as_deref().unwrap_or_default()) else {
        return Acknowledgement::Accept;
    };
    eprintln!("job {id} has failed: {error}");
    match error {
        ureq::Error::StatusCode(400) => Acknowledgement::Reject,
        _ => Acknowledgement::Release,
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let variable = |name| std::env::var(name).map_err(|error| format!("{name}: {error}"));
    let service_url = variable("SERVICE_URL")?;
    let mut stop = signal(SignalKind::terminate())?;
    let config = Config::new(variable("BOOTSTRAP_SERVERS")?)
        .set("group.id", "workers")
        .set("share.acknowledgement.mode", "explicit")
        .set("share.acquire.mode", "record_limit")
        .set("max.poll.records", 1);
    let mut consumer = ShareConsumer::new(&config)?;
    consumer.subscribe(["jobs"])?;
    loop {
        let received = tokio::select! {
            biased;
            _ = stop.recv() => break,
            received = consumer.recv() => received,
        };
        let job = match received {
            Ok(job) => job,
            Err(error) if error.is_retriable() || error.kind() == ErrorKind::Acknowledgement => {
                eprintln!("cannot receive: {error}");
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        // Blocking work needs its own thread, because this one sends the heartbeats.
        let service_url = service_url.clone();
        let (decision, job) = tokio::task::spawn_blocking(move || (run(&service_url, &job), job)).await?;
        consumer.acknowledge(&job, decision)?;
        if let Err(error) = consumer.commit().await {
            eprintln!("a job may run again: {error}");
        }
    }
    Ok(consumer.close().await?)
}
