//! Runs a request for each group in the background, so that a group whose coordinator is down holds up no
//! other.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_client_core::runtime::BoxFuture;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout_at};

/// Time between the beginnings of two requests.
const SPACING: Duration = Duration::from_millis(1);

/// Runs at most one request for each group. Dropping it cancels all requests.
pub struct PerGroup<T> {
    running: JoinSet<(String, T)>,
    /// The groups whose request runs, or whose result has not been taken.
    groups: BTreeSet<String>,
    next_start: Instant,
}

impl<T: Send + 'static> PerGroup<T> {
    pub fn new() -> PerGroup<T> {
        PerGroup { running: JoinSet::new(), groups: BTreeSet::default(), next_start: Instant::now() }
    }

    /// Starts a request, unless the result of the group's last one has not been taken yet.
    pub fn start(&mut self, group: &str, request: BoxFuture<'static, T>) {
        if self.groups.contains(group) {
            return;
        }
        let group = group.to_owned();
        self.groups.insert(group.clone());
        let start = self.next_start.max(Instant::now());
        self.next_start = start + SPACING;
        self.running.spawn(async move {
            sleep_until(start).await;
            (group, request.await)
        });
    }

    /// The next result, or `None` at once if no request runs. Cancelling it loses no result.
    pub async fn next(&mut self) -> Option<(String, T)> {
        let (group, result) = match self.running.join_next().await? {
            Ok(ended) => ended,
            Err(error) => {
                // The panic of a request continues in the caller.
                let panic = error.try_into_panic().ok()?;
                std::panic::resume_unwind(panic)
            }
        };
        self.groups.remove(&group);
        Some((group, result))
    }

    /// As [`PerGroup::next`], and `None` at the deadline.
    pub async fn next_before(&mut self, deadline: Instant) -> Option<(String, T)> {
        timeout_at(deadline, self.next()).await.ok()?
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_group_without_an_answer_holds_up_no_other_and_is_not_asked_twice() {
        let mut requests = PerGroup::new();
        requests.start("down", Box::pin(pending()));
        for round in 0..2 {
            requests.start("down", Box::pin(ready(round)));
            requests.start("up", Box::pin(ready(round)));
            let deadline = Instant::now() + Duration::from_secs(1);
            assert_eq!(requests.next_before(deadline).await, Some(("up".to_owned(), round)));
            assert_eq!(requests.next_before(deadline).await, None);
        }
    }
}
