//! Runs the decisions of the API against the state of the store.

use std::cell::OnceCell;
use std::rc::Rc;
use std::sync::Arc;

use klamm_access::Rights;
use klamm_http::Status;
use klamm_settings::RegistrySettings;
use tokio::sync::Semaphore;

use crate::api::{self, Call, Context, Decision, Fault};
use crate::rights;
use crate::store::Store;
use crate::subjects::{Level, State};

/// Maximum number of decisions that parse schemas at the same time.
const SLOW_MAX: usize = 2;

/// A request, and the rights of its sender.
pub struct Asked {
    pub call: Call,
    pub rights: Rights,
}

pub struct Decider {
    settings: Arc<RegistrySettings>,
    store: Rc<Store>,
    pub cluster_id: OnceCell<Arc<str>>,
    slow: Arc<Semaphore>,
}

impl Decider {
    pub fn new(settings: &RegistrySettings, store: Rc<Store>) -> Decider {
        let settings = Arc::new(settings.clone());
        let slow = Arc::new(Semaphore::new(SLOW_MAX));
        Decider { settings, store, cluster_id: OnceCell::new(), slow }
    }

    /// Slow decisions run on other threads, so that heartbeats and other requests continue.
    pub async fn decide(&self, asked: &Arc<Asked>) -> Decision {
        let cluster_id = self.cluster_id.get().cloned().unwrap_or_default();
        if !asked.call.is_slow() {
            return decide(&*self.store.state().await, asked, &self.settings, &cluster_id);
        }
        let permit = self.slow.clone().acquire_owned().await;
        let state = self.store.state().await;
        let asked = asked.clone();
        let settings = self.settings.clone();
        let decided = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            decide(&state, &asked, &settings, &cluster_id)
        });
        decided.await.unwrap_or_else(|_| Decision {
            records: Vec::new(),
            response: Fault::new(Status::InternalServerError, 500, "Internal error; the log has details")
                .response(),
        })
    }
}

fn decide(state: &State, asked: &Asked, settings: &RegistrySettings, cluster_id: &str) -> Decision {
    let context = Context {
        schema_bytes_max: settings.schema_bytes_max,
        default_level: Level::from_name(&settings.compatibility_level).unwrap_or_default(),
        modes_mutable: settings.modes_are_mutable,
        cluster_id,
        group_id: &settings.group_id,
        allows: &|operation, subject| {
            rights::check(&asked.rights, operation, Some(subject).filter(|it| !it.is_empty())).is_ok()
        },
    };
    api::decide(state, &asked.call, &context)
}
