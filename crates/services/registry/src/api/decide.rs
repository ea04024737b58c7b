//! Decides on a call.

use bytes::Bytes;
use klamm_http::{Response, Status};
use klamm_schema::Format;

use super::action::{Action, Operation};
use super::call::Call;
use super::context::{Change, Context, Inputs};
use super::{schemas, settings, versions};
use crate::subjects::fault::Fault;
use crate::subjects::json::{self, Object, ToJson};
use crate::subjects::state::State;
use crate::subjects::{delete, name};

#[derive(Debug)]
pub struct Decision {
    /// Keys and values, to be written as one batch before the response is sent. A refusal has none.
    pub records: Vec<(Bytes, Option<Bytes>)>,
    pub response: Response,
}

/// The caller has checked the client's right to [`Call::operation`] on [`Call::subject`].
pub fn decide(state: &State, call: &Call, context: &Context<'_>) -> Decision {
    let is_setting = matches!(call.operation(), Operation::DescribeConfig | Operation::AlterConfig);
    let target = call.subject().filter(|_| !is_setting).and_then(|subject| state.alias_target(subject));
    let inputs = Inputs { state, call, context, subject: target.as_deref().unwrap_or(&call.route.scope) };
    match check_other_subjects(inputs).and_then(|()| run(inputs)) {
        Ok((body, records)) => {
            let is_empty = matches!(call.route.action, Action::DeleteContext);
            let status = if is_empty { Status::NoContent } else { Status::Ok };
            Decision {
                records: state.encode(&records),
                response: Response::new(status, call.content_type, body),
            }
        }
        Err(fault) => Decision { records: Vec::new(), response: fault.response_as(call.content_type) },
    }
}

/// Aliases and references must not open subjects for which the client has no rights.
fn check_other_subjects(inputs: Inputs<'_>) -> Result<(), Fault> {
    let Inputs { call, context, subject, .. } = inputs;
    let denied =
        |subject: &str| Err(Fault::forbidden(format!("User is denied this operation on subject {subject}")));
    if subject != call.route.scope && !(context.allows)(call.operation(), subject) {
        return denied(subject);
    }
    let references = call.route.action.submission().into_iter().flat_map(|sent| &sent.content.references);
    let mut targets =
        references.map(|reference| name::qualify(name::context_of(subject), &reference.subject));
    targets.find(|target| !inputs.may_read(target)).map_or(Ok(()), |target| denied(&target))
}

fn run(inputs: Inputs<'_>) -> Change {
    let body = match &inputs.call.route.action {
        Action::Register(submission) => return versions::register(inputs, submission),
        Action::DeleteVersion(version) => return versions::delete_version(inputs, *version),
        Action::DeleteSubject => return versions::delete_subject(inputs),
        Action::DeleteContext => return Ok((String::new(), delete::context(inputs.state, inputs.subject)?)),
        Action::UpdateConfig(update) => return settings::update_config(inputs, update),
        Action::DeleteConfig => return settings::delete_config(inputs),
        Action::SetMode(mode) => return settings::set_mode(inputs, *mode),
        Action::DeleteMode => return settings::delete_mode(inputs),
        Action::Root => Object::default().to_json(),
        Action::ClusterId => cluster_id(inputs.context),
        Action::ServerVersion => Object::default().with("version", env!("CARGO_PKG_VERSION")).to_json(),
        Action::WriterIsAvailable => Object::default().with("master_available", true).to_json(),
        Action::Types => json::array(Format::ALL.map(Format::name)),
        Action::Contexts => schemas::contexts(inputs)?,
        Action::Subjects => schemas::subjects(inputs)?,
        Action::Schemas => schemas::list(inputs)?,
        Action::SchemaOfId(id, part) => schemas::of_id(inputs, *id, *part)?,
        Action::SubjectsOfId(id) => schemas::subjects_of_id(inputs, *id)?,
        Action::VersionsOfId(id) => schemas::versions_of_id(inputs, *id)?,
        Action::SchemaOfGuid(guid) => schemas::of_guid(inputs, guid)?,
        Action::IdsOfGuid(guid) => schemas::ids_of_guid(inputs, guid)?,
        Action::Versions => versions::list(inputs)?,
        Action::Version(version, part) => versions::get(inputs, *version, *part)?,
        Action::ReferencedBy(version) => versions::referenced_by(inputs, *version)?,
        Action::LatestWithMetadata => versions::latest_with_metadata(inputs)?,
        Action::Lookup(submission) => versions::lookup(inputs, submission)?,
        Action::Check(version, submission) => versions::check(inputs, *version, submission)?,
        Action::Config => settings::config(inputs)?,
        Action::Mode => settings::mode(inputs)?,
    };
    Ok((body, Vec::new()))
}

fn cluster_id(context: &Context<'_>) -> String {
    let clusters = Object::default()
        .with("kafka-cluster", context.cluster_id)
        .with("schema-registry-cluster", context.group_id);
    let scope = Object::default().with("path", Vec::<String>::new()).with("clusters", clusters);
    Object::default().with("scope", scope).to_json()
}
