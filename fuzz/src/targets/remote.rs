//! Tiered storage: a record of `__remote_log_metadata`, and the objects of its segment.
//!
//! An input is the layout, an offset, a limit of bytes, the record, the manifest, the five indexes and the batches.

use bytes::Bytes;
use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_log::Retention;
use klamm_records::Scratch;
use klamm_remote::cache::Cache;
use klamm_remote::expiry::Expiry;
use klamm_remote::objects::IndexKind;
use klamm_remote::objects::load::{Load, Part};
use klamm_remote::objects::manifest::{Manifest, described_segment};
use klamm_remote::reader::{Batches, ReadFault, ReadLimits, Reader, first_at_or_after};
use klamm_remote::{
    Catalogue, Event, History, Layout, RemotePartition, RemoteSegment, SegmentState, StoreRequest,
};
use klamm_settings::remote::{ChunkCompression, LayoutSettings};

use crate::Target;
use crate::allocation::bounded;
use crate::input::{Input, put_piece};
use crate::seeds::files;

pub const TARGET: Target = Target {
    name: "remote",
    meaning: "records and objects of tiered storage: every read ends, and returns valid batches in order",
    run,
    seeds,
};

/// The minimum of `klamm.remote.cache.bytes`.
const CACHE_BYTES: usize = 16 << 20;
/// A table of four million chunks takes 64 MiB until it is refused.
const MEMORY_MAX: usize = 128 << 20;

struct Objects {
    layout: Layout,
    manifest: Bytes,
    indexes: [Bytes; 5],
    log: Bytes,
}

fn run(bytes: &[u8]) {
    let mut input = Input::new(bytes);
    let (layout, skipped, max_bytes) = (layout(input.byte()), input.byte(), input.short());
    let [record, manifest, indexes @ ..]: [Bytes; 7] = std::array::from_fn(|_| input.piece().to_vec().into());
    let objects = Objects { layout, manifest, indexes, log: input.rest().to_vec().into() };
    bounded(MEMORY_MAX, || {
        let _ = Manifest::parse(&objects.manifest);
        let described = described_segment(&objects.manifest).map(|(of, segment)| Event::Added(of, segment));
        for event in Event::decode(record).ok().flatten().into_iter().chain(described) {
            assert_eq!(Event::decode(event.encode().into()), Ok(Some(event.clone())));
            if let Event::Added(partition, segment) = event {
                let offset = segment.start.saturating_add(skipped.into()).min(segment.end - 1);
                read(&objects, (&partition, &segment), offset, max_bytes.into());
            }
        }
    });
}

fn layout(choice: u8) -> Layout {
    let compression = ChunkCompression::Never;
    let settings = match choice % 2 {
        0 => LayoutSettings::Aiven { key_prefix: String::new(), chunk_bytes: 4096, compression },
        _ => LayoutSettings::LocalTieredStorage,
    };
    Layout { settings, root: String::new() }
}

fn read(objects: &Objects, (of, segment): (&RemotePartition, &RemoteSegment), offset: i64, max_bytes: u32) {
    let (mut catalogue, cache) = (Catalogue::default(), Mutex::<Cache>::default());
    cache.lock().set_limits(CACHE_BYTES, 10);
    catalogue
        .replay(Event::Added(of.clone(), RemoteSegment { state: SegmentState::Copying, ..segment.clone() }));
    catalogue.replay(Event::change(of, segment, SegmentState::Copied, (1, 0)));
    let history = &History { epochs: segment.epochs.to_vec(), log_end: segment.end };
    let (segments, local_start) = (&**catalogue.of(of.id).expect("it was added"), segment.end);
    let retention = Retention { ms: 0, bytes: 0 };
    let expiry =
        Expiry { segments, history, leader_epoch: 0, log_start: offset, local_start, retention, now_ms: 0 };
    assert!((offset..=segment.end).contains(&expiry.retained_start(0)));
    let (layout, now, loads) = (&objects.layout, Mono(0), Vec::new());
    let reader = &mut Reader { layout, cache: &cache, segments, history, local_start, now, loads };
    let limits = ReadLimits { upper: i64::MAX, max_bytes, min_one_batch: true };
    if let Some(found) = objects.finish(reader, |reader| reader.batches(offset, limits)) {
        check(&found, segment, offset);
        let _ = first_at_or_after(&found.pieces, (offset, segment.max_timestamp), &mut Scratch::default());
    }
    objects.finish(reader, |reader| reader.aborted(offset..segment.end, &mut Vec::new()));
    let skipped = objects.finish(reader, |reader| reader.skip_older(offset, segment.max_timestamp));
    assert!(skipped.is_none_or(|end| (offset..=segment.end).contains(&end)));
    // A new replica loads the producers and the epochs without the cache.
    if let Some(manifest) =
        layout.implied_manifest(segment).as_deref().cloned().or(Manifest::parse(&objects.manifest).ok())
    {
        for kind in [IndexKind::Producers, IndexKind::Epochs] {
            let load = layout.index_load((of, segment), &manifest, kind);
            let _ = load.map(|load| load.decode(objects.get(Part::Index(kind), &load)));
        }
    }
}

