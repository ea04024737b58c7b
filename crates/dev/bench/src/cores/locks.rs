//! Reads the samples that a node writes with `KLAMM_LOCK_PROFILE`.

use super::shared::{Sample, sums};

/// The seconds under each lock that several threads have taken.
pub fn shared(samples: &str) -> Vec<(String, f64)> {
    sums(samples.lines().filter_map(parse))
}

/// `None` for a line that the node has not written completely.
fn parse(line: &str) -> Option<Sample<'_>> {
    let mut fields = line.splitn(4, ' ');
    let address = u64::from_str_radix(fields.next()?, 16).ok()?;
    let thread = fields.next()?;
    let nanos: f64 = fields.next()?.parse().ok()?;
    Some(Sample { address, thread, place: fields.next()?, amount: nanos / 1e9 })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_has_the_time_of_all_its_places_if_threads_share_it() {
        let samples =
            "a0 1 250000000 a.rs:1\nb0 1 900000000 a.rs:1\na0 2 500000000 b.rs:2\nb0 1 5 a.rs:1\nb0 2";
        assert_eq!(shared(samples), [("b.rs:2, a.rs:1".to_owned(), 0.75)]);
    }
}
