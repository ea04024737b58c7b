//! Scans of a store in which many committed keys have changed.

use std::collections::BTreeMap;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng};
use klamm_streams_task::storage::{Batch, Checkpoint, Direction, KeyRange, MemoryStorage, View, Visitor};
use klamm_streams_task::store::Scan;
use klamm_streams_task::{Context, Headers, Options, Outbox, Storage};

use crate::common::{STORE, Work, application, assigned, plan, record, task};

/// Counts the entries that scans visit.
#[derive(Default)]
struct Counting(MemoryStorage, AtomicUsize);

impl View for Counting {
    fn get(&self, key: &[u8]) -> io::Result<Option<Bytes>> {
        self.0.get(key)
    }

    fn scan(&self, range: KeyRange<'_>, direction: Direction, visit: &mut Visitor<'_>) -> io::Result<()> {
        self.0.scan(range, direction, &mut |key, value| {
            self.1.fetch_add(1, Ordering::Relaxed);
            visit(key, value)
        })
    }

    fn checkpoint(&self) -> io::Result<Option<Checkpoint>> {
        self.0.checkpoint()
    }
}

impl Storage for Counting {
    fn snapshot(&self, read: &mut dyn FnMut(&dyn View)) {
        self.0.snapshot(read);
    }

    fn write(&self, batch: &Batch, checkpoint: &Checkpoint) -> io::Result<()> {
        self.0.write(batch, checkpoint)
    }

    fn clear(&self) -> io::Result<()> {
        self.0.clear()
    }
}

/// Calls `work` on a store whose committed keys have the value 0, and returns the number of visited entries.
fn visits(keys: &[Vec<u8>], work: impl Fn(&mut Context) + Send + Sync + 'static) -> usize {
    let (storage, mut batch) = (Arc::new(Counting::default()), Batch::default());
    for key in keys {
        batch.put(key, &[&[0; 9]]);
    }
    storage.write(&batch, &Checkpoint::default()).unwrap();
    let work: Work = Arc::new(move |context, _| work(context));
    let mut task = task(&application(plan(1), Options::default()), storage.clone(), &work, &[assigned(0)]);
    task.receive(0, record(0, 0));
    assert_eq!(task.process(1, 0, &mut Outbox::default()).unwrap(), 1);
    storage.1.load(Ordering::Relaxed)
}

fn put(context: &mut Context, key: &[u8], value: Option<u8>) {
    context.put(STORE, key, (value.map(|it| Box::new(it) as _), 0), Headers::default()).unwrap();
}

#[test]
fn a_queue_is_emptied_in_linear_time() {
    let keys: Vec<Vec<u8>> = (0..2000_u16).map(|number| number.to_be_bytes().to_vec()).collect();
    for direction in [Direction::Ascending, Direction::Descending] {
        let visited = visits(&keys, move |context| {
            let first = Scan { direction, limit: 1, ..Scan::of((Bound::Unbounded, Bound::Unbounded)) };
            for _ in 0..2000 {
                let found = context.store(STORE).scan(first).unwrap().remove(0);
                put(context, &found.key, None);
            }
            assert!(context.store(STORE).scan(first).unwrap().is_empty());
        });
        assert!(visited < 10 * keys.len(), "{visited}");
    }
}

/// Many keys are prefixes of others, also with only a zero after them.
fn random_key(rng: &mut SeededRng) -> Vec<u8> {
    (0..rng.below(5)).map(|_| [0, 1, 255][rng.below(3) as usize]).collect()
}

fn change(context: &mut Context, model: &mut BTreeMap<Vec<u8>, u8>, rng: &mut SeededRng) {
    let (key, value) = (random_key(rng), rng.next_u64() as u8);
    if rng.below(2) == 0 {
        model.remove(&key);
        if !context.store(STORE).forget(&key) {
            put(context, &key, None);
        }
        return;
    }
    let store = context.store(STORE);
    let place = match model.insert(key.clone(), value) {
        Some(_) => store.load(&key).unwrap(),
        None => store.place_for_new(&key),
    };
    context.set(STORE, place, (Some(Box::new(value)), 0), Headers::default()).unwrap();
}

#[test]
fn scans_skip_only_replaced_keys_randomized() {
    for seed in klamm_testing::random::seeds(0..30) {
        let mut rng = SeededRng::new(!seed);
        let keys: Vec<Vec<u8>> = (0..300).map(|_| random_key(&mut rng)).collect();
        let committed: BTreeMap<Vec<u8>, u8> = keys.iter().map(|key| (key.clone(), 0)).collect();
        visits(&keys, move |context| {
            let (rng, mut model) = (&mut SeededRng::new(seed), committed.clone());
            for _ in 0..600 {
                change(context, &mut model, rng);
                if rng.below(2) == 0 {
                    continue;
                }
                let (start, end) = (random_key(rng), random_key(rng));
                let mut bound = |key| {
                    [Bound::Unbounded, Bound::Included(key), Bound::Excluded(key)][rng.below(3) as usize]
                };
                let range = (bound(&start[..]), bound(&end[..]));
                let direction = [Direction::Ascending, Direction::Descending][rng.below(2) as usize];
                let limit = [1, 3, usize::MAX][rng.below(3) as usize];

                let entries = model.iter().filter(|(key, _)| RangeBounds::<[u8]>::contains(&range, &key[..]));
                let mut expected: Vec<(&[u8], &u8)> = entries.map(|(key, value)| (&key[..], value)).collect();
                if direction == Direction::Descending {
                    expected.reverse();
                }
                expected.truncate(limit);
                let found = context.store(STORE).scan(Scan { direction, limit, ..Scan::of(range) }).unwrap();
                let found = found.iter().map(|it| (&*it.key, it.value.downcast_ref::<u8>().unwrap()));
                assert_eq!(found.collect::<Vec<_>>(), expected);
            }
        });
    }
}
