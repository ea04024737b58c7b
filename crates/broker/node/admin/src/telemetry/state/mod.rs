//! Metrics that clients push (KIP-714; Kafka: `ClientMetricsManager` and a plug-in).
//!
//! * `subscriptions` – which metrics are wanted from which clients
//! * `clients` – the clients that are known, when they may send, and their limits
//! * `series` – the last values of one client

mod clients;
mod series;
mod subscriptions;

use std::sync::Arc;

use klamm_base::owned::{Mutex, RwLock};
use klamm_metadata::MetadataImage;
use klamm_node_host::Common;
use klamm_node_host::events::EventLog;
use klamm_settings::{TelemetryReceiver, TelemetrySettings};

pub use clients::{ClientSeries, Clients, TelemetryCounts, TelemetryMetrics, Visit};
pub use series::{Push, Sample, Series};
pub use subscriptions::{ClientIdentity, Selection};

use subscriptions::Subscriptions;

/// Owns the subscriptions, and the metrics of clients. The two locks are never held together.
pub struct Telemetry {
    pub(crate) common: Arc<Common>,
    subscriptions: RwLock<Arc<Subscriptions>>,
    pub clients: Mutex<Clients>,
}

impl Telemetry {
    pub fn new(common: Arc<Common>) -> Telemetry {
        Telemetry { common, subscriptions: RwLock::default(), clients: Mutex::default() }
    }

    /// Reads the subscriptions of an image.
    pub fn publish(&self, image: &MetadataImage, events: &EventLog) {
        let before = self.subscriptions.read().clone();
        let next = Arc::new(before.followed_by(image, events));
        *self.subscriptions.write() = next;
    }

    /// Whether ApiVersions lists the two APIs. Clients send nothing otherwise.
    pub fn is_advertised(&self, settings: &TelemetrySettings) -> bool {
        match settings.receiver {
            TelemetryReceiver::Off => false,
            TelemetryReceiver::WithSubscriptions => !self.subscriptions.read().is_empty(),
            TelemetryReceiver::Always => true,
        }
    }

    /// What a client should push; nothing while the receiver is off.
    pub fn select(&self, client: &ClientIdentity, settings: &TelemetrySettings) -> Selection {
        let is_on = settings.receiver != TelemetryReceiver::Off;
        let subscriptions = if is_on { self.subscriptions.read().clone() } else { Arc::default() };
        subscriptions.select(client)
    }
}
