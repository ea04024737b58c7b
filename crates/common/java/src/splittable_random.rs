//! Java's `SplittableRandom`: the same numbers from the same seed.

pub struct SplittableRandom {
    seed: u64,
}

impl SplittableRandom {
    pub fn new(seed: i64) -> SplittableRandom {
        SplittableRandom { seed: seed.cast_unsigned() }
    }

    fn next(&mut self) -> i32 {
        const GOLDEN_GAMMA: u64 = 0x9e37_79b9_7f4a_7c15;
        self.seed = self.seed.wrapping_add(GOLDEN_GAMMA);
        let mixed = (self.seed ^ (self.seed >> 33)).wrapping_mul(0x62a9_d9ed_7997_05f5);
        ((mixed ^ (mixed >> 28)).wrapping_mul(0xcb24_d0a5_c88c_35b3) >> 32) as i32
    }

    /// A number from 0 to `bound` - 1. Precondition: `bound` is positive.
    pub fn below(&mut self, bound: i32) -> i32 {
        let max = bound - 1;
        let random = self.next();
        if bound & max == 0 {
            return random & max;
        }
        let mut half = random.cast_unsigned() >> 1;
        loop {
            let result = half.cast_signed() % bound;
            // The last incomplete range would make small numbers more frequent.
            if half.cast_signed().wrapping_add(max).wrapping_sub(result) >= 0 {
                return result;
            }
            half = self.next().cast_unsigned() >> 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_those_of_java() {
        // Java 17: `new SplittableRandom(seed).nextInt(bound)`
        let numbers = |seed, bound| {
            let mut random = SplittableRandom::new(seed);
            [(); 8].map(|()| random.below(bound))
        };
        assert_eq!(numbers(0, 26), [24, 16, 7, 7, 13, 4, 1, 18]);
        assert_eq!(numbers(-7, 16), [10, 1, 11, 5, 11, 2, 1, 0]);
        assert_eq!(
            numbers(1, 2_000_000_000),
            [123372926, 1525588302, 317000881, 898013737, 612578211, 630951132, 1885901370, 1730195597]
        );
    }
}
