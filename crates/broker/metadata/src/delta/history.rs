//! The stable image, and an image for each batch after it (Kafka: `MetadataBatchLoader`, `OffsetControlManager`).
//!
//! The controller decides on the latest image, all others use the stable one. A batch becomes part of the stable image when
//! it is committed and no metadata transaction (KIP-868) is open at its end. An aborted transaction never does.

use std::collections::VecDeque;
use std::sync::Arc;

use super::Changes;
use crate::batch::MetadataBatch;
use crate::image::{MetadataImage, Provenance};
use crate::record::MetadataRecord;
use crate::replay_fault::ReplayFault;

/// One batch of the metadata log. Control batches have no records.
#[derive(Clone, Copy, Debug)]
pub struct LogBatch<'a> {
    pub base_offset: i64,
    /// Offset of the last record.
    pub last_offset: i64,
    pub epoch: i32,
    pub append_time_ms: i64,
    pub records: &'a [MetadataRecord],
}

/// A step of the stable image.
#[derive(Clone, Debug)]
pub struct Published {
    pub before: Arc<MetadataImage>,
    pub image: Arc<MetadataImage>,
    pub changes: Changes,
    /// The images from `before` on that were not published. There may be hundreds with thousands of nodes each, so they are
    /// dropped where that delays no request.
    pub passed: Vec<Arc<MetadataImage>>,
}

/// A metadata transaction without an end yet.
#[derive(Clone, Debug)]
struct OpenTransaction {
    start_offset: i64,
    /// The image that an abort restores.
    before: MetadataImage,
}

/// The state after one appended batch.
#[derive(Clone, Debug)]
struct Appended {
    image: Arc<MetadataImage>,
    changes: Changes,
    transaction: Option<OpenTransaction>,
}

#[derive(Clone, Debug, Default)]
pub struct ImageHistory {
    stable: Arc<MetadataImage>,
    /// Batches after the stable image, in order. Some are committed while a transaction is open.
    appended: VecDeque<Appended>,
    /// End of the committed records, exclusive.
    high_watermark: i64,
}

impl ImageHistory {
    /// The newest committed image.
    pub fn stable(&self) -> &Arc<MetadataImage> {
        &self.stable
    }

    /// The image with everything appended, committed or not.
    pub fn latest(&self) -> &Arc<MetadataImage> {
        self.appended.back().map_or(&self.stable, |last| &last.image)
    }

    /// The latest image without the records of an open metadata transaction.
    pub fn settled(&self) -> &MetadataImage {
        let open = self.appended.back().and_then(|last| last.transaction.as_ref());
        open.map_or(self.latest(), |open| &open.before)
    }

    /// Offset of the next batch.
    pub fn next_offset(&self) -> i64 {
        self.latest().provenance.last_contained_offset + 1
    }

    /// Offset of the first record of the open metadata transaction.
    pub fn transaction_start_offset(&self) -> Option<i64> {
        self.appended.back().and_then(|last| last.transaction.as_ref()).map(|open| open.start_offset)
    }

    /// Loads a snapshot at the start, or on a replica whose log end is below the leader's log start. The stable image
    /// stays visible until the snapshot is committed. Entries of the stable image that the snapshot does not contain
    /// are marked as changed.
    pub fn load_snapshot(
        &mut self,
        provenance: Provenance,
        records: impl IntoIterator<Item = MetadataRecord>,
    ) -> Result<(), ReplayFault> {
        let mut image = MetadataImage { provenance, ..MetadataImage::default() };
        let mut changes = Changes::default();
        for record in records {
            if is_transaction_record(&record) {
                return Err(ReplayFault::TransactionInSnapshot);
            }
            super::replay(&mut image, &mut changes, &record)?;
        }
        changes.note_removed(&self.stable, &image);
        self.high_watermark = provenance.last_contained_offset + 1;
        self.appended = VecDeque::from([Appended { image: Arc::new(image), changes, transaction: None }]);
        Ok(())
    }

    /// Loads a snapshot of the leader, and commits it. It may end where the stable image does, so no new high watermark need
    /// follow it.
    pub fn install_snapshot(
        &mut self,
        provenance: Provenance,
        records: impl IntoIterator<Item = MetadataRecord>,
    ) -> Result<Option<Published>, ReplayFault> {
        self.load_snapshot(provenance, records)?;
        Ok(self.commit(self.high_watermark))
    }

    /// Applies one batch on top of the latest image.
    pub fn append(&mut self, batch: &LogBatch<'_>) -> Result<(), ReplayFault> {
        self.check_offset(batch)?;
        let mut step = self.next_step();
        apply(batch, &mut step)?;
        self.appended.push_back(step);
        self.validate();
        Ok(())
    }

