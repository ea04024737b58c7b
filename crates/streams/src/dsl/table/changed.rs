//! A change in the repartition topic of a regrouped table (Kafka: `ChangedSerializer`). Its last byte names the form.

use bytes::Bytes;
use klamm_base::codec::Reader;
use klamm_streams_task::{DataFault, Headers};

use super::handle::Change;
use crate::data::codec::{Codec, Coding, Field};

const OLD: u8 = 0;
const NEW: u8 = 1;
/// The length of the new value as a zigzag varint, the new value, and the old one.
const BOTH: u8 = 2;

pub struct Changes<V>(pub Codec<V>);

impl<V> Coding<Change<V>> for Changes<V> {
    fn encode(&self, field: Field<'_>, change: &Change<V>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        let start = out.len();
        let (last, form) = match (&change.new, &change.old) {
            (Some(new), Some(old)) => {
                self.0.encode(field, new, out)?;
                let length = varint(out.len() - start);
                out.splice(start..start, length);
                (old, BOTH)
            }
            (Some(new), None) => (new, NEW),
            (None, Some(old)) => (old, OLD),
            (None, None) => return Err(DataFault::bad("a change has neither a new nor an old value")),
        };
        self.0.encode(field, last, out)?;
        out.push(form);
        Ok(true)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Change<V>, DataFault> {
        let (new, old) =
            bytes.and_then(split).ok_or_else(|| DataFault::bad("the value is no change of a table"))?;
        let decode =
            |part: Option<Bytes>| part.map(|part| self.0.decode(field, Some(&part), headers)).transpose();
        Ok(Change { new: decode(new)?, old: decode(old)? })
    }
}

fn varint(length: usize) -> impl Iterator<Item = u8> {
    let groups = std::iter::successors(Some(length << 1), |rest| (*rest > 0x7f).then_some(rest >> 7));
    groups.map(|rest| if rest > 0x7f { rest as u8 | 0x80 } else { rest as u8 })
}

/// The new value and the old one.
fn split(bytes: &Bytes) -> Option<(Option<Bytes>, Option<Bytes>)> {
    let (&form, values) = bytes.split_last()?;
    let values = bytes.slice(..values.len());
    match form {
        OLD => Some((None, Some(values))),
        NEW => Some((Some(values), None)),
        BOTH => {
            let mut reader = Reader::new(values);
            let length = usize::try_from(reader.varint().ok()?).ok()?;
            Some((Some(reader.slice(length).ok()?), Some(reader.rest())))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_length_is_a_zigzag_varint() {
        for (length, expected) in [(0, &[0][..]), (63, &[126]), (64, &[0x80, 1]), (8192, &[0x80, 0x80, 1])] {
            assert_eq!(varint(length).collect::<Vec<_>>(), expected);
        }
    }

    #[test]
    fn damaged_changes_are_refused() {
        for bytes in [&[][..], &[b'a', 3], &[BOTH], &[4, b'a', BOTH], &[1, b'a', BOTH]] {
            assert_eq!(split(&Bytes::copy_from_slice(bytes)), None, "{bytes:?}");
        }
    }
}
