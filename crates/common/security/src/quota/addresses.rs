//! The rate of new connections from each address (KIP-612). Kafka: `ConnectionQuotas`.

use core::net::{IpAddr, Ipv4Addr};
use std::collections::HashMap;

use klamm_base::Mono;
use klamm_config::quotas::{QuotaSettings, QuotaWindow};

use super::accounts::Accounts;
use super::rate::Rate;

/// The address of an entity of the type `ip`. The only host name that needs no resolver is `localhost`.
pub fn parse_address(name: &str) -> Option<IpAddr> {
    if name.eq_ignore_ascii_case("localhost") {
        return Some(Ipv4Addr::LOCALHOST.into());
    }
    let address = match name.strip_prefix('[').and_then(|name| name.strip_suffix(']')) {
        Some(inside) => IpAddr::V6(inside.parse().ok()?),
        None => name.parse().ok()?,
    };
    Some(address.to_canonical())
}

/// The accounts of new connections, by address. Addresses without a quota have no account.
#[derive(Debug)]
pub struct AddressQuotas {
    window: QuotaWindow,
    /// `None` is the default.
    limits: HashMap<Option<IpAddr>, f64>,
    accounts: Accounts<IpAddr, Rate>,
}

impl AddressQuotas {
    pub fn new(settings: &QuotaSettings) -> AddressQuotas {
        let accounts = Accounts::new(settings.usage_bytes_max);
        AddressQuotas { window: settings.window, limits: HashMap::new(), accounts }
    }

    /// Replaces the quotas. The address `None` is the default. Limits that are not above 0 are ignored.
    pub fn set_limits(&mut self, limits: impl IntoIterator<Item = (Option<IpAddr>, f64)>) {
        self.limits = limits.into_iter().filter(|(_, limit)| *limit > 0.0).collect();
        if self.limits.is_empty() {
            self.accounts.clear();
        }
    }

    /// Counts a new connection.
    ///
    /// # Errors
    /// The connection exceeds the quota and is not counted. It must be closed after this number of milliseconds.
    pub fn admit(&mut self, address: IpAddr, now: Mono) -> Result<(), i32> {
        let address = address.to_canonical();
        let Some(&limit) = self.limits.get(&Some(address)).or_else(|| self.limits.get(&None)) else {
            return Ok(());
        };
        let window = self.window;
        let now_ms = now.ms_since(Mono::ZERO);
        let rate = self.accounts.open(address, Rate::heap_bytes(window), now);
        rate.record(window, 1.0, now_ms);
        match rate.measure(window, now_ms).throttle_ms(limit) {
            0 => Ok(()),
            throttle_ms => {
                rate.record(window, -1.0, now_ms);
                Err(window.at_most_one_sample(throttle_ms))
            }
        }
    }
}
