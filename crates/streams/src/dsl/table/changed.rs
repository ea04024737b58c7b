//! A change in the repartition topic of a regrouped table (Kafka: `ChangedSerializer`). Its last byte names the form.

use bytes::Bytes;
use klamm_base::codec::Reader;
use klamm_streams_task::{DataFault, Headers};

use super::handle::Change;
use crate::data::codec::{Codec, Coding, Field};

/// The change has only an old value.
const OLD: u8 = 0;
/// The change has only a new value.
const NEW: u8 = 1;
/// The change has the length of the new value as a zigzag varint, the new value, and the old one.
const BOTH: u8 = 2;

/// The format of changes. It wraps the format of the values.
pub struct Changes<V>(pub Codec<V>);

impl<V> Coding<Change<V>> for Changes<V> {
    fn encode(&self, field: Field<'_>, change: &Change<V>, out: &mut Vec<u8>) -> Result<bool, DataFault> {
        match (&change.new, &change.old) {
            (Some(new), Some(old)) => {
                // The length is known only after the value is encoded, so it is inserted afterwards.
                let start = out.len();
                self.0.encode(field, new, out)?;
                let length = varint(out.len() - start);
                out.splice(start..start, length);
                self.0.encode(field, old, out)?;
                out.push(BOTH);
            }
            (Some(new), None) => {
                self.0.encode(field, new, out)?;
                out.push(NEW);
            }
            (None, Some(old)) => {
                self.0.encode(field, old, out)?;
                out.push(OLD);
            }
            (None, None) => return Err(DataFault::bad("a change has neither a new nor an old value")),
        }
        Ok(true)
    }

    fn decode(
        &self,
        field: Field<'_>,
        bytes: Option<&Bytes>,
        headers: &Headers,
    ) -> Result<Change<V>, DataFault> {
        let Some((new, old)) = bytes.and_then(split) else {
            return Err(DataFault::bad("the value is no change of a table"));
        };
        let decode =
            |part: Option<Bytes>| part.map(|part| self.0.decode(field, Some(&part), headers)).transpose();
        Ok(Change { new: decode(new)?, old: decode(old)? })
    }
}

/// Encodes a length as a zigzag varint: seven bits in each byte, the lowest first, and the top bit set if
/// more bytes follow.
fn varint(length: usize) -> impl Iterator<Item = u8> {
    // Zigzag encoding doubles a number that is not negative.
    let zigzag = length << 1;
    let remainders = std::iter::successors(Some(zigzag), |rest| (*rest > 0x7f).then_some(rest >> 7));
    remainders.map(|rest| if rest > 0x7f { rest as u8 | 0x80 } else { rest as u8 })
}

/// Returns the bytes of the new value and of the old one, or `None` if the change is malformed.
fn split(bytes: &Bytes) -> Option<(Option<Bytes>, Option<Bytes>)> {
    let (&form, values) = bytes.split_last()?;
    let values = bytes.slice(..values.len());
    match form {
        OLD => Some((None, Some(values))),
        NEW => Some((Some(values), None)),
        BOTH => {
            let mut reader = Reader::new(values);
            let length = usize::try_from(reader.varint().ok()?).ok()?;
            let new = reader.slice(length).ok()?;
            let old = reader.rest();
            Some((Some(new), Some(old)))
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
