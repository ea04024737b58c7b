//! Quotas of users, client ids and addresses.
//!
//! - `entity`: whose quotas; `units`: their keys and values; `list`; `alter`

mod alter;
mod entity;
mod list;
mod units;

pub use alter::{AlterQuotas, AlteredQuota, AlteredQuotas};
pub use entity::QuotaEntity;
pub use list::{EntityQuotas, QuotaQuery, QuotaSort, all, list};
pub use units::{Quota, QuotaAmount, QuotaKey};
