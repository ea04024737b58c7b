//! The groups of DescribeGroups and of ConsumerGroupDescribe, described one after the other.

use klamm_metadata::ResponseBudget;
use klamm_node_host::waiting::gather::pause;

/// Size of a group in the response after which other requests run.
const LARGE_BYTES: usize = 16 * 1024;

/// Describes groups until the response has `response_max` bytes, and refuses the others, because a request may name a
/// group often. `describe` also returns the approximate size of the group.
pub async fn describe_all<G>(
    group_ids: Vec<String>,
    response_max: usize,
    describe: impl Fn(String) -> (G, usize),
    refuse: impl Fn(String) -> G,
) -> Vec<G> {
    let mut budget = ResponseBudget::new(response_max);
    let mut groups = Vec::with_capacity(group_ids.len());
    for group_id in group_ids {
        if budget.is_full() {
            groups.push(refuse(group_id));
            continue;
        }
        let (group, bytes) = describe(group_id);
        budget.take(bytes);
        groups.push(group);
        if bytes > LARGE_BYTES {
            pause().await;
        }
    }
    groups
}