    /// Like [`ImageHistory::append`], for a log that is read at the start: all batches become one step, which is published
    /// when the last of them is committed. After a fault, the history must be dropped.
    pub fn load(&mut self, batch: &LogBatch<'_>) -> Result<(), ReplayFault> {
        self.check_offset(batch)?;
        let mut step = self.appended.pop_back().unwrap_or_else(|| self.next_step());
        apply(batch, &mut step)?;
        self.appended.push_back(step);
        Ok(())
    }

    /// Like [`ImageHistory::load`], for a decoded batch.
    pub fn load_decoded(&mut self, batch: MetadataBatch) -> Result<(), ReplayFault> {
        let stamp = batch.stamp;
        let last_offset = batch.last_offset;
        let records: Vec<MetadataRecord> =
            batch.into_records().into_iter().map(|versioned| versioned.record).collect();
        self.load(&LogBatch {
            base_offset: stamp.base_offset,
            last_offset,
            epoch: stamp.epoch,
            append_time_ms: stamp.append_time_ms,
            records: &records,
        })
    }

    fn check_offset(&self, batch: &LogBatch<'_>) -> Result<(), ReplayFault> {
        let expected = self.next_offset();
        let base_offset = batch.base_offset;
        match base_offset == expected {
            true => Ok(()),
            false => Err(ReplayFault::OffsetGap { expected, base_offset }),
        }
    }

    /// The step to which the next batch is applied.
    fn next_step(&self) -> Appended {
        let transaction = self.appended.back().and_then(|last| last.transaction.clone());
        Appended { image: self.latest().clone(), changes: Changes::default(), transaction }
    }

    /// Records below `high_watermark` are committed. Returns the step of the stable image, if there is one.
    pub fn commit(&mut self, high_watermark: i64) -> Option<Published> {
        assert!(
            high_watermark >= self.high_watermark,
            "high watermark went back from {} to {high_watermark}",
            self.high_watermark
        );
        self.high_watermark = high_watermark;
        let committed = |entry: &&Appended| entry.image.provenance.last_contained_offset < high_watermark;
        let visible = self.appended.iter().take_while(committed).collect::<Vec<_>>();
        let count = visible.iter().rposition(|entry| entry.transaction.is_none())? + 1;
        let before = self.stable.clone();
        let mut changes = Changes::default();
        let mut passed = Vec::with_capacity(count);
        for entry in self.appended.drain(..count) {
            changes.merge(entry.changes);
            passed.push(std::mem::replace(&mut self.stable, entry.image));
        }
        self.validate();
        Some(Published { before, image: self.stable.clone(), changes, passed })
    }

    /// Removes the images of batches at and above `end_offset`, after the log was truncated there. Returns false when
    /// one image covers batches on both sides of `end_offset`: the caller must then load the images again.
    pub fn truncate(&mut self, end_offset: i64) -> bool {
        assert!(end_offset >= self.high_watermark, "{end_offset} is below {}", self.high_watermark);
        self.appended.retain(|entry| entry.image.provenance.last_contained_offset < end_offset);
        self.next_offset() == end_offset
    }

    /// Checks that the offsets of the images increase.
    pub fn validate(&self) {
        let mut last = self.stable.provenance.last_contained_offset;
        for entry in &self.appended {
            let offset = entry.image.provenance.last_contained_offset;
            assert!(offset > last || last == -1, "image at offset {offset} follows the one at {last}");
            last = offset;
        }
    }
}

/// Applies the records of `batch` to `step`.
fn apply(batch: &LogBatch<'_>, step: &mut Appended) -> Result<(), ReplayFault> {
    let Appended { image, changes, transaction } = step;
    let image = Arc::make_mut(image);
    for (offset, record) in (batch.base_offset..).zip(batch.records) {
        match record {
            MetadataRecord::BeginTransaction(_) => begin(transaction, offset, image)?,
            MetadataRecord::EndTransaction(_) => {
                transaction.take().ok_or(ReplayFault::NoTransaction)?;
            }
            MetadataRecord::AbortTransaction(_) => {
                *image = transaction.take().ok_or(ReplayFault::NoTransaction)?.before;
            }
            record => super::replay(image, changes, record)?,
        }
    }
    image.provenance = Provenance {
        last_contained_offset: batch.last_offset,
        last_contained_epoch: batch.epoch,
        last_contained_log_time_ms: batch.append_time_ms,
    };
    Ok(())
}

fn begin(
    transaction: &mut Option<OpenTransaction>,
    offset: i64,
    image: &MetadataImage,
) -> Result<(), ReplayFault> {
    match transaction {
        Some(open) => Err(ReplayFault::TransactionInTransaction { started_at: open.start_offset }),
        None => {
            *transaction = Some(OpenTransaction { start_offset: offset, before: image.clone() });
            Ok(())
        }
    }
}

fn is_transaction_record(record: &MetadataRecord) -> bool {
    use MetadataRecord as R;
    matches!(record, R::BeginTransaction(_) | R::EndTransaction(_) | R::AbortTransaction(_))
}
