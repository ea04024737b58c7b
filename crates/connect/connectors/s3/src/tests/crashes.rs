//! Tasks that crash at any step leave each record in exactly one object.

use std::collections::HashMap;

use klamm_base::rng::{Rng, SeededRng};
use klamm_connect_api::{SinkOffset, SinkRecord};

use super::fixtures::{MINUTE_MS, NOW_MS, Pairs, partition, position, row, texts, writer};
use crate::settings::{BY_FIELDS, BY_HOUR};
use crate::writer::Writer;

const RECORDS: i64 = 60;
/// A record of this kind is filtered before the sink.
const FILTERED: &str = "d";

struct World {
    rng: SeededRng,
    now_ms: i64,
    committed: SinkOffset,
    bucket: HashMap<String, String>,
    /// Whether an object was replaced with another content.
    has_changed_object: bool,
    /// The length of the shortest upload that was begun for each key. It could arrive after its task has ended.
    shortest: HashMap<String, usize>,
}

impl World {
    /// `None` is a crash.
    fn survive(&mut self) -> Option<()> {
        (self.rng.below(25) > 0).then_some(())
    }

    fn upload_all(&mut self, writer: &mut Writer) -> Option<()> {
        while let Some(upload) = writer.next_upload() {
            let after = upload.after.clone();
            self.survive()?;
            self.committed = upload.before.clone();
            for (key, text) in texts(upload, writer) {
                let shortest = self.shortest.entry(key.clone()).or_insert(usize::MAX);
                *shortest = text.len().min(*shortest);
                self.survive()?;
                self.has_changed_object |=
                    self.bucket.insert(key, text.clone()).is_some_and(|old| old != text);
            }
            self.survive()?;
            self.committed = after;
        }
        Some(())
    }

    fn flush(&mut self, writer: &mut Writer, offset: i64) -> Option<()> {
        let mut offsets = position(offset);
        writer.reach(&partition(0), offset);
        self.upload_all(writer)?;
        writer.durable(&mut offsets);
        self.committed = offsets.remove(&partition(0))?;
        Some(())
    }

    fn run_task(&mut self, pairs: Pairs, log: &[SinkRecord]) -> Option<()> {
        let mut writer = writer(pairs);
        writer.assign(&partition(0), Some(&self.committed));
        for record in &log[self.committed.offset as usize..] {
            self.now_ms += self.rng.below(15) as i64 * MINUTE_MS;
            writer.tick(self.now_ms);
            if !is_filtered(record) {
                writer.add(record, self.now_ms).unwrap();
            }
            self.upload_all(&mut writer)?;
            if self.rng.below(4) == 0 {
                self.flush(&mut writer, record.origin.offset + 1)?;
            }
        }
        self.now_ms += 600 * MINUTE_MS;
        writer.tick(self.now_ms);
        self.flush(&mut writer, RECORDS)
    }
}

fn is_filtered(record: &SinkRecord) -> bool {
    record.record.value.value.get("kind").unwrap().as_str() == Some(FILTERED)
}

#[test]
fn each_record_is_stored_once_randomized() {
    for seed in klamm_testing::random::seeds(0..400) {
        let mut rng = SeededRng::new(seed);
        let mut log: Vec<_> = (0..RECORDS)
            .map(|offset| row(offset, ["a", "b", "c", FILTERED][rng.below(4) as usize]))
            .collect();
        log.iter_mut()
            .for_each(|it| it.record.timestamp_ms = Some(NOW_MS + rng.below(150) as i64 * MINUTE_MS));
        let mut pairs = vec![
            ("timezone", "UTC"),
            ("rotate.schedule.interval.ms", "3000000"),
            ("partition.field.name", "kind"),
        ];
        let options = [
            ("partitioner.class", BY_FIELDS),
            ("partitioner.class", BY_HOUR),
            ("timestamp.extractor", "Record"),
        ];
        pairs.extend(
            options
                .into_iter()
                .chain([("rotate.interval.ms", "1500000"), ("flush.size", "4")])
                .chain([("rotate.file.on.partition.change", "false")])
                .filter(|_| rng.below(2) == 0),
        );
        let has_memory_pressure = rng.below(2) == 0;
        let mut world = World {
            rng,
            now_ms: NOW_MS,
            committed: SinkOffset::default(),
            bucket: HashMap::new(),
            has_changed_object: false,
            shortest: HashMap::new(),
        };
        while world.committed.offset < RECORDS {
            let buffer = if has_memory_pressure { 300 + world.rng.below(1000) } else { 1 << 20 }.to_string();
            world.run_task(&[&pairs[..], &[("klamm.buffer.bytes", buffer.as_str())]].concat(), &log);
        }
        let lines = world.bucket.values().flat_map(|text| text.lines());
        let mut stored: Vec<i64> =
            lines.map(|line| line.split([':', ',']).nth(1).unwrap().parse().unwrap()).collect();
        stored.sort();
        assert_eq!(
            stored,
            log.iter().filter(|it| !is_filtered(it)).map(|it| it.origin.offset).collect::<Vec<_>>(),
            "{pairs:?}"
        );
        assert!(world.bucket.iter().all(|(key, text)| text.len() <= world.shortest[key]), "{pairs:?}");
        assert!(!world.has_changed_object, "{pairs:?}");
    }
}
