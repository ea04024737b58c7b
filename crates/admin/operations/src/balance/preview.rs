//! A plan for people, and for `kafka-reassign-partitions`.

use klamm_balance::directories::{self, Directory, Replica, Role};
use klamm_balance::{Broker, BrokerLoad, Disk, Goal, Load, Obstacle, plan};
use klamm_client_core::admin::log_dirs::LogDirDescription;
use klamm_client_core::{Cluster, ErrorCode, TopicPartition};
use klamm_settings::BalanceSettings;
use schemars::JsonSchema;
use serde::Serialize;

use super::Overrides;
use super::survey::{Controller, Survey};
use crate::Result;

const UNDER_KAFKA: &str = "Add no partitions to a topic and reassign none of them while it moves: Kafka's controller counts the new replica of a move as one of the partition's, so the replication factor can rise.";

/// With `version` and `partitions`, its JSON is a file for `kafka-reassign-partitions --execute`.
#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct BalancePlan {
    /// Always 1.
    pub version: u8,
    /// The partitions whose replicas change.
    pub partitions: Vec<PlannedMove>,
    pub directory_moves: Vec<DirectoryMove>,
    pub brokers: Vec<BrokerPlan>,
    pub copy_bytes: i64,
    pub bytes_per_second: i64,
    /// The time that the busiest broker needs at that rate, without records that arrive meanwhile.
    pub seconds: u64,
    /// What cannot move, with the reasons.
    pub obstacles: Vec<String>,
    pub warnings: Vec<String>,
    /// Whether the active controller carries out plans. Kafka's does not.
    pub controller_balances: bool,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct PlannedMove {
    pub topic: String,
    pub partition: i32,
    pub from: Vec<i32>,
    /// The new replicas. The first one is the preferred leader.
    pub replicas: Vec<i32>,
    /// 0 if only their order changes.
    pub copy_bytes: i64,
}

/// A replica that moves to another log directory of its broker.
#[derive(Debug, Serialize, JsonSchema)]
pub struct DirectoryMove {
    pub broker: i32,
    pub topic: String,
    pub partition: i32,
    pub from: String,
    pub to: String,
    pub copy_bytes: i64,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BrokerPlan {
    pub id: i32,
    pub rack: Option<String>,
    pub before: Share,
    pub after: Share,
}

/// What a broker carries.
#[derive(Clone, Copy, Debug, Serialize, JsonSchema)]
pub struct Share {
    pub replicas: usize,
    /// Number of partitions of which it is the preferred leader.
    pub leaders: usize,
    pub bytes: i64,
    /// Usage of its file systems, with other files. Null if it is unknown.
    pub disk_percent: Option<i64>,
}

/// What balancing would do now.
///
/// # Errors
/// The cluster does not respond, the user lacks Describe on it, or a setting is invalid.
pub async fn preview(cluster: &Cluster, overrides: &Overrides) -> Result<BalancePlan> {
    let controller = Controller::load(cluster).await?;
    let settings = controller.settings(overrides)?;
    let survey = Survey::load(cluster).await?;
    Ok(BalancePlan::of(&survey, &controller, &settings, &controller.goal(true)).0)
}

impl BalancePlan {
    pub(super) fn of(
        survey: &Survey,
        controller: &Controller,
        settings: &BalanceSettings,
        goal: &Goal,
    ) -> (BalancePlan, Vec<Obstacle>) {
        let planned = plan(&survey.model, settings, goal);
        let model = &survey.model;
        let partitions = planned.moves.iter().map(|change| PlannedMove {
            topic: change.partition.topic.to_string(),
            partition: change.partition.partition,
            from: change.from.clone(),
            replicas: change.to.clone(),
            copy_bytes: change.copy_bytes(),
        });
        let mut described = BalancePlan {
            partitions: partitions.collect(),
            brokers: model.brokers.iter().zip(&planned.brokers).map(broker_plan).collect(),
            copy_bytes: planned.copy_bytes(),
            seconds: planned.seconds(model, settings.bytes_per_second),
            obstacles: planned.obstacles.iter().map(ToString::to_string).collect(),
            ..BalancePlan::empty(controller, settings)
        };
        if !controller.reported.is_supported && planned.moves.iter().any(|it| it.adding().next().is_some()) {
            described.warnings.push(UNDER_KAFKA.to_owned());
        }
        for (broker, found) in
            survey.directories.iter().filter(|_| goal.balances && controller.reported.is_supported)
        {
            described.add_directory_moves(directory_moves(*broker, found, &[], settings).0);
        }
        (described, planned.obstacles)
    }

