//! Finds the events in a file. It may also have the ordinary log of a node, and prefixes such as those of Docker.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use flate2::bufread::MultiGzDecoder;
use klamm_audit::LINE_START;
use klamm_operations::{Fault, Result};

use super::event::Event;
use crate::output::units::count;

const GZIP: [u8; 2] = [0x1f, 0x8b];
/// Maximum length of a line. Those of the audit log are much shorter.
const LINE_BYTES_MAX: u64 = 16 << 20;

/// Passes each event to `found`, and returns a warning if the file is damaged or is no audit log.
pub fn events(path: &Path, found: &mut dyn FnMut(Event)) -> Result<Option<String>> {
    let name = path.display();
    let unreadable = |error: io::Error| Fault::invalid(format_args!("cannot read {name}: {error}"));
    let mut input = open(path).map_err(unreadable)?;
    let mut line = Vec::new();
    let mut lines = 0;
    let mut events = 0;
    let mut damaged = Vec::new();
    loop {
        line.clear();
        match input.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line) {
            Ok(0) => break,
            Ok(_) => lines += 1,
            // A compressed file may be cut off. Its first events and the other files still count.
            Err(error) => return Ok(Some(format!("cannot read {name} after line {lines}: {error}"))),
        }
        match event_in(&String::from_utf8_lossy(&line)) {
            Ok(event) => events += event.map(&mut *found).iter().count(),
            Err(Damaged) => damaged.push(lines),
        }
    }
    Ok(match damaged.first() {
        Some(first) => {
            Some(format!("{name} has {}, the first in line {first}", count(damaged.len(), "damaged event")))
        }
        None => (events == 0 && lines > 0).then(|| format!("{name} has no event of an audit log")),
    })
}

/// A line begins like an event, but is no JSON.
struct Damaged;

fn event_in(line: &str) -> std::result::Result<Option<Event>, Damaged> {
    let Some(text) = json_of(line) else { return Ok(None) };
    match serde_json::from_str::<serde_json::Value>(text) {
        // Docker's own files wrap each line like this.
        Ok(ref json) if let Some(inner) = json["log"].as_str() => event_in(inner),
        Ok(json) => Ok(Event::new(json)),
        Err(_) if text.starts_with(LINE_START) => Err(Damaged),
        Err(_) => Ok(None),
    }
}

fn open(path: &Path) -> io::Result<Box<dyn BufRead>> {
    let mut input: Box<dyn BufRead> = match path == Path::new("-") {
        true => Box::new(io::stdin().lock()),
        false => Box::new(BufReader::new(File::open(path)?)),
    };
    Ok(if input.fill_buf()?.starts_with(&GZIP) {
        Box::new(BufReader::new(MultiGzDecoder::new(input)))
    } else {
        input
    })
}

/// The JSON at the end of a line.
///
/// Lines of the ordinary log can cite the text of clients, which must not pass for an event. They have their time and
/// level before it, as in `[2027-01-31 08:00:00,000] WARN`, or are JSON themselves.
fn json_of(line: &str) -> Option<&str> {
    let (prefix, json) = line.split_at(line.find('{')?);
    let is_ordinary =
        ["] TRACE ", "] DEBUG ", "] INFO ", "] WARN ", "] ERROR "].iter().any(|it| prefix.contains(it));
    (!is_ordinary).then_some(json)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_found_after_prefixes_but_not_in_ordinary_lines() {
        for prefix in
            ["", "\u{feff}", "kafka-1  | ", "[pod/kafka-0/klamm] ", "Jan 31 08:00:00 host klamm[7]: "]
        {
            assert_eq!(json_of(&format!("{prefix}{{}}\r\n")), Some("{}\r\n"));
        }
        assert_eq!(json_of(r#"kafka-1  | [2027-01-31 08:00:00,000] WARN unknown group {"time":1}"#), None);
    }
}
