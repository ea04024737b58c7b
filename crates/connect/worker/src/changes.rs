//! Wakes the parts of a worker when its state has changed. Each part then compares what is with what should be, so none
//! depends on seeing every step.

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

    /// Tests the condition now and after each change.
    pub async fn until(&self, condition: &dyn Fn() -> bool) {
        let mut changes = self.subscribe();
        while !condition() && changes.changed().await.is_ok() {}
    }
}
