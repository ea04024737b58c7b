//! The text that is committed with an offset (Kafka: `TopicPartitionMetadata`, `ProcessorMetadata`).

use klamm_base::base64;

/// The value of a time that is not known yet.
pub const NO_TIME: i64 = -1;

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
    pub fn encode(&self) -> String {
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
        self.marks.iter().find(|(known, _)| known == name).map_or(NO_TIME, |(_, time)| *time)
    }
}

fn take<const SIZE: usize>(rest: &mut &[u8]) -> Option<[u8; SIZE]> {
    rest.split_off(..SIZE)?.try_into().ok()
}
