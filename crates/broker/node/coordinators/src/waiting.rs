//! Requests that wait for the response of a coordinator.

use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use klamm_base::owned::Mutex;
use klamm_node_host::waiting::gather::{Gather, Wakes};

/// A waiting request, shared by its future and its coordinator.
pub struct WaitingRequest<R> {
    gather: Arc<Gather>,
    response: Mutex<Option<R>>,
}

impl<R> WaitingRequest<R> {
    pub fn new() -> Arc<WaitingRequest<R>> {
        Arc::new(WaitingRequest { gather: Gather::new(1), response: Mutex::new(None) })
    }

    /// Stores the response, and wakes the request.
    pub fn respond(&self, response: R, wakes: &mut Wakes) {
        *self.response.lock() = Some(response);
        self.gather.arrived(1, wakes);
    }
}

/// Waits for the response. Dropping it gives up the response, but not the decision.
pub struct ResponseFuture<R>(pub(super) Arc<WaitingRequest<R>>);

impl<R> Future for ResponseFuture<R> {
    type Output = R;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<R> {
        ready!(self.0.gather.poll(context));
        let response = self.0.response.lock().take();
        Poll::Ready(response.expect("a response is stored before the request is woken, and taken once"))
    }
}
