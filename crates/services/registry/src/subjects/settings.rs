//! Decides on changes of configs and modes. A scope is a subject, `:.context:`, or empty for the default context.

use super::candidate::Defaults;
use super::config::{Config, Update};
use super::content::Entry;
use super::fault::{self, Fault};
use super::json::ToJson;
use super::mode::Mode;
use super::record::Record;
use super::state::State;
use super::{delete, name};

fn in_record(scope: &str) -> Option<String> {
    (!scope.is_empty()).then(|| scope.to_owned())
}

fn check_name(scope: &str) -> Result<(), Fault> {
    if name::can_have_settings(scope) { Ok(()) } else { Err(fault::invalid_subject(scope)) }
}

pub fn update_config(
    state: &State,
    scope: &str,
    update: &Update,
    defaults: Defaults,
) -> Result<Vec<Record>, Fault> {
    check_name(scope)?;
    state.check_writable(scope)?;
    let config = update.applied_to(state.own_config(scope).cloned().unwrap_or_default());
    fault::check_size("config", config.to_json().len(), defaults.schema_bytes_max)?;
    let config = (config != Config::default()).then_some(config);
    Ok(vec![Record::Config { subject: in_record(scope), config }])
}

/// Deletes the config of a scope and returns it.
pub fn delete_config(state: &State, scope: &str, defaults: Defaults) -> Result<(Config, Vec<Record>), Fault> {
    let previous = match state.own_config(scope) {
        _ if scope.is_empty() => state.config(scope, defaults.level),
        Some(_) => state.config(scope, defaults.level),
        None => return Err(fault::subject_not_found(scope)),
    };
    state.check_writable(scope)?;
    Ok((previous, vec![Record::Config { subject: in_record(scope), config: None }]))
}

pub fn set_mode(state: &State, scope: &str, mode: Mode, is_forced: bool) -> Result<Vec<Record>, Fault> {
    check_name(scope)?;
    if mode == Mode::Forward && !name::is_context(scope) {
        return Err(fault::refused(42204, "The mode FORWARD cannot be set for a single subject"));
    }
    let begins_import = mode == Mode::Import && state.mode(scope) != Mode::Import;
    let mut records = if begins_import && !is_forced { make_room(state, scope)? } else { Vec::new() };
    records.push(Record::Mode { subject: in_record(scope), mode: Some(mode) });
    Ok(records)
}

/// An import begins without versions, so deleted ones are removed.
fn make_room(state: &State, scope: &str) -> Result<Vec<Record>, Fault> {
    let entries: Vec<&Entry> = state.entries_in(scope).collect();
    if entries.iter().any(|entry| !entry.is_deleted) {
        return Err(fault::not_permitted(
            "Cannot import since found existing subjects. Set force=true to keep them",
        ));
    }
    // CLEAR_SUBJECT alone would not do: compaction may move the DELETE_SUBJECT on which it depends behind it.
    let mut records = delete::remove(state, &entries)?;
    if !entries.is_empty() {
        records.push(Record::ClearSubject { subject: in_record(scope), is_present: true });
    }
    Ok(records)
}

/// Deletes the mode of a scope and returns it. With `is_recursive`, the subjects of a context lose their modes too.
pub fn delete_mode(state: &State, scope: &str, is_recursive: bool) -> Result<(Mode, Vec<Record>), Fault> {
    let is_recursive = is_recursive && name::is_context(scope);
    let previous = match state.own_mode(scope) {
        Some(mode) => mode,
        None if scope.is_empty() || is_recursive => state.mode(scope),
        None => return Err(fault::subject_not_found(scope)),
    };
    let is_affected = |other: &&String| {
        *other == scope || is_recursive && name::context_of(other) == name::context_of(scope)
    };
    let tombstone = |scope: &String| Record::Mode { subject: in_record(scope), mode: None };
    Ok((previous, state.modes.keys().filter(is_affected).map(tombstone).collect()))
}
