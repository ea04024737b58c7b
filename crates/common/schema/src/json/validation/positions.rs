//! A set of positions of items or properties, with at most one bit for each.

#[derive(Clone, Default)]
pub(super) struct Positions {
    /// All positions below this one are in the set. A rule that evaluates every part therefore needs no bits.
    leading: usize,
    bits: Vec<u64>,
}

impl Positions {
    pub fn contains(&self, position: usize) -> bool {
        position < self.leading
            || self.bits.get(position / 64).is_some_and(|word| word >> (position % 64) & 1 == 1)
    }

    pub fn insert(&mut self, position: usize) {
        if position == self.leading {
            self.leading += 1;
        } else if position > self.leading {
            self.bits.resize(self.bits.len().max(position / 64 + 1), 0);
            self.bits[position / 64] |= 1 << (position % 64);
        }
    }

    pub fn add_all(&mut self, other: &Positions) {
        self.leading = self.leading.max(other.leading);
        self.bits.resize(self.bits.len().max(other.words()), 0);
        self.bits.iter_mut().zip(&other.bits).for_each(|(word, added)| *word |= added);
    }

    /// Number of 64-bit words that the set occupies.
    pub fn words(&self) -> usize {
        self.bits.len()
    }
}

#[cfg(test)]
mod tests {
    use super::Positions;

    #[test]
    fn the_size_does_not_depend_on_how_often_a_position_is_added() {
        let (mut all, mut odd, mut union) =
            (Positions::default(), Positions::default(), Positions::default());
        (0..100).for_each(|position| all.insert(position));
        (1..640).step_by(2).for_each(|position| odd.insert(position));
        for _ in 0..300 {
            union.add_all(&odd);
            union.add_all(&all);
        }
        assert_eq!((all.words(), union.words()), (0, 10));
        assert!((0..700).all(|at| union.contains(at) == (at < 100 || at < 640 && at % 2 == 1)));
    }
}
