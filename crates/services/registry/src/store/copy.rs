//! What this process has read of the topic.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

use bytes::Bytes;
use klamm_base::Uuid;
use tokio::sync::{RwLock, watch};
use tracing::error;

use super::batch;
use super::fault::StoreFault;
use super::fence::{Fence, Seen};
use crate::subjects::State;

/// A place in the topic. The id differs when the topic has been deleted and created again.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Position {
    pub topic_id: Uuid,
    pub offset: i64,
}

#[derive(Clone, Debug, Default)]
pub struct Progress {
    /// The position of the next record to read.
    pub position: Position,
    /// Whether the topic has been read to its end once.
    pub is_loaded: bool,
    /// The fault of the last attempt to read, if it failed.
    pub fault: Option<StoreFault>,
}

/// The state changes before the fence and the progress, so it is never older than they are.
#[derive(Default)]
pub struct LocalCopy {
    pub state: Arc<RwLock<State>>,
    pub fence: RefCell<Fence>,
    pub progress: watch::Sender<Progress>,
}

impl LocalCopy {
    pub fn position(&self) -> Position {
        self.progress.borrow().position
    }

    /// Forgets everything but the highest ids, to read the topic from `position`.
    pub async fn reset(&self, position: Position) {
        self.progress.send_replace(Progress { position, ..Progress::default() });
        self.fence.take();
        let mut state = self.state.write().await;
        *state = state.after_loss();
    }

    /// Applies the batches of a response, up to the first one that is damaged.
    pub async fn apply(&self, bytes: Bytes, high_watermark: i64) -> Result<(), StoreFault> {
        let mut applied = Applied { offset: self.position().offset, seen: Vec::new(), fault: None };
        if !bytes.is_empty() {
            let mut state = self.state.clone().write_owned().await;
            // Records may contain schemas that take long to parse.
            let replayed = tokio::task::spawn_blocking(move || applied.replay(&mut state, &bytes)).await;
            applied = replayed.map_err(|_| StoreFault::Batch("internal error in a batch".to_owned()))?;
        }
        applied.seen.into_iter().for_each(|seen| self.fence.borrow_mut().observe(seen));
        self.progress.send_modify(|progress| {
            progress.position.offset = applied.offset;
            progress.is_loaded |= applied.offset >= high_watermark;
            progress.fault.take_if(|_| applied.fault.is_none());
        });
        applied.fault.map_or(Ok(()), Err)
    }
}

struct Applied {
    offset: i64,
    seen: Vec<Seen>,
    fault: Option<StoreFault>,
}

impl Applied {
    fn replay(mut self, state: &mut State, bytes: &[u8]) -> Applied {
        for batch in batch::decode(bytes) {
            let batch = match batch {
                Ok(batch) if batch.next_offset <= self.offset => continue,
                Ok(batch) => batch,
                Err(fault) => return Applied { fault: Some(fault), ..self },
            };
            for (offset, (key, value)) in batch.records.iter().filter(|(offset, _)| *offset >= self.offset) {
                match catch_unwind(AssertUnwindSafe(|| state.replay(key, value.as_deref()))) {
                    Ok(Ok(())) => {}
                    Ok(Err(skipped)) => error!("skipped the record at offset {offset}: {skipped}"),
                    Err(_) => error!("skipped the record at offset {offset}: internal error"),
                }
            }
            self.offset = batch.next_offset;
            self.seen.extend(batch.seen);
        }
        self
    }
}
