//! A controller of one partition: registrations, elections and AlterPartition, as Kafka decides them.

use std::collections::BTreeMap;

use klamm_base::ErrorCode;
use klamm_replica::{IsrDecision, IsrProposal};

use crate::leader::{Cluster, Registered};

/// What brokers learn.
#[derive(Clone, Debug)]
pub struct Image {
    pub leader: Option<i32>,
    pub leader_epoch: i32,
    pub partition_epoch: i32,
    pub isr: Vec<i32>,
    pub brokers: Cluster,
}

pub struct Controller {
    /// All images since the beginning.
    pub images: Vec<Image>,
    next_broker_epoch: i64,
}

impl Controller {
    /// A partition on all `brokers`, led by the first one.
    pub fn new(brokers: &[i32]) -> Controller {
        let image = Image {
            leader: None,
            leader_epoch: 0,
            partition_epoch: 0,
            isr: brokers.to_vec(),
            brokers: Cluster(BTreeMap::new()),
        };
        Controller { images: vec![image], next_broker_epoch: 1 }
    }

    pub fn image(&self) -> &Image {
        self.images.last().expect("there is always one")
    }

    /// A started broker. Its registration ends the one before.
    pub fn register(&mut self, id: i32) -> i64 {
        self.fence(id);
        let epoch = self.next_broker_epoch;
        self.next_broker_epoch += 1;
        let mut image = self.image().clone();
        image.brokers.0.insert(id, Registered { epoch, is_fenced: false, is_stopping: false });
        elect(&mut image);
        self.images.push(image);
        epoch
    }

    /// The broker leaves the ISR, unless it is the last member.
    pub fn fence(&mut self, id: i32) {
        let mut image = self.image().clone();
        let Some(broker) = image.brokers.0.get_mut(&id).filter(|broker| !broker.is_fenced) else { return };
        broker.is_fenced = true;
        if image.isr.len() > 1 && image.isr.contains(&id) {
            image.isr.retain(|member| *member != id);
            image.partition_epoch += 1;
        }
        elect(&mut image);
        self.images.push(image);
    }

    /// A fenced broker sends heartbeats again.
    pub fn unfence(&mut self, id: i32) {
        let mut image = self.image().clone();
        let Some(broker) = image.brokers.0.get_mut(&id).filter(|broker| broker.is_fenced) else { return };
        broker.is_fenced = false;
        elect(&mut image);
        self.images.push(image);
    }

    /// Makes a replica the leader that is not in the ISR.
    pub fn elect_uncleanly(&mut self, id: i32) {
        let mut image = self.image().clone();
        (image.leader, image.isr) = (Some(id), vec![id]);
        image.leader_epoch += 1;
        image.partition_epoch += 1;
        self.images.push(image);
    }

    pub fn alter_partition(&mut self, proposal: &IsrProposal) -> Result<IsrDecision, ErrorCode> {
        let mut image = self.image().clone();
        if proposal.leader_epoch != image.leader_epoch {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        if proposal.partition_epoch != image.partition_epoch {
            return Err(ErrorCode::InvalidUpdateVersion);
        }
        let is_current = |(id, epoch): &(i32, i64)| {
            let registered = image.brokers.0.get(id).filter(|broker| !broker.is_fenced);
            registered.is_some_and(|broker| *epoch == -1 || *epoch == broker.epoch)
        };
        if !proposal.isr.iter().all(is_current) {
            return Err(ErrorCode::IneligibleReplica);
        }
        image.isr = proposal.isr.iter().map(|(id, _)| *id).collect();
        image.partition_epoch += 1;
        let (leader_epoch, partition_epoch) = (image.leader_epoch, image.partition_epoch);
        let decision = IsrDecision { leader_epoch, partition_epoch, isr: image.isr.clone() };
        self.images.push(image);
        Ok(decision)
    }
}

/// Elects a live member of the ISR if the leader is fenced.
fn elect(image: &mut Image) {
    let is_alive = |id: &i32| image.brokers.0.get(id).is_some_and(|broker| !broker.is_fenced);
    if image.leader.as_ref().is_some_and(is_alive) {
        return;
    }
    let elected = image.isr.iter().copied().find(is_alive);
    if elected != image.leader {
        image.leader = elected;
        image.leader_epoch += 1;
        image.partition_epoch += 1;
    }
}
