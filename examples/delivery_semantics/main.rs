//! Shows which records are lost or repeated when a consumer is killed: at most once, at least once, exactly once.
//!
//!     cargo example delivery_semantics
//!     cargo example delivery_semantics -- --bootstrap-server localhost:9092
//!
//! A program copies 10,000 records from one topic to another. In the middle of a batch it is killed with `kill -9`, and
//! started again. The three runs differ only in when the program commits its offsets: before it writes the records, after
//! it, or in one transaction with them.

#[expect(dead_code, reason = "this example needs no registry")]
#[path = "../truck_gps/broker.rs"]
mod broker;
mod copy;

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader};
use std::process::{Child, Command, ExitCode, Stdio};

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, Config, KafkaProducer, ProducerRecord};

use broker::Broker;
use copy::{INPUT, MIDDLE, Semantics};

const RECORDS: usize = 10_000;

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let ended = match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        [] => compare(Broker::start()).await,
        ["--bootstrap-server", server] => compare(Ok(Broker::elsewhere(server.to_owned()))).await,
        ["copy", server, name, life] => {
            copy::copy(Config::new(server), name, life == "first").await.map(|()| true)
        }
        _ => Err("usage: delivery_semantics [--bootstrap-server HOST:PORT]".into()),
    };
    match ended {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(fault) => {
            eprintln!("delivery_semantics: {fault}");
            ExitCode::FAILURE
        }
    }
}

/// True when each run has lost and repeated what its semantics allow.
async fn compare(broker: Outcome<Broker>) -> Outcome<bool> {
    let broker = broker?;
    let config = Config::new(broker.address());
    let admin = Admin::new(&config)?;
    for name in [INPUT.to_owned()].into_iter().chain(Semantics::ALL.map(Semantics::output)) {
        admin.create_topic(NewTopic::new(name).partitions(1)).await?;
    }
    write(&config).await?;
    println!("{:<14}{:>8}{:>10}", "", "lost", "repeated");
    let mut is_as_promised = true;
    for semantics in Semantics::ALL {
        kill_in_the_middle(start(&broker, semantics, "first")?)?;
        start(&broker, semantics, "second")?.wait()?;
        let mut counts = BTreeMap::<Vec<u8>, usize>::new();
        for value in copy::read(&config, &semantics.output()).await? {
            *counts.entry(value).or_default() += 1;
        }
        let lost = RECORDS - counts.len();
        let repeated = counts.values().sum::<usize>() - counts.len();
        println!("{:<14}{lost:>8}{repeated:>10}", semantics.name());
        is_as_promised &= match semantics {
            Semantics::AtMost => lost > 0 && repeated == 0,
            Semantics::AtLeast => lost == 0 && repeated > 0,
            Semantics::Exactly => lost == 0 && repeated == 0,
        };
    }
    Ok(is_as_promised)
}

async fn write(config: &Config) -> Outcome<()> {
    let producer = KafkaProducer::<str, str>::new(config)?;
    for number in 0..RECORDS {
        producer.enqueue(ProducerRecord::new(INPUT).value(&format!("record {number}"))).await?;
    }
    Ok(producer.close().await?)
}

/// Starts this program again as the copying process.
fn start(broker: &Broker, semantics: Semantics, life: &str) -> Outcome<Child> {
    let mut command = Command::new(std::env::current_exe()?);
    command.args(["copy", broker.address(), semantics.name(), life]);
    Ok(command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn()?)
}

fn kill_in_the_middle(mut program: Child) -> Outcome<()> {
    let output = program.stdout.take().ok_or("no output of the program")?;
    let is_there = BufReader::new(output).lines().any(|line| line.is_ok_and(|line| line == MIDDLE));
    program.kill()?;
    program.wait()?;
    if is_there { Ok(()) } else { Err("the program has ended too early".into()) }
}
