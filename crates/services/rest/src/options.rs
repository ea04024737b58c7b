//! What the REST API needs from its node.

use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;

use klamm_access::Broker;
use klamm_audit::Audit;
use klamm_client_core::Address;
use klamm_config::Properties;
use klamm_security::sasl::Mechanism;
use klamm_settings::{RestSettings, ShareGroupConfig};
use klamm_transport::{TlsAcceptor, TlsConnector};
use klamm_wire::{IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse};

pub struct Options {
    pub settings: RestSettings,
    /// The certificate of the listeners with `https`.
    pub tls: Option<TlsAcceptor>,
    pub cluster_id: String,
    pub audit: Audit,
    /// The broker's listener to which the service connects.
    pub broker: Address,
    pub broker_tls: Option<TlsConnector>,
    /// The URL of the node's Schema Registry, if it has one.
    pub registry_url: Option<String>,
    pub registry_tls: Option<TlsConnector>,
    /// The mechanisms with which callers log in. Without any, every caller is the user ANONYMOUS.
    pub mechanisms: Vec<Mechanism>,
    pub accounts: Arc<dyn Broker>,
    pub node: Arc<dyn LocalNode>,
}

/// What the node knows, but a caller may have no right to ask for.
pub trait LocalNode: Send + Sync {
    /// Brokers see the address of the service instead of the client's. Whether an ACL would therefore give the user a
    /// right that they do not have at `client`. May block.
    fn evades_host_acl(&self, user: &str, client: IpAddr) -> bool;

    /// The settings that the group has itself, without defaults.
    fn group_settings(&self, group: &str) -> Properties;

    /// The same for a topic; `None` if it does not exist.
    fn topic_settings(&self, topic: &str) -> Option<Properties>;

    /// What a share group with these settings does.
    fn group_config(&self, settings: &Properties) -> ShareGroupConfig;

    /// Whether a topic with the first settings behaves like one with the second.
    fn is_same_topic_config(&self, first: &Properties, second: &Properties) -> bool;

    /// The name of the topic with an id in its text form, if it exists.
    fn topic_name(&self, id: &str) -> Option<String>;

    /// The groups that have read the topic with this id over HTTP. They may have been deleted since.
    fn http_groups(&self, topic_id: &str) -> Vec<String>;

    /// Sends changes of settings to the controller in the name of the node; `None` without a response.
    fn alter_configs(
        &self,
        request: IncrementalAlterConfigsRequest,
    ) -> Pin<Box<dyn Future<Output = Option<IncrementalAlterConfigsResponse>> + '_>>;

    /// The age at which the topic's records are deleted, if there is one.
    fn retention_ms(&self, topic: &str) -> Option<i64>;

    /// The topic's `max.message.bytes`, or the brokers' default if it does not exist.
    fn message_bytes_max(&self, topic: &str) -> i32;

    /// Whether the cluster's `share.version` has dead letters.
    fn writes_dead_letters(&self) -> bool;

    /// The value of `errors.deadletterqueue.topic.name.prefix`.
    fn dead_letter_prefix(&self) -> Arc<str>;

    /// The value of `auto.create.topics.enable`.
    fn creates_topics(&self) -> bool;

    /// Whether load balancers should avoid the node, because it is about to close its listeners.
    fn is_stopping(&self) -> bool;
}