fn check(found: &Batches, segment: &RemoteSegment, offset: i64) {
    let mut next = offset;
    for batch in found.pieces.iter().flat_map(|piece| klamm_records::Batches::new(piece)) {
        let batch = batch.expect("a piece consists of whole batches");
        assert!(batch.check_crc().is_ok() && (next..segment.end).contains(&batch.last_offset()));
        next = batch.last_offset() + 1;
    }
    assert!(found.pieces.is_empty() || found.offsets.end == next);
}

impl Objects {
    /// Repeats a read until it has a result; `None` for a fault.
    fn finish<T>(
        &self,
        reader: &mut Reader<'_>,
        read: impl Fn(&mut Reader<'_>) -> Result<T, ReadFault>,
    ) -> Option<T> {
        for _ in 0..100 {
            let result = read(reader);
            for (key, load) in std::mem::take(&mut reader.loads) {
                reader.cache.lock().fill(key, load.decode(self.get(key.1, &load)), reader.now);
            }
            if !matches!(result, Err(ReadFault::Pending)) {
                return result.ok();
            }
        }
        panic!("the read makes no progress");
    }

    fn get(&self, part: Part, load: &Load) -> Bytes {
        let StoreRequest::Get { range, .. } = load.request() else { panic!("a load reads") };
        let object = match part {
            Part::Manifest => self.manifest.clone(),
            Part::Index(kind) if range.is_none() => self.indexes[kind as usize].clone(),
            Part::Index(_) => self.indexes.concat().into(),
            Part::Block(_) => self.log.clone(),
        };
        let range = range.unwrap_or(0..u64::MAX);
        assert!(!range.is_empty());
        let limit = |position: u64| position.min(object.len() as u64) as usize;
        object.slice(limit(range.start)..limit(range.end))
    }
}

/// The sample of Aiven's plug-in, plain and compressed, with each of its records.
fn seeds() -> Vec<Vec<u8>> {
    let sample = |name: &str| files::read(&format!("crates/broker/tiered/tests/data/{name}"));
    let (indexes, mut seeds) = (sample("plain/segment.indexes"), Vec::new());
    for (layout, variant) in [(0, "plain"), (0, "zstd"), (1, "plain")] {
        let manifest = sample(&format!("{variant}/segment.rsm-manifest"));
        let places = Manifest::parse(&manifest).expect("a manifest").indexes;
        let (of, segment) = described_segment(&manifest).expect("a segment");
        let copied = Event::change(&of, &segment, SegmentState::Copied, (1, 0));
        for (skipped, event) in [(0, copied), (80, Event::Added(of, segment))] {
            let mut seed = vec![layout, skipped, 0x20, 0];
            put_piece(&mut seed, &event.encode());
            put_piece(&mut seed, &manifest);
            places.iter().for_each(|it| put_piece(&mut seed, &indexes[it.start as usize..it.end as usize]));
            seeds.push([seed, sample(&format!("{variant}/segment.log"))].concat());
        }
    }
    seeds
}
