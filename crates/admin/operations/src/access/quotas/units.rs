//! The kinds of quotas, and their values as people write them.

use std::fmt;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::words::words;
use crate::{Fault, Result, units};

/// Units of bytes, from the largest to the smallest.
const BYTE_UNITS: [(&str, f64); 7] = [
    ("GiB", 1_073_741_824.0),
    ("GB", 1e9),
    ("MiB", 1_048_576.0),
    ("MB", 1e6),
    ("KiB", 1024.0),
    ("kB", 1e3),
    ("B", 1.0),
];

words! {
    /// What a quota limits on each broker. Addresses have only `connection_creation_rate`, and only they have it.
    QuotaKey {
        Produce = "producer_byte_rate",
        Consume = "consumer_byte_rate",
        Requests = "request_percentage",
        Mutations = "controller_mutation_rate",
        Connections = "connection_creation_rate",
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, JsonSchema)]
pub struct Quota {
    /// Bytes, partitions or connections per second, or percent of one thread.
    pub value: f64,
    /// The exact value with its unit, such as `10 MB/s`.
    pub text: String,
}

/// A number, or text such as `10 MB/s`, `512KiB` or `50%`.
#[derive(Clone, Debug, PartialEq, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum QuotaAmount {
    Number(f64),
    Text(String),
}

impl fmt::Display for QuotaAmount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            QuotaAmount::Number(number) => number.fmt(f),
            QuotaAmount::Text(text) => f.write_str(text.trim()),
        }
    }
}

impl QuotaKey {
    pub(super) fn option(self) -> &'static str {
        match self {
            QuotaKey::Produce => "producer-byte-rate",
            QuotaKey::Consume => "consumer-byte-rate",
            QuotaKey::Requests => "request-percentage",
            QuotaKey::Mutations => "controller-mutation-rate",
            QuotaKey::Connections => "connection-creation-rate",
        }
    }

    pub(super) fn quota(self, value: f64) -> Quota {
        let text = match self {
            QuotaKey::Produce | QuotaKey::Consume => {
                let is_exact = |(_, size): &(&str, f64)| value >= *size && (value * 10.0) % size == 0.0;
                let (unit, size) = BYTE_UNITS.into_iter().find(is_exact).unwrap_or(("B", 1.0));
                format!("{} {unit}/s", value / size)
            }
            QuotaKey::Requests => format!("{value} %"),
            QuotaKey::Mutations | QuotaKey::Connections => format!("{value}/s"),
        };
        Quota { value, text }
    }

    pub(super) fn read(self, amount: &QuotaAmount) -> Result<Quota> {
        let text = amount.to_string();
        let value =
            self.number(&text.replace([' ', '_'], "")).filter(|value| value.is_finite() && *value > 0.0);
        value.map(|value| self.quota(value)).ok_or_else(|| {
            let example =
                self.quota(if matches!(self, QuotaKey::Produce | QuotaKey::Consume) { 1e7 } else { 50.0 });
            let fault = Fault::invalid(format!("'{text}' is not a value of {self}"));
            fault.with_remedy(format!("Give a number above 0, such as {}.", example.text))
        })
    }

    fn number(self, text: &str) -> Option<f64> {
        let rate = text.strip_suffix("/s").unwrap_or(text);
        match self {
            QuotaKey::Produce | QuotaKey::Consume => units::size(rate).ok().map(|bytes| bytes as f64),
            QuotaKey::Requests => text.strip_suffix('%').unwrap_or(text).parse().ok(),
            QuotaKey::Mutations | QuotaKey::Connections => rate.parse().ok(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(key: QuotaKey, text: &str) -> Option<Quota> {
        key.read(&QuotaAmount::Text(text.into())).ok()
    }

    #[test]
    fn values_are_read_as_typed_and_shown_exactly() {
        for (key, typed, value, shown) in [
            (QuotaKey::Produce, " 10mb/s", 1e7, "10 MB/s"),
            (QuotaKey::Produce, "1.5 MiB", 1_572_864.0, "1.5 MiB/s"),
            (QuotaKey::Consume, "2K", 2048.0, "2 KiB/s"),
            (QuotaKey::Consume, "1_048_577", 1_048_577.0, "1048577 B/s"),
            (QuotaKey::Requests, "12.5%", 12.5, "12.5 %"),
            (QuotaKey::Connections, "20", 20.0, "20/s"),
        ] {
            let quota = Some(Quota { value, text: shown.into() });
            assert_eq!((read(key, typed), read(key, shown)), (quota.clone(), quota), "{typed}");
        }
    }

    #[test]
    fn other_text_is_refused() {
        for text in ["", "0", "-1", "NaN", "inf", "1e999", "1,5 MB", "10 Mbit/s", "MB", "5%"] {
            assert_eq!(read(QuotaKey::Produce, text), None, "{text}");
        }
        assert_eq!(read(QuotaKey::Requests, "5 MB"), None);
    }
}
