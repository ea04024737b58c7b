//! What `kafka-share-groups` and `kafka-streams-groups` do alike: list and delete the groups of one type, and check options.

use klamm_base::ErrorCode;
use klamm_client_core::admin::group_state::{GroupState, GroupType};
use klamm_client_core::admin::groups::{GroupFilter, GroupListing, delete_groups};
use klamm_client_core::{Cluster, CoordinatorType};
use klamm_java::JavaHashMap;
use klamm_tool_base::Environment;
use klamm_tool_base::command_line::exit::Exit;
use klamm_tool_base::command_line::jopt::{Opt, Options};
use klamm_tool_base::exception::Exception;

use super::options::{
    ALL_GROUPS, DELETE, DELETE_OFFSETS, DESCRIBE, DRY_RUN, EXECUTE, GROUP, LIST, RESET_OFFSETS, STATE,
};
use super::tables::{NAME_WIDTH, line, widest};
use super::{filters, list, of_group_call, print_error};

/// A type of groups.
pub struct Groups {
    pub kind: GroupType,
    /// The states that they can have.
    pub states: &'static [GroupState],
}

/// The groups that were deleted, and the exceptions of the others.
pub type Deletions = (JavaHashMap<String, ()>, JavaHashMap<String, Exception>);

impl Groups {
    /// The groups in some states, or all.
    pub async fn listings(
        &self,
        cluster: &Cluster,
        states: Vec<GroupState>,
    ) -> Result<JavaHashMap<String, GroupListing>, Exception> {
        list::listings(cluster, &GroupFilter { states, types: vec![self.kind] }, |_| true).await
    }

    /// The groups of `--group` or `--all-groups`.
    pub async fn chosen(&self, cluster: &Cluster, options: &Options) -> Result<Vec<String>, Exception> {
        match options.has(&ALL_GROUPS) {
            true => Ok(self.listings(cluster, Vec::new()).await?.keys().cloned().collect()),
            false => Ok(options.values(&GROUP).into_iter().map(str::to_owned).collect()),
        }
    }

    /// `--list`
    pub async fn list(
        &self,
        cluster: &Cluster,
        options: &Options,
        env: &mut Environment<'_>,
    ) -> Result<(), Exit> {
        let states = filters::states_of(options.value(&STATE)?.unwrap_or_default(), self.states)?;
        let groups = self.listings(cluster, states).await?;
        if !options.has(&STATE) {
            return Ok(groups.keys().try_for_each(|id| writeln!(env.out, "{id}"))?);
        }
        let columns = [widest(NAME_WIDTH, groups.keys().map(String::as_str))];
        writeln!(env.out, "{}", line(&["GROUP", "STATE"], &columns))?;
        for (id, group) in groups.iter() {
            writeln!(
                env.out,
                "{}",
                line(&[id, group.state.unwrap_or(GroupState::Unknown).name()], &columns)
            )?;
        }
        Ok(())
    }

    /// The chosen groups that are empty, and the exceptions of the others. `unknown` is that of a group of another type.
    pub async fn deletable(
        &self,
        cluster: &Cluster,
        options: &Options,
        unknown: fn(&str) -> Exception,
    ) -> Result<(Vec<String>, JavaHashMap<String, Exception>), Exception> {
        let listed = self.listings(cluster, Vec::new()).await?;
        let kind = self.kind;
        let mut empty = Vec::new();
        let mut refused = JavaHashMap::default();
        for id in self.chosen(cluster, options).await? {
            let exception = match listed.get(&id).map(|group| group.state) {
                None => unknown(&id),
                Some(Some(GroupState::Dead)) => Exception::new(
                    "java.lang.IllegalStateException",
                    format!("{kind} group '{id}' group state is DEAD."),
                ),
                Some(None | Some(GroupState::Empty)) => {
                    empty.extend((!empty.contains(&id)).then_some(id));
                    continue;
                }
                Some(_) => Exception::of_code(
                    ErrorCode::NonEmptyGroup,
                    Some(format!("{kind} group '{id}' is not EMPTY.")),
                ),
            };
            refused.insert(id, exception);
        }
        Ok((empty, refused))
    }

