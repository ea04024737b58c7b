//! The text that stands for the lock of one delivery. It has all that any node needs to end that lock.
//!
//! It is Base64 for URLs of: version (1 byte), CRC-32C of the cluster's id (4), topic id (16), partition (4), offset (8),
//! holder (16), name of the group, CRC-32C of all these (4). Only the random holder is a secret; the brokers check it.

use bytes::{Buf, BufMut};
use klamm_base::{Uuid, base64};
use klamm_records::crc::crc32c;

use crate::fault::{Fault, Kind, Result};

const VERSION: u8 = 1;
/// Size of the fields before the name of the group.
const FIXED_BYTES: usize = 49;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Receipt {
    pub topic_id: Uuid,
    pub partition: i32,
    pub offset: i64,
    pub holder: Uuid,
}

impl Receipt {
    pub fn encode(&self, cluster_id: &str, group: &str) -> String {
        let mut bytes = Vec::with_capacity(FIXED_BYTES + group.len() + 4);
        bytes.put_u8(VERSION);
        bytes.put_u32(crc32c(cluster_id.as_bytes()));
        bytes.put_slice(&self.topic_id.0);
        bytes.put_i32(self.partition);
        bytes.put_i64(self.offset);
        bytes.put_slice(&self.holder.0);
        bytes.put_slice(group.as_bytes());
        bytes.put_u32(crc32c(&bytes));
        base64::encode_url(&bytes)
    }

    /// Refuses a receipt of another cluster or group.
    pub fn decode(text: &str, cluster_id: &str, group: &str) -> Result<Receipt> {
        let bytes = base64::decode_url(text.trim()).unwrap_or_default();
        let checked =
            bytes.split_last_chunk().filter(|(body, crc)| crc32c(body) == u32::from_be_bytes(**crc));
        let Some((mut body, _)) = checked.filter(|(body, _)| body.len() >= FIXED_BYTES) else {
            return Err(Fault::new(Kind::ReceiptMalformed, "the text is not a receipt, or has been changed"));
        };
        if body.get_u8() != VERSION {
            let message = "the receipt is from a later version of Klamm; send it to a node with that version";
            return Err(Fault::new(Kind::ReceiptMalformed, message));
        }
        if body.get_u32() != crc32c(cluster_id.as_bytes()) {
            return Err(Fault::new(Kind::ReceiptForeign, "the receipt is from another cluster"));
        }
        let receipt = Receipt {
            topic_id: Uuid(body.get_u128().to_be_bytes()),
            partition: body.get_i32(),
            offset: body.get_i64(),
            holder: Uuid(body.get_u128().to_be_bytes()),
        };
        if body != group.as_bytes() {
            let message = format!("the receipt is from group {}, not {group}", String::from_utf8_lossy(body));
            return Err(Fault::new(Kind::ReceiptForeign, message));
        }
        Ok(receipt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RECEIPT: Receipt =
        Receipt { topic_id: Uuid([7; 16]), partition: 3, offset: 1 << 40, holder: Uuid([9; 16]) };

    #[test]
    fn a_receipt_is_valid_only_for_its_cluster_and_group() {
        let text = RECEIPT.encode("cluster", "wörkers");
        assert_eq!(Receipt::decode(&format!(" {text}\r\n"), "cluster", "wörkers").unwrap(), RECEIPT);
        for (cluster, group) in [("other", "wörkers"), ("cluster", "wörker")] {
            assert_eq!(Receipt::decode(&text, cluster, group).unwrap_err().kind, Kind::ReceiptForeign);
        }
    }

    #[test]
    fn every_cut_and_every_changed_character_is_noticed() {
        let text = RECEIPT.encode("cluster", "workers");
        for at in 0..text.len() {
            let other = if &text[at..=at] == "A" { "B" } else { "A" };
            for wrong in [text[..at].to_owned(), format!("{}{other}{}", &text[..at], &text[at + 1..])] {
                let fault = Receipt::decode(&wrong, "cluster", "workers").unwrap_err();
                assert_eq!(fault.kind, Kind::ReceiptMalformed, "{wrong}");
            }
        }
    }
}
