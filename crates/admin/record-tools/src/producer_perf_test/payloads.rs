//! Keys and values of the records: the same as Kafka's for the same options.

use std::path::Path;

use bytes::Bytes;

use klamm_java::SplittableRandom;

use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::pattern;
use klamm_tool_base::exception::Exception;

pub enum Keys {
    None,
    /// Numbers below `range` in ascending order, repeatedly.
    InTurn {
        range: i32,
    },
    Random {
        range: i32,
    },
}

enum Values {
    /// Each value is one of these.
    Given(Vec<Bytes>),
    /// Random capital letters.
    Random { size: usize },
    /// The number of the record.
    Numbers,
}

pub struct Payloads {
    random: SplittableRandom,
    keys: Keys,
    values: Values,
}

impl Payloads {
    /// `given`: values of a file; `size`: that of random values.
    pub fn new(seed: i64, keys: Keys, given: Vec<Bytes>, size: Option<usize>) -> Payloads {
        let values = match size {
            _ if !given.is_empty() => Values::Given(given),
            Some(size) => Values::Random { size },
            None => Values::Numbers,
        };
        Payloads { random: SplittableRandom::new(seed), keys, values }
    }

    /// Key and value of the record with this number. Must be called for each record in turn.
    pub fn next(&mut self, number: u64) -> (Option<Bytes>, Bytes) {
        const LETTERS: i32 = 26;
        let value = match &self.values {
            Values::Given(values) => {
                let count = i32::try_from(values.len()).unwrap_or(i32::MAX);
                values[self.random.below(count) as usize].clone()
            }
            Values::Random { size } => {
                (0..*size).map(|_| b'A' + self.random.below(LETTERS) as u8).collect::<Vec<u8>>().into()
            }
            Values::Numbers => number.to_string().into(),
        };
        let key = match self.keys {
            Keys::None => None,
            Keys::InTurn { range } => Some(number % u64::from(range.unsigned_abs())),
            Keys::Random { range } => u64::try_from(self.random.below(range)).ok(),
        };
        (key.map(|key| key.to_string().into()), value)
    }
}

/// The values of a file, between matches of `delimiter` (Java: `Scanner`).
///
/// # Errors
/// The exception of Kafka's tool.
pub fn read_file(path: &str, delimiter: Option<&str>, env: &mut Environment<'_>) -> Result<Vec<Bytes>, Exit> {
    let absolute = std::path::absolute(path).unwrap_or_else(|_| Path::new(path).to_owned());
    writeln!(env.out, "Reading payloads from: {}", absolute.display())?;
    let text = std::fs::read(path).ok().filter(|text| !text.is_empty());
    let text =
        text.ok_or_else(|| Exception::illegal_argument("File does not exist or empty file provided."))?;
    let text = String::from_utf8_lossy(&text);
    let delimiter = delimiter.filter(|delimiter| *delimiter != "\\n").unwrap_or("\n");
    let values = split(&text, delimiter)
        .ok_or_else(|| Exception::new("java.util.regex.PatternSyntaxException", delimiter))?;
    writeln!(env.out, "Number of records read: {}", values.len())?;
    Ok(values)
}

/// The parts between delimiters. A delimiter at the begin or the end encloses no part. `None`: an invalid pattern.
fn split(text: &str, delimiter: &str) -> Option<Vec<Bytes>> {
    let delimiter = pattern::compile(delimiter).ok()?;
    let mut parts: Vec<&str> = delimiter.split(text).map_while(Result::ok).collect();
    if parts.last().is_some_and(|last| last.is_empty()) {
        parts.pop();
    }
    let begin = usize::from(parts.first().is_some_and(|first| first.is_empty()));
    Some(parts[begin..].iter().map(|part| Bytes::copy_from_slice(part.as_bytes())).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_are_those_of_kafka() {
        let mut payloads = Payloads::new(0, Keys::InTurn { range: 2 }, Vec::new(), Some(8));
        let mut next = |number| payloads.next(number);
        // The numbers of `splittable_random`.
        assert_eq!(next(0), (Some("0".into()), "YQHHNEBS".into()));
        assert_eq!(next(3).0, Some("1".into()));
        let mut numbers = Payloads::new(0, Keys::None, Vec::new(), None);
        assert_eq!(numbers.next(17), (None, "17".into()));
    }

    #[test]
    fn files_are_split_as_by_a_scanner() {
        let parts = |text: &str, delimiter| {
            let parts = split(text, delimiter).expect("a pattern");
            parts.iter().map(|part| String::from_utf8_lossy(part).into_owned()).collect::<Vec<_>>().join("|")
        };
        assert_eq!(parts("a\n\nb\n", "\n"), "a||b");
        assert_eq!(parts("\na", "\n"), "a");
        assert_eq!(parts("a, b,c", ", ?"), "a|b|c");
        assert!(split("a", "(").is_none());
    }
}
