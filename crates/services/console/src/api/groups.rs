//! Groups. Each result is also a sample for the user's history of lag, so nothing runs without requests.

use std::cell::RefCell;
use std::time::Duration;

use klamm_operations::change::perform;
use klamm_operations::groups::delete::{DeleteGroup, DeleteOffsets, DeletedOffsets};
use klamm_operations::groups::group::Group;
use klamm_operations::groups::history::{History, LagHistory};
use klamm_operations::groups::list::{GroupList, GroupQuery, Summaries};
use klamm_operations::groups::read;
use klamm_operations::groups::remove_member::RemoveMember;
use klamm_operations::groups::reset::ResetOffsets;
use klamm_operations::groups::topology::Topology;
use klamm_operations::{Changed, Mode, Result, now_ms};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::routing::{Call, Method, Routes};

pub fn routes(api: &mut Routes) {
    api.get("/groups", "List groups", list);
    api.get("/groups/{group}", "Describe a group", one);
    api.get("/groups/{group}/topology", "Describe the topology of a streams group", topology);
    api.action(Method::Delete, "/groups/{group}", "Delete a group", delete);
    api.change::<ResetOffsets>(Method::Post, "/groups/{group}/reset", "Reset the offsets of a group");
    api.change::<DeleteOffsets>(
        Method::Delete,
        "/groups/{group}/offsets/{topic}",
        "Delete the offsets of a topic",
    );
    api.change::<RemoveMember>(
        Method::Delete,
        "/groups/{group}/members/{instance_id}",
        "Remove a static member",
    );
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct GroupId {
    group: String,
}

#[derive(Serialize, JsonSchema)]
struct GroupWithHistory {
    #[serde(flatten)]
    group: Group,
    /// The results of this user's requests for this group and for the list, in the last hour.
    history: LagHistory,
}

async fn list(call: Call, query: GroupQuery) -> Result<GroupList> {
    let history = call.state::<RefCell<History>>();
    let load = async {
        let (groups, missing) = read::all(call.cluster()).await?;
        history.borrow_mut().record_all(&groups, now_ms());
        Ok(Summaries::new(groups, missing))
    };
    let max_age = list_age_max(history.borrow().group_count());
    let mut list = call.cached("groups", max_age, load).await?.list(&query);
    for group in &mut list.page.items {
        group.trend = history.borrow().trend(&group.id, query.topic.as_deref(), now_ms());
    }
    Ok(list)
}

/// A longer list costs more, so it is read less often: 4 s for a few groups, 14 s for 1,000.
fn list_age_max(groups: usize) -> Duration {
    Duration::from_millis(4_000 + 10 * groups.min(2_000) as u64)
}

async fn one(call: Call, id: GroupId) -> Result<GroupWithHistory> {
    let group = read::one(call.cluster(), &id.group).await?;
    let history = call.state::<RefCell<History>>();
    let mut history = history.borrow_mut();
    history.record_viewed(&group, now_ms());
    Ok(GroupWithHistory { history: history.of_group(&group.id, now_ms()), group })
}

async fn topology(call: Call, id: GroupId) -> Result<Topology> {
    read::topology(call.cluster(), &id.group).await
}

/// A new group with the same id does not continue the chart.
async fn delete(call: Call, change: DeleteGroup, mode: Mode) -> Result<Changed<DeletedOffsets>> {
    let changed = perform(&change, call.cluster(), mode).await?;
    if mode == Mode::Apply {
        call.state::<RefCell<History>>().borrow_mut().forget(&change.group);
    }
    Ok(changed)
}
