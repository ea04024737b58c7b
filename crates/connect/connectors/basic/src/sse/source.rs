//! Sends the data of server-sent events, and continues after the last id when a connection ends.

use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Header, LocalFuture, Problem, Record, Schema, SchemaAndValue,
    Setting, Settings, Source, SourceOffset, Type, Value,
};
use klamm_http::client::StreamedBody;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tracing::{info, warn};

use super::parser::{DEFAULT_TYPE, Item, Parser};
use super::request::Request;
use super::settings::{EVENT_MAX_BYTES, EVENT_TYPES, IDLE_TIMEOUT_MS, ON_OVERSIZED, RETRY_MS, TABLE, TOPIC};
use crate::clock::now_ms;

const LAST_EVENT_ID: &str = "last_event_id";
/// The header with the type of an event, unless that is the default.
const TYPE_HEADER: &str = "sse.event";
/// Limits of the time between two connections, whatever the server asks for.
const PAUSE_MIN: Duration = Duration::from_millis(10);
const PAUSE_MAX: Duration = Duration::from_secs(3600);
/// While connections bring no events, the pause doubles up to this time.
const BACKOFF_MAX: Duration = Duration::from_secs(30);

pub struct SseSource {
    request: Rc<Request>,
    link: Link,
    /// What has been parsed and is not in a batch yet.
    items: VecDeque<Item>,
    partition: Fields,
    /// The id after the last item in a batch; empty if there is none.
    last_id: Arc<str>,
    retry: Duration,
    /// Number of connections that have ended since the last event.
    empty_connections: u32,
    options: Options,
}

struct Options {
    topic: Arc<str>,
    schema: Schema,
    /// Empty for all.
    event_types: Vec<String>,
    event_bytes_max: usize,
    skips_oversized: bool,
    idle_timeout: Duration,
}

/// The state of the connection. It outlasts a poll, whose future is dropped after [`Batch::WAIT`].
enum Link {
    /// The pause before a request, and the request.
    Connecting(LocalFuture<'static, Result<Option<StreamedBody>, Failure>>),
    Open {
        body: Box<StreamedBody>,
        parser: Parser,
        deadline: Instant,
    },
    /// The server has no more events.
    Finished,
}

impl Connector for SseSource {
    const SETTINGS: &'static [Setting] = TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        Request::of(settings).err().into_iter().collect()
    }

    async fn alter_offsets(
        settings: &Settings,
        _: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        let request = Request::of(settings)?;
        for change in changes {
            let Some(offset) = &change.offset else { continue };
            stored_id(offset)?;
            if change.partition != partition(&request) {
                return Err(Failure::fatal(format!("the partition must be {{\"url\":\"{}\"}}", request.url)));
            }
        }
        Ok(true)
    }

    async fn open(settings: &Settings, context: &Context) -> Result<SseSource, Failure> {
        let request = Rc::new(Request::of(settings)?);
        let partition = partition(&request);
        let last_id =
            context.offset(&partition).await?.as_ref().map(stored_id).transpose()?.unwrap_or_default();
        let options = Options {
            topic: settings.text(&TOPIC).into(),
            schema: Schema::required(Type::String),
            event_types: settings.list(&EVENT_TYPES).into_iter().map(str::to_owned).collect(),
            event_bytes_max: settings.number(&EVENT_MAX_BYTES) as usize,
            skips_oversized: settings.is(&ON_OVERSIZED, "warn"),
            idle_timeout: settings.millis(&IDLE_TIMEOUT_MS),
        };
        let link = connect(&request, &last_id, Duration::ZERO);
        let retry = settings.millis(&RETRY_MS);
        Ok(SseSource {
            request,
            link,
            items: VecDeque::new(),
            partition,
            last_id,
            retry,
            empty_connections: 0,
            options,
        })
    }
}

impl Source for SseSource {
    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        if self.items.is_empty() {
            timeout(Batch::WAIT, self.advance()).await.unwrap_or(Ok(()))?;
        }
        let id_before = self.last_id.clone();
        self.fill(batch)?;
        if self.last_id != id_before {
            batch.set_offset(&self.partition, Fields::default().with(LAST_EVENT_ID, self.last_id.clone()));
        }
        Ok(())
    }
}

