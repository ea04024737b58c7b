//! The actions that users have started. One can take hours, so its client asks for the result again and again.
//!
//! | Run | Event | Result |
//! |---|---|---|
//! | running | the connector returns | finished; the outcome can be fetched more than once |
//! | running or finished | no request for [`ABANDONED_AFTER`] | cancelled and forgotten |

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use klamm_client_core::runtime::{BoxFuture, now_ms};
use klamm_connect_api::Failure;
use serde_json::Value;
use tokio::sync::Notify;
use tokio::time::timeout;

pub const ABANDONED_AFTER: Duration = Duration::from_secs(60);

pub type Outcome = Result<Value, Failure>;

#[derive(Default)]
pub struct Run {
    connector: String,
    action: String,
    asked: Notify,
    pub outcome: RefCell<Option<Outcome>>,
}

impl Run {
    async fn work_until_abandoned(&self, work: BoxFuture<'static, Outcome>) {
        let working = async {
            let outcome = work.await;
            self.outcome.replace(Some(outcome));
            std::future::pending::<()>().await;
        };
        let abandoned = async { while timeout(ABANDONED_AFTER, self.asked.notified()).await.is_ok() {} };
        tokio::select! {
            () = working => {}
            () = abandoned => {}
        }
    }
}

/// The runs of this worker by their ids.
#[derive(Default)]
pub struct Actions {
    runs: Rc<RefCell<BTreeMap<String, Rc<Run>>>>,
    started: Cell<u64>,
}

impl Actions {
    pub fn start(&self, connector: &str, action: &str, work: BoxFuture<'static, Outcome>) -> String {
        self.started.set(self.started.get() + 1);
        // The time distinguishes the runs of successive leaders.
        let id = format!("{}-{}", now_ms(), self.started.get());
        let run =
            Rc::new(Run { connector: connector.to_owned(), action: action.to_owned(), ..Run::default() });
        self.runs.borrow_mut().insert(id.clone(), run.clone());
        let runs = self.runs.clone();
        let key = id.clone();
        tokio::task::spawn_local(async move {
            run.work_until_abandoned(work).await;
            runs.borrow_mut().remove(&key);
        });
        id
    }

    /// Finds a run, and keeps it from being abandoned.
    pub fn renew(&self, connector: &str, action: &str, id: &str) -> Option<Rc<Run>> {
        let run = self.runs.borrow().get(id).cloned();
        let run = run.filter(|run| run.connector == connector && run.action == action)?;
        run.asked.notify_one();
        Some(run)
    }

    pub fn running(&self) -> usize {
        self.runs.borrow().values().filter(|run| run.outcome.borrow().is_none()).count()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;
    use tokio::time::sleep;

    use super::*;
    use crate::tests::harness::in_local_set;

    #[test]
    fn a_run_lasts_as_long_as_its_client_asks_for_it() {
        in_local_set(async {
            tokio::time::pause();
            let actions = Actions::default();
            let (sender, receiver) = oneshot::channel::<Outcome>();
            let id = actions.start("copy", "verify", Box::pin(async { receiver.await.unwrap() }));
            for _ in 0..10 {
                sleep(ABANDONED_AFTER / 2).await;
                assert!(actions.renew("copy", "verify", &id).is_some());
            }
            assert!(actions.renew("other", "verify", &id).is_none());
            assert!(!sender.is_closed());
            sleep(ABANDONED_AFTER * 2).await;
            assert!(sender.is_closed());
            assert!(actions.renew("copy", "verify", &id).is_none());
        });
    }
}
