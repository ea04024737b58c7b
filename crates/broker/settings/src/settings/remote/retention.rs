//! The order of copy lag, local retention and retention. Kafka: `LogConfig`, `DynamicLogConfig`.

use crate::fault::RetentionFault;

/// Names of the whole retention, the local retention and the copy lag.
pub(crate) type RetentionNames = [&'static str; 3];

pub(crate) const TOPIC_TIME: RetentionNames = ["retention.ms", "local.retention.ms", "remote.copy.lag.ms"];
pub(crate) const TOPIC_SIZE: RetentionNames =
    ["retention.bytes", "local.retention.bytes", "remote.copy.lag.bytes"];
pub(crate) const BROKER_TIME: RetentionNames =
    ["log.retention.ms", "log.local.retention.ms", "log.remote.copy.lag.ms"];
pub(crate) const BROKER_SIZE: RetentionNames =
    ["log.retention.bytes", "log.local.retention.bytes", "log.remote.copy.lag.bytes"];

/// The local retention that means the whole retention.
const AS_WHOLE: i64 = -2;
/// The copy lag that means the local retention.
const AS_LOCAL: i64 = -1;

/// The three limits of one unit, as they are set.
#[derive(Clone, Copy)]
pub(crate) struct Retention {
    pub names: RetentionNames,
    pub whole: i64,
    pub local: i64,
    pub lag: i64,
}

impl Retention {
    pub fn local_in_effect(&self) -> i64 {
        if self.local == AS_WHOLE { self.whole } else { self.local }
    }

    pub fn lag_in_effect(&self) -> i64 {
        if self.lag == AS_LOCAL { self.local_in_effect() } else { self.lag }
    }

    /// Refuses a local retention above the whole one.
    pub fn check_local(&self) -> Result<(), RetentionFault> {
        let [whole, local, _] = self.names;
        let most = self.whole;
        match self.local {
            _ if most < 0 => Ok(()),
            -1 => Err(RetentionFault::LocalUnlimited { local, whole, most }),
            value if value > most => Err(RetentionFault::LocalMore { local, whole, value, most }),
            _ => Ok(()),
        }
    }

    /// Refuses a copy lag above the local retention.
    pub fn check_lag(&self) -> Result<(), RetentionFault> {
        let [_, local, lag] = self.names;
        let most = self.local_in_effect();
        match most >= 0 && self.lag > most {
            true => Err(RetentionFault::CopyLag { lag, local, value: self.lag, most }),
            false => Ok(()),
        }
    }

    /// Refuses a local retention of its own, for a topic that copies nothing.
    pub fn check_without_copies(&self) -> Result<(), RetentionFault> {
        let [whole, local, _] = self.names;
        match self.local_in_effect() == self.whole {
            true => Ok(()),
            false => Err(RetentionFault::LocalWithoutCopies { local, whole }),
        }
    }
}
