//! The owners of this node's state, side by side. The handler of an API gets the one that its row names.

use std::sync::Arc;

use klamm_node_admin::telemetry::Telemetry;
use klamm_node_coordinators::Coordinators;
use klamm_node_data::partitions::{Directory, Partitions};
use klamm_node_data::{LocalReplicas, ReplicaManager, ReplicaManagerParts};
use klamm_node_host::Common;
use klamm_node_host::waiting::gather::Wakes;
use klamm_node_links::Links;
use klamm_node_queues::Queues;
use klamm_node_queues::shares::Shares;
use klamm_node_quorum::MetadataManager;

/// Each owner has its own short locks; `crates/broker/README.md` names the order in which two may be taken.
pub struct Broker {
    pub common: Arc<Common>,
    pub metadata: Arc<MetadataManager>,
    pub replicas: Arc<ReplicaManager>,
    /// The replicas as queues, links and tiered storage see them.
    pub local: Arc<LocalReplicas>,
    pub coordinators: Arc<Coordinators>,
    pub queues: Arc<Queues>,
    pub links: Arc<Links>,
    pub telemetry: Arc<Telemetry>,
}

impl Broker {
    /// `some_unusable` tells whether `log.dirs` has further directories, which cannot be used.
    pub fn new(metadata: MetadataManager, directories: Vec<Arc<Directory>>, some_unusable: bool) -> Broker {
        let common = metadata.common.clone();
        let settings = common.static_settings.clone();
        let metadata = Arc::new(metadata);
        let partitions = Arc::new(Partitions::new(settings.limits.producer_ids));
        let coordinators = Arc::new(Coordinators::new(metadata.clone(), partitions.clone()));
        let shares = Arc::new(Shares::new(settings.groups.share.index_memory_max));
        let replicas = Arc::new(ReplicaManager::new(ReplicaManagerParts {
            common: common.clone(),
            partitions,
            directories,
            some_unusable,
            commit_listeners: [coordinators.clone(), shares.clone()],
            transactions: coordinators.clone(),
        }));
        let local = Arc::new(LocalReplicas::new(replicas.clone()));
        let queues = Arc::new(Queues::new(shares, local.clone(), coordinators.clone()));
        let links = Arc::new(Links::new(local.clone(), coordinators.clone()));
        let telemetry = Arc::new(Telemetry::new(common.clone()));
        Broker { common, metadata, replicas, local, coordinators, queues, links, telemetry }
    }

    /// Applies the newest image to the coordinators and share partitions. The partitions must have applied it.
    pub fn update_coordinators(&self, wakes: &mut Wakes) {
        self.coordinators.follow(wakes);
        self.queues.follow(wakes);
    }
}

/// A type of state that a handler can name in its row.
pub trait Part: 'static {
    fn of(broker: &Arc<Broker>) -> &Arc<Self>;
}

macro_rules! parts {
    ($($field:ident: $part:ty),*) => {
        $(impl Part for $part {
            fn of(broker: &Arc<Broker>) -> &Arc<$part> {
                &broker.$field
            }
        })*
    };
}

parts! {
    common: Common,
    metadata: MetadataManager,
    replicas: ReplicaManager,
    coordinators: Coordinators,
    queues: Queues,
    telemetry: Telemetry
}

/// Only the handlers of this crate can name the whole broker.
impl Part for Broker {
    fn of(broker: &Arc<Broker>) -> &Arc<Broker> {
        broker
    }
}
