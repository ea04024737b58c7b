//! Runs the controller's turns of balancing. A turn plans without the controller's lock, so requests do not wait for it.

use std::sync::atomic::Ordering;

use klamm_balance::Obstacle;
use klamm_base::Now;
use klamm_node_host::events::MetadataEvent;

use super::QuorumController;

impl QuorumController {
    /// One atomic read.
    #[inline]
    pub fn has_balance_work(&self) -> bool {
        self.is_balance_due.load(Ordering::Acquire)
    }

    /// What keeps balancing from ending; `None` unless this controller is active and has such work.
    pub fn balance_obstacles(&self) -> Option<Vec<Obstacle>> {
        self.active.lock().as_ref()?.controller.balance_obstacles()
    }

    /// False when no turn is due.
    pub fn balance_turn(&self, now: Now) -> bool {
        if !self.has_balance_work() {
            return false;
        }
        let turn =
            self.active.lock().as_mut().and_then(|active| active.controller.begin_balance_turn(now.mono));
        if let Some(mut turn) = turn {
            turn.run();
            // If the epoch has ended or the disk is full, a later turn finds the same work.
            let events = self.decide_uncommitted(now, |controller, _| Ok(controller.end_balance_turn(turn)));
            events.into_iter().flatten().for_each(|event| self.events.add(MetadataEvent::Balance(event)));
        }
        self.is_balance_due.store(false, Ordering::Release);
        true
    }
}
