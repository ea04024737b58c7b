//! Decides what happens if the bucket has an object with the name of a new one, as it does when a topic's offsets begin again.
//!
//! The names are looked up before the plan of an upload is committed. So what a repetition finds under them is its predecessor's.
//! That may have other records, for instance because the repetition is divided, but it has the same first one.

use klamm_connect_api::{Bytes, Failure};

use crate::object::{Object, Packing};

/// How much longer than its own object a repetition reads that of its predecessor, to get the first block.
const FIRST_BLOCK_BYTES_MAX: u64 = 32 << 20;

/// An object that is ready for its upload.
pub struct Packed {
    pub key: String,
    pub content: Bytes,
    packing: Packing,
    first_len: usize,
}

/// What the stored object is.
#[derive(Debug, PartialEq, Eq)]
pub enum Existing {
    Equal,
    /// An interrupted upload of the same plan has left it, and it must be replaced.
    Unfinished,
    /// It may have records that are stored nowhere else.
    Foreign,
}

impl Packed {
    /// # Errors
    /// A compressor has failed.
    pub fn new(object: Object, packing: Packing) -> Result<Packed, Failure> {
        let key = object.key.clone();
        let first_len = object.first_len;
        let content = object.into_content(packing);
        let content = content.map_err(|error| Failure::fatal(error).context("cannot compress an object"))?;
        Ok(Packed { key, content: content.into(), packing, first_len })
    }

    /// The number of stored bytes that [`Packed::compare`] needs.
    pub fn compared_bytes(&self, is_repetition: bool) -> u64 {
        self.content.len() as u64 + if is_repetition { FIRST_BLOCK_BYTES_MAX } else { 1 }
    }

    pub fn compare(&self, stored: &[u8], is_repetition: bool) -> Existing {
        let first = |content: &[u8]| self.packing.beginning(content, self.first_len);
        if stored == self.content {
            Existing::Equal
        } else if is_repetition && first(stored).is_some_and(|record| Some(record) == first(&self.content)) {
            Existing::Unfinished
        } else {
            Existing::Foreign
        }
    }
}

/// The failure of a task that has found a foreign object.
pub fn conflict(location: &str) -> Failure {
    Failure::fatal(format!(
        "{location} exists with other content, and is not replaced. If the topic was created again or its log was truncated, \
         change topics.dir, or move the old objects. If you write the same records again, set klamm.existing.objects=replace"
    ))
}
