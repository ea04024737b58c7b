//! The resources of one subject: `/subjects/{subject}` and `/compatibility`.

use klamm_base::SortedSet;

use super::action::Part;
use super::context::{Change, Inputs};
use super::view;
use crate::subjects::candidate::{Candidate, Search, Submission};
use crate::subjects::fault::{self, Fault};
use crate::subjects::json::{Object, ToJson};
use crate::subjects::lookup::Version;
use crate::subjects::{compatibility, delete, register};

pub fn list(inputs: Inputs<'_>) -> Result<String, Fault> {
    let Inputs { state, subject, call, .. } = inputs;
    state.latest(subject, inputs.flag("deleted") || call.query.wants_only_deleted())?;
    let listed = state.versions(subject, true).filter(|entry| call.query.lists(entry.is_deleted));
    call.query.page(listed.map(|entry| entry.version))
}

pub fn get(inputs: Inputs<'_>, version: Version, part: Part) -> Result<String, Fault> {
    let entry = inputs.state.version(inputs.subject, version, inputs.flag("deleted"))?;
    Ok(match part {
        Part::All => view::version(inputs, entry)?.to_json(),
        Part::Text => view::text(inputs, entry)?.into_owned(),
    })
}

pub fn referenced_by(inputs: Inputs<'_>, version: Version) -> Result<String, Fault> {
    let Inputs { state, subject, call, .. } = inputs;
    let entry = state.version(subject, version, inputs.flag("deleted"))?;
    let referrers = state.referrers_of(entry).filter(|referrer| call.query.lists(referrer.is_deleted));
    call.query.page(referrers.map(|referrer| referrer.id).collect::<SortedSet<_>>())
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
    let Inputs { state, subject, .. } = inputs;
    state.latest(subject, inputs.flag("deleted"))?;
    let candidate = Candidate::new(state, subject, submission, inputs.defaults())?;
    let find = |with_deleted| candidate.find_among(state.versions(subject, with_deleted), Search::Tolerant);
    let entry = find(false).or_else(|| inputs.flag("deleted").then(|| find(true))?);
    Ok(view::version(inputs, entry.ok_or_else(fault::schema_not_found)?)?.to_json())
}

pub fn check(inputs: Inputs<'_>, version: Option<Version>, submission: &Submission) -> Result<String, Fault> {
    let Inputs { state, subject, .. } = inputs;
    let entry = version.map(|version| state.version(subject, version, false)).transpose();
    let entry = entry.map_err(|missing| match version {
        Some(Version::Number(number)) => fault::version_not_found(number),
        _ => missing,
    })?;
    let candidate = Candidate::new(state, subject, submission, inputs.defaults())?;
    candidate.check_as_new()?;
    let reasons = match entry {
        Some(entry) => compatibility::reasons(&candidate, [entry].into_iter()),
        None => compatibility::reasons(&candidate, state.versions(subject, false)),
    };
    let object = Object::default().with("is_compatible", reasons.is_empty());
    Ok(object.with_if(inputs.flag("verbose"), "messages", reasons).to_json())
}

pub fn register(inputs: Inputs<'_>, submission: &Submission) -> Change {
    let (entry, records) = register::register(inputs.state, inputs.subject, submission, inputs.defaults())?;
    let (content, with_new_fields) = (entry.content(), inputs.call.accepts_new_fields);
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
