//! The unmatched values of one key and time (Kafka: `ListValueStore`, `ListSerializer`, `LeftOrRightValueSerializer`).
//!
//! The bytes are u8 1 and count i32, and for each value: length i32, side u8, value.

use std::any::Any;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use klamm_streams_task::plan::ValueCodec;
use klamm_streams_task::{DataFault, Headers};

use super::window::{PerSide, Side};
use crate::data::codec::typed;

/// The first byte of a list whose items have their own lengths.
const VARIABLE_SIZE: u8 = 1;

/// Number of bytes of the length before each value.
const LENGTH_BYTES: usize = size_of::<u32>();

pub(super) type List = Vec<(Side, Box<dyn Any>)>;

/// The format of a [`List`]. It wraps the formats of the values of both sides.
pub(super) struct Lists(pub PerSide<Arc<dyn ValueCodec>>);

impl ValueCodec for Lists {
    fn encode(&self, topic: &str, list: &dyn Any, out: &mut Vec<u8>) -> Result<(), DataFault> {
        let list = typed::<List>(list);
        out.push(VARIABLE_SIZE);
        out.extend((list.len() as u32).to_be_bytes());
        for (side, value) in list {
            // The length is known only after the value is encoded, so it is filled in afterwards. It includes
            // the side.
            let length_at = out.len();
            out.extend_from_slice(&[0; LENGTH_BYTES]);
            let item_at = out.len();
            out.push(*side as u8);
            self.0.get(*side).encode(topic, &**value, out)?;
            let length = (out.len() - item_at) as u32;
            out[length_at..item_at].copy_from_slice(&length.to_be_bytes());
        }
        Ok(())
    }

    fn decode(&self, topic: &str, bytes: &Bytes, headers: &Headers) -> Result<Box<dyn Any>, DataFault> {
        let Some(items) = split_items(bytes.clone()) else {
            return Err(DataFault::bad("a value is not a list of the unmatched records of a join"));
        };
        let decoded = items.into_iter().map(|(side, bytes)| {
            let value = self.0.get(side).decode(topic, &bytes, headers)?;
            Ok((side, value))
        });
        let list = decoded.collect::<Result<List, DataFault>>()?;
        Ok(Box::new(list))
    }

    fn duplicate(&self, list: &dyn Any) -> Box<dyn Any> {
        let items = typed::<List>(list).iter();
        let copy: List = items.map(|(side, value)| (*side, self.0.get(*side).duplicate(&**value))).collect();
        Box::new(copy)
    }
}

/// Returns the side and the bytes of each value, or `None` if the list is malformed.
fn split_items(mut bytes: Bytes) -> Option<Vec<(Side, Bytes)>> {
    let strategy = bytes.try_get_u8().ok()?;
    if strategy != VARIABLE_SIZE {
        return None;
    }
    let count = bytes.try_get_u32().ok()?;
    let mut items = Vec::new();
    for _ in 0..count {
        let length = bytes.try_get_u32().ok()? as usize;
        if length > bytes.len() {
            return None;
        }
        let mut item = bytes.split_to(length);
        let side = match item.try_get_u8().ok()? {
            0 => Side::Right,
            1 => Side::Left,
            _ => return None,
        };
        items.push((side, item));
    }
    bytes.is_empty().then_some(items)
}
