//! Names and contents of objects, compared with those that Aiven's plug-in has written.

use klamm_base::rng::{Rng, SeededRng};
use klamm_log::{ExportedSegment, FileSlice};
use klamm_settings::remote::ChunkCompression;

use super::load::Loaded;
use super::manifest::{BLOCK_BYTES, Manifest, ManifestFault, described_segment};
use super::upload::{Upload, new_segment};
use super::*;
use crate::StoreFaultKind;
use crate::testing::bucket::{Bucket, aiven, compressed, files, plain};
use crate::testing::logs::{exports, sample_log};
use crate::testing::{epochs, partition, sample, sample_segment};

const NAME: &str = "00000000000000000000-BKvNb7GDRUyga0kCwU9axw";
const FOLDER: &str = "orders-aoZhjIiITIuULlUkNtHOVQ/0/";

fn exported() -> ExportedSegment {
    exports(&sample_log()).remove(0)
}

fn uploaded(layout: &Layout, local: &ExportedSegment) -> Bucket {
    let (RemoteSegment { id, upload_ms, .. }, mut bucket) = (sample_segment(), Bucket::default());
    bucket.upload(layout, &new_segment(local, id, 1, upload_ms), local);
    bucket
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

fn changed_manifest(variant: &str, from: &str, to: &str) -> Vec<u8> {
    let original = text(&sample(&format!("{variant}/segment.rsm-manifest")));
    assert!(original.contains(from), "{from}");
    original.replace(from, to).into_bytes()
}

#[test]
fn the_objects_equal_those_of_the_plug_in_but_for_the_checksums() {
    let mut bucket = uploaded(&plain(), &exported());
    assert!(bucket.0.keys().cloned().eq([INDEXES, LOG, MANIFEST].map(|it| format!("{FOLDER}{NAME}.{it}"))));
    assert_eq!(*bucket.object(LOG), sample("plain/segment.log"));
    assert_eq!(*bucket.object(INDEXES), sample("plain/segment.indexes"));
    let manifest = text(bucket.object(MANIFEST));
    let (before, after) = manifest.split_once(r#","klammIndexChecksums":["#).unwrap();
    assert_eq!(
        before.to_owned() + after.split_once(']').unwrap().1,
        text(&sample("plain/segment.rsm-manifest"))
    );
}

#[test]
fn a_manifest_with_checksums_and_without_aborts_keeps_its_bytes() {
    let manifest = Manifest {
        size: 16_428,
        chunk_bytes: 4_096,
        chunk_ends: None,
        indexes: [0..24, 24..72, 72..358, 358..366, 0..0],
        checksums: Some([1, 2, 3, u32::MAX, 0]),
    };
    // As texts, these epochs have another order.
    let epochs = epochs(&[(2, 0), (10, 100)]).into();
    let segment = RemoteSegment { epochs, has_no_aborts: true, ..sample_segment() };
    let recorded = concat!(
        r#"{"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":4096,"originalFileSize":16428,"#,
        r#""transformedChunkSize":4096,"finalTransformedChunkSize":44},"segmentIndexes":{"#,
        r#""offset":{"position":0,"size":24},"timestamp":{"position":24,"size":48},"#,
        r#""producerSnapshot":{"position":72,"size":286},"leaderEpoch":{"position":358,"size":8},"#,
        r#""transaction":null},"compression":false,"remoteLogSegmentMetadata":{"remoteLogSegmentId":{"#,
        r#""topicIdPartition":{"topicId":"aoZhjIiITIuULlUkNtHOVQ","topicPartition":{"topic":"orders","#,
        r#""partition":0}},"id":"BKvNb7GDRUyga0kCwU9axw"},"startOffset":0,"endOffset":131,"#,
        r#""maxTimestampMs":1798364479949,"brokerId":1,"eventTimestampMs":1798364483785,"#,
        r#""segmentLeaderEpochs":{"2":0,"10":100},"txnIdxEmpty":true,"#,
        r#""klammIndexChecksums":[1,2,3,4294967295,0]}}"#,
    );
    assert_eq!(manifest.encode(&partition(), &segment).unwrap(), recorded);
    assert_eq!(Manifest::parse(recorded.as_bytes()), Ok(manifest));
    assert_eq!(described_segment(recorded.as_bytes()), Some((partition(), segment)));
}

#[test]
fn a_compressed_segment_has_the_chunks_and_the_table_of_the_plug_in() {
    let (layout, of) = (compressed(4096), (&partition(), &sample_segment()));
    let mut ours = uploaded(&layout, &exported());
    let theirs = Manifest::parse(&sample("zstd/segment.rsm-manifest")).unwrap();
    assert_eq!(theirs.chunk_ends.as_deref(), Some(&[312, 738, 1124, 1551, 1604][..]));
    let encoded = Manifest { checksums: None, ..theirs.clone() }.encode(of.0, of.1).unwrap();
    assert_eq!(encoded, text(&sample("zstd/segment.rsm-manifest")));
    let manifest = Manifest::parse(ours.object(MANIFEST)).unwrap();
    for (manifest, object) in [(manifest, ours.object(LOG).clone()), (theirs, sample("zstd/segment.log"))] {
        let second = &object[manifest.chunk_ends.as_ref().unwrap()[0] as usize..];
        assert_eq!(zstd::zstd_safe::get_frame_content_size(second).unwrap(), Some(4096));
        let block = layout.block_load(of.0, of.1, &manifest, 0).decode(object).unwrap();
        assert_eq!(block.into_bytes(), sample("plain/segment.log"));
    }
}

#[test]
fn local_tiered_storage_has_the_unchanged_files() {
    let (folder, mut bucket) =
        ("kafka-tiered-storage/orders-0-aoZhjIiITIuULlUkNtHOVQ/", uploaded(&files(), &exported()));
    let object = |suffix: &str| bucket.0.remove(&format!("{folder}{NAME}.{suffix}")).unwrap();
    let all = ["log", "index", "timeindex", "snapshot", "leader_epoch_checkpoint", "txnindex"].map(object);
    assert_eq!(all.concat(), [sample("plain/segment.log"), sample("plain/segment.indexes")].concat());
    assert!(bucket.0.is_empty());
}

#[test]
fn a_deletion_begins_with_the_last_object_of_the_upload_and_leaves_none() {
    for (layout, transaction_index) in
        [(plain(), vec![]), (files(), vec![]), (files(), exported().transaction_index)]
    {
        let (local, of) = (ExportedSegment { transaction_index, ..exported() }, partition());
        let segment = new_segment(&local, sample_segment().id, 1, 0);
        let last = Upload::new(&layout, &of, &segment, &local).others().unwrap().pop().unwrap();
        let (mut bucket, deletions) = (uploaded(&layout, &local), layout.deletions(&of, &segment));
        assert_eq!(deletions[0].key(), last.key());
        assert!(deletions.iter().all(|it| matches!(it, StoreRequest::Delete { aborts_uploads: true, .. })));
        deletions.into_iter().for_each(|request| _ = bucket.call(request));
        assert!(bucket.0.is_empty());
    }
}

#[test]
fn the_first_batch_decides_whether_the_heuristic_compresses() {
    for is_compressed in [false, true] {
        let layout = aiven(4096, ChunkCompression::Uncompressed);
        let mut bucket = uploaded(&layout, &ExportedSegment { is_compressed, ..exported() });
        assert_eq!(Manifest::parse(bucket.object(MANIFEST)).unwrap().chunk_ends.is_none(), is_compressed);
    }
}

#[test]
fn only_an_uncompressed_upload_is_a_file_and_each_can_be_cancelled() {
    let (local, of, segment) = (exported(), partition(), sample_segment());
    for (layout, is_file) in [(plain(), true), (compressed(4096), false)] {
        let request = Upload::new(&layout, &of, &segment, &local).batches(Box::new(|| false));
        let StoreRequest::Put { mut content, .. } = request else { panic!("no upload") };
        assert_eq!((content.open_file().unwrap().is_some(), content.next_part(10).is_err()), (is_file, true));
    }
}

#[test]
fn chunks_are_enlarged_if_their_table_would_be_unreadable() {
    let (local, of, layout) = (exported(), partition(), compressed(1));
    let segment = RemoteSegment { size: 1 << 30, ..sample_segment() };
    let manifest = Upload::new(&layout, &of, &segment, &local).others().unwrap().pop().unwrap();
    let mut bucket = Bucket::default();
    bucket.call(manifest).unwrap();
    assert!(text(bucket.object(MANIFEST)).contains(r#""originalChunkSize":1024,"#));
    let sizes: Vec<u32> = (0..chunks::COUNT_MAX).map(|index| 10 + index % 2048).collect();
    assert!(chunks::decode_sizes(&chunks::encode_sizes(&sizes).unwrap()) == Some(sizes));
}

#[test]
fn an_empty_segment_and_one_of_whole_chunks_have_valid_manifests() {
    for (len, last) in [(0, 0), (8192, 4096)] {
        let local = ExportedSegment { batches: FileSlice { len, ..exported().batches }, ..exported() };
        let manifest = text(uploaded(&plain(), &local).object(MANIFEST));
        assert!(manifest.contains(&format!(r#""finalTransformedChunkSize":{last}}}"#)));
        let manifest = Manifest::parse(uploaded(&compressed(4096), &local).object(MANIFEST)).unwrap();
        assert_eq!(manifest.chunk_ends.unwrap().len() as u32, len / 4096);
    }
}

#[test]
fn a_segment_has_the_epochs_from_its_start_on() {
    let local = ExportedSegment { start: 20, epochs: epochs(&[(0, 0), (2, 10), (3, 30)]), ..exported() };
    assert_eq!(*new_segment(&local, sample_segment().id, 1, 0).epochs, epochs(&[(2, 20), (3, 30)]));
}

#[test]
fn custom_metadata_overrides_the_prefix_and_the_path() {
    let settings = LayoutSettings::Aiven {
        key_prefix: "new-".into(),
        chunk_bytes: 1,
        compression: ChunkCompression::Never,
    };
    let (layout, path) = (Layout { settings, ..plain() }, format!("{FOLDER}{NAME}.log"));
    for (metadata, expected) in [
        (&b""[..], format!("new-{path}")),
        (b"\x01\x00\x01\x7e", format!("new-{path}")),
        (b"\x01\x01\x05\x05old/", format!("old/{path}")),
        (b"\x01\x01\x01\x01", path.clone()),
        (b"\x01\x02\x04\x04a/b", "new-a/b.log".to_owned()),
        (b"\x04\x00\x01\x7e\x01\x02\x02p\x02\x02\x02k\x09\x00", "pk.log".to_owned()),
        (b"\x02\x01\x02\x02p", format!("new-{path}")),
        (b"of another plug-in", format!("new-{path}")),
    ] {
        let segment = RemoteSegment { custom_metadata: Some(metadata.into()), ..sample_segment() };
        assert_eq!(layout.key(&partition(), &segment, LOG), expected);
    }
}

#[test]
fn the_table_of_chunks_goes_both_ways_in_every_width_randomized() {
    for mut rng in klamm_testing::random::seeds(0..100).map(SeededRng::new) {
        let (base, bits) = (rng.below(1 << 20), rng.below(31));
        let sizes: Vec<u32> = (0..rng.below(6)).map(|_| (base + rng.below(1 << bits)) as u32).collect();
        assert_eq!(chunks::decode_sizes(&chunks::encode_sizes(&sizes).unwrap()), Some(sizes));
    }
    let decode =
        |table: &[u8]| chunks::decode_sizes(&klamm_base::base64::encode(&chunks::compress(table).unwrap()));
    assert_eq!(decode(&[0, 0, 0, 2, 0, 0, 0, 5, 1, 2, 0, 0, 0, 3]), Some(vec![7, 3]));
    assert_eq!(decode(&[0, 0, 0, 3, 0, 0, 0, 5, 1, 2, 0, 0, 0, 3]), None);
    assert_eq!(decode(&[0, 0, 0, 2, 0, 0, 0, 5, 0, 2, 0, 0, 0, 3]), None);
    assert_eq!(decode(&[0, 0, 0, 2, 255, 255, 255, 255, 1, 2, 0, 0, 0, 3]), None);
}

#[test]
fn blocks_consist_of_whole_chunks() {
    let chunk_ends = Some(vec![10, 30, 60, 100, 150]);
    let manifest = Manifest { size: 2_500_000, chunk_bytes: 600_000, chunk_ends, ..Manifest::default() };
    let expected = [(0..1_200_000, 0..30), (1_200_000..2_400_000, 30..100), (2_400_000..2_500_000, 100..150)];
    assert_eq!([0, 1, 2].map(|number| manifest.block(number)), expected);
    let last = 2 * u64::from(BLOCK_BYTES)..2_500_000;
    assert_eq!(Manifest { chunk_ends: None, ..manifest }.block(2), (last.clone(), last));
}

#[test]
fn a_manifest_that_cannot_be_trusted_is_refused() {
    let hidden = r#""transaction":null},"compression":false,"remoteLogSegmentMetadata":{"klammIndexChecksums":[1,1,1,1,1],"#;
    for (variant, from, to) in [
        ("plain", r#""version":"1""#, r#""version":"2""#),
        ("plain", r#""originalChunkSize":4096"#, r#""originalChunkSize":0"#),
        ("plain", r#""compression":false"#, r#""compression":true"#),
        ("plain", r#""transaction":"#, r#""transactiom":"#),
        (
            "plain",
            r#""transaction":{"position":366,"size":340}},"compression":false,"remoteLogSegmentMetadata":{"#,
            hidden,
        ),
        ("zstd", r#""originalChunkSize":4096"#, r#""originalChunkSize":8192"#),
        ("zstd", "KLUv/SARiQAAAAAABQAAATgBAHJKcwAAADU=", &chunks::encode_sizes(&[0; 5]).unwrap()),
    ] {
        assert_eq!(
            Manifest::parse(&changed_manifest(variant, from, to)),
            Err(ManifestFault::Malformed),
            "{to}"
        );
    }
    let load = plain().manifest_load(&partition(), &sample_segment());
    let kind = |from, to| load.decode(changed_manifest("plain", from, to).into()).unwrap_err().kind;
    assert_eq!(kind("16428", "16429"), StoreFaultKind::Damaged);
    assert_eq!(kind(r#""compression""#, r#""encryption":{},"compression""#), StoreFaultKind::Refused);
}

#[test]
fn a_manifest_describes_its_segment_if_a_record_could() {
    for variant in ["plain", "zstd"] {
        let described = described_segment(&sample(&format!("{variant}/segment.rsm-manifest")));
        assert_eq!(described, Some((partition(), sample_segment())));
    }
    for (from, to) in [
        (":131", ":-1"),
        ("16428", "2147483648"),
        (r#"{"0":0}"#, r#"{"0":9,"1":0}"#),
        ("orders", &"o".repeat(250)),
    ] {
        assert_eq!(described_segment(&changed_manifest("plain", from, to)), None, "{to}");
    }
}

#[test]
fn an_index_loses_its_preallocated_zeros_and_must_ascend() {
    let of = (&partition(), &sample_segment());
    let load = files().index_load(of, &Manifest::default(), IndexKind::Offset).unwrap();
    let decode = |entries: &[[u8; 8]]| load.decode(entries.concat().into()).map(Loaded::into_bytes).ok();
    let (first, second) = ([0, 0, 0, 1, 0, 0, 1, 0], [0, 0, 0, 2, 0, 0, 2, 0]);
    assert_eq!(decode(&[first, second, [0; 8]]).unwrap(), [first, second].concat());
    assert_eq!(decode(&[second, first]), None);
    assert!(load.decode(Bytes::copy_from_slice(&first[..7])).is_err());
}
