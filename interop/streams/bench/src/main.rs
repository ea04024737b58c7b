//! The Rust side of the benchmark, which also writes the inputs and reads the results of both sides.
//!
//!     streamsbench serve
//!     streamsbench load BOOTSTRAP lines|bids|sales COUNT
//!     streamsbench load BOOTSTRAP updates FIRST COUNT KEYS
//!     streamsbench digest BOOTSTRAP TOPIC all|last

mod cases;
mod digest;
mod events;
mod load;

use klamm_streams::{BoxError, Config, Streams};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

type Result<T = ()> = std::result::Result<T, BoxError>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["serve"] => serve().await,
        ["load", bootstrap, kind, ref numbers @ ..] => {
            let numbers = numbers.iter().map(|it| Ok(it.parse()?)).collect::<Result<Vec<u64>>>()?;
            load::load(bootstrap, kind, &numbers).await
        }
        ["digest", bootstrap, topic, "all"] => digest::print(bootstrap, topic, false).await,
        ["digest", bootstrap, topic, "last"] => digest::print(bootstrap, topic, true).await,
        _ => Err("the arguments are described in src/main.rs".into()),
    }
}

/// The line `TOPOLOGY OUTPUT SETTING=VALUE...` starts an instance, and the next line closes it.
async fn serve() -> Result {
    let mut lines = lines();
    while let Some(line) = lines.recv().await {
        let [topology, output, settings @ ..] = &line.split(' ').collect::<Vec<_>>()[..] else {
            return Err(format!("{line:?} is not TOPOLOGY OUTPUT SETTING=VALUE...").into());
        };
        let mut config = Config::default();
        for setting in settings {
            let (name, value) = setting.split_once('=').ok_or("a setting has no value")?;
            config = config.set(name, value);
        }
        let streams = Streams::start(cases::topology(topology, output)?, &config).await?;
        if streams.running().await {
            println!("running");
        }
        streams.run_until(lines.recv()).await?;
        println!("closed");
    }
    Ok(())
}

fn lines() -> UnboundedReceiver<String> {
    let (sender, receiver) = unbounded_channel();
    std::thread::spawn(move || {
        std::io::stdin().lines().map_while(std::io::Result::ok).try_for_each(|line| sender.send(line))
    });
    receiver
}
