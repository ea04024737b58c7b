//! Transactions, as their coordinators and the leaders of their partitions know them (KIP-664).
//!
//! - [`transaction`]: one transactional id; [`list`]: all; [`terminate`]: ends one through its coordinator
//! - [`producers`]: the producers of partitions; [`hanging`]: finds and aborts what no coordinator will end

pub mod hanging;
pub mod list;
pub mod producers;
pub mod terminate;
pub mod transaction;
