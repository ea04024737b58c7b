//! Settings of client quotas.

use crate::fault::ConfigFault;
use crate::settings::values::Values;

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

impl QuotaSettings {
    pub(super) fn from_values(values: &Values) -> Result<QuotaSettings, ConfigFault> {
        let window = |samples, seconds| QuotaWindow {
            samples: values.int(samples).unsigned_abs(),
            sample_ms: values.long(seconds) * 1000,
        };
        Ok(QuotaSettings {
            window: window("quota.window.num", "quota.window.size.seconds"),
            controller_window: window("controller.quota.window.num", "controller.quota.window.size.seconds"),
            bytes_max: values.int("klamm.max.quota.bytes").unsigned_abs() as usize,
            usage_bytes_max: values.int("klamm.max.quota.usage.bytes").unsigned_abs() as usize,
        })
    }
}
