//! How well the batches of a topic compress, so that `batch.size` applies to their compressed size (Kafka:
//! `CompressionRatioEstimator`).

/// Compressed size divided by uncompressed size; `None` before the first batch.
#[derive(Clone, Copy, Debug, Default)]
pub struct Ratio(Option<f32>);

impl Ratio {
    /// Limits the memory of a batch before its compression.
    const MIN: f32 = 1.0 / 16.0;
    /// Leaves room for batches that compress less well than the last ones.
    const MARGIN: f32 = 1.05;

    pub fn is_known(self) -> bool {
        self.0.is_some()
    }

    /// The ratio for a new batch.
    pub fn expected(self) -> f32 {
        self.0.map_or(1.0, |ratio| (ratio * Ratio::MARGIN).clamp(Ratio::MIN, 1.0))
    }

    /// A worse ratio counts at once, because a batch that is too large may have to be split. A better one counts half.
    pub fn observe(&mut self, observed: f32) {
        self.0 = Some(self.0.map_or(observed, |known| observed.max(known.midpoint(observed))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_estimate_improves_slowly_and_worsens_at_once() {
        let mut ratio = Ratio::default();
        assert_eq!(ratio.expected(), 1.0);
        let mut after = |observed| {
            ratio.observe(observed);
            (ratio.expected() * 1000.0).round()
        };
        assert_eq!([0.4, 0.2, 0.8, 1.1].map(&mut after), [420.0, 315.0, 840.0, 1000.0]);
        assert_eq!([0.0; 8].map(after)[7], 63.0);
    }
}
