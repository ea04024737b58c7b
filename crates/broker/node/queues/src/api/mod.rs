//! The APIs of share groups that need the leaders of partitions.

pub mod describe_share_group_offsets;
pub mod share_acknowledge;
pub mod share_fetch;
