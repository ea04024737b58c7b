//! The resources that span subjects: `/schemas`, `/subjects` and `/contexts`. They show only subjects that the client may read.

use std::collections::{BTreeMap, BTreeSet};

use super::action::Operation;
use super::action::Part;
use super::context::Inputs;
use super::view;
use crate::subjects::content::Entry;
use crate::subjects::fault::{self, Fault};
use crate::subjects::guid::Guid;
use crate::subjects::json::{Object, ToJson};
use crate::subjects::name;

pub fn contexts(inputs: Inputs<'_>) -> Result<String, Fault> {
    let prefix = inputs.call.query.get("contextPrefix").unwrap_or_default();
    let names = inputs.state.context_names();
    let is_visible = |context: &str| {
        context == name::DEFAULT_CONTEXT
            || (inputs.context.allows)(Operation::AlterConfig, "")
            || inputs
                .state
                .subjects_with(&name::join(context, ""))
                .any(|(subject, _)| inputs.may_read(subject))
    };
    inputs
        .call
        .query
        .page(names.into_iter().filter(|context| context.starts_with(prefix) && is_visible(context)))
}

pub fn subjects(inputs: Inputs<'_>) -> Result<String, Fault> {
    let query = &inputs.call.query;
    // Confluent's Python client sends the prefix as `subject`.
    let prefix = inputs.call.subject_in("subjectPrefix", query.get("subject").unwrap_or(name::ANY_CONTEXT));
    let listed = inputs.state.subjects_with(&prefix).filter(|(subject, versions)| {
        query.lists(versions.values().rev().all(|entry| entry.is_deleted)) && inputs.may_read(subject)
    });
    query.page(listed.map(|(subject, _)| subject))
}

pub fn list(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, call, .. } = inputs;
    let prefix = call.subject_in("subjectPrefix", "");
    let aliases = if inputs.flag("aliases") { aliases(inputs, &prefix) } else { BTreeMap::new() };
    let mut subjects: BTreeSet<&str> = state.subjects_with(&prefix).map(|(subject, _)| subject).collect();
    subjects.extend(aliases.keys().map(String::as_str));
    let entries = subjects.into_iter().filter(|subject| inputs.may_read(subject)).flat_map(|subject| {
        let entries = state.versions(subject, inputs.flag("deleted"));
        let older = if inputs.flag("latestOnly") { entries.clone().count().saturating_sub(1) } else { 0 };
        entries.skip(older)
    });
    let rule_type = call.query.get("ruleType").filter(|rule_type| !rule_type.is_empty());
    let has_rule = |entry: &&Entry| {
        rule_type.is_none_or(|wanted| {
            entry.content().rule_set.as_ref().is_some_and(|rules| rules.has_type(wanted))
        })
    };
    call.query.page(entries.filter(has_rule).map(|entry| Listed {
        inputs,
        entry,
        aliases: aliases.get(&*entry.subject),
    }))
}

/// An entry of the list of schemas. It is converted to JSON only if it is on the requested page.
struct Listed<'a> {
    inputs: Inputs<'a>,
    entry: &'a Entry,
    aliases: Option<&'a Vec<&'a str>>,
}

impl ToJson for Listed<'_> {
    fn write(&self, out: &mut String) {
        let object = view::version_with_text(self.inputs, self.entry, &self.entry.content().text);
        object.with_some("aliases", self.aliases).write(out);
    }
}

/// The aliases that have the prefix, by their targets.
fn aliases<'a>(inputs: Inputs<'a>, prefix: &str) -> BTreeMap<String, Vec<&'a str>> {
    let mut by_target = BTreeMap::<_, Vec<_>>::new();
    for (alias, target) in
        inputs.state.aliases().filter(|(alias, _)| name::has_prefix(alias, prefix) && inputs.may_read(alias))
    {
        by_target.entry(target).or_default().push(alias);
    }
    by_target
}

/// The versions that the client may read, at least one.
fn readable<'a>(
    inputs: Inputs<'_>,
    entries: impl Iterator<Item = &'a Entry>,
) -> Result<Vec<&'a Entry>, Fault> {
    let mut entries = entries.peekable();
    entries.peek().ok_or_else(fault::schema_not_found)?;
    let readable: Vec<&Entry> = entries.filter(|entry| inputs.may_read(&entry.subject)).collect();
    if readable.is_empty() {
        return Err(Fault::forbidden("User is denied reading the subjects that have this schema"));
    }
    Ok(readable)
}

fn with_id(inputs: Inputs<'_>, id: i32) -> Result<Vec<&Entry>, Fault> {
    let subject = inputs.call.subject_in("subject", "");
    readable(inputs, inputs.state.with_id(inputs.state.context_of_id(id, &subject), id))
}

pub fn of_id(inputs: Inputs<'_>, id: i32, part: Part) -> Result<String, Fault> {
    let subject = inputs.call.subject_in("subject", "");
    let entries = with_id(inputs, id)?;
    let rank = |entry: &&Entry| (name::split(&entry.subject).1 != name::split(&subject).1, entry.is_deleted);
    let entry = entries.iter().copied().min_by_key(rank).ok_or_else(fault::schema_not_found)?;
    let text = view::text(inputs, entry)?;
    if part == Part::Text {
        return Ok(text.into_owned());
    }
    let with_new_fields = inputs.call.accepts_new_fields;
    let object = if with_new_fields { view::place(entry) } else { Object::default() };
    let highest_id = inputs.state.highest_id(name::context_of(&entry.subject));
    let live = entries.iter().filter(|entry| !entry.is_deleted).map(|entry| &*entry.subject);
    let object = view::add_content(object, entry, &text, with_new_fields)
        .with_some("subjects", inputs.flag("includeSubjects").then(|| live.collect::<BTreeSet<_>>()))
        .with_if(inputs.flag("fetchMaxId"), "maxId", highest_id)
        .with_if(with_new_fields, "deleted", entry.is_deleted);
    Ok(object.to_json())
}

pub fn subjects_of_id(inputs: Inputs<'_>, id: i32) -> Result<String, Fault> {
    let query = &inputs.call.query;
    let entries = with_id(inputs, id)?.into_iter().filter(|entry| query.lists(entry.is_deleted));
    query.page(entries.map(|entry| &*entry.subject).collect::<BTreeSet<_>>())
}

pub fn versions_of_id(inputs: Inputs<'_>, id: i32) -> Result<String, Fault> {
    let query = &inputs.call.query;
    query
        .page(with_id(inputs, id)?.into_iter().filter(|entry| query.lists(entry.is_deleted)).map(view::place))
}

fn with_guid<'a>(inputs: Inputs<'a>, guid: &str) -> Result<Vec<&'a Entry>, Fault> {
    readable(inputs, inputs.state.with_guid(Guid::parse(guid).ok_or_else(fault::schema_not_found)?))
}

pub fn of_guid(inputs: Inputs<'_>, guid: &str) -> Result<String, Fault> {
    let entries = with_guid(inputs, guid)?;
    let entry = entries.first().ok_or_else(fault::schema_not_found)?;
    Ok(view::add_content(Object::default(), entry, &view::text(inputs, entry)?, true).to_json())
}

pub fn ids_of_guid(inputs: Inputs<'_>, guid: &str) -> Result<String, Fault> {
    let ids = with_guid(inputs, guid)?.into_iter().map(|entry| (name::context_of(&entry.subject), entry.id));
    let object = |(context, id): (&str, i32)| Object::default().with("context", context).with("id", id);
    inputs.call.query.page(ids.collect::<BTreeSet<_>>().into_iter().map(object))
}
