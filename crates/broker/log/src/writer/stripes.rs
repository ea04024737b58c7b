//! Sets of stripes, as the bits of a number.

pub const STRIPES_MAX: usize = u64::BITS as usize;

/// The stripe of log number `log`. The number of `stripes` is a power of two.
pub fn stripe_of(log: u64, stripes: usize) -> usize {
    log as usize & (stripes - 1)
}

/// The stripes of a set from `first` on, and then those below it.
pub fn in_turn(set: u64, first: usize) -> impl Iterator<Item = usize> {
    let mut rest = set.rotate_right(first as u32);
    std::iter::from_fn(move || {
        let lowest = rest.trailing_zeros() as usize;
        rest &= rest.checked_sub(1)?;
        Some((first + lowest) % STRIPES_MAX)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_stripe_has_one_turn() {
        let set = 1 << 63 | 0b10_0101;
        assert_eq!(Vec::from_iter(in_turn(set, 3)), [5, 63, 0, 2]);
        assert_eq!(Vec::from_iter(in_turn(set, STRIPES_MAX)), [0, 2, 5, 63]);
        assert_eq!(in_turn(0, 7).count(), 0);
    }
}
