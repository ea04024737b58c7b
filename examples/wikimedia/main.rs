//! The project of a Kafka course: recent changes of Wikimedia go through a topic into OpenSearch.
//!
//!     examples/wikimedia/run.sh
//!
//! That script starts the commands of this program, which are described in README.md.

mod events;
mod http;
mod indexer;
mod opensearch;
mod producer;
mod replay;
mod search;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::str::FromStr;

use klamm_client::admin::NewTopic;
use klamm_client::{Admin, BoxError, Config, ErrorKind};

use opensearch::OpenSearch;

const TOPIC: &str = "wikimedia.recentchange";
const PARTITIONS: i32 = 3;
const WIKIMEDIA: &str = "https://stream.wikimedia.org/v2/stream/recentchange";

const USAGE: &str = "usage: wikimedia produce [--bootstrap-server HOST:PORT] [--stream URL]
       wikimedia index   [--bootstrap-server HOST:PORT] [--opensearch URL] [--member NAME]
       wikimedia search  [--opensearch URL] [--query WORDS]
       wikimedia page    [--opensearch URL] [--port PORT]
       wikimedia replay  [--port PORT] [--rate EVENTS_PER_SECOND] [--events COUNT]";

/// An error ends the example with its message.
type Outcome<T = ()> = Result<T, BoxError>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args_os().skip(1).map(|word| word.display().to_string()).collect();
    match run(&arguments).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => {
            eprintln!("wikimedia: {fault}");
            ExitCode::FAILURE
        }
    }
}

async fn run(arguments: &[String]) -> Outcome {
    let (command, words) = arguments.split_first().ok_or(USAGE)?;
    let options = |names| Options::parse(words, names);
    match command.as_str() {
        "produce" => {
            let options = options(&["--bootstrap-server", "--stream"])?;
            producer::run(options.kafka(), options.text("--stream").unwrap_or(WIKIMEDIA)).await
        }
        "index" => {
            let options = options(&["--bootstrap-server", "--opensearch", "--member"])?;
            indexer::run(options.kafka(), options.opensearch()?, options.text("--member")).await
        }
        "search" => {
            let options = options(&["--opensearch", "--query"])?;
            search::print(&options.opensearch()?, options.text("--query").unwrap_or_default()).await
        }
        "page" => {
            let options = options(&["--opensearch", "--port"])?;
            search::serve(options.opensearch()?, options.number("--port", 0)?).await
        }
        "replay" => {
            let options = options(&["--port", "--rate", "--events"])?;
            let rate = options.number("--rate", 100)?;
            let events = options.number("--events", u64::MAX)?;
            replay::serve(options.number("--port", 0)?, rate, events)
        }
        _ => Err(USAGE.into()),
    }
}

async fn create_if_missing(config: &Config, topic: NewTopic) -> Outcome {
    match Admin::new(config)?.create_topic(topic).await {
        Err(error) if error.kind() != ErrorKind::AlreadyExists => Err(error.into()),
        _ => Ok(()),
    }
}

/// Values by the names of their options.
struct Options<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> Options<'a> {
    fn parse(words: &'a [String], names: &[&str]) -> Outcome<Options<'a>> {
        let option = |pair: &'a [String]| match pair {
            [name, value] if names.contains(&name.as_str()) => Ok((name.as_str(), value.as_str())),
            _ => Err(format!("{} is not an option with a value\n{USAGE}", pair[0]).into()),
        };
        words.chunks(2).map(option).collect::<Outcome<_>>().map(Options)
    }

    fn text(&self, name: &str) -> Option<&'a str> {
        self.0.get(name).copied()
    }

    fn number<T: FromStr>(&self, name: &str, default: T) -> Outcome<T> {
        let parse = |text: &str| text.parse().map_err(|_| format!("{text} is not a valid {name}").into());
        self.text(name).map_or(Ok(default), parse)
    }

    fn kafka(&self) -> Config {
        Config::new(self.text("--bootstrap-server").unwrap_or("localhost:9092"))
    }

    fn opensearch(&self) -> Outcome<OpenSearch> {
        OpenSearch::at(self.text("--opensearch").unwrap_or("http://localhost:9200"))
    }
}
