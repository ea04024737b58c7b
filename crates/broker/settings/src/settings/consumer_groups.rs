//! Settings of consumer groups (KIP-848): those of the broker, and those of a single group within the broker's bounds.
//! Kafka: `GroupCoordinatorConfig`, `GroupConfig`.

use std::sync::LazyLock;

use klamm_config::Properties;

use super::values::Values;

/// `group.consumer.*`; times in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsumerGroupSettings {
    pub session_timeout_ms: BoundedSetting,
    pub heartbeat_interval_ms: BoundedSetting,
    /// Minimum heartbeat interval after a new assignment.
    pub rebalance_heartbeat_interval_ms: i32,
    /// Minimum time between two target assignments of a group.
    pub assignment_interval_ms: BoundedSetting,
    /// Maximum number of members of a group.
    pub members_max: i32,
    /// The first one is used when the members name none.
    pub assignors: [Option<ServerAssignor>; 2],
    pub regex_refresh_interval_ms: i32,
    pub migration_policy: MigrationPolicy,
}

/// Settings of one group that replace those of the broker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConsumerGroupOverrides {
    pub session_timeout_ms: Option<i32>,
    pub heartbeat_interval_ms: Option<i32>,
    pub assignment_interval_ms: Option<i32>,
}

/// A setting that single groups can change within bounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BoundedSetting {
    pub value: i32,
    pub min: i32,
    pub max: i32,
}

/// An assignor of the coordinator, as opposed to those of clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServerAssignor {
    Uniform,
    Range,
}

/// Whether groups with members may change between the classic and the consumer protocol (Kafka:
/// `ConsumerGroupMigrationPolicy`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MigrationPolicy {
    Disabled,
    /// Classic groups may become consumer groups.
    Upgrade,
    /// Consumer groups may become classic groups.
    Downgrade,
    Bidirectional,
}

/// The defaults of the table.
impl Default for ConsumerGroupSettings {
    fn default() -> ConsumerGroupSettings {
        static DEFAULTS: LazyLock<ConsumerGroupSettings> = LazyLock::new(|| {
            let (values, _missing) = Values::read(Properties::new(), &Properties::new());
            ConsumerGroupSettings::from_values(&values)
        });
        *DEFAULTS
    }
}

impl ConsumerGroupSettings {
    pub(super) fn from_values(values: &Values) -> ConsumerGroupSettings {
        let bounded = |rest: &str| BoundedSetting {
            value: values.int(&format!("group.consumer.{rest}")),
            min: values.int(&format!("group.consumer.min.{rest}")),
            max: values.int(&format!("group.consumer.max.{rest}")),
        };
        let mut assignors =
            values.list("group.consumer.assignors").iter().map(|name| ServerAssignor::by_setting(name));
        let policy = values.text("group.consumer.migration.policy").and_then(MigrationPolicy::by_name);
        ConsumerGroupSettings {
            session_timeout_ms: bounded("session.timeout.ms"),
            heartbeat_interval_ms: bounded("heartbeat.interval.ms"),
            rebalance_heartbeat_interval_ms: values
                .int("klamm.group.consumer.rebalance.heartbeat.interval.ms"),
            assignment_interval_ms: bounded("assignment.interval.ms"),
            members_max: values.int("group.consumer.max.size"),
            assignors: [assignors.next().flatten(), assignors.next().flatten()],
            regex_refresh_interval_ms: values.int("group.consumer.regex.refresh.interval.ms"),
            migration_policy: policy.unwrap_or(MigrationPolicy::Bidirectional),
        }
    }

    /// The session timeout of a group.
    pub fn session_timeout_ms(&self, group: &ConsumerGroupOverrides) -> i32 {
        self.session_timeout_ms.or_override(group.session_timeout_ms)
    }

