//! Carries out the node's requests to the store of tiered storage, on a thread that exists only with tiered storage.

use std::io;
use std::sync::Arc;

use klamm_node::{Node, Services, StoreCall, StoreQueue};
use klamm_server::panics::in_owned_state;
use klamm_server::scheduling::priority::lower_priority;
use klamm_settings::Settings;
use klamm_store::{Environment, Store};
use tokio::sync::{Notify, oneshot};
use tracing::{info, warn};

use crate::fault::ServerFault;

const LOGGER: &str = "kafka.log.remote.RemoteLogManager";
/// Name of [`Environment::directory_note`] in the first log directory. Kafka ignores files there that it does not know.
const DIRECTORY_NOTE: &str = "remote-storage-directory";

/// Dropping it gives up all requests and ends the thread. Nothing waits for that, because a file system may hang.
pub struct StoreThread {
    _stop: oneshot::Sender<()>,
}

/// The store of a broker with tiered storage. Reads credentials and certificates, but does not contact the store.
pub fn configured(settings: &Settings) -> Result<Option<Store>, ServerFault> {
    let store = settings.remote.store.as_ref().filter(|_| settings.identity.is_broker);
    let directory_note = settings.log.dirs.first().map(|dir| dir.join(DIRECTORY_NOTE));
    let store = store
        .map(|store| Store::new(&store.backend, Environment { directory_note, ..Environment::of_process() }));
    store.transpose().map_err(ServerFault::Store)
}

/// Why a start would refuse the store's settings or credentials.
pub fn check_store(settings: &Settings) -> Option<String> {
    configured(settings).err().map(|fault| fault.to_string())
}

impl StoreThread {
    /// The thread holds only the node's queue.
    pub fn start(store: Store, node: &Node) -> io::Result<StoreThread> {
        info!(target: LOGGER, "remote segments are in {}", store.description());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .thread_name("klamm-store-io")
            .build()?;
        let queue = Services(node).store().clone();
        let (stop, stopped) = oneshot::channel();
        let run = move || {
            // The runtime's blocking threads inherit it.
            lower_priority();
            runtime.block_on(async {
                tokio::select! {
                    biased;
                    _ = stopped => {}
                    () = serve(Arc::new(store), &queue) => {}
                }
            });
            // The contents of uploads keep log directories locked.
            runtime.shutdown_background();
            drop(queue.take());
        };
        std::thread::Builder::new().name("klamm-store".to_owned()).spawn(|| in_owned_state(run))?;
        Ok(StoreThread { _stop: stop })
    }
}

/// Runs a task for each call. The node limits their number.
async fn serve(store: Arc<Store>, queue: &StoreQueue) {
    let queued = Arc::new(Notify::new());
    let wake = queued.clone();
    queue.connect(move || wake.notify_one());
    if let Err(fault) = store.prepare().await {
        warn!(target: LOGGER, "{fault}; no segment is copied until the directory is there");
    }
    loop {
        for StoreCall { request, responder } in queue.take() {
            let store = store.clone();
            tokio::spawn(async move {
                responder.respond(store.execute(request).await);
            });
        }
        queued.notified().await;
    }
}
