//! Links: what they store in the target, and what they make of the responses of a source.

use klamm_base::{Mono, Now};
use klamm_config::Properties;
use klamm_link::batches::{self, Batch};
use klamm_link::copier::{Ask, Bounds, Copier, Fetched, Local};
use klamm_link::rounds::{self, GroupOffset, History, Observation, Span};
use klamm_link::schemas::{self, SchemaCopy};
use klamm_link::selection::Selection;
use klamm_link::topic::{ENDED, LINKED, TopicLink};
use klamm_link::{definition, producer_id};
use klamm_records::{BatchBuilder, BatchOptions, BatchView, Limits, Scratch};
use klamm_recovery::progress::Progress;
use klamm_wire::link::LinkDefinition;

use super::records::seal_all;
use crate::Target;
use crate::input::{Input, seed, seeds_of};
use crate::parts::{self, Accepted, Part};

pub const TARGET: Target = Target {
    name: "links",
    meaning: "the stored state of links, and the batches and offsets that they copy",
    run: |input| parts::run(PARTS, input),
    seeds: || parts::seeds(PARTS),
};

pub const PARTS: &[Part] = &[
    // They have regular expressions.
    Part::new("definitions of links", definitions, || seeds_of(&[], &[DEFINITION])).with_memory_mib(64),
    Part::new("linked topics", topic, topic_seeds).with_memory_mib(16),
    Part::new("recovery points of links", recovery_point, || {
        seeds_of(&[], &["tag=2097153 recovery_point=17 a=b"])
    }),
    Part::new("rounds of links", rounds, round_seeds),
    Part::new("copied batches", copy, copy_seeds).with_memory_mib(16),
    Part::new("copied schemas", copied_schemas, schema_seeds),
];

/// Zero bytes separate the settings, because their lists have line breaks.
const DEFINITION: &str = "old.state=active\0old.tag=2097153\0old.created=5\0old.rate=1000\0old.since=17\0\
    old.cluster.id=source\0old.schemas.topic=_schemas\0old.registry.url=https://registry.invalid\0old.acls=true\0\
    old.from=a:1\nb:2\0old.topics=orders.*\n(a|b)\\d{1,2}\0old.exclude=.*-test\0old.groups=billing\0\
    old.client.sasl.jaas.config=secret\0old.topic.config.retention.ms=-1\0other.note=no link";
/// Maximum number of patterns that are compiled. Each may take a mebibyte, and the time for it.
const PATTERNS_MAX: usize = 4;
/// Maximum length of a number in a range of partitions. A million of them take seconds without optimisation.
const RANGE_DIGITS_MAX: usize = 3;

fn tag() -> i32 {
    producer_id::tag_of(1)
}

fn definitions(input: Input<'_>) -> Accepted {
    let settings = input.rest_text()?.split('\0').filter_map(|setting| setting.split_once('='));
    let prefixed = |(name, value): (&str, &str)| (format!("{}{name}", definition::PREFIX), value.to_owned());
    let cluster: Properties = settings.map(prefixed).collect();
    let (name, link) = definition::read_all(&cluster).pop_first()?;
    assert!(producer_id::is_tag(link.tag));
    if link.topics.len() + link.excluded_topics.len() + link.groups.len() <= PATTERNS_MAX
        && let Ok(selection) = Selection::of(&link)
    {
        assert!(!selection.has_group(&definition::group_of(&name)), "a recovery point is copied");
    }
    if is_writable(&link) {
        assert_eq!(definition::read_all(&definition::write(&link)), [(name, link)].into());
    }
    Some(())
}

/// Whether the settings can express the link. They have one value for no rate and for no time, and lines for lists.
fn is_writable(link: &LinkDefinition) -> bool {
    let mut entries =
        [&link.bootstrap_servers, &link.topics, &link.excluded_topics, &link.groups].into_iter().flatten();
    link.rate_bytes >= 0
        && link.since_ms >= -1
        && entries.all(|entry| !entry.is_empty() && !entry.contains('\r'))
}

