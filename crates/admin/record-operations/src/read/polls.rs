//! One long poll for each leader, so that a dead or quiet one delays only its own partitions.

use std::collections::BTreeSet;
use std::time::Duration;

use klamm_client_core::Cluster;
use klamm_operations::Result;
use tokio::task::JoinSet;

use super::chunk::Chunk;
use super::fetch::{Bounds, Fetch};

const WAIT: Duration = Duration::from_secs(2);

type Response = Vec<(i32, Result<Chunk>)>;

pub struct Polls {
    cluster: Cluster,
    running: JoinSet<(Option<i32>, Response)>,
    leaders: BTreeSet<Option<i32>>,
    /// Rotates the partitions, because the first one in a request may fill the response.
    round: usize,
}

impl Polls {
    pub fn new(cluster: &Cluster) -> Polls {
        let cluster = cluster.with_own_connections();
        Polls { cluster, running: JoinSet::new(), leaders: BTreeSet::new(), round: 0 }
    }

    /// Sends the requests of the leaders that have none.
    pub fn start(&mut self, fetches: Vec<Fetch>, bytes: usize) {
        self.round += 1;
        for mut fetch in fetches.into_iter().filter(|fetch| self.leaders.insert(fetch.leader)) {
            let leader = fetch.leader;
            let first = self.round % fetch.wants.len();
            fetch.wants.rotate_left(first);
            let response = fetch.run(self.cluster.clone(), Bounds { bytes, wait: WAIT });
            self.running.spawn(async move { (leader, response.await) });
        }
    }

    /// Waits for the first response, and adds those that have arrived, too.
    pub async fn responses(&mut self, limit: Duration) -> Response {
        let first = tokio::select! {
            Some(first) = self.running.join_next() => Some(first),
            () = tokio::time::sleep(limit) => None,
        };
        let mut chunks = Vec::new();
        let ended = first.into_iter().chain(std::iter::from_fn(|| self.running.try_join_next()));
        for (leader, response) in ended.flatten() {
            self.leaders.remove(&leader);
            chunks.extend(response);
        }
        chunks
    }
}
