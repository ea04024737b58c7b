//! Sends the data of server-sent events, and continues after the last id when a connection ends.

use std::collections::VecDeque;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use klamm_connect_api::{
    Batch, Connector, Context, Failure, Fields, Header, LocalFuture, Problem, Record, Schema, SchemaAndValue,
    Setting, Settings, Source, SourceOffset, Type, Value, Warnings,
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
/// Maximum number of doublings. Even [`PAUSE_MIN`] is above [`BACKOFF_MAX`] after them.
const DOUBLINGS_MAX: u32 = 16;

pub struct SseSource {
    request: Rc<Request>,
    connection: ConnectionState,
    /// What has been parsed and is not in a batch yet.
    items: VecDeque<Item>,
    partition: Fields,
    /// The id after the last item in a batch; empty if there is none.
    last_id: Arc<str>,
    /// The pause before a new connection: `retry.ms`, until the server sends the field `retry`.
    retry: Duration,
    /// Number of connections that have ended since the last event.
    empty_connections: u32,
    options: Options,
    /// Taken when the first event without an id causes its warning.
    warnings: Option<Warnings>,
}

struct Options {
    topic: Arc<str>,
    schema: Schema,
    /// The types of the events to send. If the list is empty, all are sent.
    event_types: Vec<String>,
    event_bytes_max: usize,
    skips_oversized: bool,
    idle_timeout: Duration,
}

/// The state of the connection. It outlasts a poll, whose future is dropped after [`Batch::WAIT`].
enum ConnectionState {
    /// This future waits for the pause before a request, and then for the response.
    Connecting(LocalFuture<'static, Result<Option<StreamedBody>, Failure>>),
    Open {
        body: Box<StreamedBody>,
        parser: Parser,
        /// The time at which the server has been silent for `idle.timeout.ms`.
        deadline: Instant,
    },
    /// The server has no more events.
    Finished,
}

impl Connector for SseSource {
    const SETTINGS: &'static [Setting] = TABLE;

    fn check(settings: &Settings) -> Vec<Problem> {
        match Request::from_settings(settings) {
            Ok(_) => Vec::new(),
            Err(problem) => vec![problem],
        }
    }

    async fn alter_offsets(
        settings: &Settings,
        _: &Context,
        changes: &[SourceOffset],
    ) -> Result<bool, Failure> {
        let request = Request::from_settings(settings)?;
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
        let request = Rc::new(Request::from_settings(settings)?);
        let partition = partition(&request);
        let last_id = match context.offset(&partition).await? {
            Some(offset) => stored_id(&offset)?,
            None => Arc::default(),
        };
        let options = Options {
            topic: settings.text(&TOPIC).into(),
            schema: Schema::required(Type::String),
            event_types: settings.list(&EVENT_TYPES).into_iter().map(str::to_owned).collect(),
            event_bytes_max: settings.number(&EVENT_MAX_BYTES) as usize,
            skips_oversized: settings.is(&ON_OVERSIZED, "warn"),
            idle_timeout: settings.millis(&IDLE_TIMEOUT_MS),
        };
        let connection = connect(&request, &last_id, Duration::ZERO);
        let retry = settings.millis(&RETRY_MS);
        Ok(SseSource {
            request,
            connection,
            items: VecDeque::new(),
            partition,
            last_id,
            retry,
            empty_connections: 0,
            options,
            warnings: Some(context.warnings.clone()),
        })
    }
}

impl Source for SseSource {
    async fn poll(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        // If the time runs out, the next poll continues the same step.
        if self.items.is_empty()
            && let Ok(outcome) = timeout(Batch::WAIT, self.advance()).await
        {
            outcome?;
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
    /// Waits for one step of the connection. Call it only when no item is waiting, so that `last_id` is where
    /// a new connection must begin.
    async fn advance(&mut self) -> Result<(), Failure> {
        let idle_timeout = self.options.idle_timeout;
        match &mut self.connection {
            ConnectionState::Finished => std::future::pending().await,
            ConnectionState::Connecting(response) => {
                let response = response.await;
                // The completed future must not be polled again, even if the request has failed.
                self.connection = ConnectionState::Finished;
                self.begin_stream(response?);
            }
            ConnectionState::Open { body, parser, deadline } => {
                match timeout_at(*deadline, body.next_part()).await {
                    Ok(Ok(Some(bytes))) => {
                        parser.push(&bytes, &mut self.items);
                        *deadline = Instant::now() + idle_timeout;
                    }
                    Ok(Ok(None)) => self.connect_again("the server has ended the stream"),
                    Ok(Err(fault)) => self.connect_again(&fault.to_string()),
                    Err(_) => self.connect_again("the server has sent nothing for idle.timeout.ms"),
                }
            }
        }
        Ok(())
    }

    fn begin_stream(&mut self, body: Option<StreamedBody>) {
        let Some(body) = body else {
            warn!("{} has no more events (status 204); restart the task to ask again", self.request.url);
            return;
        };
        let parser = Parser::new(self.last_id.clone(), self.options.event_bytes_max);
        let deadline = Instant::now() + self.options.idle_timeout;
        self.connection = ConnectionState::Open { body: Box::new(body), parser, deadline };
    }

    fn connect_again(&mut self, cause: &str) {
        let pause = pause(self.retry, self.empty_connections);
        self.empty_connections = self.empty_connections.saturating_add(1);
        info!("{}: {cause}; connecting again in {} ms", self.request.url, pause.as_millis());
        self.connection = connect(&self.request, &self.last_id, pause);
    }

    fn fill(&mut self, batch: &mut Batch) -> Result<(), Failure> {
        while let Some(item) = self.items.pop_front() {
            match item {
                Item::Event { kind, data, id } => {
                    if let Some(record) = self.options.record(kind, data) {
                        self.check_id(&id);
                        batch.push(record);
                    }
                    self.last_id = id;
                    self.empty_connections = 0;
                }
                Item::Position(id) => self.last_id = id,
                Item::Retry(retry) => self.retry = retry,
                Item::TooLarge if self.options.skips_oversized => {
                    warn!("{}, and is skipped", self.describe_oversized())
                }
                // A failure would drop the events before it, so they are sent first, and the next poll fails.
                Item::TooLarge if !batch.records.is_empty() => {
                    self.items.push_front(Item::TooLarge);
                    break;
                }
                Item::TooLarge => {
                    let remedy =
                        "raise the limit; behavior.on.oversized.events=warn drops such events for good";
                    return Err(Failure::fatal(format!("{}; {remedy}", self.describe_oversized())));
                }
            }
        }
        Ok(())
    }

    /// Warns of an event that a new connection could not continue after. Stopping would lose more events.
    fn check_id(&mut self, id: &str) {
        if id.is_empty()
            && let Some(warnings) = self.warnings.take()
        {
            let message = format!(
                "{} sends events without an id, so each interruption can lose or repeat events; only a server \
                 that sends ids and continues after Last-Event-ID prevents that",
                self.request.url
            );
            warnings.set("ids", message);
        }
    }

    fn describe_oversized(&self) -> String {
        let url = &self.request.url;
        let id = &self.last_id;
        let limit = self.options.event_bytes_max;
        format!("the event of {url} after the id \"{id:.200}\" is larger than event.max.bytes={limit}")
    }
}

impl Options {
    /// The record of an event; `None` if `event.types` leaves out its type.
    fn record(&self, kind: Option<Arc<str>>, data: Arc<str>) -> Option<Record> {
        let name = kind.as_deref().unwrap_or(DEFAULT_TYPE);
        let is_wanted = self.event_types.is_empty() || self.event_types.iter().any(|wanted| wanted == name);
        if !is_wanted {
            return None;
        }
        let headers = match kind {
            Some(kind) => {
                vec![Header { key: TYPE_HEADER.into(), value: SchemaAndValue::new(&self.schema, kind) }]
            }
            None => Vec::new(),
        };
        let record = Record::new(self.topic.clone(), SchemaAndValue::new(&self.schema, data));
        Some(Record { timestamp_ms: Some(now_ms()), headers, ..record })
    }
}

fn connect(request: &Rc<Request>, last_id: &Arc<str>, pause: Duration) -> ConnectionState {
    let request = request.clone();
    let last_id = last_id.clone();
    ConnectionState::Connecting(Box::pin(async move {
        sleep(pause).await;
        request.send(&last_id).await
    }))
}

/// The time before the next connection.
pub(super) fn pause(retry: Duration, empty_connections: u32) -> Duration {
    let retry = retry.clamp(PAUSE_MIN, PAUSE_MAX);
    let backoff = retry.saturating_mul(1 << empty_connections.min(DOUBLINGS_MAX));
    // The limit applies only to the doubling: a longer `retry` is kept.
    backoff.min(BACKOFF_MAX).max(retry)
}

/// The source partition. The URL's query is left out, because it may contain a secret.
fn partition(request: &Request) -> Fields {
    Fields::default().with("url", request.url.to_string())
}

fn stored_id(offset: &Fields) -> Result<Arc<str>, Failure> {
    match offset.get(LAST_EVENT_ID) {
        Some(Value::String(id)) => Ok(id.clone()),
        _ => Err(Failure::fatal(format!("an offset must have the key {LAST_EVENT_ID} with a string"))),
    }
}
