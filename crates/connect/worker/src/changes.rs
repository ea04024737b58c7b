//! Wakes the parts of a worker when its state has changed. A notification does not say what has changed: each
//! part compares the current state with the desired one. So it does no harm if several notifications arrive
//! as one.

use tokio::sync::watch;

#[derive(Clone, Default)]
pub struct Changes(watch::Sender<()>);

impl Changes {
    pub fn notify(&self) {
        self.0.send_replace(());
    }

    pub fn subscribe(&self) -> watch::Receiver<()> {
        self.0.subscribe()
    }

    /// Waits until the condition holds. It is tested now, and again after each change.
    pub async fn until(&self, condition: &dyn Fn() -> bool) {
        let mut changes = self.subscribe();
        while !condition() {
            if changes.changed().await.is_err() {
                return;
            }
        }
    }
}
