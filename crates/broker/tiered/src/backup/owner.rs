//! The cluster that may add and delete the segments of a topic.
//!
//! Topic ids are random, so only a restore gives a second cluster the same topic, and it replaces the owner first. Therefore
//! a topic without an owner belongs to the cluster that has it, and the store needs no conditional writes. The objects are
//! never deleted, because a former owner may come back at any time.

use klamm_base::Uuid;
use serde::{Deserialize, Serialize};

use super::document::{self, BackupFault, Document};
use super::member;
use crate::objects::Layout;
use crate::store::{StoreFault, StoreFaultKind, StoreRequest, StoreResponse};

pub const FOLDER: &str = "owners";

/// A cluster as the owner of a topic.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Owner {
    /// The id of its backup.
    #[serde(with = "member")]
    pub id: Uuid,
    pub cluster_id: String,
    /// It has got the topic from a restore. Otherwise it has created it. The key of the object stores this.
    #[serde(skip)]
    pub is_by_transfer: bool,
}

/// A transfer has its own object, so that the first owner cannot overwrite it with a late write.
fn key(layout: &Layout, topic_id: Uuid, is_transfer: bool) -> String {
    let suffix = if is_transfer { ".transfer" } else { "" };
    format!("{}{FOLDER}/{topic_id}{suffix}.json", super::prefix(layout))
}

impl Owner {
    /// Whether this is the cluster with these ids. The id of the backup changes if `__remote_log_metadata` is deleted. The
    /// cluster id is enough only before a transfer, because a restored cluster often has that of the lost one.
    pub fn is(&self, id: Option<Uuid>, cluster_id: &str) -> bool {
        Some(self.id) == id || (!self.is_by_transfer && self.cluster_id == cluster_id)
    }

    /// The request that makes this cluster the owner of a topic.
    pub fn put(&self, layout: &Layout, topic_id: Uuid, now_ms: i64) -> StoreRequest {
        let content = Box::new(Document::of(self).into_object(now_ms));
        StoreRequest::Put { key: key(layout, topic_id, self.is_by_transfer), content }
    }

    /// Reads the owner of a topic with `call`; `None` if it has none.
    ///
    /// # Errors
    /// The store fails, or the object is damaged.
    pub async fn of<F: Future<Output = StoreResponse>>(
        layout: &Layout,
        topic_id: Uuid,
        call: impl Fn(StoreRequest) -> F,
    ) -> Result<Option<Owner>, StoreFault> {
        for is_transfer in [true, false] {
            let key = key(layout, topic_id, is_transfer);
            let object = match call(StoreRequest::Get { key: key.clone(), range: None }).await {
                Err(fault) if fault.kind == StoreFaultKind::NotFound => continue,
                Err(fault) => {
                    return Err(StoreFault {
                        cause: format!("cannot check who owns the topic: {}", fault.cause),
                        ..fault
                    });
                }
                Ok(object) => object,
            };
            return Owner::decode(&object, is_transfer).map(Some).map_err(|fault| fault.at(layout, &key));
        }
        Ok(None)
    }

    pub(super) fn decode(object: &[u8], is_by_transfer: bool) -> Result<Owner, BackupFault> {
        let (owner, _) = document::decode(object)?;
        Ok(Owner { is_by_transfer, ..owner })
    }
}
