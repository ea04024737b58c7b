//! A server that responds as Java's worker did: with the source `in`, and the sink `out`, whose task has failed.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use serde_json::Value;

/// Each line has a request, a status and a body between tabs. A word before the method marks a second response.
const RECORDED: &str = include_str!("java.txt");
/// In place of a status: closes the connection without a response.
pub const NO_RESPONSE: u16 = 0;

#[derive(Clone, Debug)]
pub struct Seen {
    /// Method and path.
    pub request: String,
    pub authorization: Option<String>,
    pub body: Value,
}

#[derive(Default)]
struct State {
    /// Request, number of times, status and body.
    scripted: Vec<(String, usize, u16, String)>,
    seen: Vec<Seen>,
}

pub struct Worker {
    pub url: String,
    state: Arc<Mutex<State>>,
}

pub fn recorded(request: &str) -> Option<(u16, &'static str)> {
    let rest = RECORDED.lines().find_map(|line| line.strip_prefix(request)?.strip_prefix('\t'))?;
    rest.split_once('\t').map(|(status, body)| (status.parse().unwrap(), body))
}

impl Worker {
    pub fn start() -> Worker {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let worker =
            Worker { url: format!("http://{}", listener.local_addr().unwrap()), state: Arc::default() };
        let state = worker.state.clone();
        std::thread::spawn(move || listener.incoming().for_each(|stream| serve(&stream.unwrap(), &state)));
        worker
    }

    /// Replaces the response to the next `times` of these requests.
    pub fn respond(&self, request: &str, times: usize, status: u16, body: impl ToString) {
        self.state.lock().unwrap().scripted.insert(0, (request.to_owned(), times, status, body.to_string()));
    }

    /// The requests since the last call of this function or of `changes`.
    pub fn seen(&self) -> Vec<Seen> {
        std::mem::take(&mut self.state.lock().unwrap().seen)
    }

    pub fn changes(&self) -> Vec<Seen> {
        let is_change = |it: &Seen| !it.request.starts_with("GET") && !it.request.ends_with("/validate");
        self.seen().into_iter().filter(is_change).collect()
    }

    pub fn changed_paths(&self) -> Vec<String> {
        self.changes().into_iter().map(|it| it.request).collect()
    }
}

fn serve(mut stream: &TcpStream, state: &Mutex<State>) {
    let mut reader = BufReader::new(stream);
    let head =
        Vec::from_iter(reader.by_ref().lines().map(Result::unwrap).take_while(|line| !line.is_empty()));
    let field = |name: &str| head.iter().find_map(|line| line.strip_prefix(name)).map(str::to_owned);
    let mut body = vec![0; field("Content-Length: ").map_or(0, |length| length.parse().unwrap())];
    reader.read_exact(&mut body).unwrap();
    // Java's worker ignores the parameter.
    let request = head[0]
        .trim_end_matches(" HTTP/1.1")
        .trim_end_matches("warnings=true")
        .trim_end_matches(['?', '&'])
        .to_owned();

    let mut state = state.lock().unwrap();
    let (status, text) = match state.scripted.iter_mut().find(|it| it.0 == request && it.1 > 0) {
        Some((_, times, status, text)) => {
            *times -= 1;
            (*status, text.as_str())
        }
        None => recorded(&request).unwrap_or((404, r#"{"error_code":404,"message":"HTTP 404 Not Found"}"#)),
    };
    let response = format!("HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{text}", text.len());
    let body = serde_json::from_slice(&body).unwrap_or_default();
    state.seen.push(Seen { request, authorization: field("Authorization: "), body });
    if status != NO_RESPONSE {
        stream.write_all(response.as_bytes()).unwrap();
    }
}
