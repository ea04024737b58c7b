//! Waits until a leader has a job. All waiting requests of a login for a queue share one fetch for each leader.

use klamm_client_core::{ClientFault, Cluster};
use klamm_settings::RestSettings;
use klamm_wire::ShareFetchRequest;
use tokio::time::{Instant, sleep, sleep_until};

use super::{RETRY_PAUSE, lease, topic_of};
use crate::call::Call;
use crate::callers::Watches;
use crate::fault::{Fault, Kind, Result};

/// Maximum time for which one fetch waits. The leaders are looked up again then.
const FETCH_WAIT_MS: i32 = 5000;

/// Returns when an attempt to lock jobs is worthwhile. That attempt also reports any fault. Can be cancelled.
pub async fn until_worthwhile(call: &Call<'_>, group: &str, watches: &mut Watches) -> Result<()> {
    loop {
        let topic = topic_of(call).await?;
        let leaders = lease::by_leader(&topic);
        if watches.watched.iter().any(|(leader, partitions)| leaders.get(leader) != Some(partitions)) {
            // The connections are replaced too, because a new fetch would wait behind the old one.
            *watches = Watches::default();
        }
        watches.connections.retain(|leader, _| leaders.contains_key(leader));
        for (leader, partitions) in leaders {
            if !watches.watched.contains_key(&leader) {
                let cluster = connection(call, watches, leader)?;
                let request = lease::waiting_request(group, &topic, &partitions, FETCH_WAIT_MS);
                watches.fetches.spawn(async move { (leader, has_jobs(&cluster, leader, &request).await) });
                watches.watched.insert(leader, partitions);
            }
        }
        let Some(Ok((leader, result))) = watches.fetches.join_next().await else {
            // No partition has a leader.
            *watches = Watches::default();
            sleep(RETRY_PAUSE).await;
            return Ok(());
        };
        watches.watched.remove(&leader);
        match result {
            Ok(true) => return Ok(()),
            Ok(false) => {}
            Err(_) => {
                call.caller.cluster.forget_topic(&topic.name);
                sleep(RETRY_PAUSE).await;
                return Ok(());
            }
        }
    }
}

fn connection(call: &Call<'_>, watches: &mut Watches, leader: i32) -> Result<Cluster> {
    if let Some((cluster, _)) = watches.connections.get(&leader) {
        return Ok(cluster.clone());
    }
    let permit = call.context.watches.clone().try_acquire_owned().map_err(|_| too_many("queues"))?;
    let cluster = call.caller.cluster.with_own_connections();
    watches.connections.insert(leader, (cluster.clone(), permit));
    Ok(cluster)
}

async fn has_jobs(
    cluster: &Cluster,
    leader: i32,
    request: &ShareFetchRequest,
) -> std::result::Result<bool, ClientFault> {
    let start = Instant::now();
    let response = lease::fetch(cluster, leader, request).await?;
    if !response.klamm_has_records {
        // A leader that ends each wait at once must not cause a busy loop.
        sleep_until(start + RETRY_PAUSE).await;
    }
    let fault = lease::partition_faults(&response).next().filter(|_| !response.klamm_has_records);
    fault.map_or(Ok(response.klamm_has_records), Err)
}

pub fn too_many(what: &str) -> Fault {
    let setting = RestSettings::CONNECTIONS_MAX;
    Fault::new(
        Kind::Busy,
        format!("too many {what} wait for jobs at this node; try again, or raise {setting}"),
    )
}
