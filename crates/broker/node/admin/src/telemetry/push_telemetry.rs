//! PushTelemetry (key 72), version 0: a client sends the metrics of its subscription.

use bytes::BytesMut;
use klamm_base::ErrorCode;
use klamm_node_host::Common;
use klamm_node_host::api::{Api, Authorization, Cost, Listeners, Owner, handler};
use klamm_node_host::events::RequestEvent;
use klamm_node_host::request::RequestContext;
use klamm_records::codec::{decompress, is_available};
use klamm_records::{CompressionType, Limits, Scratch};
use klamm_wire::{ApiKey, PushTelemetryRequest, PushTelemetryResponse};

use super::identity;
use super::otlp::{self, PushLimits};
use crate::telemetry::Telemetry;
use crate::telemetry::state::{Push, Visit};

pub static API: Api<Telemetry> = Api {
    key: ApiKey::PushTelemetry,
    versions: 0..=0,
    owner: Owner::Node,
    listeners: Listeners::BROKER,
    authorization: Authorization::None,
    // A small frame can decompress to `telemetry.max.bytes`, which must not delay a network thread.
    cost: Cost::Cluster,
    handler: handler!(telemetry, |context, request| {
        let error = handle(&telemetry.common, telemetry, context, request).err().unwrap_or(ErrorCode::None);
        PushTelemetryResponse { throttle_time_ms: 0, error_code: error.code() }
    }),
};

/// Memory that a client may use for each series that it may have. A usual series needs half of it.
const SERIES_BYTES_MAX: usize = 1_024;

fn handle(
    common: &Common,
    telemetry: &Telemetry,
    context: &RequestContext,
    request: PushTelemetryRequest,
) -> Result<(), ErrorCode> {
    if request.client_instance_id.is_zero() || request.client_instance_id == klamm_base::Uuid::ONE {
        return Err(ErrorCode::InvalidRequest);
    }
    let identity = &identity(context, request.client_instance_id);
    let settings = &common.settings().observing.telemetry;
    let selection = &telemetry.select(identity, settings);
    let visit = Visit { identity, selection, settings, now: context.now.mono };
    let codec = u8::try_from(request.compression_type).ok().and_then(CompressionType::from_id);
    let codec = codec.filter(|codec| is_available(*codec));
    let fault = match () {
        () if request.subscription_id != selection.subscription_id => Some(ErrorCode::UnknownSubscriptionId),
        () if codec.is_none() => Some(ErrorCode::UnsupportedCompressionType),
        () if request.metrics.len() > settings.push_bytes_max.unsigned_abs() as usize => {
            Some(ErrorCode::TelemetryTooLarge)
        }
        () => None,
    };
    telemetry.clients.lock().admit(&visit, request.terminating, fault)?;
    // A client without any of the subscribed metrics sends no bytes, whatever its codec. Its earlier series end with that.
    let codec = codec.filter(|_| !request.metrics.is_empty()).unwrap_or(CompressionType::None);
    let Some(push) = read(codec, &request.metrics, &visit) else {
        telemetry.clients.lock().counts.invalid_pushes += 1;
        common.log(RequestEvent::PushNotRead { client_id: identity.client_id.clone() });
        return Err(ErrorCode::InvalidRecord);
    };
    let dropped = telemetry.clients.lock().store(&visit, push);
    if dropped > 0 {
        let refused = format!("{dropped} series of client {}", identity.client_id);
        let settings = "klamm.telemetry.max.series, klamm.telemetry.max.series.per.client and klamm.telemetry.memory.max.bytes; \
                        a series may have 32 labels, and names 255 bytes";
        common.log(RequestEvent::LimitReached { refused, settings });
    }
    Ok(())
}

/// `None` if the payload is damaged or too large. Decompression stops at the limit (CVE-2026-111073).
fn read(codec: CompressionType, payload: &[u8], visit: &Visit<'_>) -> Option<Push> {
    let Visit { settings, selection, .. } = visit;
    let limits =
        Limits { decompressed_bytes_max: settings.push_bytes_max.unsigned_abs().into(), ..Limits::default() };
    let mut plain = BytesMut::new();
    decompress(codec, payload, &limits, &mut Scratch::new(), &mut plain).ok()?;
    if selection.metrics.is_empty() {
        return Some(Push::default());
    }
    let bytes_max = settings.client_series_max.saturating_mul(SERIES_BYTES_MAX).min(settings.memory_max);
    let limits = PushLimits { series_max: settings.client_series_max, bytes_max };
    otlp::read(&plain, &|metric| selection.wants(metric), limits)
}
