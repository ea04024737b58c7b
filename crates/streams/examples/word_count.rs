//! Counts the words of the topic `lines`, and writes each new count to `word-counts`. Both topics must exist.
//!
//!     cargo run -p klamm-streams --example word_count -- localhost:9092 [SETTING=VALUE]...

use klamm_streams::{BoxError, Builder, Config, Streams, Topic};

const LINES: Topic<(), String> = Topic::new("lines");
const COUNTS: Topic<String, i64> = Topic::new("word-counts");

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), BoxError> {
    let app = Builder::new();
    app.stream(&LINES)
        .flat_map(|line| line.split_whitespace().map(str::to_lowercase).collect::<Vec<_>>())
        .key_by(|word| word.clone())
        .count("counts")
        .to(&COUNTS);

    let mut arguments = std::env::args().skip(1);
    let servers = arguments.next().unwrap_or_else(|| "localhost:9092".to_owned());
    let mut config = Config::new(&servers).set("application.id", "wordcount");
    for setting in arguments {
        let (name, value) = setting.split_once('=').ok_or(format!("{setting} is not SETTING=VALUE"))?;
        config = config.set(name, value);
    }
    let streams = Streams::start(app.build()?, &config).await?;
    Ok(streams.run_until(tokio::signal::ctrl_c()).await?)
}
