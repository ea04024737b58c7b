//! The text that is committed with an offset (Kafka: `TopicPartitionMetadata`, `ProcessorMetadata`).

use klamm_base::base64;

/// The value of a time that is not known yet.
pub const NO_TIME: i64 = -1;
/// Kafka's default of `offset.metadata.max.bytes`.
const TEXT_BYTES_MAX: usize = 4096;
/// The start of the names of marks that Java does not read.
const OWN: &str = "klamm.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Metadata {
    /// The largest time of the partition's processed records.
    pub partition_time: i64,
    pub marks: Vec<(String, i64)>,
}

impl Default for Metadata {
    fn default() -> Metadata {
        Metadata { partition_time: NO_TIME, marks: Vec::new() }
    }
}

impl Metadata {
    /// Hashes replace the names of Klamm's own marks if the text would be too long. About 150 of them then fit.
    pub fn encode(&self) -> String {
        let text = self.encode_names();
        if text.len() <= TEXT_BYTES_MAX {
            return text;
        }
        let marks = self.marks.iter().map(|(name, time)| (short(name), *time)).collect();
        Metadata { partition_time: self.partition_time, marks }.encode_names()
    }

    fn encode_names(&self) -> String {
        let mut bytes = vec![2];
        bytes.extend(self.partition_time.to_be_bytes());
        if !self.marks.is_empty() {
            bytes.extend((self.marks.len() as u32).to_be_bytes());
        }
        for (name, time) in &self.marks {
            bytes.extend((name.len() as u32).to_be_bytes());
            bytes.extend(name.as_bytes());
            bytes.extend(time.to_be_bytes());
        }
        base64::encode(&bytes)
    }

    /// `None` if another program has written the text. Tools that reset offsets leave it empty.
    pub fn decode(text: &str) -> Option<Metadata> {
        if text.is_empty() {
            return Some(Metadata::default());
        }
        let bytes = base64::decode(text)?;
        let mut rest = &bytes[..];
        let [version @ (1 | 2)] = take(&mut rest)? else { return None };
        let mut metadata =
            Metadata { partition_time: i64::from_be_bytes(take(&mut rest)?), marks: Vec::new() };
        if version == 2 && !rest.is_empty() {
            for _ in 0..u32::from_be_bytes(take(&mut rest)?) {
                let length = u32::from_be_bytes(take(&mut rest)?) as usize;
                let name = String::from_utf8_lossy(rest.split_off(..length)?).into_owned();
                metadata.marks.push((name, i64::from_be_bytes(take(&mut rest)?)));
            }
        }
        Some(metadata)
    }

    pub fn mark(&self, name: &str) -> i64 {
        // Java commits the marks that it has read, so both names can occur.
        let short = short(name);
        let found = self.marks.iter().filter(|(known, _)| known == name || *known == short);
        found.map(|(_, time)| *time).max().unwrap_or(NO_TIME)
    }
}

/// The highest 48 bits of the name's FNV-1a hash, after a last round that spreads its last byte.
fn short(name: &str) -> String {
    if !name.starts_with(OWN) {
        return name.to_owned();
    }
    let round = |hash: u64, byte: u8| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    base64::encode(&name.bytes().chain([0]).fold(0xcbf2_9ce4_8422_2325, round).to_be_bytes()[..6])
}

fn take<const SIZE: usize>(rest: &mut &[u8]) -> Option<[u8; SIZE]> {
    rest.split_off(..SIZE)?.try_into().ok()
}
