//! Timers of groups.

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum TimerKey {
    /// End of a session in a classic group. Also set for a member id that was given out and has not joined.
    Heartbeat { group_id: String, member_id: String },
    /// End of the rebalance timeout.
    Join { group_id: String },
    /// End of the time in which members must send SyncGroup.
    Sync { group_id: String },
    /// End of a session in a consumer group.
    Session { group_id: String, member_id: String },
    /// End of the time in which a member of a consumer group must revoke partitions, or join or sync if it uses the classic
    /// protocol.
    Step { group_id: String, member_id: String },
    /// End of the time in which an empty streams group waits for more members.
    Delay { group_id: String },
}

impl TimerKey {
    /// All timers of a member of a consumer group.
    pub fn of_member(group_id: &str, member_id: &str) -> [TimerKey; 2] {
        let group_id = group_id.to_owned();
        let member_id = member_id.to_owned();
        [
            TimerKey::Session { group_id: group_id.clone(), member_id: member_id.clone() },
            TimerKey::Step { group_id, member_id },
        ]
    }

    pub fn group_id(&self) -> &str {
        match self {
            TimerKey::Heartbeat { group_id, .. }
            | TimerKey::Join { group_id }
            | TimerKey::Sync { group_id }
            | TimerKey::Delay { group_id }
            | TimerKey::Session { group_id, .. }
            | TimerKey::Step { group_id, .. } => group_id,
        }
    }
}