    /// The heartbeat interval for a member of a group: `suitable_ms` within the bounds, and never longer than the usual
    /// interval.
    pub fn heartbeat_interval_ms(&self, group: &ConsumerGroupOverrides, suitable_ms: i64) -> i32 {
        let usual = self.heartbeat_interval_ms.or_override(group.heartbeat_interval_ms);
        let suitable = i32::try_from(suitable_ms).unwrap_or(i32::MAX);
        suitable.max(self.rebalance_heartbeat_interval_ms).min(usual)
    }

    /// The minimum time between two target assignments of a group.
    pub fn assignment_interval_ms(&self, group: &ConsumerGroupOverrides) -> i32 {
        self.assignment_interval_ms.or_override(group.assignment_interval_ms)
    }

    /// The assignor for members that name none.
    pub fn default_assignor(&self) -> ServerAssignor {
        self.assignors.iter().flatten().next().copied().unwrap_or(ServerAssignor::Uniform)
    }

    /// Names of the assignors, for messages.
    pub fn assignor_names(&self) -> String {
        let names: Vec<&str> = self.assignors.iter().flatten().map(|assignor| assignor.name()).collect();
        names.join(", ")
    }

    /// Whether members may ask for the assignor of this name.
    pub fn has_assignor(&self, name: &str) -> bool {
        self.assignors.iter().flatten().any(|assignor| assignor.name() == name)
    }
}

impl ConsumerGroupOverrides {
    /// Reads the configs of a group. Invalid values, which another version may have written, are left out.
    pub fn from_properties(properties: &Properties) -> ConsumerGroupOverrides {
        let number = |name: &str| properties.get(name)?.trim().parse().ok();
        ConsumerGroupOverrides {
            session_timeout_ms: number("consumer.session.timeout.ms"),
            heartbeat_interval_ms: number("consumer.heartbeat.interval.ms"),
            assignment_interval_ms: number("consumer.assignment.interval.ms"),
        }
    }
}

impl BoundedSetting {
    /// The value for a group. The bounds may have changed after the group's own value was set.
    pub(super) fn or_override(self, own: Option<i32>) -> i32 {
        own.map_or(self.value, |own| own.max(self.min).min(self.max))
    }
}

impl ServerAssignor {
    pub const ALL: [ServerAssignor; 2] = [ServerAssignor::Uniform, ServerAssignor::Range];

    pub fn name(self) -> &'static str {
        match self {
            ServerAssignor::Uniform => "uniform",
            ServerAssignor::Range => "range",
        }
    }

    pub fn by_name(name: &str) -> Option<ServerAssignor> {
        ServerAssignor::ALL.into_iter().find(|assignor| assignor.name() == name)
    }

    /// An assignor as `group.consumer.assignors` names it: by its name, or by its class in Kafka.
    fn by_setting(name: &str) -> Option<ServerAssignor> {
        match name.strip_prefix("org.apache.kafka.coordinator.group.assignor.") {
            Some("UniformAssignor") => Some(ServerAssignor::Uniform),
            Some("RangeAssignor") => Some(ServerAssignor::Range),
            _ => ServerAssignor::by_name(name),
        }
    }
}

impl MigrationPolicy {
    /// The value of the setting, in any case.
    pub fn by_name(name: &str) -> Option<MigrationPolicy> {
        let all = [
            ("disabled", MigrationPolicy::Disabled),
            ("upgrade", MigrationPolicy::Upgrade),
            ("downgrade", MigrationPolicy::Downgrade),
            ("bidirectional", MigrationPolicy::Bidirectional),
        ];
        all.into_iter().find(|(known, _)| known.eq_ignore_ascii_case(name)).map(|(_, policy)| policy)
    }

    pub fn allows_upgrade(self) -> bool {
        matches!(self, MigrationPolicy::Upgrade | MigrationPolicy::Bidirectional)
    }

    pub fn allows_downgrade(self) -> bool {
        matches!(self, MigrationPolicy::Downgrade | MigrationPolicy::Bidirectional)
    }
}
