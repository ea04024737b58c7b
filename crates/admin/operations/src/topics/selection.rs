//! The partitions that a change names, and its result for each of them.

use std::collections::BTreeSet;

use klamm_client_core::{ClientFault, TopicPartition};

use crate::brokers::layout::Layout;
use crate::{Fault, Result};

/// These partitions of each topic in the layout, or all if there are no indexes.
///
/// # Errors
/// A topic or partition does not exist.
pub fn select(layout: &Layout, indexes: &[i32]) -> Result<Vec<TopicPartition>> {
    if let Some(fault) = layout.refused.values().next() {
        return Err(fault.clone());
    }
    if indexes.is_empty() {
        return Ok(layout.partition_ids().collect());
    }
    let ids = layout
        .topics
        .keys()
        .flat_map(|name| indexes.iter().map(|index| TopicPartition::new(name.clone(), *index)));
    BTreeSet::from_iter(ids).into_iter().map(|id| layout.partition(&id).map(|_| id)).collect()
}

/// # Errors
/// The fault of the first partition that has failed, with the number of those that have succeeded.
pub fn all_succeeded<T>(
    results: impl IntoIterator<Item = (TopicPartition, std::result::Result<T, ClientFault>)>,
) -> Result<()> {
    let (done, failed): (Vec<_>, Vec<_>) = results.into_iter().partition(|(_, result)| result.is_ok());
    let count = failed.len();
    let Some((id, Err(fault))) = failed.into_iter().next() else { return Ok(()) };
    let fault = Fault::from(fault).context(id);
    Err(match done.len() {
        0 => fault,
        done => fault.context(format!("only {done} of {} partitions were changed", done + count)),
    })
}

#[cfg(test)]
mod tests {
    use klamm_client_core::ErrorCode;

    use super::*;

    #[test]
    fn one_failed_partition_fails_the_change() {
        let done = (TopicPartition::new("a", 0), Ok(()));
        let failed = (TopicPartition::new("a", 1), Err(ClientFault::refused(ErrorCode::PolicyViolation)));
        assert_eq!(all_succeeded([done.clone()]), Ok(()));
        let fault = all_succeeded([done, failed]).expect_err("a partition has failed");
        assert_eq!(fault.message, "only 1 of 2 partitions were changed: a-1: policy violation");
    }
}
