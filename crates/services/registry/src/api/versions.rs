//! The resources of one subject: `/subjects/{subject}` and `/compatibility`.

use std::collections::BTreeSet;

use super::action::Operation;
use super::action::Part;
use super::context::{Change, Inputs};
use super::view;
use crate::subjects::candidate::find_invalid;
use crate::subjects::candidate::{Candidate, Search, Submission};
use crate::subjects::content::Entry;
use crate::subjects::fault::{self, Fault};
use crate::subjects::json::{Object, ToJson};
use crate::subjects::lookup::Version;
use crate::subjects::mode::Mode;
use crate::subjects::name;
use crate::subjects::{compatibility, delete, register};

pub fn list(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, subject, call, .. } = inputs;
    state.latest(subject, inputs.flag("deleted") || call.query.wants_only_deleted())?;
    let has_signs = inputs.flag("deletedAsNegative");
    let listed =
        state.versions(subject, true).filter(|entry| has_signs || call.query.lists(entry.is_deleted));
    call.query
        .page(listed.map(|entry| if has_signs && entry.is_deleted { -entry.version } else { entry.version }))
}

/// Searches the subject. If that fails and it has no prefix, subjects of its name in other contexts are searched too.
fn in_any_context<'a>(
    inputs: Inputs<'a>,
    search: &dyn Fn(&str) -> Result<&'a Entry, Fault>,
) -> Result<&'a Entry, Fault> {
    search(inputs.subject).or_else(|fault| {
        let is_plain = name::context_of(inputs.subject) == name::DEFAULT_CONTEXT;
        let contexts =
            inputs.state.context_names().into_iter().filter(|it| is_plain && *it != name::DEFAULT_CONTEXT);
        let subjects = contexts.map(|context| name::join(context, inputs.subject));
        subjects
            .filter(|subject| inputs.may_read(subject))
            .find_map(|subject| search(&subject).ok())
            .ok_or(fault)
    })
}

pub fn get(inputs: Inputs<'_>, version: Version, part: Part) -> Result<String, Fault> {
    let entry =
        in_any_context(inputs, &|subject| inputs.state.version(subject, version, inputs.flag("deleted")))?;
    Ok(match part {
        Part::All => view::version(inputs, entry)?.to_json(),
        Part::Text => view::text(inputs, entry)?.into_owned(),
    })
}

pub fn referenced_by(inputs: Inputs<'_>, version: Version) -> Result<String, Fault> {
    let Inputs { state, subject, call, .. } = inputs;
    let entry = state.version(subject, version, inputs.flag("deleted"))?;
    let referrers = state.referrers_of(entry).filter(|referrer| call.query.lists(referrer.is_deleted));
    call.query.page(referrers.map(|referrer| referrer.id).collect::<BTreeSet<_>>())
}

pub fn latest_with_metadata(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, subject, call, .. } = inputs;
    state.latest(subject, inputs.flag("deleted"))?;
    if call.query.all("key").count() != call.query.all("value").count() {
        return Err(fault::bad_request("Each parameter 'key' needs a parameter 'value'"));
    }
    let entry = state.versions(subject, inputs.flag("deleted")).rfind(|entry| {
        let mut pairs = call.query.all("key").zip(call.query.all("value"));
        pairs.all(|(key, value)| entry.content().property(key) == Some(value))
    });
    Ok(view::version(inputs, entry.ok_or_else(fault::schema_not_found)?)?.to_json())
}

pub fn lookup(inputs: Inputs<'_>, submission: &Submission) -> Result<String, Fault> {
    let state = inputs.state;
    let with_deleted = inputs.flag("deleted");
    let entry = in_any_context(inputs, &|subject| {
        state.latest(subject, with_deleted)?;
        match Candidate::new(state, subject, submission, inputs.defaults()) {
            Ok(candidate) => {
                let find = |with_deleted| {
                    candidate.find_among(state.versions(subject, with_deleted), Search::Tolerant)
                };
                find(false).or_else(|| with_deleted.then(|| find(true))?).ok_or_else(fault::schema_not_found)
            }
            Err(fault) => {
                find_invalid(state.versions(subject, with_deleted), &submission.content).ok_or(fault)
            }
        }
    })?;
    Ok(view::version(inputs, entry)?.to_json())
}

