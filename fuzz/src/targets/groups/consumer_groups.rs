//! Requests of members to groups of KIP-848 that were read from a log, for the target `groups`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use klamm_base::rng::SeededRng;
use klamm_base::{Now, Uuid};
use klamm_coordinator::group::contract::{Caller, GroupLimits, GroupResult};
use klamm_coordinator::group::metadata::{GroupMetadata, TopicMetadata};
use klamm_coordinator::group::shard::GroupShard;
use klamm_coordinator::shard::RequestId;
use klamm_settings::ConsumerGroupOverrides;
use klamm_wire::ConsumerGroupHeartbeatRequest;

/// Members that send requests.
const MEMBERS_MAX: usize = 20;
/// Topics of the groups that exist in the cluster.
const TOPICS_MAX: usize = 8;
const PARTITIONS: i32 = 2;

/// Topics to which groups subscribe, with the ids that their records have.
#[derive(Debug)]
struct Topics(BTreeMap<String, Uuid>);

impl Topics {
    fn of(shard: &GroupShard) -> Topics {
        let groups = || shard.group_ids().into_iter().filter_map(|id| shard.consumer(id));
        let names: BTreeSet<_> = groups().flat_map(|group| group.subscriptions().topics.keys()).collect();
        let targets =
            groups().flat_map(|group| group.members().values()).filter_map(|member| member.target.as_ref());
        let ids: BTreeSet<Uuid> = targets.flat_map(|target| target.keys().copied()).collect();
        // Topics without an id in a record get one of their own.
        let ids = ids.into_iter().chain((1..).map(|number: u128| Uuid(number.to_be_bytes())));
        Topics(names.into_iter().cloned().zip(ids).take(TOPICS_MAX).collect())
    }
}

impl GroupMetadata for Topics {
    fn version(&self) -> i64 {
        1
    }

    fn topics_changed_at(&self) -> i64 {
        1
    }

    fn topics_created_at(&self) -> i64 {
        1
    }

    fn topic_by_name(&self, name: &str) -> Option<TopicMetadata<'_>> {
        let (name, id) = self.0.get_key_value(name)?;
        Some(TopicMetadata { id: *id, name, partitions: PARTITIONS })
    }

    fn topic_by_id(&self, id: Uuid) -> Option<TopicMetadata<'_>> {
        let (name, id) = self.0.iter().find(|(_, known)| **known == id)?;
        Some(TopicMetadata { id: *id, name, partitions: PARTITIONS })
    }

    fn racks(&self, _topic_id: Uuid, _partition: i32) -> Vec<&str> {
        Vec::new()
    }

    fn consumer_group_overrides(&self, _group_id: &str) -> ConsumerGroupOverrides {
        ConsumerGroupOverrides::default()
    }
}

/// Settings with a cluster that has the topics of the groups.
pub fn limits(shard: &GroupShard) -> GroupLimits {
    GroupLimits { metadata: Arc::new(Topics::of(shard)), ..GroupLimits::default() }
}

/// Known members continue with their epochs, and then leave; in each group another one joins.
pub fn ask(
    shard: &mut GroupShard,
    limits: &GroupLimits,
    now: Now,
    mut carry_out: impl FnMut(&mut GroupShard, GroupResult),
) {
    let groups = shard.group_ids().into_iter().filter_map(|id| shard.consumer(id));
    let members = groups.flat_map(|group| {
        let known = group.members().iter().map(|(id, member)| {
            (group.group_id.clone(), id.clone(), member.current.epoch, member.metadata.instance_id.clone())
        });
        let new = [(group.group_id.clone(), "new".to_owned(), 0, None)];
        known.chain(new).collect::<Vec<_>>()
    });
    let members: Vec<_> = members.take(MEMBERS_MAX).collect();
    let names = |epoch: i32| (epoch == 0).then(|| vec!["orders".to_owned()]);
    let mut rng = SeededRng::new(1);
    for leaves in [false, true] {
        for (group_id, member_id, epoch, instance_id) in &members {
            let epoch = if leaves { -1 } else { *epoch };
            let heartbeat = ConsumerGroupHeartbeatRequest {
                group_id: group_id.clone(),
                member_id: member_id.clone(),
                member_epoch: epoch,
                instance_id: instance_id.clone(),
                rebalance_timeout_ms: if epoch == 0 { 60_000 } else { -1 },
                subscribed_topic_names: names(epoch),
                topic_partitions: (epoch == 0).then(Vec::new),
                ..ConsumerGroupHeartbeatRequest::default()
            };
            let caller = Caller { client_id: String::new(), client_host: String::new(), version: 1 };
            let result = shard.consumer_heartbeat(RequestId(0), &caller, &heartbeat, limits, &mut rng, now);
            carry_out(shard, result);
        }
        shard.validate();
    }
}
