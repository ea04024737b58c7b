//! Limits, order of eviction and accounting of the cache.

use klamm_base::rng::{Rng, SeededRng};

use super::*;
use crate::testing::{id, partition};

const START: Mono = Mono(0);
/// Size of a part that takes 1,000 bytes.
const LEN: usize = 1000 - ENTRY_BYTES;

fn key(number: u32) -> PartKey {
    (id(0), Part::Block(number))
}

fn cache(bytes_max: usize, loads_max: usize) -> Cache {
    let mut cache = Cache::default();
    cache.set_limits(bytes_max, loads_max);
    cache
}

fn bytes(len: usize) -> Result<Loaded, StoreFault> {
    Ok(Loaded::Bytes(vec![0; len].into()))
}

fn failure() -> Result<Loaded, StoreFault> {
    Err(StoreFault { kind: StoreFaultKind::Unavailable, location: String::new(), cause: String::new() })
}

fn load(cache: &mut Cache, number: u32) {
    assert!(cache.begin(key(number), LEN, 0, START));
    cache.fill(key(number), bytes(LEN), START);
}

fn numbers(cache: &Cache) -> Vec<u32> {
    (0..10).filter(|number| cache.contains(key(*number))).collect()
}

#[test]
fn a_part_is_loaded_once_and_tells_its_window_once() {
    let mut cache = cache(8000, 8);
    assert!(matches!(cache.get(key(0), START), Lookup::Missing));
    assert!(cache.begin(key(0), LEN, 3, START) && !cache.begin(key(0), LEN, 0, START));
    assert!(matches!(cache.get(key(0), START), Lookup::Loading));
    cache.fill(key(0), bytes(LEN), START);
    assert!(cache.peek(key(0)).is_some());
    assert!(matches!(cache.get(key(0), START), Lookup::Ready(_, Some(3))));
    assert!(matches!(cache.get(key(0), START), Lookup::Ready(_, None)));
    assert_eq!(cache.usage(), (1000, 0));
}

#[test]
fn passed_parts_go_first_and_then_the_least_recently_used() {
    let mut cache = cache(4000, 8);
    (0..4).for_each(|number| load(&mut cache, number));
    cache.get(key(0), START);
    cache.peek(key(1));
    cache.mark_passed(key(3));
    for (number, expected) in [(4, [0, 1, 2, 4]), (5, [0, 2, 4, 5]), (6, [0, 4, 5, 6]), (7, [4, 5, 6, 7])] {
        load(&mut cache, number);
        assert_eq!(numbers(&cache), expected);
    }
    cache.set_limits(1000, 8);
    assert_eq!(numbers(&cache), [7]);
}

#[test]
fn reading_ahead_leaves_memory_and_loads_to_waiting_readers() {
    for (bytes_max, loads_max, expected) in [(8000, 100, (2, 2)), (100_000, 6, (3, 3)), (1000, 1, (0, 1))] {
        let mut cache = cache(bytes_max, loads_max);
        let ahead = (0..10).filter(|number| cache.begin(key(*number), LEN, 1, START)).count();
        let needed = (10..20).filter(|number| cache.begin(key(*number), LEN, 0, START)).count();
        assert_eq!((ahead, needed), expected);
    }
}

#[test]
fn a_failed_or_damaged_part_is_loaded_again_after_a_second() {
    let (mut cache, early, due) = (cache(8000, 8), START.plus_ms(RETRY_MS - 1), START.plus_ms(RETRY_MS));
    cache.begin(key(0), LEN, 0, START);
    cache.fill(key(0), failure(), START);
    assert!(matches!(cache.get(key(0), early), Lookup::Failed(_)));
    assert!(matches!(cache.get(key(0), due), Lookup::Missing));
    load(&mut cache, 0);
    cache.invalidate(key(0), early);
    assert_eq!(numbers(&cache), [0]);
    cache.invalidate(key(0), due);
    assert_eq!(cache.usage(), (0, 0));
}

#[test]
fn a_damaged_part_takes_its_manifest_along() {
    let (mut cache, manifest) = (cache(10_000, 4), (id(0), Part::Manifest));
    assert!(cache.begin(manifest, 0, 0, START));
    cache.fill(manifest, Ok(Loaded::Manifest(Default::default())), START);
    let damage = Err(crate::objects::load::damaged("", "is short"));
    for (number, fault, is_kept) in [(0, failure(), true), (1, damage, false)] {
        assert!(cache.begin(key(number), LEN, 0, START));
        cache.fill(key(number), fault, START);
        assert_eq!(cache.contains(manifest), is_kept);
    }
    let late = START.plus_ms(5 * RETRY_MS);
    assert!(matches!(
        [cache.get(key(1), late), cache.get(key(1), late)],
        [Lookup::Failed(_), Lookup::Missing]
    ));
}

#[test]
fn only_unused_parts_expire() {
    let mut cache = cache(8000, 8);
    (0..2).for_each(|number| load(&mut cache, number));
    cache.begin(key(2), LEN, 0, START);
    cache.get(key(1), START.plus_ms(1));
    cache.expire(START.plus_ms(UNUSED_MS));
    assert_eq!(numbers(&cache), [1, 2]);
}

#[test]
fn the_limits_hold_and_all_counts_return_to_zero_randomized() {
    for mut rng in klamm_testing::random::seeds(0..40).map(SeededRng::new) {
        let (mut cache, mut now) = (cache(16_000, 6), START);
        for _ in 0..500 {
            let (key, len) = (key(rng.below(30) as u32), rng.below(3000) as usize);
            now = now.plus_ms(rng.below(400) as i64);
            let position = (partition().id, rng.below(12) as i64);
            match rng.below(20) {
                0..4 => _ = cache.begin(key, len, rng.below(2) as u32, now),
                4..8 => cache.fill(key, if len % 5 == 0 { failure() } else { bytes(len) }, now),
                8 => _ = cache.get(key, now),
                9 => cache.mark_passed(key),
                10 => cache.invalidate(key, now),
                11..14 => _ = cache.ask_for_turn(position, 2 * len, now),
                14..17 => {
                    let next_offset = position.1 + rng.below(3) as i64;
                    cache.advance(
                        position,
                        Progress { next_offset, delivered: len, parts: [key].into() },
                        now,
                    );
                }
                17 => cache.note_fetch(&[position, (position.0, rng.below(12) as i64)], now),
                18 => cache.leave(position),
                _ => cache.expire(now),
            }
            let sum = |bytes: fn(&Entry) -> usize| cache.entries.values().map(bytes).sum::<usize>();
            assert_eq!((cache.bytes, cache.ahead_bytes), (sum(|it| it.bytes), sum(Entry::ahead_bytes)));
            assert_eq!(cache.held_bytes, sum(Entry::held_bytes));
            assert_eq!(cache.loads + cache.order.len(), cache.entries.len());
            assert!(cache.bytes <= 16_000 && cache.loads <= 6);
        }
        (0..30).for_each(|number| cache.fill(key(number), failure(), now));
        cache.expire(now.plus_ms(UNUSED_MS));
        assert!(cache.holds.is_empty() && cache.held_bytes == 0);
        assert_eq!(
            (cache.usage(), cache.loading_bytes, cache.ahead_bytes, cache.order.len()),
            ((0, 0), 0, 0, 0)
        );
    }
}
