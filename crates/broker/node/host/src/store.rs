//! Queue of requests to the object store. The host carries them out: the server on a thread of its own, the simulator in
//! memory.

use std::sync::{Arc, OnceLock};

use klamm_base::owned::Mutex;
use klamm_remote::{StoreFault, StoreFaultKind, StoreRequest, StoreResponse};

use crate::waiting::gather::{Gather, Wakes};

/// The cause for a request that the host has dropped, as it does when the node stops.
pub const CANCELLED: &str = "the request was cancelled";

/// Requests that the host has not taken yet.
#[derive(Default)]
pub struct StoreQueue {
    calls: Mutex<Vec<StoreCall>>,
    wake: OnceLock<Box<dyn Fn() + Send + Sync>>,
}

pub struct StoreCall {
    pub request: StoreRequest,
    pub responder: StoreResponder,
}

/// Passes a response to the node. If it is dropped without one, the request has failed.
pub struct StoreResponder {
    response: Arc<Mutex<Option<StoreResponse>>>,
    done: Arc<Gather>,
}

impl StoreResponder {
    pub fn respond(self, response: StoreResponse) {
        *self.response.lock() = Some(response);
    }
}

impl Drop for StoreResponder {
    fn drop(&mut self) {
        let mut wakes = Wakes::default();
        self.done.arrived(1, &mut wakes);
        wakes.wake_all();
    }
}

impl StoreQueue {
    /// Sets what is called whenever a request is added. Only the first call has an effect.
    pub fn connect(&self, wake: impl Fn() + Send + Sync + 'static) {
        self.wake.get_or_init(|| Box::new(wake));
    }

    /// Removes and returns the waiting requests.
    pub fn take(&self) -> Vec<StoreCall> {
        std::mem::take(&mut *self.calls.lock())
    }

    /// Adds a request at once. The future waits for the response, which the host must give within a limited time.
    pub fn call(&self, request: StoreRequest) -> impl Future<Output = StoreResponse> + Send + use<> {
        let response = Arc::new(Mutex::default());
        let done = Gather::new(1);
        let location = request.key().to_owned();
        let responder = StoreResponder { response: response.clone(), done: done.clone() };
        self.calls.lock().push(StoreCall { request, responder });
        self.wake.get().into_iter().for_each(|wake| wake());
        async move {
            done.wait().await;
            let cause = CANCELLED.to_owned();
            response.lock().take().unwrap_or(Err(StoreFault {
                kind: StoreFaultKind::Unavailable,
                location,
                cause,
            }))
        }
    }
}