pub fn check(inputs: Inputs<'_>, version: Option<Version>, submission: &Submission) -> Result<String, Fault> {
    let Inputs { state, subject, .. } = inputs;
    let earlier: Vec<&Entry> = match version {
        Some(Version::Number(number)) => {
            vec![
                state
                    .version(subject, Version::Number(number), false)
                    .map_err(|_| fault::version_not_found(number))?,
            ]
        }
        Some(Version::Latest) => state.latest(subject, false).into_iter().collect(),
        None => state.versions(subject, false).collect(),
    };
    let candidate = Candidate::new(state, subject, submission, inputs.defaults());
    let reasons = match candidate.and_then(|candidate| candidate.check_as_new().map(|()| candidate)) {
        Ok(candidate) => compatibility::reasons(&candidate, earlier.into_iter()),
        Err(_) if find_invalid(earlier.last().copied().into_iter(), &submission.content).is_some() => {
            Vec::new()
        }
        Err(fault) if inputs.flag("verbose") && fault.code == 42201 => vec![fault.message],
        Err(fault) => return Err(fault),
    };
    let hidden = if reasons.is_empty() { None } else { hidden_details(inputs, submission) };
    let reasons = hidden.map_or(reasons, |message| vec![message]);
    let object = Object::default().with("is_compatible", reasons.is_empty());
    Ok(object.with_if(inputs.flag("verbose"), "messages", reasons).to_json())
}

/// The message that replaces the details of an incompatibility, if they could name fields that the client may not read.
fn hidden_details(inputs: Inputs<'_>, submission: &Submission) -> Option<String> {
    let Inputs { state, subject, .. } = inputs;
    let contents = state.versions(subject, false).map(Entry::content).chain([&submission.content]);
    let mut referenced = contents.flat_map(|content| state.referenced_by(subject, content));
    referenced.any(|other| !inputs.may_read(other)).then(|| {
        format!("Schema is incompatible with an earlier schema for subject \"{subject}\"; the details need the right to read all subjects to which they refer")
    })
}

pub fn register(inputs: Inputs<'_>, submission: &Submission) -> Change {
    let registered = register::register(inputs.state, inputs.subject, submission, inputs.defaults());
    let (entry, records) = registered.map_err(|mut fault| {
        if fault.code == 409
            && let Some(message) = hidden_details(inputs, submission)
        {
            fault.message = message;
        }
        fault
    })?;
    // All subjects of a context share its ids, so one import could use them up.
    if !records.is_empty()
        && inputs.state.mode(inputs.subject) == Mode::Import
        && !(inputs.context.allows)(Operation::Write, "")
    {
        return Err(Fault::forbidden(
            "User needs the right Alter to the cluster to import schemas with their ids",
        ));
    }
    let content = entry.content();
    let with_new_fields = inputs.call.accepts_new_fields;
    let mut object = Object::default().with("id", entry.id);
    // Serializers run the rules that the response has, which may be more than they sent.
    if with_new_fields || content.metadata.is_some() || content.rule_set.is_some() {
        let text = view::text(inputs, &entry)?;
        object = view::add_content(object.with("version", entry.version), &entry, &text, with_new_fields);
    }
    Ok((object.to_json(), records))
}

pub fn delete_version(inputs: Inputs<'_>, version: Version) -> Change {
    let (number, records) = delete::version(inputs.state, inputs.subject, version, inputs.flag("permanent"))?;
    Ok((number.to_json(), records))
}

pub fn delete_subject(inputs: Inputs<'_>) -> Change {
    let (numbers, records) = delete::subject(inputs.state, inputs.subject, inputs.flag("permanent"))?;
    Ok((numbers.to_json(), records))
}
