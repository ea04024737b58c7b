//! A stream like Wikimedia's, for machines without internet access. Its events are made up, and the same in each run.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use serde_json::{Value, json};

use crate::Outcome;

/// Wikimedia ends each connection after some minutes. This server does it in the middle of an event.
const EVENTS_PER_CONNECTION: u64 = 1_000;
const HEAD_BYTES_MAX: u64 = 16 * 1024;

const WIKIS: [&str; 5] = ["en", "de", "en", "fr", "es"];
const USERS: [&str; 7] = ["Alder", "Birke42", "TidyBot", "Cèdre", "Dogwood", "LinkBot", "Encina"];
const SUBJECTS: [&str; 8] = [
    "Rivers of",
    "History of",
    "Bridges in",
    "Climate of",
    "Railways in",
    "Cuisine of",
    "Music of",
    "Lakes of",
];
const PLACES: [&str; 9] =
    ["Austria", "Chile", "Côte d'Ivoire", "Iceland", "Japan", "Kenya", "New Zealand", "Norway", "Türkiye"];
const COMMENTS: [&str; 7] = [
    "Added a source",
    "Fixed a typo",
    "/* Geography */ updated the figures",
    "Replaced <ref> with a template",
    "Reverted the last edit",
    "Added a map & a photo",
    "Linked the nearby rivers",
];

/// Sends `rate` events a second to each client, `count` in all.
pub fn serve(port: u16, rate: u32, count: u64) -> Outcome {
    let pause = Duration::from_secs(1).checked_div(rate).ok_or("--rate must be at least 1")?;
    let listener = TcpListener::bind(("127.0.0.1", port)).map_err(|fault| format!("port {port}: {fault}"))?;
    println!("events on http://{}/", listener.local_addr()?);
    for client in listener.incoming().flatten() {
        // An error means that the client has left.
        std::thread::spawn(move || send_events(client, pause, count));
    }
    Ok(())
}

fn send_events(mut client: TcpStream, pause: Duration, count: u64) -> io::Result<()> {
    let first = first_wanted(&client)?;
    println!("a client reads from event {first}");
    client.write_all(b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nConnection: close\r\n\r\n")?;
    for number in first..count {
        let text =
            format!("event: message\nid: {}\ndata: {}\n\n", json!([{ "offset": number }]), event(number));
        if number - first == EVENTS_PER_CONNECTION {
            return client.write_all(&text.as_bytes()[..text.len() / 2]);
        }
        client.write_all(text.as_bytes())?;
        std::thread::sleep(pause);
    }
    loop {
        client.write_all(b": no more events\n\n")?;
        std::thread::sleep(Duration::from_secs(10));
    }
}

/// Reads the request. Returns the number of the event after its `Last-Event-ID`.
fn first_wanted(client: &TcpStream) -> io::Result<u64> {
    client.set_read_timeout(Some(Duration::from_secs(10)))?;
    let mut first = 0;
    for line in BufReader::new(client.take(HEAD_BYTES_MAX)).lines() {
        let line = line?.to_ascii_lowercase();
        if let Some(id) = line.strip_prefix("last-event-id:") {
            let id: Value = serde_json::from_str(id).unwrap_or_default();
            first = id[0]["offset"].as_u64().map_or(0, |last| last.saturating_add(1));
        } else if line.is_empty() {
            break;
        }
    }
    Ok(first)
}

/// An event with the main fields of Wikimedia's.
fn event(number: u64) -> Value {
    let pick = |choices: &[&'static str], prime: u64| {
        let mixed = (number ^ prime).wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_mul(prime) >> 40;
        choices[mixed as usize % choices.len()]
    };
    let language = pick(&WIKIS, 101);
    let user = pick(&USERS, 211);
    json!({
        "meta": { "id": format!("00000000-0000-4000-8000-{number:012}"), "domain": format!("{language}.wiki.example") },
        "type": pick(&["edit", "edit", "edit", "new"], 307),
        "title": format!("{} {}", pick(&SUBJECTS, 401), pick(&PLACES, 503)),
        "comment": pick(&COMMENTS, 601),
        "timestamp": 1_767_225_600 + number / 10,
        "user": user,
        "bot": user.ends_with("Bot"),
        "wiki": format!("{language}wiki"),
    })
}
