//! Tells a handler that its client no longer waits for the response.

use tokio::sync::watch;

/// Whether the client of a connection has closed it, or its sending half. The server looks only while a handler has a
/// [`DepartureWatch`], and never cancels the handler.
#[derive(Clone, Debug, Default)]
pub struct Departure(watch::Sender<bool>);

/// Makes the server look for the departure of a client, whenever the handler waits.
#[derive(Debug)]
pub struct DepartureWatch(watch::Receiver<bool>);

impl Departure {
    pub fn watch(&self) -> DepartureWatch {
        DepartureWatch(self.0.subscribe())
    }

    /// Whether a handler wants to learn of a departure that has not been seen yet.
    pub(crate) fn is_awaited(&self) -> bool {
        self.0.receiver_count() > 0 && !*self.0.borrow()
    }

    pub(crate) fn announce(&self) {
        self.0.send_replace(true);
    }
}

impl DepartureWatch {
    /// Lets the server look at the connection first.
    pub async fn has_left(&self) -> bool {
        tokio::task::yield_now().await;
        *self.0.borrow()
    }

    /// Completes when the client has left.
    pub async fn left(&mut self) {
        // An error means that the connection is gone.
        let _ = self.0.wait_for(|has_left| *has_left).await;
    }
}
