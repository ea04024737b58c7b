//! A record as a line of text, as `Lines.java` writes it.

use std::fmt;

use klamm_streams::{Bytes, Record};

type Raw = Record<Option<Bytes>, Option<Bytes>>;

/// Keys, values and headers are text: `~` is null, `^N` is N zero bytes, and `%XX` is any byte.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Line {
    pub topic: String,
    pub key: String,
    pub value: String,
    pub time: i64,
    /// Each is `name=value`.
    pub headers: Vec<String>,
}

impl Line {
    pub(super) fn parse(line: &str) -> Line {
        let mut words = line.split(' ').map(str::to_owned);
        let mut next = || words.next().unwrap_or_else(|| panic!("incomplete record: {line}"));
        let (topic, key, value, time) = (next(), next(), next(), next().parse().unwrap());
        Line { topic, key, value, time, headers: words.collect() }
    }

    pub(super) fn of(topic: &str, record: &Raw) -> Line {
        let headers = record.headers.as_slice().iter();
        let headers = headers.map(|(name, value)| format!("{}={}", text(Some(name)), text(value.as_ref())));
        Line {
            topic: topic.to_owned(),
            key: text(record.key.as_ref()),
            value: text(record.value.as_ref()),
            time: record.timestamp_ms,
            headers: headers.collect(),
        }
    }

    pub(super) fn record(&self) -> Raw {
        let mut record = Record::new(Line::bytes(&self.key), Line::bytes(&self.value), self.time);
        let headers = self.headers.iter().map(|header| header.split_once('=').unwrap());
        let headers = headers.map(|(name, value)| (Line::bytes(name).unwrap(), Line::bytes(value)));
        record.headers = headers.collect::<Vec<_>>().into();
        record
    }

    /// The bytes of a key or value.
    pub fn bytes(text: &str) -> Option<Bytes> {
        let (mut rest, mut bytes) = (text, Vec::new());
        while let Some(&first) = rest.as_bytes().first() {
            let length = match first {
                b'~' => return None,
                b'^' => 2,
                b'%' => 3,
                _ => 1,
            };
            match first {
                b'^' => bytes.resize(bytes.len() + rest[1..2].parse::<usize>().unwrap(), 0),
                b'%' => bytes.push(u8::from_str_radix(&rest[1..3], 16).unwrap()),
                _ => bytes.push(first),
            }
            rest = &rest[length..];
        }
        Some(bytes.into())
    }

    pub fn is_changelog(&self) -> bool {
        self.topic.ends_with("-changelog")
    }
}

fn text(bytes: Option<&Bytes>) -> String {
    let Some(bytes) = bytes else { return "~".to_owned() };
    let (mut text, mut at) = (String::from(if bytes.is_empty() { "^0" } else { "" }), 0);
    while let Some(&next) = bytes.get(at) {
        let zeros = bytes[at..].iter().take(9).take_while(|byte| **byte == 0).count();
        // A byte after zeros is part of a number.
        let is_plain = next.is_ascii_graphic() && !b"%^=~".contains(&next) && (at == 0 || bytes[at - 1] != 0);
        match zeros {
            0 if is_plain => text.push(next.into()),
            0 => text += &format!("%{next:02x}"),
            _ => text += &format!("^{zeros}"),
        }
        at += zeros.max(1);
    }
    text
}

impl fmt::Display for Line {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {} {} {}", self.topic, self.key, self.value, self.time)?;
        self.headers.iter().try_for_each(|header| write!(formatter, " {header}"))
    }
}
