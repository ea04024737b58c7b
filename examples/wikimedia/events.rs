//! Reads server-sent events (HTML standard, section 9.2), and continues after the last one when the connection ends.

use std::io::{self, BufRead, BufReader, Read};
use std::time::Duration;

use tokio::sync::mpsc::{Receiver, Sender, channel};
use ureq::Agent;

use crate::{Outcome, http};

/// Maximum size of an event. Those of Wikimedia have a few kilobytes.
const EVENT_BYTES_MAX: usize = 128 * 1024;
/// Time before the next connection. It doubles while connections bring no events.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(30);

pub struct Event {
    /// The position after this event, for `Last-Event-ID`.
    pub id: Option<String>,
    pub data: String,
}

/// The events after `last_id`. An error is the last item.
pub fn follow(url: &str, last_id: Option<String>) -> Outcome<Receiver<Outcome<Event>>> {
    let (events, receiver) = channel(1_000);
    let mut stream = Stream { agent: http::agent(url)?, url: url.to_owned(), last_id, events };
    std::thread::spawn(move || {
        let refusal = stream.read_until_refused();
        let _ = stream.events.blocking_send(Err(refusal.into()));
    });
    Ok(receiver)
}

struct Stream {
    agent: Agent,
    url: String,
    last_id: Option<String>,
    events: Sender<Outcome<Event>>,
}

/// Why a connection has ended.
enum End {
    Broken(String),
    /// Another attempt would have the same result.
    Refused(String),
}

impl Stream {
    fn read_until_refused(&mut self) -> String {
        let mut pause = PAUSE_MIN;
        loop {
            let before = self.last_id.clone();
            let why = match self.connect().and_then(|mut body| self.read(&mut body)) {
                Ok(()) => "the server has closed the connection".to_owned(),
                Err(End::Broken(why)) => why,
                Err(End::Refused(why)) => return format!("{}: {why}", self.url),
            };
            pause = if self.last_id == before { PAUSE_MAX.min(pause * 2) } else { PAUSE_MIN };
            eprintln!("{}: {why}; connecting again in {pause:?}", self.url);
            std::thread::sleep(pause);
        }
    }

    fn connect(&self) -> Result<impl BufRead + use<>, End> {
        let mut request = self.agent.get(&self.url).header("Accept", "text/event-stream");
        if let Some(id) = &self.last_id {
            request = request.header("Last-Event-ID", id);
        }
        let response = request.call().map_err(|fault| End::Broken(fault.to_string()))?;
        match (response.status(), response.body().mime_type()) {
            (status, _) if http::is_temporary(status) => Err(End::Broken(status.to_string())),
            (status, _) if status != 200 => Err(End::Refused(status.to_string())),
            (_, Some("text/event-stream")) => Ok(BufReader::new(response.into_body().into_reader())),
            _ => Err(End::Refused("the response is not of the type text/event-stream".to_owned())),
        }
    }

    fn read(&mut self, body: &mut impl BufRead) -> Result<(), End> {
        while let Some(fields) = Fields::read(body).map_err(|fault| End::Broken(fault.to_string()))? {
            self.last_id = fields.id.or(self.last_id.take());
            if fields.is_too_large {
                eprintln!("skipped an event of more than {EVENT_BYTES_MAX} bytes");
            } else if !fields.data.is_empty() && matches!(fields.kind.as_str(), "" | "message") {
                let event = Event { id: self.last_id.clone(), data: fields.data.join("\n") };
                self.events.blocking_send(Ok(event)).map_err(|closed| End::Refused(closed.to_string()))?;
            }
        }
        Ok(())
    }
}

/// The lines of one event.
#[derive(Default)]
struct Fields {
    kind: String,
    id: Option<String>,
    data: Vec<String>,
    is_too_large: bool,
}

impl Fields {
    /// `None` at the end of the stream. An event that is cut off there does not count, nor does its id.
    fn read(body: &mut impl BufRead) -> io::Result<Option<Fields>> {
        let mut fields = Fields::default();
        let mut bytes = 0;
        while let Some(line) = read_line(body)? {
            bytes += line.len();
            fields.is_too_large = bytes > EVENT_BYTES_MAX;
            let (name, value) = line.split_once(':').unwrap_or((&line, ""));
            let value = value.strip_prefix(' ').unwrap_or(value).to_owned();
            match name {
                "" if line.is_empty() => return Ok(Some(fields)),
                // Comments keep the connection alive, and may be any number.
                "" => bytes -= line.len(),
                "event" => fields.kind = value,
                "id" if !value.contains(char::is_control) => fields.id = Some(value),
                "data" if !fields.is_too_large => fields.data.push(value),
                _ => {}
            }
        }
        Ok(None)
    }
}

/// The next line without its end; of a very long one only the beginning.
fn read_line(body: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    body.take(EVENT_BYTES_MAX as u64 + 8).read_until(b'\n', &mut line)?;
    if !line.ends_with(b"\n") && body.skip_until(b'\n')? == 0 {
        return Ok(None);
    }
    let line = String::from_utf8_lossy(&line);
    Ok(Some(line.trim_start_matches('\u{feff}').trim_end_matches(['\r', '\n']).to_owned()))
}
