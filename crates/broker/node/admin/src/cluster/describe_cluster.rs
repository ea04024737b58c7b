//! DescribeCluster (key 60), versions 0-2: the nodes with the listener of the request.
//!
//! | version | adds |
//! |---|---|
//! | 1 | the endpoint type: brokers or controllers (KIP-919) |
//! | 2 | fenced brokers on demand (KIP-1073) |
//!
//! A broker's listener describes brokers, a controller's listener describes controllers. Version 0 has no endpoint type:
//! a controller's listener refuses it with INVALID_REQUEST.
//!
//! Unlike in Kafka, while all brokers are fenced, the response lists all of them instead of none. A field of Klamm
//! asks for this node's health.

use std::ops::RangeInclusive;

use klamm_base::ErrorCode;
use klamm_metadata::MetadataVersion;
use klamm_node_host::access::authorizer::{AuthorizationContext, Operation, Resource, ResourceType};
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::image::ImageView;
use klamm_node_host::request::{ListenerRole, RequestContext};
use klamm_node_quorum::MetadataManager;
use klamm_wire::describe_cluster::DescribeClusterBroker;
use klamm_wire::health::HealthReport;
use klamm_wire::{ApiKey, DescribeClusterRequest, DescribeClusterResponse};

const VERSIONS: RangeInclusive<i16> = 0..=2;

pub static API: Api<MetadataManager> = Api {
    key: ApiKey::DescribeCluster,
    versions: VERSIONS,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    // For the authorized operations and the health, if the request asks for them.
    authorization: Authorization::Resources(&[(Operation::Describe, ResourceType::Cluster)]),
    cost: Cost::Request,
    handler: handler!(metadata, |context, request| handle(metadata, context, request)),
};

pub static CONTROLLER_API: Api<MetadataManager> = Api {
    listeners: Listeners::CONTROLLER,
    authorization: Authorization::Cluster(Operation::Alter),
    handler: handler! {
        metadata, |context, request| handle(metadata, context, request),
        denied: |error| refuse(error.error, error.message)
    },
    versions: VERSIONS,
    ..API
};

/// Endpoint types of the request (Kafka: `EndpointType`).
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub fn handle(
    metadata: &MetadataManager,
    context: &RequestContext,
    request: DescribeClusterRequest,
) -> DescribeClusterResponse {
    let image = metadata.common.image.get();
    let controller_id = match context.connection.role {
        ListenerRole::Broker => image.random_alive_broker(&mut metadata.common.host.rng.clone()),
        ListenerRole::Controller => metadata.active_controller_id(),
    };
    let asking = Asking {
        image: &image,
        cluster_id: &metadata.common.cluster_id,
        controller_id,
        listener: &context.connection.listener,
        role: context.connection.role,
        version: context.api_version,
        rights: metadata.common.rights(context),
    };
    if request.klamm_health && !asking.rights.allow(Operation::Describe, Resource::Cluster) {
        return refuse(ErrorCode::ClusterAuthorizationFailed, None);
    }
    let mut response =
        asking.answer(&request).unwrap_or_else(|(error, message)| refuse(error, Some(message)));
    if request.klamm_health {
        let listener = asking.listener.to_owned();
        let lacking =
            asking.image.cluster.alive_brokers().filter(|it| !it.listeners.contains_key(asking.listener));
        let without_listener = lacking.map(|broker| broker.id).collect();
        response.klamm_health.push(HealthReport {
            listener,
            without_listener,
            ..metadata.common.health_report()
        });
    }
    response
}

fn refuse(error: ErrorCode, error_message: Option<String>) -> DescribeClusterResponse {
    DescribeClusterResponse { error_code: error.code(), error_message, ..DescribeClusterResponse::default() }
}

/// Input of a response.
struct Asking<'a> {
    image: &'a ImageView,
    cluster_id: &'a str,
    /// The controller's id. The response names it only if it is one of the listed nodes.
    controller_id: i32,
    listener: &'a str,
    role: ListenerRole,
    version: i16,
    rights: AuthorizationContext<'a>,
}

impl Asking<'_> {
    fn answer(
        &self,
        request: &DescribeClusterRequest,
    ) -> Result<DescribeClusterResponse, (ErrorCode, String)> {
        let (served, nodes) = match self.role {
            ListenerRole::Broker => {
                self.check(request.endpoint_type, BROKERS)?;
                (BROKERS, self.brokers(request.include_fenced_brokers))
            }
            ListenerRole::Controller => {
                self.check_metadata_version()?;
                self.check(request.endpoint_type, CONTROLLERS)?;
                (CONTROLLERS, self.controllers())
            }
        };
        let is_listed = nodes.iter().any(|node| node.broker_id == self.controller_id);
        let mut response = DescribeClusterResponse {
            endpoint_type: served,
            cluster_id: self.cluster_id.to_owned(),
            controller_id: if is_listed { self.controller_id } else { -1 },
            brokers: nodes,
            ..DescribeClusterResponse::default()
        };
        if request.include_cluster_authorized_operations {
            response.cluster_authorized_operations = self.rights.cluster_operations();
        }
        Ok(response)
    }

    fn check(&self, asked: i8, served: i8) -> Result<(), (ErrorCode, String)> {
        let name = |kind| if kind == BROKERS { "BROKER" } else { "CONTROLLER" };
        let (error, message) = match asked {
            _ if asked == served => return Ok(()),
            BROKERS | CONTROLLERS => (
                ErrorCode::MismatchedEndpointType,
                format!(
                    "The request was sent to an endpoint of type {}, but we wanted an endpoint of type {}",
                    name(served),
                    name(asked)
                ),
            ),
            _ => (ErrorCode::UnsupportedEndpointType, format!("unknown endpoint type {asked}")),
        };
        Err((if self.version == 0 { ErrorCode::InvalidRequest } else { error }, message))
    }

    /// Controllers before release 3.7 do not register, so their addresses are unknown.
    fn check_metadata_version(&self) -> Result<(), (ErrorCode, String)> {
        let finalized = self.image.features.metadata_version();
        if finalized.is_some_and(MetadataVersion::is_controller_registration_supported) {
            return Ok(());
        }
        Err((
            ErrorCode::UnsupportedVersion,
            "metadata.version is too low for requests to controllers".to_owned(),
        ))
    }

    fn brokers(&self, with_fenced: bool) -> Vec<DescribeClusterBroker> {
        let shown: Vec<_> = match with_fenced {
            true => self.image.brokers(self.listener).collect(),
            false => self.image.brokers_for_clients(self.listener).collect(),
        };
        let has_fenced_flag = self.version >= 2;
        let nodes = shown.into_iter().map(|(broker, host, port)| DescribeClusterBroker {
            broker_id: broker.id,
            host: host.to_owned(),
            port,
            rack: broker.rack.clone(),
            is_fenced: broker.fenced && has_fenced_flag,
        });
        nodes.collect()
    }

    /// The registered controllers.
    fn controllers(&self) -> Vec<DescribeClusterBroker> {
        let nodes = self.image.cluster.controllers().filter_map(|controller| {
            let endpoint = controller.listeners.get(self.listener)?;
            Some(DescribeClusterBroker {
                broker_id: controller.id,
                host: endpoint.host.clone(),
                port: endpoint.port.into(),
                ..DescribeClusterBroker::default()
            })
        });
        nodes.collect()
    }
}

#[cfg(test)]
mod tests;
