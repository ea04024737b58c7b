//! A store in memory, and a broker that copies to it and reads from it.

use std::collections::BTreeMap;

use bytes::Bytes;
use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_log::{ExportedSegment, Log};
use klamm_settings::remote::{ChunkCompression, LayoutSettings};

use super::{catalogue, id, logs, partition};
use crate::cache::{Cache, PartKey};
use crate::objects::load::Load;
use crate::objects::upload::{Upload, new_segment};
use crate::reader::{ReadFault, Reader};
use crate::{
    History, Layout, RemoteSegment, RemoteSegments, SegmentState, StoreFault, StoreFaultKind, StoreRequest,
    StoreResponse,
};

/// The minimum of `klamm.remote.cache.bytes`.
pub const CACHE_BYTES: usize = 16 << 20;

pub fn aiven(chunk_bytes: u32, compression: ChunkCompression) -> Layout {
    let settings = LayoutSettings::Aiven { key_prefix: String::new(), chunk_bytes, compression };
    Layout { settings, root: "s3://archive/".to_owned() }
}

pub fn plain() -> Layout {
    aiven(4096, ChunkCompression::Never)
}

pub fn compressed(chunk_bytes: u32) -> Layout {
    aiven(chunk_bytes, ChunkCompression::Always)
}

pub fn files() -> Layout {
    Layout { settings: LayoutSettings::LocalTieredStorage, root: "/archive/".to_owned() }
}

#[derive(Default)]
pub struct Bucket(pub BTreeMap<String, Bytes>);

impl Bucket {
    pub fn call(&mut self, request: StoreRequest) -> StoreResponse {
        match request {
            StoreRequest::Put { key, mut content } => {
                let parts = std::iter::repeat_with(|| content.next_part(300_000).unwrap());
                let parts: Vec<Bytes> = parts.take_while(|part| !part.is_empty()).collect();
                self.0.insert(key, parts.concat().into());
            }
            StoreRequest::Get { key, range } => {
                let missing = StoreFault {
                    kind: StoreFaultKind::NotFound,
                    location: key.clone(),
                    cause: String::new(),
                };
                let object = self.0.get(&key).ok_or(missing)?;
                let range = range.unwrap_or(0..u64::MAX);
                assert!(!range.is_empty());
                let limit = |position: u64| position.min(object.len() as u64) as usize;
                return Ok(object.slice(limit(range.start)..limit(range.end)));
            }
            StoreRequest::List { prefix } => {
                let keys = self.0.keys().map(String::as_str);
                return Ok(crate::store::listing(keys.filter(|key| key.starts_with(&prefix))));
            }
            StoreRequest::Delete { key, .. } => _ = self.0.remove(&key),
        }
        Ok(Bytes::new())
    }

    pub fn upload(&mut self, layout: &Layout, segment: &RemoteSegment, local: &ExportedSegment) {
        let of = partition();
        let upload = Upload::new(layout, &of, segment, local);
        self.call(upload.batches(Box::new(|| true))).unwrap();
        upload.others().unwrap().into_iter().for_each(|request| _ = self.call(request).unwrap());
    }

    /// The first object with this suffix.
    pub fn object(&mut self, suffix: &str) -> &mut Bytes {
        let key = self.0.keys().find(|key| key.ends_with(suffix)).unwrap().clone();
        self.0.get_mut(&key).unwrap()
    }
}

pub struct Broker {
    pub layout: Layout,
    pub bucket: Bucket,
    pub segments: RemoteSegments,
    pub history: History,
    pub local_start: i64,
    pub cache: Mutex<Cache>,
    pub now: Mono,
    /// The loads that have begun and not ended, and all that have ended.
    pub loading: Vec<(PartKey, Load)>,
    pub loaded: Vec<PartKey>,
}

impl Broker {
    /// All closed segments of the log are only in the store.
    pub fn of(layout: Layout, log: &Log) -> Broker {
        Broker::with(layout, log, &logs::exports(log))
    }

    pub fn with(layout: Layout, log: &Log, exports: &[ExportedSegment]) -> Broker {
        let mut bucket = Bucket::default();
        let mut all = Vec::new();
        for local in exports {
            let segment = new_segment(local, id(all.len()), 1, 0);
            bucket.upload(&layout, &segment, local);
            all.push(RemoteSegment { state: SegmentState::Copied, ..segment });
        }
        let history = History { epochs: log.epochs().to_vec(), log_end: log.ends().written.offset };
        let segments = catalogue(&all);
        let local_start = history.log_end;
        let (cache, loading, loaded) = Default::default();
        let mut broker =
            Broker { layout, bucket, segments, history, local_start, cache, now: Mono(0), loading, loaded };
        broker.clear_cache();
        broker
    }

    pub fn clear_cache(&mut self) {
        (self.cache, self.loading, self.loaded) = Default::default();
        self.cache.lock().set_limits(CACHE_BYTES, 110);
    }

    /// One attempt, whose loads begin.
    pub fn attempt<T>(
        &mut self,
        read: impl FnOnce(&mut Reader<'_>) -> Result<T, ReadFault>,
    ) -> Result<T, ReadFault> {
        let Broker { layout, cache, segments, history, local_start, now, .. } = &*self;
        let mut reader = Reader {
            layout,
            cache,
            segments,
            history,
            local_start: *local_start,
            now: *now,
            loads: Vec::new(),
        };
        let result = read(&mut reader);
        self.loading.extend(reader.loads);
        result
    }

    pub fn finish_loads(&mut self) {
        for (key, load) in std::mem::take(&mut self.loading) {
            let loaded = self.bucket.call(load.request()).and_then(|bytes| load.decode(bytes));
            let mut cache = self.cache.lock();
            cache.fill(key, loaded, self.now);
            assert!(cache.usage().0 <= cache.bytes_max());
            self.loaded.push(key);
        }
    }

    /// Repeats a read until it has a result.
    pub fn read<T>(
        &mut self,
        read: impl Fn(&mut Reader<'_>) -> Result<T, ReadFault>,
    ) -> Result<T, ReadFault> {
        for _ in 0..200 {
            match self.attempt(&read) {
                Err(ReadFault::Pending) => assert!(!self.loading.is_empty(), "nothing would wake the reader"),
                result => return result,
            }
            self.finish_loads();
        }
        panic!("the read makes no progress");
    }
}
