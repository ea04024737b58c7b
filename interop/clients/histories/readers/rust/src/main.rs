//! The reader of rskafka; `../../../README.md` describes its input and output.

use futures::StreamExt;
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::error::Error;
use rskafka::client::partition::UnknownTopicHandling;
use sha2::{Digest, Sha256};
use std::sync::Arc;

async fn read(job: &str, bootstrap: &str, topic: &str) -> Result<(), Error> {
    let client = ClientBuilder::new(bootstrap.split(',').map(str::to_owned).collect()).build().await?;
    let partition = client.partition_client(topic, 0, UnknownTopicHandling::Retry).await?;
    let mut stream = StreamConsumerBuilder::new(Arc::new(partition), StartOffset::Earliest).build();
    while let Some(next) = stream.next().await {
        let (found, _high_watermark) = next?;
        let key = found.record.key.unwrap_or_default();
        let hex: String = key.iter().map(|byte| format!("{byte:02x}")).collect();
        let hash = Sha256::digest(found.record.value.unwrap_or_default());
        println!("{job} {} {hex} {hash:x}", found.offset);
        if key == b"end" {
            break;
        }
    }
    Ok(())
}

fn main() -> std::io::Result<()> {
    let runtime = tokio::runtime::Runtime::new()?;
    for line in std::io::stdin().lines() {
        let words: Vec<_> = line?.split(' ').map(str::to_owned).collect();
        runtime.spawn(async move {
            if let Err(error) = read(&words[0], &words[1], &words[2]).await {
                println!("{} error {}", words[0], error.to_string().replace('\n', " "));
            }
        });
    }
    std::process::exit(0)
}
