//! Finds the `-stray` directories of all brokers.

use klamm_client_core::{ClientFault, Cluster};
use klamm_wire::describe_log_dirs::{DescribeLogDirsResult, STRAY_CONTENTS};
use schemars::JsonSchema;
use serde::Serialize;

use super::{Stray, requests, verdict};
use crate::brokers::ask::{self, Missing};
use crate::brokers::layout::Layout;
use crate::brokers::permission::refusal;
use crate::cluster::nodes;
use crate::{Fault, FaultKind, LocalBoxFuture, Result};

#[derive(Debug, Default, Serialize, JsonSchema)]
pub struct StrayList {
    /// Sorted by broker, log directory and name.
    pub strays: Vec<Stray>,
    /// The brokers and log directories that could not be searched.
    pub missing: Vec<Missing>,
}

/// The directories of one topic or of all, each with its verdict.
///
/// # Errors
/// No broker responds, or the user may not describe the cluster.
pub fn list<'a>(cluster: &'a Cluster, topic: Option<&'a str>) -> LocalBoxFuture<'a, Result<StrayList>> {
    Box::pin(async move {
        let mut list = find(cluster, STRAY_CONTENTS).await?;
        list.strays.retain(|stray| topic.is_none_or(|topic| stray.topic == topic));
        verdict::judge(cluster, &Layout::all(cluster).await?, &mut list.strays).await;
        Ok(list)
    })
}

/// All directories, without verdicts.
pub(super) async fn find(cluster: &Cluster, detail: i8) -> Result<StrayList> {
    let mut list = StrayList::default();
    let mut running = Vec::new();
    for broker in nodes::registered(cluster).await?.nodes {
        if broker.is_fenced {
            list.lacks(broker.id, None, Fault::new(FaultKind::Unavailable, "the broker is down"));
        } else {
            running.push(broker.id);
        }
    }
    let describe = |broker| requests::describe(cluster, broker, detail);
    for (broker, response) in ask::each_within(requests::DISK_TIME_LIMIT, 0, running, describe).await {
        match response {
            Ok(directories) => directories.into_iter().for_each(|directory| list.add(broker, directory)),
            Err(fault) if fault.kind == FaultKind::Forbidden => {
                return Err(refusal(fault, "cannot list stray directories", "Describe on the cluster"));
            }
            Err(fault) => list.lacks(broker, None, fault),
        }
    }
    Ok(list)
}

impl StrayList {
    fn add(&mut self, broker: i32, directory: DescribeLogDirsResult) {
        let path = &directory.log_dir;
        match (ClientFault::check(directory.error_code, None), directory.klamm_strays) {
            (Err(fault), _) => self.lacks(broker, Some(path), fault.into()),
            (Ok(()), None) => self.lacks(broker, Some(path), requests::unsupported()),
            (Ok(()), Some(found)) => {
                self.strays.extend(found.into_iter().map(|it| Stray::new(broker, path, it)))
            }
        }
    }

    fn lacks(&mut self, broker: i32, log_dir: Option<&str>, fault: Fault) {
        let place = log_dir.map(|path| format!(" in {path}")).unwrap_or_default();
        self.missing.push(Missing::new(format!("stray directories{place} on broker {broker}"), fault));
    }
}
