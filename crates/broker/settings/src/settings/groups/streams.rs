//! Settings of streams groups (KIP-1071): those of the broker, and those of a single group within the broker's bounds.
//! Kafka: `GroupCoordinatorConfig`, `GroupConfig`.

use std::ops::RangeInclusive;

use klamm_config::Properties;

use crate::settings::values::Values;

/// `group.streams.*`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupSettings {
    /// Whether `group.coordinator.rebalance.protocols` has `streams`.
    pub is_enabled: bool,
    /// Maximum number of members of a group.
    pub members_max: usize,
    /// Maximum number of active tasks of a group.
    pub tasks_max: usize,
    /// Maximum memory of the description of a topology; 0 if none are kept.
    pub description_bytes_max: usize,
    /// For groups without settings of their own.
    pub defaults: StreamsGroupConfig,
    session_timeouts_ms: RangeInclusive<i32>,
    heartbeat_intervals_ms: RangeInclusive<i32>,
    assignment_intervals_ms: RangeInclusive<i32>,
    task_offset_interval_ms_min: i32,
    standby_replicas_max: i32,
}

/// The settings in effect for one group; times in milliseconds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupConfig {
    pub session_timeout_ms: i32,
    pub heartbeat_interval_ms: i32,
    /// Minimum time between two target assignments.
    pub assignment_interval_ms: i32,
    /// Time that an empty group waits for more members.
    pub initial_rebalance_delay_ms: i32,
    pub standby_replicas: i32,
    /// Client tags that every member should have.
    pub rack_aware_tags: Vec<String>,
    /// These two are only passed on to the members.
    pub task_offset_interval_ms: i32,
    pub acceptable_recovery_lag: i64,
}

/// The defaults of the table.
impl Default for StreamsGroupSettings {
    fn default() -> StreamsGroupSettings {
        static DEFAULTS: std::sync::LazyLock<StreamsGroupSettings> = std::sync::LazyLock::new(|| {
            let (values, _missing) = Values::read(Properties::new(), &Properties::new());
            StreamsGroupSettings::from_values(&values)
        });
        DEFAULTS.clone()
    }
}

impl StreamsGroupSettings {
    pub(super) fn from_values(values: &Values) -> StreamsGroupSettings {
        let int = |rest: &str| values.int(&format!("group.streams.{rest}"));
        let bounds = |rest: &str| int(&format!("min.{rest}"))..=int(&format!("max.{rest}"));
        let size = |name: &str| values.int(name).unsigned_abs() as usize;
        StreamsGroupSettings {
            is_enabled: values.list("group.coordinator.rebalance.protocols").iter().any(|it| it == "streams"),
            members_max: size("group.streams.max.size"),
            tasks_max: size("klamm.group.streams.max.tasks"),
            description_bytes_max: size("klamm.group.streams.max.description.bytes"),
            defaults: StreamsGroupConfig {
                session_timeout_ms: int("session.timeout.ms"),
                heartbeat_interval_ms: int("heartbeat.interval.ms"),
                assignment_interval_ms: int("assignment.interval.ms"),
                initial_rebalance_delay_ms: int("initial.rebalance.delay.ms"),
                standby_replicas: int("num.standby.replicas"),
                rack_aware_tags: values.list("group.streams.rack.aware.assignment.tags").to_vec(),
                task_offset_interval_ms: int("task.offset.interval.ms"),
                acceptable_recovery_lag: values.long("group.streams.acceptable.recovery.lag"),
            },
            session_timeouts_ms: bounds("session.timeout.ms"),
            heartbeat_intervals_ms: bounds("heartbeat.interval.ms"),
            assignment_intervals_ms: bounds("assignment.interval.ms"),
            task_offset_interval_ms_min: int("min.task.offset.interval.ms"),
            standby_replicas_max: int("max.standby.replicas"),
        }
    }

    /// The settings of a group with these configs. The bounds may have changed after a value was set, and invalid values,
    /// which another version may have written, are left out.
    pub fn of_group(&self, own: Option<&Properties>) -> StreamsGroupConfig {
        let mut config = self.defaults.clone();
        let Some(own) = own else { return config };
        let numbers = [
            ("streams.session.timeout.ms", &mut config.session_timeout_ms, &self.session_timeouts_ms),
            (
                "streams.heartbeat.interval.ms",
                &mut config.heartbeat_interval_ms,
                &self.heartbeat_intervals_ms,
            ),
            (
                "streams.assignment.interval.ms",
                &mut config.assignment_interval_ms,
                &self.assignment_intervals_ms,
            ),
            ("streams.initial.rebalance.delay.ms", &mut config.initial_rebalance_delay_ms, &(0..=i32::MAX)),
            ("streams.num.standby.replicas", &mut config.standby_replicas, &(0..=self.standby_replicas_max)),
            (
                "streams.task.offset.interval.ms",
                &mut config.task_offset_interval_ms,
                &(self.task_offset_interval_ms_min..=i32::MAX),
            ),
        ];
        for (name, value, bounds) in numbers {
            if let Some(own) = own.get(name).and_then(|text| text.trim().parse::<i32>().ok()) {
                *value = own.max(*bounds.start()).min(*bounds.end());
            }
        }
        if let Some(lag) =
            own.get("streams.acceptable.recovery.lag").and_then(|text| text.trim().parse().ok())
        {
            config.acceptable_recovery_lag = lag;
        }
        if let Some(tags) = own.get("streams.rack.aware.assignment.tags") {
            let tags = tags.split(',').map(str::trim).filter(|tag| !tag.is_empty());
            config.rack_aware_tags = tags.map(str::to_owned).collect();
        }
        config
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_a_group_stay_within_the_bounds_of_the_broker() {
        let own = [
            ("streams.session.timeout.ms", "1"),
            ("streams.heartbeat.interval.ms", " 6000"),
            ("streams.assignment.interval.ms", "soon"),
            ("streams.num.standby.replicas", "9"),
            ("streams.rack.aware.assignment.tags", "zone, rack"),
        ];
        let own = own.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
        let it = StreamsGroupSettings::default().of_group(Some(&own));
        let numbers =
            [it.session_timeout_ms, it.heartbeat_interval_ms, it.assignment_interval_ms, it.standby_replicas];
        assert_eq!(numbers, [45_000, 6_000, 1_000, 2]);
        assert_eq!(it.rack_aware_tags, ["zone", "rack"]);
    }
}
