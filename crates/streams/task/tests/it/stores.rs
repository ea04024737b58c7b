//! The buffer of a store, its storage and its changelog against a map, with commits, crashes and expiry.

use std::collections::BTreeMap;
use std::ops::{Bound, RangeBounds};
use std::sync::{Arc, Mutex};

use bytes::Bytes;
use klamm_base::rng::{Rng, SeededRng};
use klamm_streams_task::plan::{Expiry, Layout, MarkId, Restored};
use klamm_streams_task::storage::{Direction, MemoryStorage};
use klamm_streams_task::store::Scan;
use klamm_streams_task::task::Assigned;
use klamm_streams_task::{
    Application, Context, DataFault, Headers, InputRecord, Options, Outbox, Restorer, Storage, Task,
};

use crate::common::{STORE, Work, application, assigned, plan, record, task};

const RETENTION_MS: i64 = 6;

/// A key is a letter and a time.
struct Timed;

impl Layout for Timed {
    fn name(&self) -> &'static str {
        "timed"
    }

    fn logged_key(&self, local: &[u8], out: &mut Vec<u8>) -> bool {
        out.extend(local);
        true
    }

    fn restore(&self, logged: &[u8], _: i64, out: &mut Restored) -> Result<(), DataFault> {
        out.key.extend(logged);
        Ok(())
    }

    fn time(&self, local: &[u8]) -> i64 {
        local[1].into()
    }
}

#[derive(Clone, Default)]
struct Model {
    /// Only entries that have not expired, each with its value and timestamp.
    entries: BTreeMap<Vec<u8>, (u8, i64)>,
    latest: i64,
}

impl Model {
    /// The record's offset seeds what it does.
    fn step(&mut self, context: &mut Context, record: &InputRecord) {
        let (rng, now) = (&mut SeededRng::new(record.offset as u64), record.timestamp_ms);
        let key = random_key(rng, now);
        if rng.below(2) == 0 {
            let value = (rng.below(3) > 0).then(|| rng.next_u64() as u8);
            context.put(STORE, &key, (value.map(|it| Box::new(it) as _), now), Headers::default()).unwrap();
            self.latest = self.latest.max(key[1].into());
            self.entries.remove(&key);
            self.entries.extend(value.map(|value| (key, (value, now))));
            self.entries.retain(|key, _| i64::from(key[1]) > self.latest - RETENTION_MS);
        } else {
            let place = context.store(STORE).load(&key).unwrap();
            let found = context.store(STORE).value(place);
            let found = found.map(|(value, time)| (*value.downcast_ref::<u8>().unwrap(), time));
            assert_eq!(found.as_ref(), self.entries.get(&key));
        }
        self.check_scan(context, rng, now);
    }

    fn check_scan(&self, context: &mut Context, rng: &mut SeededRng, now: i64) {
        let (start, end) = (random_key(rng, now), random_key(rng, now));
        let mut bound =
            |key| [Bound::Unbounded, Bound::Included(key), Bound::Excluded(key)][rng.below(3) as usize];
        let range = (bound(&start[..]), bound(&end[..]));
        let direction = [Direction::Ascending, Direction::Descending][rng.below(2) as usize];
        let limit = [0, 1, 3, usize::MAX][rng.below(4) as usize];

        let entries = self.entries.iter().filter(|(key, _)| RangeBounds::<[u8]>::contains(&range, &key[..]));
        let mut expected: Vec<_> = entries.map(|(key, value)| (key.clone(), *value)).collect();
        if direction == Direction::Descending {
            expected.reverse();
        }
        expected.truncate(limit);
        let found = context.store(STORE).scan(Scan { direction, limit, ..Scan::of(range) }).unwrap();
        let found =
            found.iter().map(|it| (it.key.to_vec(), (*it.value.downcast_ref().unwrap(), it.timestamp_ms)));
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }
}

fn random_key(rng: &mut SeededRng, now: i64) -> Vec<u8> {
    vec![rng.below(3) as u8, (now as u64 / 10 + rng.below(8)) as u8]
}

/// A task with what its host keeps.
struct Host {
    application: Arc<Application>,
    task: Task,
    storage: Arc<dyn Storage>,
    outbox: Outbox,
    changelog: Vec<InputRecord>,
    committed: Assigned,
}

impl Host {
    fn new(is_cached: bool, work: &Work) -> Host {
        let mut plan = plan(1);
        plan.marks.push("latest".to_owned());
        plan.subtopologies[0].marks.push(MarkId(0));
        plan.stores[0].layout = Arc::new(Timed);
        plan.stores[0].expiry = Some(Expiry { retention_ms: RETENTION_MS, latest: MarkId(0) });
        let application = application(plan, Options { is_cached, ..Options::default() });
        let (storage, committed) = (Arc::new(MemoryStorage::default()), assigned(0));
        let task = task(&application, storage.clone(), work, std::slice::from_ref(&committed));
        Host { application, task, storage, outbox: Outbox::default(), changelog: Vec::new(), committed }
    }

    /// Commits in the cluster, but not yet in the storage.
    fn commit(&mut self) {
        let offset = self.task.prepare_commit(0, &mut self.outbox).unwrap().remove(0);
        (self.committed.committed, self.committed.metadata) = (Some(offset.offset), offset.metadata);
        for sent in self.outbox.iter() {
            let (key, value) = (sent.key.map(Bytes::copy_from_slice), sent.value.map(Bytes::copy_from_slice));
            let offset = self.changelog.len() as i64;
            self.changelog.push(InputRecord { key, value, ..record(offset, sent.timestamp_ms) });
        }
        self.outbox.clear();
    }

    fn restart(&mut self, work: &Work) {
        self.outbox.clear();
        let mut restorer =
            Restorer::open(self.application.clone(), STORE, self.storage.clone(), None).unwrap();
        restorer.learn_committed(&self.committed.metadata);
        let tail = &self.changelog[restorer.checkpoint().position as usize..];
        restorer.apply(tail, self.changelog.len() as i64, None).unwrap();
        let committed = std::slice::from_ref(&self.committed);
        self.task = task(&self.application, self.storage.clone(), work, committed);
    }
}

#[test]
fn a_store_equals_a_map_randomized() {
    for seed in klamm_testing::random::seeds(0..30) {
        let (mut rng, model) = (SeededRng::new(seed), Arc::new(Mutex::new(Model::default())));
        let shared = model.clone();
        let work: Work = Arc::new(move |context, record| shared.lock().unwrap().step(context, record));
        let (mut host, mut committed) = (Host::new(seed % 3 > 0, &work), Model::default());
        let first_offset = rng.below(1 << 40) as i64;
        for now in 0..400 {
            host.task.receive(0, record(first_offset + now, now));
            assert_eq!(host.task.process(1, 0, &mut host.outbox).unwrap(), 1);
            let event = rng.below(80);
            if event < 6 {
                host.commit();
                committed = model.lock().unwrap().clone();
            }
            match event {
                0..5 => host.task.committed(&|_| Some(host.changelog.len() as i64), 0).unwrap(),
                // A crash after the commit, before it, or with the loss of the disk.
                5..8 => {
                    if event == 7 {
                        host.storage.clear().unwrap();
                    }
                    host.restart(&work);
                    *model.lock().unwrap() = committed.clone();
                }
                _ => {}
            }
        }
    }
}
