//! What all owners and handlers use.

pub mod end_offsets;
mod refused_nodes;

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, OnceLock};

use klamm_audit::{Activity, Audit};
use klamm_base::{ErrorCode, Now, Uuid};
use klamm_metadata::MetadataImage;
use klamm_metadata::feature::SHARE_VERSION;
use klamm_metadata::image::{ConfigResource, ConfigResourceType};
use klamm_settings::{Settings, ShareGroupConfig, TopicConfig};
use klamm_wire::health::{ControllerSetting, HealthReport};

use crate::access::authorizer::{AuthorizationContext, Authorizer, Operation, Resource};
use crate::access::quotas::Quotas;
use crate::clock::WallClock;
use crate::controller_channel::ControllerChannel;
use crate::current::{Current, Version};
use crate::events::{EventLog, LogEvent};
use crate::health::Health;
use crate::image::ImageCell;
use crate::internal_topics;
use crate::loggers::Loggers;
use crate::peer_faults::PeerFaults;
use crate::peers::{Peer, Peers};
use crate::random::SharedRng;
use crate::request::{Connection, RequestContext};
use crate::sources::SourceQueue;
use crate::store::StoreQueue;
use crate::waiting::gather::Gather;
use crate::waiting::request_memory::RequestMemory;
use crate::waiting::schema_lookups::SchemaLookups;
use crate::waiting::slow_work::SlowWorkQueue;
use crate::waiting::tasks::Tasks;
use crate::waiting::timers::Timers;

/// Identity, metadata and settings of this node, the rights of its clients, and the services of its host.
pub struct Common {
    pub node_id: i32,
    pub cluster_id: String,
    /// Epoch of this broker's registration; -1 before the registration.
    pub epoch: AtomicI64,
    pub image: ImageCell,
    /// The node's own settings, without those of the cluster.
    pub static_settings: Arc<Settings>,
    /// The same with the dynamic layers of the image on top.
    pub settings: Current<Settings>,
    pub access: Access,
    /// Requests to the active controller, on another node or this one.
    pub controller_channel: Arc<ControllerChannel>,
    pub host: Host,
    /// True during a stop. Long tasks that the next start can do end early.
    pub is_stopping: AtomicBool,
}

/// What clients may do, and how much memory they may use.
pub struct Access {
    /// The authorizer, if one is configured. Without one, every client has every right.
    pub authorizer: OnceLock<Box<dyn Authorizer>>,
    pub quotas: Quotas,
    /// Memory of the decoded requests of clients.
    pub request_memory: RequestMemory,
    /// The same for other nodes, with limits of the same size.
    pub node_request_memory: RequestMemory,
    /// Memory of the audit events of running requests.
    pub audit_memory: RequestMemory,
    /// `klamm.max.response.bytes`
    pub response_max: usize,
}

/// What the host does for the node.
pub struct Host {
    /// Sends requests to other nodes.
    pub peers: Arc<Peers>,
    pub peer_faults: Arc<PeerFaults>,
    /// Sends requests to the object store.
    pub store: Arc<StoreQueue>,
    /// Sends requests to the sources of links.
    pub sources: Arc<SourceQueue>,
    pub timers: Arc<Timers>,
    /// Several threads poll these at the same time.
    pub tasks: Arc<Tasks>,
    /// The background thread polls these one after the other. They decide about segments, and handle no records.
    pub tiering_tasks: Arc<Tasks>,
    pub clock: Arc<dyn WallClock>,
    pub rng: SharedRng,
    pub events: Arc<EventLog>,
    pub audit: Audit,
    pub health: Arc<Health>,
    pub loggers: Arc<Loggers>,
    /// Has threads of its own.
    pub slow_work: SlowWorkQueue,
    pub schema_lookups: Arc<SchemaLookups>,
    pub settings_check: OnceLock<SettingsCheck>,
}

/// Checks proposed settings in ways that need files, such as key stores. The error is the message for the client.
pub type SettingsCheck = Box<dyn Fn(&Settings) -> Result<(), String> + Send + Sync>;

impl Common {
    /// Epoch of this broker's registration; -1 before the registration.
    pub fn epoch(&self) -> i64 {
        self.epoch.load(Ordering::Acquire)
    }

    /// Has the host write a line to its log.
    pub fn log(&self, event: impl Into<LogEvent>) {
        self.host.events.add(event);
    }

    /// What this node tells the tools about its background functions.
    pub fn health_report(&self) -> HealthReport {
        let setting =
            |(name, value, is_set): (&str, _, _)| ControllerSetting { name: name.to_owned(), value, is_set };
        HealthReport {
            node_id: self.node_id,
            time_ms: self.host.clock.wall_ms(),
            functions: self.host.health.functions(),
            working_leaders: self.host.health.working_leaders.lock().clone(),
            controller_settings: self.settings().of_controller().map(setting).collect(),
            ..HealthReport::default()
        }
    }

