//! `klamm group list`

use clap::Args;
use klamm_operations::groups::group::GroupKind;
use klamm_operations::groups::list::{GroupQuery, GroupSort, GroupSummary, StateFilter, Summaries};
use klamm_operations::groups::read;

use super::describe::{lag, state};
use crate::context::Context;
use crate::exit::Done;
use crate::output::{Cell, Page};
use crate::parse;

/// Number of topics that are named without `-o wide`.
const TOPICS_SHOWN: usize = 3;

#[derive(Args)]
pub struct Flags {
    /// Words that occur in the id of a group or in the names of its topics
    search: Vec<String>,
    /// Only the groups of this topic, with their lag in it
    #[arg(short, long)]
    topic: Option<String>,
    /// Only groups in this state
    #[arg(long, value_parser = parse::choice::<StateFilter>(&["stable", "rebalancing", "empty"]))]
    state: Option<StateFilter>,
    /// Only groups of this kind
    #[arg(long, value_parser = parse::choice::<GroupKind>(&["classic", "consumer", "offsets-only", "share", "streams"]))]
    kind: Option<GroupKind>,
    /// Order of the groups; numbers are sorted from the largest
    #[arg(long, default_value = "id")]
    #[arg(value_parser = parse::choice::<GroupSort>(&["id", "kind", "state", "members", "topics", "lag"]))]
    sort: GroupSort,
}

pub async fn run(flags: Flags, context: &Context) -> Done {
    let Flags { search, topic, state, kind, sort } = flags;
    let descending = matches!(sort, GroupSort::Members | GroupSort::Topics | GroupSort::Lag);
    let query =
        GroupQuery { search: search.join(" "), sort, descending, topic, kind, state, ..Default::default() };
    let (groups, missing) = read::all(&context.cluster().await?).await?;
    let list = Summaries::new(groups, missing).list(&query);
    context.show(&list, |page| {
        table(page, &list.page.items);
        page.missing(&list.missing);
        if list.page.items.is_empty() {
            page.note("no groups found");
        }
    })
}

fn table(page: &mut Page, groups: &[GroupSummary]) {
    let shown = if page.is_wide() { usize::MAX } else { TOPICS_SHOWN };
    page.names(groups.iter().map(|group| &group.id))
        .table(groups)
        .column("GROUP", |group| if group.id.is_empty() { "''" } else { group.id.as_str() })
        .column("KIND", |group| Cell::variant(group.kind))
        .column("PROTOCOL", |group| Some(&group.protocol_type).filter(|name| !name.is_empty()))
        .column("STATE", |group| state(&group.state))
        .column("MEMBERS", |group| group.members)
        .column("LAG", |group| lag(group.lag, group.is_lag_partial))
        .column("TOPICS", |group| topics(group, shown));
    let partial = groups.iter().filter(|group| !group.missing.is_empty()).count();
    if partial > 0 {
        page.warn(format!(
            "groups with incomplete members or lag: {partial}; `klamm group describe` says why"
        ));
    }
}

fn topics(group: &GroupSummary, shown: usize) -> Cell {
    let more = group.topics.len().saturating_sub(shown);
    let names = group.topics.iter().take(shown).map(|topic| topic.name.clone());
    Cell::list(names.chain((more > 0).then(|| format!("+{more}"))))
}
