//! Quotas of clients (KIP-13, KIP-55, KIP-124, KIP-599, KIP-612). Kafka: `ClientQuotaManager`, `ConnectionQuotas`.
//!
//! ```text
//! user, client id ─► Limits: the most specific quota ─► Accounts: the usage of all clients that share it ─► throttle time
//! ```
//! * `kind` – what quotas limit
//! * `limits` – which quota applies to a client; `accounts` – bounded memory for the usage of clients
//! * `rate` – rates over a window of samples; `token_bucket` – rates with a burst
//! * `clients` – bytes, request time and controller mutations; `addresses` – new connections

mod accounts;
mod addresses;
mod clients;
mod kind;
mod limits;
mod rate;
#[cfg(test)]
mod tests;
mod token_bucket;

pub use addresses::{AddressQuotas, parse_address};
pub use clients::{Admitted, ClientQuotas, FetchCharge, UsageMetrics};
pub use kind::{CLIENT_ID, CONNECTION_CREATION_RATE, IP, QuotaKind, USER};
pub use limits::{Client, Limits, Name, Sharing};
