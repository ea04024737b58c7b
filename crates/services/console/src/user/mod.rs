//! What the console keeps for one user: connections with their credentials, and results that only they may see.

mod cache;

use std::any::{Any, TypeId};
use std::cell::RefCell;
use std::collections::HashMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::registry::Registry;
use klamm_client_core::{Cluster, ClusterOptions, Security};
use klamm_operations::{Fault, FaultKind, Result};
use klamm_security::sasl::Login;

use crate::options::Options;
use cache::Cache;

/// Maximum time for one request to a broker or the registry. A person waits meanwhile.
const REQUEST_TIME_MAX: Duration = Duration::from_secs(10);

/// A user whose credentials are valid.
pub struct Account {
    pub name: String,
    pub login: Login,
    /// The credentials as the value of the header field.
    pub authorization: String,
}

pub struct User {
    /// `None` in a console without logins.
    pub account: Option<Account>,
    pub cluster: Cluster,
    pub registry: Option<Registry>,
    pub cache: Cache,
    states: RefCell<HashMap<TypeId, Rc<dyn Any>>>,
}

impl User {
    /// Does not connect yet.
    pub fn new(options: &Options, account: Option<Account>) -> Result<User> {
        let security = Security::new(options.cluster.tls.clone(), account.as_ref().map(|it| &it.login))
            .map_err(|fault| Fault::new(FaultKind::Unavailable, fault))?;
        let authorization = account.as_ref().map(|it| it.authorization.clone());
        let registry = options.registry.as_ref().map(|registry| {
            Registry::on_behalf(registry.url.clone(), authorization, registry.tls.clone(), REQUEST_TIME_MAX)
        });
        let cluster = Cluster::with_security(cluster_options(options), security);
        Ok(User { account, cluster, registry, cache: Cache::default(), states: RefCell::default() })
    }

    pub fn name(&self) -> Option<&str> {
        self.account.as_ref().map(|account| account.name.as_str())
    }

    pub fn state<T: Default + 'static>(&self) -> Rc<T> {
        let mut states = self.states.borrow_mut();
        let state = states.entry(TypeId::of::<T>()).or_insert_with(|| Rc::new(T::default()));
        state.clone().downcast().unwrap_or_default()
    }
}

fn cluster_options(options: &Options) -> ClusterOptions {
    let mut cluster = ClusterOptions::new(vec![options.cluster.address.clone()]);
    cluster.connection.client_id = format!("klamm-console-{}", options.node_id);
    cluster.connection.request_timeout = REQUEST_TIME_MAX;
    cluster.connection.setup_timeout = Duration::from_secs(3);
    cluster.setup_timeout_max = Duration::from_secs(5);
    cluster.api_timeout = REQUEST_TIME_MAX + Duration::from_secs(5);
    cluster.retry_backoff = Duration::from_millis(50);
    cluster.metadata_max_age = Duration::from_secs(10);
    cluster
}