    /// Deletes groups, and adds those that fail to `failed`.
    pub async fn delete(
        &self,
        cluster: &Cluster,
        ids: &[String],
        mut failed: JavaHashMap<String, Exception>,
    ) -> Deletions {
        let mut deleted = JavaHashMap::default();
        for (id, result) in delete_groups(cluster, ids).await {
            match result {
                Ok(()) => deleted.insert(id, ()),
                Err(fault) => failed.insert(id, of_group_call(fault, &format!("delete{}Groups", self.kind))),
            }
        }
        (deleted, failed)
    }

    pub fn print_deletions(
        &self,
        (deleted, failed): &Deletions,
        env: &mut Environment<'_>,
    ) -> Result<(), Exit> {
        let kind = self.kind.name().to_lowercase();
        let is_streams = self.kind == GroupType::Streams;
        let names = Vec::from_iter(deleted.keys().map(String::as_str)).join("', '");
        let names = if deleted.is_empty() && !is_streams { names } else { format!("'{names}'") };
        if failed.is_empty() {
            return Ok(writeln!(env.out, "Deletion of requested {kind} groups ({names}) was successful.")?);
        }
        print_error(&format!("Deletion of some {kind} groups failed:"), env)?;
        for (id, error) in failed.iter() {
            writeln!(env.out, "* Group '{id}' could not be deleted due to: {error}")?;
        }
        if !deleted.is_empty() {
            let end = if is_streams { "." } else { "" };
            writeln!(env.out, "\nThese {kind} groups were deleted successfully: {names}{end}")?;
        }
        Ok(())
    }
}

/// The address and the id of a group's coordinator, with `gap` between them.
pub async fn coordinator(cluster: &Cluster, group_id: &str, gap: &str) -> Result<String, Exception> {
    let node = cluster.retry(|| cluster.coordinator_node(CoordinatorType::Group, group_id)).await;
    let node = node.map_err(|fault| of_group_call(fault, "findCoordinator").in_future())?;
    Ok(format!("{}:{}{gap}({})", node.address.host, node.address.port, node.id))
}

pub fn has_one_action(options: &Options) -> bool {
    [LIST, DESCRIBE, DELETE, RESET_OFFSETS, DELETE_OFFSETS]
        .iter()
        .filter(|action| options.has(action))
        .count()
        == 1
}

/// The names in alphabetical order.
pub fn sorted(options: &[&Opt]) -> String {
    let mut names = Vec::from_iter(options.iter().map(ToString::to_string));
    names.sort();
    names.join(", ")
}

/// `action` needs one of `choices`.
pub fn check_takes_one(options: &Options, action: &Opt, choices: &[&Opt]) -> Result<(), Exit> {
    match options.has(action) && !choices.iter().any(|choice| options.has(choice)) {
        true => Err(Exit::usage(format!("Option {action} takes one of these options: {}", sorted(choices)))),
        false => Ok(()),
    }
}

/// `--describe` needs groups, and at most one of `views`.
pub fn check_describe(options: &Options, views: &[&Opt]) -> Result<(), Exit> {
    check_takes_one(options, &DESCRIBE, &[&GROUP, &ALL_GROUPS])?;
    if options.has(&DESCRIBE) && views.iter().filter(|view| options.has(view)).count() > 1 {
        return Err(Exit::usage(format!(
            "Option {DESCRIBE} takes at most one of these options: {}",
            sorted(views)
        )));
    }
    if options.has(&DESCRIBE) && options.value(&STATE)?.is_some() {
        return Err(Exit::usage(format!("Option {DESCRIBE} does not take a value for {STATE}")));
    }
    Ok(())
}

/// A reset needs either `--execute` or `--dry-run`.
pub fn check_mode(options: &Options) -> Result<(), Exit> {
    match (options.has(&DRY_RUN), options.has(&EXECUTE)) {
        (true, true) => {
            Err(Exit::usage(format!("Option {RESET_OFFSETS} only accepts one of {EXECUTE} and {DRY_RUN}")))
        }
        (false, false) => {
            Err(Exit::usage(format!("Option {RESET_OFFSETS} takes the option: {EXECUTE} or {DRY_RUN}")))
        }
        _ => Ok(()),
    }
}
