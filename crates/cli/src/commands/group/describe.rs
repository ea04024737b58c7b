//! `klamm group describe`

use std::collections::BTreeMap;

use klamm_base::CollectByInserting;
use klamm_operations::groups::group::{Group, GroupPartition, Member, Outside, TopicPartitions};
use klamm_operations::groups::read;

use crate::context::Context;
use crate::exit::Done;
use crate::output::units::count;
use crate::output::{Cell, Page, Tone};

pub async fn run(id: &str, context: &Context) -> Done {
    let group = read::one(&context.cluster().await?, id).await?;
    context.show(&group, |page| {
        fields(page, &group);
        if !group.members().is_empty() {
            members(page.section("Members"), group.members());
        }
        if group.topics.iter().any(|topic| !topic.partitions.is_empty()) {
            offsets(page.section("Offsets"), &group);
        }
        page.missing(&group.missing);
    })
}

fn fields(page: &mut Page, group: &Group) {
    page.field("Group", &group.id)
        .field("Kind", Cell::variant(group.kind))
        .field("Protocol", Some(&group.protocol_type).filter(|name| !name.is_empty()))
        .field("State", state(&group.state))
        .field("Coordinator", group.coordinator)
        .field("Assignor", &group.assignor)
        .field("Members", group.members.as_ref().map(Vec::len))
        .field("Lag", lag(group.lag, group.is_lag_partial));
    if group.uncommitted > 0 {
        page.note(format_args!(
            "the lag lacks up to {} in partitions in which the group has not committed",
            count(group.uncommitted, "record")
        ));
    }
}

/// A lag of which a part is unknown is a lower bound.
pub fn lag(lag: Option<i64>, is_partial: bool) -> Cell {
    lag.map(|lag| Cell::number(format_args!("{}{lag}", if is_partial { ">=" } else { "" }))).into()
}

fn members(page: &mut Page, members: &[Member]) {
    let is_moving =
        |member: &Member| member.target_assignment.as_ref().is_some_and(|to| *to != member.assignment);
    page.table(members)
        .column("CLIENT-ID", |member| &member.client_id)
        .column("HOST", |member| &member.host)
        .column_if(members.iter().any(|member| member.instance_id.is_some()), "INSTANCE-ID", |member| {
            &member.instance_id
        })
        .wide("MEMBER-ID", |member| &member.member_id)
        .column("LAG", |member| member.lag)
        .column("ASSIGNMENT", |member| assignment(&member.assignment))
        .column_if(members.iter().any(is_moving), "TARGET", |member| {
            member.target_assignment.as_deref().map(assignment)
        });
}

fn offsets(page: &mut Page, group: &Group) {
    let members: BTreeMap<_, _> =
        group.members().iter().map(|member| (&member.member_id, member)).collect_by_inserting();
    let owner = |at: &GroupPartition| members.get(at.member_id.as_ref()?).copied();
    let rows = group.topics.iter().flat_map(|topic| topic.partitions.iter().map(|at| (&topic.name, at)));
    let has_outside = rows.clone().any(|(_, at)| at.outside.is_some());
    page.table(rows)
        .column("TOPIC", |(topic, _)| topic)
        .column("PARTITION", |(_, at)| at.partition)
        .column("START", |(_, at)| at.start_offset)
        .column("OFFSET", |(_, at)| Cell::from(at.offset).tone_if(at.outside.is_some(), Tone::Warning))
        .column("END", |(_, at)| at.end_offset)
        .column("LAG", |(_, at)| at.lag)
        .column_if(!members.is_empty(), "MEMBER", |(_, at)| owner(at).map(Member::name))
        .column_if(!members.is_empty(), "HOST", |(_, at)| owner(at).map(|member| &member.host))
        .wide("MEMBER-ID", |(_, at)| &at.member_id)
        .column_if(has_outside, "OUTSIDE-LOG", |(_, at)| at.outside.map(outside));
    if has_outside {
        page.warn("some offsets are outside the log; consumers continue as auto.offset.reset says");
    }
}

fn outside(outside: Outside) -> Cell {
    Cell::variant(outside).tone(Tone::Warning)
}

pub fn state(name: &str) -> Cell {
    Cell::text(name).tone(match name {
        "Stable" => Tone::Good,
        "Empty" => Tone::Plain,
        _ => Tone::Warning,
    })
}

/// `orders:0,1 refunds:2`
pub fn assignment(topics: &[TopicPartitions]) -> Cell {
    let topics: Vec<String> = topics.iter().map(ToString::to_string).collect();
    Some(topics.join(" ")).filter(|text| !text.is_empty()).into()
}
