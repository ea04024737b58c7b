//! `read_backlog SETTINGS TOPIC RECORDS none|detached|attached` reads records, keeps one in 50,000,
//! and prints how many it has kept. It prints `ready` first, and waits for a line after each output.

use klamm_client::{BoxError, Bytes, Config, KafkaConsumer};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

#[tokio::main]
async fn main() -> Result<(), BoxError> {
    let argument = |place| std::env::args().nth(place).ok_or("too few arguments");
    let config = Config::from_file(argument(1)?)?.set("auto.offset.reset", "earliest");
    let (records, keeping): (u32, _) = (argument(3)?.parse()?, argument(4)?);
    let mut consumer = KafkaConsumer::<Bytes, Bytes>::new(&config)?;
    consumer.subscribe([argument(2)?])?;
    let (mut lines, mut kept) = (BufReader::new(stdin()).lines(), Vec::new());
    println!("ready");
    lines.next_line().await?;
    for number in 0..records {
        let record = consumer.recv().await?;
        match keeping.as_str() {
            "detached" if number % 50_000 == 0 => kept.push(record.detach()),
            "attached" if number % 50_000 == 0 => kept.push(record),
            _ => {}
        }
    }
    println!("{}", kept.len());
    lines.next_line().await?;
    Ok(consumer.close().await?)
}
