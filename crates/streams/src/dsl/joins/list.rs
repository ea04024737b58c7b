//! The unmatched values of one key and time (Kafka: `ListValueStore`, `ListSerializer`, `LeftOrRightValueSerializer`).
//!
//! The bytes are u8 1 and count i32, and for each value: length i32, side u8, value.

use std::any::Any;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use klamm_streams_task::plan::ValueCodec;
use klamm_streams_task::{DataFault, Headers};

use super::window::Side;
use crate::data::codec::typed;

/// The first byte of a list whose items have their own lengths.
const VARIABLE_SIZE: u8 = 1;

pub(super) type List = Vec<(Side, Box<dyn Any>)>;

/// The formats of the values, with the side as index.
pub(super) struct Lists(pub [Arc<dyn ValueCodec>; 2]);

impl ValueCodec for Lists {
    fn encode(&self, topic: &str, list: &dyn Any, out: &mut Vec<u8>) -> Result<(), DataFault> {
        let list = typed::<List>(list);
        out.push(VARIABLE_SIZE);
        out.extend((list.len() as u32).to_be_bytes());
        for (side, value) in list {
            let start = out.len();
            out.extend([0, 0, 0, 0, *side as u8]);
            self.0[*side as usize].encode(topic, &**value, out)?;
            let length = (out.len() - start - 4) as u32;
            out[start..start + 4].copy_from_slice(&length.to_be_bytes());
        }
        Ok(())
    }

    fn decode(&self, topic: &str, bytes: &Bytes, headers: &Headers) -> Result<Box<dyn Any>, DataFault> {
        let items = items(bytes.clone())
            .ok_or_else(|| DataFault::bad("a value is not a list of the unmatched records of a join"))?;
        let decode = |(side, bytes)| Ok((side, self.0[side as usize].decode(topic, &bytes, headers)?));
        Ok(Box::new(items.into_iter().map(decode).collect::<Result<List, DataFault>>()?))
    }

    fn duplicate(&self, list: &dyn Any) -> Box<dyn Any> {
        let list = typed::<List>(list).iter();
        Box::new(
            list.map(|(side, value)| (*side, self.0[*side as usize].duplicate(&**value))).collect::<List>(),
        )
    }
}

fn items(mut bytes: Bytes) -> Option<Vec<(Side, Bytes)>> {
    bytes.try_get_u8().ok().filter(|strategy| *strategy == VARIABLE_SIZE)?;
    let mut items = Vec::new();
    for _ in 0..bytes.try_get_u32().ok()? {
        let length = bytes.try_get_u32().ok()? as usize;
        let mut item = (length <= bytes.len()).then(|| bytes.split_to(length))?;
        let side = *[Side::Right, Side::Left].get(usize::from(item.try_get_u8().ok()?))?;
        items.push((side, item));
    }
    bytes.is_empty().then_some(items)
}
