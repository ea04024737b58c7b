//! GetTelemetrySubscriptions (key 71), version 0: a client learns its instance id, which metrics to push, and how often.

use klamm_base::rng::random_uuid;
use klamm_node_host::Common;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::request::RequestContext;
use klamm_wire::{ApiKey, GetTelemetrySubscriptionsRequest, GetTelemetrySubscriptionsResponse};

use super::identity;
use super::software::Software;
use crate::telemetry::Telemetry;
use crate::telemetry::state::Visit;

pub static API: Api<Telemetry> = Api {
    key: ApiKey::GetTelemetrySubscriptions,
    versions: 0..=0,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::None,
    cost: Cost::Request,
    handler: handler!(telemetry, |context, request| handle(&telemetry.common, telemetry, context, request)),
};

fn handle(
    common: &Common,
    telemetry: &Telemetry,
    context: &RequestContext,
    request: GetTelemetrySubscriptionsRequest,
) -> GetTelemetrySubscriptionsResponse {
    let given = request.client_instance_id;
    let client_instance_id = if given.is_zero() { random_uuid(&mut common.host.rng.clone()) } else { given };
    let identity = &identity(context, client_instance_id);
    let settings = &common.settings().observing.telemetry;
    let selection = telemetry.select(identity, settings);
    let asked = telemetry.clients.lock().ask(&Visit {
        identity,
        selection: &selection,
        settings,
        now: context.now.mono,
    });
    if let Err(error) = asked {
        return GetTelemetrySubscriptionsResponse { error_code: error.code(), ..Default::default() };
    }
    let software = Software::named(&identity.software_name);
    GetTelemetrySubscriptionsResponse {
        client_instance_id,
        subscription_id: selection.subscription_id,
        accepted_compression_types: software.codecs().map(|codec| codec as i8).collect(),
        push_interval_ms: selection.interval_ms,
        telemetry_max_bytes: settings.push_bytes_max,
        // Kafka asks for increases. Totals stay right when a push is lost, or goes to another broker.
        delta_temporality: false,
        requested_metrics: software.requested_metrics(selection.metrics),
        ..GetTelemetrySubscriptionsResponse::default()
    }
}
