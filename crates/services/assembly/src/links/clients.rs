//! One client for each set of equal client properties, so that connections share keys, OAuth tokens and Kerberos tickets.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use klamm_client_core::portable::PortableClient;
use klamm_client_core::registry::RawRegistry;
use klamm_client_core::{ConnectionOptions, Security};
use klamm_config::Properties;
use klamm_node::SourceFault;
use klamm_process::java_options::check_mechanism;
use tokio::sync::{Mutex, OnceCell};

use super::faults::{of_kerberos_properties, of_properties};
use super::threads::Place;

/// Minimum time for which an unused client is kept. Otherwise each attempt to reach a stopped source would request a token.
const UNUSED_MIN: Duration = Duration::from_secs(60);

pub struct Clients {
    keytabs: Option<Arc<Path>>,
    all: Vec<Weak<Client>>,
}

/// Faults are not kept, because an operator may add a missing keytab.
pub struct Client {
    properties: Arc<Properties>,
    keytabs: Option<Arc<Path>>,
    was_used: AtomicBool,
    for_brokers: OnceCell<(Security, ConnectionOptions)>,
    /// By URL.
    registries: Mutex<BTreeMap<String, Arc<RawRegistry>>>,
}

impl Clients {
    pub fn new(keytabs: Option<&Path>) -> Clients {
        Clients { keytabs: keytabs.map(Arc::from), all: Vec::new() }
    }

    /// The client with these properties. A task on `place` keeps a new one until it is unused.
    pub fn get(&mut self, properties: Arc<Properties>, place: &Place) -> Arc<Client> {
        self.all.retain(|client| client.strong_count() > 0);
        let mut known = self.all.iter().filter_map(Weak::upgrade);
        if let Some(client) = known.find(|client| client.properties == properties) {
            client.was_used.store(true, Ordering::Relaxed);
            return client;
        }
        let client = Arc::new(Client {
            properties,
            keytabs: self.keytabs.clone(),
            was_used: AtomicBool::new(true),
            for_brokers: OnceCell::new(),
            registries: Mutex::default(),
        });
        self.all.push(Arc::downgrade(&client));
        place.spawn(keep_while_used(client.clone()));
        client
    }
}

async fn keep_while_used(client: Arc<Client>) {
    while client.was_used.swap(false, Ordering::Relaxed) || Arc::strong_count(&client) > 1 {
        tokio::time::sleep(UNUSED_MIN).await;
    }
}

impl Client {
    pub async fn for_brokers(self: &Arc<Self>) -> Result<&(Security, ConnectionOptions), SourceFault> {
        let prepare = |client: PortableClient, keytabs: Option<&Path>| {
            if let Some((mechanism, token_url)) = client.mechanism() {
                check_mechanism(mechanism, token_url).map_err(of_properties)?;
            }
            let has_keytab = keytabs.is_some() && matches!(client.mechanism(), Some(("GSSAPI", _)));
            let describe = if has_keytab { of_kerberos_properties } else { of_properties };
            Ok((client.security(keytabs).map_err(describe)?, client.connection_options().clone()))
        };
        self.for_brokers.get_or_try_init(|| self.prepare(prepare)).await
    }

    pub async fn registry(self: &Arc<Self>, url: String) -> Result<Arc<RawRegistry>, SourceFault> {
        let mut registries = self.registries.lock().await;
        if let Some(registry) = registries.get(&url) {
            return Ok(registry.clone());
        }
        let key = url.clone();
        let registry = self.prepare(move |client, _| client.registry(&url).map_err(of_properties)).await?;
        Ok(registries.entry(key).or_insert(Arc::new(registry)).clone())
    }

    /// Runs `make` on a thread that may block, because it reads the system's certificates.
    async fn prepare<T: Send + 'static>(
        self: &Arc<Self>,
        make: impl FnOnce(PortableClient, Option<&Path>) -> Result<T, SourceFault> + Send + 'static,
    ) -> Result<T, SourceFault> {
        let client = self.clone();
        let made = tokio::task::spawn_blocking(move || {
            make(PortableClient::new(&client.properties).map_err(of_properties)?, client.keytabs.as_deref())
        });
        made.await.map_err(of_properties)?
    }
}
