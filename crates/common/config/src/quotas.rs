//! Settings of client quotas.

#[derive(Clone, Debug, PartialEq)]
pub struct QuotaSettings {
    /// `quota.window.num` and `quota.window.size.seconds`
    pub window: QuotaWindow,
    /// `controller.quota.window.num` and `controller.quota.window.size.seconds`
    pub controller_window: QuotaWindow,
    /// `klamm.max.quota.bytes`
    pub bytes_max: usize,
    /// `klamm.max.quota.usage.bytes`
    pub usage_bytes_max: usize,
}

/// The time over which a rate is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuotaWindow {
    /// Number of samples, at least 1.
    pub samples: u32,
    /// Duration of one sample, at least 1,000 ms.
    pub sample_ms: i64,
}

impl QuotaWindow {
    pub fn total_ms(self) -> i64 {
        self.sample_ms.saturating_mul(self.samples.into())
    }

    pub fn at_most_one_sample(self, ms: i32) -> i32 {
        ms.min(i32::try_from(self.sample_ms).unwrap_or(i32::MAX))
    }
}
