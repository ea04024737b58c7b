//! The record that is sent for a dead letter.

use bytes::Bytes;
use klamm_client_core::TopicPartition;
use klamm_client_core::consumer::ConsumedRecord;
use klamm_records::Header;
use klamm_records::crc::crc32c_append;

use super::letter::Place;

const DELIVER_AT: &[u8] = b"klamm.deliver.at";
/// Brokers take these numbers in that header for seconds, and therefore for invalid.
const SECONDS: std::ops::Range<i64> = 1_000_000_000..10_000_000_000;

pub struct Job {
    pub letter: Place,
    /// The partition to which the job is sent.
    pub partition: TopicPartition,
    /// Has the key, the value and the headers.
    pub record: ConsumedRecord,
    /// The letter has no headers of the job, and the topic no longer has the record that would show whether it had some.
    pub may_lack_headers: bool,
    /// The job has died for a time that it still has.
    pub may_die_again: bool,
    /// The job was started before its time, which it still has.
    pub waits_again: bool,
}

/// What the header `klamm.deliver.at` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Schedule {
    /// The job has no such header, or its time has come.
    Due,
    Later,
    Invalid,
}

impl Job {
    pub fn headers(&self) -> Vec<Header<'_>> {
        self.record.headers.iter().map(|(key, value)| Header { key, value: value.as_deref() }).collect()
    }

    /// The size without compression and framing.
    pub fn size(&self) -> usize {
        parts(&self.record).flatten().map(<[u8]>::len).sum()
    }

    pub fn schedule(&self, now_ms: i64) -> Schedule {
        let header = self.record.headers.iter().rfind(|(name, _)| name == DELIVER_AT);
        header.map_or(Schedule::Due, |(_, value)| schedule_of(value.as_deref().unwrap_or_default(), now_ms))
    }

    pub fn remove_schedule(&mut self) {
        self.record.headers.retain(|(name, _)| name != DELIVER_AT);
    }

    /// Copies the contents, which otherwise keep the whole response of a fetch in memory.
    pub fn detach(&mut self) {
        let ConsumedRecord { key, value, headers, .. } = &mut self.record;
        let of_headers = headers.iter_mut().flat_map(|(name, value)| [Some(name), value.as_mut()]);
        for bytes in [key.as_mut(), value.as_mut()].into_iter().chain(of_headers).flatten() {
            *bytes = Bytes::copy_from_slice(bytes);
        }
    }
}

fn schedule_of(text: &[u8], now_ms: i64) -> Schedule {
    let text = text.trim_ascii();
    if text.is_empty() || !text.iter().all(u8::is_ascii_digit) {
        return Schedule::Invalid;
    }
    match String::from_utf8_lossy(text).parse().unwrap_or(i64::MAX) {
        time if SECONDS.contains(&time) => Schedule::Invalid,
        time if time > now_ms => Schedule::Later,
        _ => Schedule::Due,
    }
}

/// The key, the value, and the name and the value of each header.
fn parts(record: &ConsumedRecord) -> impl Iterator<Item = Option<&[u8]>> {
    let headers = record.headers.iter().flat_map(|(name, value)| [Some(&name[..]), value.as_deref()]);
    [record.key.as_deref(), record.value.as_deref()].into_iter().chain(headers)
}

/// The checksum of the key, the value and the headers. It is stored, so it must stay the same in later versions.
pub fn checksum(record: &ConsumedRecord) -> u32 {
    parts(record).fold(0, add_part)
}

/// The checksum of the key and the value.
pub fn checksum_without_headers(record: &ConsumedRecord) -> u32 {
    parts(record).take(2).fold(0, add_part)
}

fn add_part(checksum: u32, part: Option<&[u8]>) -> u32 {
    let length = part.map_or(-1, |bytes| bytes.len() as i64);
    crc32c_append(crc32c_append(checksum, &length.to_be_bytes()), part.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_schedule_is_a_number_of_milliseconds() {
        let of = |text: &str| schedule_of(text.as_bytes(), 1_800_000_000_000);
        assert_eq!([" 1800000000000 ", "0"].map(of), [Schedule::Due; 2]);
        assert_eq!(["1800000000001", "99999999999999999999"].map(of), [Schedule::Later; 2]);
        assert_eq!(["", "1900000000", "+1800000000000", "tomorrow"].map(of), [Schedule::Invalid; 4]);
    }
}
