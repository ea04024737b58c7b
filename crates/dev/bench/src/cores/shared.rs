//! Adds up samples by the address that they belong to.

use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of places in the name of an address.
const PLACES_NAMED: usize = 2;

pub struct Sample<'a> {
    pub address: u64,
    pub thread: &'a str,
    /// A function, or a line of the source.
    pub place: &'a str,
    pub amount: f64,
}

#[derive(Default)]
struct Uses<'a> {
    threads: BTreeSet<&'a str>,
    by_place: BTreeMap<&'a str, f64>,
}

/// The sum for each address that several threads use. It is named after the places with the largest amounts.
pub fn sums<'a>(samples: impl Iterator<Item = Sample<'a>>) -> Vec<(String, f64)> {
    let mut by_address = BTreeMap::<u64, Uses<'a>>::new();
    for Sample { address, thread, place, amount } in samples {
        let uses = by_address.entry(address).or_default();
        uses.threads.insert(thread);
        *uses.by_place.entry(place).or_default() += amount;
    }
    let named = |uses: Uses<'a>| {
        let mut places = Vec::from_iter(uses.by_place);
        places.sort_by(|(_, one), (_, other)| other.total_cmp(one));
        let names: Vec<&str> = places.iter().take(PLACES_NAMED).map(|(place, _)| *place).collect();
        (names.join(", "), places.iter().map(|(_, amount)| amount).sum())
    };
    by_address.into_values().filter(|uses| uses.threads.len() > 1).map(named).collect()
}
