//! Ends the work of an earlier process when there is no group (`group.protocol=none`).

use klamm_client_core::admin::transactions::{TransactionFilter, list_transactions, terminate_transaction};
use klamm_client_core::{ClientFault, Cluster};

use crate::settings::{Protocol, Settings};

/// Threads are numbered from 1.
pub fn transactional_id(application_id: &str, number: usize) -> String {
    format!("{application_id}-StreamThread-{number}")
}

fn is_of_further_thread(id: &str, application_id: &str, threads: usize) -> bool {
    let number = id.rsplit('-').next().and_then(|number| number.parse().ok());
    number.is_some_and(|number| number > threads && id == transactional_id(application_id, number))
}

/// Each thread fences the producer with its own number. This fences those of a process that has more threads.
pub async fn fence(cluster: &Cluster, settings: &Settings) {
    if settings.protocol != Protocol::None {
        return;
    }
    if !settings.is_exactly_once {
        tracing::warn!(
            "With group.protocol=none and at_least_once, nothing stops a second process of {}, which would process \
             every record again and overwrite the changelogs",
            settings.application_id
        );
    } else if let Err(fault) = fence_further_threads(cluster, settings).await {
        tracing::warn!("An earlier process with a higher num.stream.threads may still commit: {fault}");
    }
}

async fn fence_further_threads(cluster: &Cluster, settings: &Settings) -> Result<(), ClientFault> {
    let mut outcome = Ok(());
    for (_, listed) in list_transactions(cluster, &TransactionFilter::default()).await? {
        let listed = listed.unwrap_or_else(|fault| {
            outcome = Err(fault);
            Vec::new()
        });
        for id in listed.iter().map(|it| &it.transactional_id) {
            if is_of_further_thread(id, &settings.application_id, settings.threads) {
                outcome = outcome.and(terminate_transaction(cluster, id).await);
            }
        }
    }
    outcome
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_further_threads_of_this_application_are_fenced() {
        let ids = ["app-StreamThread-3", "app-StreamThread-2", "app-3", "app-x-StreamThread-3"];
        assert_eq!(ids.map(|id| is_of_further_thread(id, "app", 2)), [true, false, false, false]);
    }
}