/// Any text leaves the topic linked or ended, as its setting says.
fn topic(mut input: Input<'_>) -> Accepted {
    let setting = input.pick(&[LINKED, ENDED]);
    let text = input.rest_text()?;
    let mut range_ends = text.split('-').skip(1).map(|rest| rest.trim_start_matches('+'));
    if range_ends.any(|end| end.bytes().take_while(u8::is_ascii_digit).count() > RANGE_DIGITS_MAX) {
        return None;
    }
    let read = |text: String| TopicLink::of(&Properties::from([(setting.to_owned(), text)]));
    let link = read(text.to_owned()).expect("the topic has the setting");
    assert_eq!(link.setting(), setting);
    assert_eq!(read(link.to_string()), Some(link));
    Some(())
}

fn topic_seeds() -> Vec<Vec<u8>> {
    let linked =
        "name=old tag=2097157 linked=17 source=AAAAAAAAAAAAAAAAAAAAAQ truncated=0-2,7 stale=3 different=9";
    let ended = ["name=old tag=2097157 linked=17 failover=19 end=1234", "name=old promote=19 overtaken=1"];
    [seeds_of(&[0], &[linked]), seeds_of(&[1], &ended)].concat()
}

fn recovery_point(input: Input<'_>) -> Accepted {
    let text = input.rest_text()?;
    let time_ms = rounds::read_recovery_point(tag(), text)?;
    assert_eq!(rounds::read_recovery_point(tag() + 1, text), None);
    assert_eq!(
        rounds::read_recovery_point(tag(), &rounds::write_recovery_point(tag(), time_ms)),
        Some(time_ms)
    );
    Some(())
}

/// Whatever a source reports, a group gets only offsets up to the watermark of the same round (invariant 79).
fn rounds(mut input: Input<'_>) -> Accepted {
    let mut history = History::default();
    let mut time_ms = 0;
    while !input.is_empty() {
        time_ms += i64::from(input.short());
        let partition = i32::from(input.byte().cast_signed());
        let progress = Progress::at(input.long());
        let offset = GroupOffset { topic: "t".to_owned(), partition, progress, metadata: None, inferred: 0 };
        let span = Span { log_start: input.long(), watermark: input.long() };
        let seen = Observation {
            time_ms,
            offsets: [("g".to_owned(), vec![offset])].into(),
            topics: [("t".to_owned(), vec![span])].into(),
            ..Observation::default()
        };
        let Ok(round) = history.add(seen) else { continue };
        for copied in round.offsets.values().flatten() {
            assert!(
                copied.partition == 0 && (0..=span.watermark).contains(&copied.progress.start()),
                "{copied:?} in {span:?}"
            );
        }
        assert!(round.topics["t"][0].log_start <= span.log_start.max(0));
    }
    Some(())
}

fn round_seeds() -> Vec<Vec<u8>> {
    let round = |offsets: [i64; 3]| [&[1, 0, 0][..], &offsets.map(i64::to_be_bytes).concat()].concat();
    vec![[round([5, 0, 9]), round([99, 3, 12]), round([6, 4, 8])].concat()]
}

/// A copier gets any responses. What it returns must pass the assertions of the append (invariants 83 and 84).
fn copy(mut input: Input<'_>) -> Accepted {
    let tombstone_retention_ms = input.flag().then_some(1_000);
    let mut local = Local { start: 0, end: 0, tombstone_retention_ms, is_repartition: input.flag() };
    let mut copier = Copier::new(0, None);
    copier.set_recovery_point(0);
    let mut now = Now { mono: Mono::ZERO, wall_ms: 0 };
    let limits = Limits { decompressed_bytes_max: 1 << 20, ..Limits::default() };
    let mut scratch = Scratch::new();
    while !input.is_empty() {
        let began = now;
        let pause_ms = i64::from(input.byte()) * 20;
        now = Now { mono: now.mono.plus_ms(pause_ms), wall_ms: now.wall_ms + pause_ms };
        let is_out_of_range = input.flag();
        let high_watermark = input.long();
        let mut records = input.piece().to_vec();
        seal_all(&mut records);
        copier.gap_is_stored();
        match copier.next(local, now.mono) {
            None => {}
            Some(Ask::Bounds(_)) => {
                let bounds = Bounds { log_start: Input::new(&records).long(), high_watermark, since: None };
                copier.bounded(local, bounds, now.mono);
            }
            Some(_) if is_out_of_range => copier.out_of_range(),
            Some(ask @ (Ask::Fetch(offset) | Ask::FetchAlone(offset))) => {
                let prepared =
                    batches::prepare(records.into(), offset..high_watermark, tag(), &limits, &mut scratch);
                let Ok(mut batches) = prepared else { continue };
                batches.retain(|batch| batch.header.next_offset() > offset);
                let high_watermark = Some(high_watermark);
                let fetched =
                    Fetched { ask, began, high_watermark, batches, agrees: true, is_crowded: false };
                for batch in copier.fetched(local, fetched, now) {
                    local.end = append(&batch, local.end);
                }
            }
        }
    }
    (local.end > 0).then_some(())
}

