//! Suggests an existing name for a topic or group that does not exist.

use klamm_client_core::Cluster;
use klamm_config::nearest;

use crate::brokers::ask::{TIME_LIMIT, within};
use crate::brokers::layout::Layout;
use crate::fault::Absent;
use crate::{Fault, LocalBoxFuture, groups};

/// The fault with a remedy that names the most similar topic or group, if there is one.
pub fn suggest(cluster: &Cluster, fault: Fault) -> LocalBoxFuture<'_, Fault> {
    Box::pin(async move {
        let (name, known) = match fault.absent.as_deref() {
            Some(Absent::Topic(name)) => {
                let layout = within(TIME_LIMIT, Layout::all(cluster)).await;
                (name, layout.map(|layout| layout.topics.keys().map(ToString::to_string).collect()))
            }
            Some(Absent::Group(id)) => (id, within(TIME_LIMIT, groups::read::ids(cluster)).await),
            None => return fault,
        };
        let known: Vec<String> = known.unwrap_or_default();
        let others = || known.iter().map(String::as_str).filter(|other| other != name);
        match others().find(|other| other.eq_ignore_ascii_case(name)).or_else(|| nearest(name, others())) {
            Some(meant) => fault.with_remedy(format!("Did you mean {meant}?")),
            None => fault,
        }
    })
}
