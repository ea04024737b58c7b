//! The quotas of the published image, and what clients have used of them on this node (Kafka: `QuotaFactory`,
//! `ClientQuotaMetadataManager`). No other lock is taken while one of these is held.

use core::net::IpAddr;
use std::sync::atomic::{AtomicU8, Ordering};

use klamm_base::Mono;
use klamm_base::owned::Mutex;
use klamm_metadata::image::ClientQuotasImage;
use klamm_security::quota::{AddressQuotas, Client, ClientQuotas, QuotaKind, UsageMetrics};
use klamm_settings::Settings;

use crate::request::RequestContext;

/// The current quotas, and how much of them clients have used.
pub struct Quotas {
    /// A bit for each kind of which some client has a quota. Without quotas, a request reads nothing else.
    kinds: AtomicU8,
    by_kind: [Mutex<ClientQuotas>; QuotaKind::ALL.len()],
    addresses: Mutex<AddressQuotas>,
    applied: Mutex<ClientQuotasImage>,
}

impl Quotas {
    pub fn new(settings: &Settings) -> Quotas {
        let settings = &settings.security.quotas;
        Quotas {
            kinds: AtomicU8::new(0),
            by_kind: QuotaKind::ALL.map(|kind| Mutex::new(ClientQuotas::new(kind, settings))),
            addresses: Mutex::new(AddressQuotas::new(settings)),
            applied: Mutex::default(),
        }
    }

    /// Applies the quotas of a new image. Images are published one at a time.
    pub fn publish(&self, image: &ClientQuotasImage) {
        if std::mem::replace(&mut *self.applied.lock(), image.clone()).is_same_as(image) {
            return;
        }
        let mut kinds = 0;
        for kind in QuotaKind::ALL {
            let limits = image.limits(kind);
            kinds |= u8::from(!limits.is_empty()) << kind as u8;
            self.by_kind[kind as usize].lock().set_limits(limits);
        }
        self.kinds.store(kinds, Ordering::Release);
        let rates: Vec<_> = image.connection_rates().collect();
        self.addresses.lock().set_limits(rates);
    }

    /// Whether some user or client id has a quota.
    pub fn has_any(&self) -> bool {
        self.kinds.load(Ordering::Acquire) != 0
    }

    /// Whether some user or client id has a quota of this kind.
    pub fn has(&self, kind: QuotaKind) -> bool {
        self.kinds.load(Ordering::Acquire) & (1 << kind as u8) != 0
    }

    /// Calls `charge` with the quotas of a kind and the sender of a request; `None` if there are no such quotas.
    pub fn with<R>(
        &self,
        kind: QuotaKind,
        context: &RequestContext,
        charge: impl FnOnce(&mut ClientQuotas, Client<'_>) -> R,
    ) -> Option<R> {
        if !self.has(kind) {
            return None;
        }
        let user = context.connection.principal().name;
        let client = Client { user: &user, client_id: context.client_id.as_deref().unwrap_or_default() };
        Some(charge(&mut self.by_kind[kind as usize].lock(), client))
    }

    /// # Errors
    /// See [`AddressQuotas::admit`].
    pub fn admit_connection(&self, address: IpAddr, now: Mono) -> Result<(), i32> {
        self.addresses.lock().admit(address, now)
    }

    /// Sorted by kind, user and client id.
    pub fn metrics(&self, now: Mono) -> Vec<UsageMetrics> {
        let mut metrics = Vec::new();
        self.by_kind.iter().for_each(|quotas| metrics.extend(quotas.lock().metrics(now)));
        metrics.sort_by(|a, b| (a.kind, &a.sharing).cmp(&(b.kind, &b.sharing)));
        metrics
    }
}