/// Returns the new end of the log.
fn append(Batch { header, bytes }: &Batch, end: i64) -> i64 {
    let view = BatchView::parse(bytes).expect("a copied batch has magic 2");
    assert_eq!((view.header(), view.check_crc()), (header, Ok(())));
    assert!(end <= header.base_offset && header.base_offset < header.next_offset(), "{header:?} after {end}");
    assert!(header.producer_id < 0 || producer_id::is_copied(header.producer_id), "{header:?}");
    header.next_offset()
}

fn batch(base_offset: i64, key: &str, value: &str) -> Vec<u8> {
    let options = BatchOptions { base_offset, producer_id: 7, producer_epoch: 0, ..BatchOptions::default() };
    let mut builder = BatchBuilder::new(options);
    builder.append(0, Some(key.as_bytes()), Some(value.as_bytes()), &[]).expect("it is small");
    builder.build(&mut Scratch::new()).into()
}

/// A copy with a gap, one that ends with a filler, and one that the source's log start overtakes.
fn copy_seeds() -> Vec<Vec<u8>> {
    let response = |is_out_of_range: u8, high_watermark: i64, records: &[u8]| {
        seed(&[&[1, is_out_of_range][..], &high_watermark.to_be_bytes()].concat(), &[records], b"")
    };
    let batches =
        |offsets: &[i64]| Vec::from_iter(offsets.iter().flat_map(|offset| batch(*offset, "k", "v")));
    let first = response(0, 2, &batches(&[0, 1]));
    let overtaken =
        [response(1, 9, b""), response(0, 9, &8_i64.to_be_bytes()), response(0, 9, &batches(&[8]))];
    vec![
        [vec![0, 0], first.clone(), response(0, 9, &batches(&[2, 5]))].concat(),
        [vec![1, 0], first.clone(), response(0, 9, b"").repeat(7)].concat(),
        [vec![0, 1], first, overtaken.concat()].concat(),
    ]
}

/// Each two pieces are a record of the copied `_schemas`. One that cannot be read must not stop the replay.
fn copied_schemas(mut input: Input<'_>) -> Accepted {
    let mut copy = SchemaCopy::default();
    let mut offset = 0;
    while !input.is_empty() {
        let key = input.text()?.to_owned();
        let value = Some(input.text()?.to_owned()).filter(|value| !value.is_empty());
        let batch =
            schemas::take_batch(&mut &[schemas::Record { key, value }][..], offset, 0).expect("it is small");
        offset += 1;
        assert_eq!(schemas::replay_batches(&mut copy, &batch.bytes, &Limits::default()), Some(offset));
    }
    Some(())
}

fn schema_seeds() -> Vec<Vec<u8>> {
    let records = [
        r#"{"keytype":"SCHEMA","subject":":.a:s","version":1,"magic":1}"#,
        r#"{"subject":":.a:s","version":1,"id":3,"schema":"{\"type\":\"int\"}","references":[{"name":"n"}]}"#,
        r#"{"keytype":"DELETE_SUBJECT","subject":":.a:s","magic":0}"#,
        r#"{"subject":":.a:s","version":1}"#,
        r#"{"keytype":"CONFIG","subject":"s","magic":0}"#,
        r#"{"compatibility":"NONE"}"#,
        r#"{"keytype":"CONTEXT","tenant":"default","context":".a","magic":0}"#,
        r#"{"tenant":"default","context":".a"}"#,
    ];
    vec![seed(&[], &records.map(str::as_bytes), b"")]
}