impl SseSource {
    /// Waits for one step of the connection. No item is waiting, so `last_id` is where a new one must begin.
    async fn advance(&mut self) -> Result<(), Failure> {
        let idle_timeout = self.options.idle_timeout;
        match &mut self.link {
            Link::Finished => std::future::pending().await,
            Link::Connecting(response) => {
                let response = response.await;
                self.link = Link::Finished;
                self.begin(response?);
            }
            Link::Open { body, parser, deadline } => match timeout_at(*deadline, body.next_part()).await {
                Ok(Ok(Some(bytes))) => {
                    parser.push(&bytes, &mut self.items);
                    *deadline = Instant::now() + idle_timeout;
                }
                Ok(Ok(None)) => self.connect_again("the server has ended the stream"),
                Ok(Err(fault)) => self.connect_again(&fault.to_string()),
                Err(_) => self.connect_again("the server has sent nothing for idle.timeout.ms"),
            },
        }
        Ok(())
    }

    fn begin(&mut self, body: Option<StreamedBody>) {
        let Some(body) = body else {
            return warn!(
                "{} has no more events (status 204); restart the task to ask again",
                self.request.url
            );
        };
        let parser = Parser::new(self.last_id.clone(), self.options.event_bytes_max);
        self.link =
            Link::Open { body: Box::new(body), parser, deadline: Instant::now() + self.options.idle_timeout };
    }

    fn connect_again(&mut self, cause: &str) {
        let pause = pause(self.retry, self.empty_connections);
        self.empty_connections = self.empty_connections.saturating_add(1);
        info!("{}: {cause}; connecting again in {} ms", self.request.url, pause.as_millis());
        self.link = connect(&self.request, &self.last_id, pause);
    }

    fn fill(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        while let Some(item) = self.items.pop_front() {
            match item {
                Item::Event { kind, data, id } => {
                    batch.records.extend(self.options.record(kind, data));
                    self.last_id = id;
                    self.empty_connections = 0;
                }
                Item::Position(id) => self.last_id = id,
                Item::Retry(retry) => self.retry = retry,
                Item::TooLarge if self.options.skips_oversized => {
                    warn!("{}, and is skipped", self.oversized())
                }
                // A failure would drop the events before it.
                Item::TooLarge if !batch.records.is_empty() => {
                    self.items.push_front(Item::TooLarge);
                    break;
                }
                Item::TooLarge => {
                    let remedy = "raise the limit, or set behavior.on.oversized.events=warn";
                    return Err(Failure::fatal(format!("{}; {remedy}", self.oversized())));
                }
            }
        }
        Ok(())
    }

    fn oversized(&self) -> String {
        let url = &self.request.url;
        let id = &self.last_id;
        let limit = self.options.event_bytes_max;
        format!("the event of {url} after the id \"{id:.200}\" is larger than event.max.bytes={limit}")
    }
}

impl Options {
    /// `None` for a type that is not wanted.
    fn record(&self, kind: Option<Arc<str>>, data: Arc<str>) -> Option<Record> {
        let name = kind.as_deref().unwrap_or(DEFAULT_TYPE);
        if !self.event_types.is_empty() && !self.event_types.iter().any(|wanted| wanted == name) {
            return None;
        }
        let header = kind
            .map(|kind| Header { key: TYPE_HEADER.into(), value: SchemaAndValue::new(&self.schema, kind) });
        let record = Record::new(self.topic.clone(), SchemaAndValue::new(&self.schema, data));
        Some(Record { timestamp_ms: Some(now_ms()), headers: header.into_iter().collect(), ..record })
    }
}

fn connect(request: &Rc<Request>, last_id: &Arc<str>, pause: Duration) -> Link {
    let request = request.clone();
    let last_id = last_id.clone();
    Link::Connecting(Box::pin(async move {
        sleep(pause).await;
        request.send(&last_id).await
    }))
}

/// The time before the next connection.
pub(super) fn pause(retry: Duration, empty_connections: u32) -> Duration {
    let retry = retry.clamp(PAUSE_MIN, PAUSE_MAX);
    retry.saturating_mul(1 << empty_connections.min(16)).min(BACKOFF_MAX).max(retry)
}

/// The URL's query is left out, because it may contain a secret.
fn partition(request: &Request) -> Fields {
    Fields::default().with("url", request.url.to_string())
}

fn stored_id(offset: &Fields) -> Result<Arc<str>, Failure> {
    match offset.get(LAST_EVENT_ID) {
        Some(Value::String(id)) => Ok(id.clone()),
        _ => Err(Failure::fatal(format!("an offset must have the key {LAST_EVENT_ID} with a string"))),
    }
}
