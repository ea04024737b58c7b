//! Whatever items are retried, the documents end as if each item had been applied once and in order.

use std::collections::BTreeMap;

use klamm_base::rng::{Rng, SeededRng};
use klamm_connect_api::Failure;

use super::super::bulk::{Bulk, Item, RequestLimits};
use super::super::outcome::{Operation, Outcome};

/// The documents of a server: for each id its version, and for each field the record that has set it.
#[derive(Debug, Default, PartialEq)]
struct Model(BTreeMap<usize, (Option<i64>, BTreeMap<usize, usize>)>);

impl Model {
    fn apply(&mut self, item: &Item) -> Outcome {
        let (version, fields) = self.0.entry(item.lines.start).or_default();
        if item.version.is_some() && item.version <= *version {
            return Outcome::Conflict(String::new());
        }
        *version = item.version;
        if item.operation != Operation::Update {
            fields.clear();
        }
        if item.operation != Operation::Delete {
            fields.insert(item.record % 3, item.record);
        }
        Outcome::Done
    }
}

#[test]
fn retries_keep_the_order_of_each_key_randomized() {
    for seed in klamm_testing::random::seeds(0..400) {
        let (mut random, is_upsert) = (SeededRng::new(seed), seed % 2 == 0);
        let mut bulk = Bulk::new(RequestLimits { count: 1 + random.below(20) as usize, bytes: 15 });
        let mut expected = Model::default();
        let mut server = Model::default();
        bulk.text = b"abcd".to_vec();
        for record in 0..30 {
            let (key, write) =
                (random.below(4) as usize, if is_upsert { Operation::Update } else { Operation::Index });
            let operation = if random.below(4) == 0 { Operation::Delete } else { write };
            let version = (!is_upsert).then_some(record as i64);
            let item = Item { record, operation, version, lines: key..key + 1, document: Some(key..key + 1) };
            expected.apply(&item);
            bulk.push(item);
        }
        while let Some((items, _)) = bulk.next_request() {
            let busy = || Outcome::Retry(Failure::transient("busy"));
            let outcomes = items
                .iter()
                .map(|item| if random.below(3) == 0 { busy() } else { server.apply(item) })
                .collect();
            assert_eq!(bulk.settle(outcomes).refused, [], "a retry must not cause a conflict");
        }
        assert_eq!(server, expected);
    }
}
