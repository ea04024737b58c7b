//! A Schema Registry on loopback, with the resources that the converter uses.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread::JoinHandle;

use serde_json::{Value as Json, json};

#[derive(Default)]
pub struct State {
    /// Subject and text. The id is the position, from 1.
    pub schemas: Vec<(String, String)>,
    /// The references of all schemas.
    pub references: Json,
    /// The type of all schemas, unless it is Avro.
    pub format: Option<&'static str>,
    /// The rule sets, by the id of their schema.
    pub rules: HashMap<usize, Json>,
    /// The status of all responses; with 0, connections are closed without one.
    pub refusal: Option<u16>,
    /// The status of the responses to GET.
    pub refusal_of_get: Option<u16>,
    /// The heads of all requests.
    pub requests: Vec<String>,
}

pub struct MockRegistry {
    pub url: String,
    address: SocketAddr,
    state: Arc<Mutex<State>>,
    is_stopped: Arc<AtomicBool>,
    thread: Option<JoinHandle<()>>,
}

/// Closes the listener. The tests start more registries than a shell of macOS allows open files.
impl Drop for MockRegistry {
    fn drop(&mut self) {
        self.is_stopped.store(true, Ordering::SeqCst);
        // The connection wakes the thread.
        if TcpStream::connect(self.address).is_ok()
            && let Some(thread) = self.thread.take()
        {
            let _ = thread.join();
        }
    }
}

impl MockRegistry {
    pub fn start() -> MockRegistry {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let state = Arc::<Mutex<State>>::default();
        let is_stopped = Arc::<AtomicBool>::default();
        let thread = std::thread::spawn({
            let state = state.clone();
            let is_stopped = is_stopped.clone();
            move || {
                for stream in listener.incoming().take_while(|_| !is_stopped.load(Ordering::SeqCst)) {
                    serve(&stream.unwrap(), &state);
                }
            }
        });
        MockRegistry { url: format!("http://{address}"), address, state, is_stopped, thread: Some(thread) }
    }

    /// A registry with these versions of the subject `t-value`.
    pub fn with(format: &'static str, versions: &[&str]) -> MockRegistry {
        let registry = MockRegistry::start();
        registry.state().format = Some(format);
        registry.state().schemas = versions.iter().map(|text| ("t-value".into(), (*text).into())).collect();
        registry
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

fn serve(mut stream: &TcpStream, state: &Mutex<State>) {
    let (mut reader, mut head) = (BufReader::new(stream), String::new());
    while !head.ends_with("\r\n\r\n") && reader.read_line(&mut head).unwrap() > 0 {}
    let length = head
        .to_ascii_lowercase()
        .lines()
        .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
    let mut body = vec![0; length.unwrap_or(0)];
    reader.read_exact(&mut body).unwrap();
    let (status, response) =
        state.lock().unwrap().respond(&head, &serde_json::from_slice(&body).unwrap_or_default());
    if status != 0 {
        let response = response.to_string();
        write!(
            stream,
            "HTTP/1.1 {status} X\r\nContent-Length: {}\r\nConnection: close\r\n\r\n{response}",
            response.len()
        )
        .unwrap();
    }
}

impl State {
    fn respond(&mut self, head: &str, body: &Json) -> (u16, Json) {
        self.requests.push(head.to_owned());
        if let Some(status) = self.refusal.or(self.refusal_of_get.filter(|_| head.starts_with("GET"))) {
            return (status, json!({"error_code": status, "message": "refused"}));
        }
        let path: Vec<&str> = head.split([' ', '?']).nth(1).unwrap().split('/').skip(1).collect();
        let given = |subject: &str| (subject.to_owned(), body["schema"].as_str().unwrap().to_owned());
        if let ["subjects", subject, "versions"] = path[..]
            && head.starts_with("GET")
        {
            return (200, (1..=self.places(subject).len()).collect());
        }
        if let ["subjects", subject, "versions"] = path[..]
            && !self.schemas.contains(&given(subject))
        {
            self.schemas.push(given(subject));
        }
        let place = match path[..] {
            ["schemas", "ids", id] => id
                .parse::<usize>()
                .ok()
                .and_then(|id| id.checked_sub(1))
                .filter(|at| *at < self.schemas.len()),
            ["subjects", subject, "versions", "latest"] => {
                self.schemas.iter().rposition(|(own, _)| own == subject)
            }
            ["subjects", subject, "versions", version] if !self.places(subject).is_empty() => {
                self.places(subject).get(version.parse::<usize>().unwrap() - 1).copied()
            }
            ["subjects", _, "versions", _] => {
                return (404, json!({"error_code": 40401, "message": "Subject not found"}));
            }
            ["subjects", subject, ..] => self.schemas.iter().position(|entry| *entry == given(subject)),
            _ => None,
        };
        place.map_or((404, json!({"error_code": 40403, "message": "Schema not found"})), |place| {
            (200, self.entry(place))
        })
    }

    fn places(&self, subject: &str) -> Vec<usize> {
        (0..self.schemas.len()).filter(|place| self.schemas[*place].0 == subject).collect()
    }

    fn entry(&self, place: usize) -> Json {
        let (subject, text) = &self.schemas[place];
        let version = self.schemas[..=place].iter().filter(|(own, _)| own == subject).count();
        json!({
            "id": place + 1, "subject": subject, "version": version, "schema": text,
            "references": self.references, "schemaType": self.format, "ruleSet": self.rules.get(&(place + 1)),
        })
    }
}
