//! Two instances of one `klamm-streams` application share a store, and each answers HTTP requests for all its keys.
//!
//!     cargo example query_forwarding
//!     cargo example query_forwarding -- --bootstrap-server localhost:9092
//!
//! The application counts the clicks on each page. An instance has only the counts of its own partitions, and forwards
//! requests for others to the `application.server` that the group names. The example asks both instances for every page.

#[expect(dead_code, reason = "this example needs no registry")]
#[path = "../truck_gps/broker.rs"]
mod broker;

use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use klamm_client::admin::{ConfigChanges, ConfigResource, NewTopic};
use klamm_client::{Admin, KafkaProducer, ProducerRecord};
use klamm_http::{Options, Request, Response, Status};
use klamm_streams::{BoxError, Builder, Config, QueryError, Reader, Store, Streams, Topic};
use tokio::net::TcpListener;
use tokio::task::{LocalSet, spawn_blocking, spawn_local};

use broker::Broker;

const APPLICATION: &str = "clicks";
const CLICKS: Topic<String, ()> = Topic::new("clicks");
const COUNTS: Store<String, i64> = Store::new("counts");
const PAGES: [(&str, i64); 6] =
    [("home", 9), ("shop", 5), ("cart", 3), ("help", 2), ("jobs", 1), ("news", 4)];
/// Maximum time for the whole run.
const PATIENCE: Duration = Duration::from_secs(120);

/// An error ends the example with its message.
pub type Outcome<T> = Result<T, BoxError>;

/// Answers `GET /PAGE` with the count, and with the instance that has it if the request was forwarded.
async fn answer(counts: &Reader<String, i64>, Request { head, .. }: Request) -> Response {
    let Some(page) = head.path.strip_prefix('/').and_then(klamm_base::percent::decode) else {
        return Response::text(Status::BadRequest, "the path is not the name of a page");
    };
    let text = match counts.get(&page) {
        Ok(answer) => Ok(answer.value.unwrap_or(0).to_string()),
        // While tasks move, two instances can name each other, so a request is forwarded only once.
        Err(QueryError::Elsewhere(Some(server))) if !head.has_flag("forwarded") => {
            let count = get(format!("http://{server}{}?forwarded", head.path)).await;
            count.map(|count| format!("{count} from {server}"))
        }
        Err(error) => Err(error.into()),
    };
    match text {
        Ok(text) => Response::text(Status::Ok, text),
        Err(error) => Response::text(Status::ServiceUnavailable, error.to_string()),
    }
}

async fn get(url: String) -> Outcome<String> {
    let config = ureq::Agent::config_builder().proxy(None).timeout_global(Some(Duration::from_secs(10)));
    let agent: ureq::Agent = config.build().into();
    let body = spawn_blocking(move || agent.get(&url).call()?.body_mut().read_to_string()).await??;
    Ok(body.trim_end().to_owned())
}

struct Instance {
    /// Of its HTTP server.
    address: String,
    streams: Streams,
}

impl Instance {
    async fn start(config: Config) -> Outcome<Instance> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let address = listener.local_addr()?.to_string();
        let app = Builder::new();
        app.stream(&CLICKS).count(&COUNTS);
        let streams = Streams::start(app.build()?, &config.set("application.server", &address)).await?;
        let counts = streams.read(&COUNTS)?;
        let handler = Rc::new(async move |request: Request| answer(&counts, request).await);
        spawn_local(klamm_http::serve(listener, Rc::new(Options::new("127.0.0.1")), handler));
        Ok(Instance { address, streams })
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    match LocalSet::new().run_until(run()).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(fault) => {
            eprintln!("query_forwarding: {fault}");
            ExitCode::FAILURE
        }
    }
}

async fn run() -> Outcome<()> {
    let broker = Broker::of_arguments("query_forwarding")?;
    let state = tempfile::tempdir()?;
    let cluster = Config::new(broker.address());
    click(&cluster).await?;
    let config = cluster.set("application.id", APPLICATION).set("processing.guarantee", "exactly_once_v2");
    let start = |name| Instance::start(config.clone().set("state.dir", state.path().join(name).display()));
    let (first, second) = tokio::try_join!(start("first"), start("second"))?;
    let outcome = tokio::time::timeout(PATIENCE, ask_all([&first, &second])).await;
    tokio::try_join!(first.streams.close(), second.streams.close())?;
    Ok(outcome?)
}

async fn click(cluster: &Config) -> Outcome<()> {
    let admin = Admin::new(cluster)?;
    admin.create_topic(NewTopic::new(CLICKS.name()).partitions(4)).await?;
    // The first assignment waits for both instances.
    let delay = ConfigChanges::new().set("streams.initial.rebalance.delay.ms", 1000);
    admin.alter_configs(&ConfigResource::Group(APPLICATION.to_owned()), delay).await?;
    let producer = KafkaProducer::<str, str>::new(cluster)?;
    for (page, clicks) in PAGES {
        for _ in 0..clicks {
            producer.enqueue(ProducerRecord::new(CLICKS.name()).key(page).value("click")).await?.await?;
        }
    }
    Ok(())
}

async fn ask_all(instances: [&Instance; 2]) {
    let pause = || tokio::time::sleep(Duration::from_millis(100));
    while instances.iter().any(|instance| instance.streams.statistics().tasks.is_empty()) {
        pause().await;
    }
    for (page, clicks) in PAGES {
        for Instance { address, .. } in instances {
            let url = format!("http://{address}/{page}");
            // Until its task has processed the input, a count is unavailable or too low.
            let is_complete = |text: &String| text.split(' ').next() == Some(&clicks.to_string());
            let text = loop {
                match get(url.clone()).await {
                    Ok(text) if is_complete(&text) => break text,
                    _ => pause().await,
                }
            };
            println!("GET {url}  {text}");
        }
    }
}
