//! What the requester may do with topics, asked name by name.

use klamm_base::ErrorCode;

use super::decision::ApiError;

/// Kafka: the filters `ControllerApis` hands down.
pub struct TopicRights<'a> {
    /// CREATE (or CREATE on the cluster) when making topics, DELETE when deleting them.
    pub may_change: &'a dyn Fn(&str) -> bool,
    /// DESCRIBE: may know that the topic exists.
    pub may_describe: &'a dyn Fn(&str) -> bool,
    /// DESCRIBE_CONFIGS: may see the configuration of a new topic.
    pub may_describe_configs: &'a dyn Fn(&str) -> bool,
    /// Counts partitions that are about to be created or deleted against `controller_mutation_rate`; false refuses them.
    pub may_mutate: &'a dyn Fn(usize) -> bool,
    /// ALTER on the cluster: may choose the id of a new topic, which gives it the remote segments with that id.
    pub may_restore: bool,
}

impl TopicRights<'_> {
    /// # Errors
    /// THROTTLING_QUOTA_EXCEEDED
    pub(super) fn check_quota(&self, partitions: usize) -> Result<(), ApiError> {
        match (self.may_mutate)(partitions) {
            true => Ok(()),
            false => Err(ApiError::bare(ErrorCode::ThrottlingQuotaExceeded)),
        }
    }
}

impl TopicRights<'static> {
    /// Everything, as without an authorizer and quotas.
    pub const ALL: TopicRights<'static> = TopicRights {
        may_change: &|_| true,
        may_describe: &|_| true,
        may_describe_configs: &|_| true,
        may_mutate: &|_| true,
        may_restore: true,
    };
}