    pub(super) fn empty(controller: &Controller, settings: &BalanceSettings) -> BalancePlan {
        let hidden = |name| {
            format!("Kafka's brokers hide the value of {name}, so it counts only if --setting gives it.")
        };
        let paused = "Balancing is paused, and nothing moves until `klamm balance resume`.";
        let paused = controller.state.is_paused.then(|| paused.to_owned());
        BalancePlan {
            version: 1,
            bytes_per_second: settings.bytes_per_second,
            warnings: controller.hidden.iter().map(hidden).chain(paused).collect(),
            controller_balances: controller.reported.is_supported,
            ..BalancePlan::default()
        }
    }

    /// `moves` are those of one broker.
    pub(super) fn add_directory_moves(&mut self, moves: Vec<DirectoryMove>) {
        let bytes: i64 = moves.iter().map(|change| change.copy_bytes).sum();
        self.copy_bytes += bytes;
        self.seconds = self.seconds.max(bytes.unsigned_abs().div_ceil(self.bytes_per_second.unsigned_abs()));
        self.directory_moves.extend(moves);
    }
}

fn broker_plan((broker, BrokerLoad { before, after, .. }): (&Broker, &BrokerLoad)) -> BrokerPlan {
    let total: i64 = broker.disks.iter().map(|disk| disk.total_bytes).sum();
    let used = total - broker.disks.iter().map(|disk| disk.usable_bytes).sum::<i64>();
    let share = |&Load { replicas, leaders, bytes }: &Load| {
        let disk_percent =
            (total > 0).then(|| ((used + bytes - before.bytes) as f64 * 100.0 / total as f64) as i64);
        Share { replicas, leaders, bytes, disk_percent }
    };
    BrokerPlan { id: broker.id, rack: broker.rack.clone(), before: share(before), after: share(after) }
}

/// The moves of one broker, with the directories in `leaving` emptied; and the partitions for which there is no room.
pub(super) fn directory_moves(
    broker: i32,
    found: &[LogDirDescription],
    leaving: &[&str],
    settings: &BalanceSettings,
) -> (Vec<DirectoryMove>, Vec<TopicPartition>) {
    if found.len() == 1 {
        return Default::default();
    }
    let directory = |it: &LogDirDescription| {
        let role = match () {
            () if leaving.contains(&it.path.as_str()) => Role::Leaving,
            () if it.is_cordoned || it.error != ErrorCode::None => Role::Closed,
            () => Role::Open,
        };
        Directory { disk: Disk::new(it.total_bytes, it.usable_bytes), deleting: 0, role }
    };
    let mut ids = Vec::new();
    let mut replicas = Vec::new();
    for (directory, described) in found.iter().enumerate() {
        for (id, replica) in described.replicas.iter().filter(|(_, replica)| !replica.is_future) {
            let is_excluded = settings.excludes(&id.topic);
            replicas.push(Replica { directory, bytes: replica.size.max(0), is_moving: false, is_excluded });
            ids.push(id);
        }
    }
    let planned = directories::plan(&Vec::from_iter(found.iter().map(directory)), &replicas, settings);
    let moves =
        planned.moves[..if leaving.is_empty() { planned.moves.len() } else { planned.required }].iter();
    let moves = moves.map(|&(replica, to)| DirectoryMove {
        broker,
        topic: ids[replica].topic.to_string(),
        partition: ids[replica].partition,
        from: found[replicas[replica].directory].path.clone(),
        to: found[to].path.clone(),
        copy_bytes: replicas[replica].bytes,
    });
    (moves.collect(), planned.stuck.iter().map(|replica| ids[*replica].clone()).collect())
}