    /// The address that a registered broker advertises to this one.
    pub fn address_of(&self, broker_id: i32) -> Option<Peer> {
        let image = self.image.get();
        let endpoint =
            image.cluster.broker(broker_id)?.listeners.get(&self.static_settings.listeners.inter_broker)?;
        Some(Peer { host: endpoint.host.clone(), port: endpoint.port })
    }

    /// The present time, for work that has waited.
    pub fn now(&self) -> Now {
        Now { mono: self.host.clock.mono(), wall_ms: self.host.clock.wall_ms() }
    }

    /// Whether the image has all metadata that was committed a moment ago.
    pub fn has_current_image(&self) -> bool {
        let end_offset = self.image.get().provenance.last_contained_offset + 1;
        self.controller_channel.confirms(end_offset, self.host.clock.mono())
    }

    pub async fn sleep(&self, ms: i64) {
        let gather = Gather::new(1);
        let _deadline = self.host.timers.arm(self.host.clock.mono().plus_ms(ms), gather.clone());
        gather.wait().await;
    }

    /// The settings of a share group. Dead letters need `share.version` 2.
    pub fn share_group_config(&self, group_id: &str) -> Arc<ShareGroupConfig> {
        let image = self.image.get();
        let resource = ConfigResource { resource_type: ConfigResourceType::Group, name: group_id.to_owned() };
        let mut config = self.settings().groups.share.of_group(image.configs.get(&resource));
        config.dead_letter_topic.take_if(|_| image.features.level(SHARE_VERSION.name) < 2);
        Arc::new(config)
    }

    /// The current settings.
    pub fn settings(&self) -> Version<Settings> {
        self.settings.get()
    }

    /// The number of connections to each other broker, for each kind of requests to or from coordinators.
    pub fn connections_per_broker(&self) -> u32 {
        let count =
            self.static_settings.threads.connections_per_broker(self.image.get().cluster.brokers().count());
        u32::try_from(count).unwrap_or(u32::MAX)
    }

    /// The settings of a topic as of an image.
    pub fn topic_config(&self, image: &MetadataImage, topic: &str) -> Arc<TopicConfig> {
        Arc::new(internal_topics::topic_config(&self.settings(), image, topic))
    }

    /// The rights of the client that has sent a request. Denials are logged.
    pub fn rights<'a>(&'a self, context: &'a RequestContext) -> AuthorizationContext<'a> {
        self.rights_of(&context.connection).logged_for(context)
    }

    /// The rights of the client of a connection. Denials are not logged.
    pub fn rights_of<'a>(&'a self, connection: &'a Connection) -> AuthorizationContext<'a> {
        let authorizer = self.access.authorizer.get().filter(|_| !connection.is_own);
        AuthorizationContext::new(authorizer.map(|authorizer| &**authorizer), connection)
    }

    /// Tells the audit log that a client reads a topic.
    #[inline]
    pub fn audit_read(&self, context: &RequestContext, topic_id: Uuid, name: &str) {
        if self.host.audit.has_topics() {
            self.audit_access(context, Activity::Read, topic_id, name);
        }
    }

    /// Tells the audit log that a client writes to a topic.
    #[inline]
    pub fn audit_write(&self, context: &RequestContext, topic_id: Uuid, name: &str) {
        if self.host.audit.has_topics() {
            self.audit_access(context, Activity::Update, topic_id, name);
        }
    }

    fn audit_access(&self, context: &RequestContext, activity: Activity, topic_id: Uuid, name: &str) {
        let connection = &context.connection;
        let is_first = connection.used_topics.insert(topic_id, activity, context.now.wall_ms);
        if is_first && !connection.is_own && self.host.audit.covers(name) {
            let mut topic = klamm_audit::Resource::new("topic", name);
            topic.id = Some(topic_id.to_string());
            self.host.audit.access(context.audit_event(activity, vec![topic]));
        }
    }

    /// The memory that the decoded requests of a connection count against.
    pub fn request_memory_of(&self, connection: &Connection) -> &RequestMemory {
        match connection.is_of_node() {
            true => &self.access.node_request_memory,
            false => &self.access.request_memory,
        }
    }

    /// Checks the right to a topic that the request names by id or by name.
    ///
    /// # Errors
    /// TOPIC_AUTHORIZATION_FAILED. UNKNOWN_TOPIC_ID if the image has no name for the id: the partitions of a deleted topic
    /// exist a little longer, and those of a new topic may exist when the caller looks for them.
    pub fn check_topic(
        &self,
        context: &RequestContext,
        operation: Operation,
        id: Option<Uuid>,
        name: &str,
    ) -> Result<(), ErrorCode> {
        let rights = self.rights(context);
        if rights.are_all() {
            return Ok(());
        }
        let image = self.image.get();
        let name = match id {
            Some(id) => &image.topics.by_id(id).ok_or(ErrorCode::UnknownTopicId)?.name,
            None => name,
        };
        Ok(rights.check(operation, Resource::Topic(name))?)
    }
}
