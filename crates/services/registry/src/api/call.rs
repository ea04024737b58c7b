//! A request to the API, as far as it can be understood without the state.

use klamm_http::{Request, Response};

use super::action::{Action, Operation};
use super::media;
use super::query::Query;
use super::route::{Route, route};
use crate::subjects::name;

#[derive(Clone, Debug)]
pub struct Call {
    pub(super) route: Route,
    pub(super) query: Query,
    pub(super) content_type: &'static str,
    /// Whether the client accepts the fields that Confluent added in version 8. Some older clients fail on unknown fields.
    pub(super) accepts_new_fields: bool,
}

impl Call {
    /// # Errors
    /// The response to an unknown resource or an invalid request.
    pub fn parse(request: &Request) -> Result<Call, Response> {
        let content_type = media::negotiate(&request.head).map_err(|fault| fault.response())?;
        let query = Query::parse(&request.head.query).map_err(|fault| fault.response_as(content_type))?;
        let route = route(request, &query).map_err(|fault| fault.response_as(content_type))?;
        let accepts_new_fields = request.head.has_word("confluent-accept-unknown-properties", "true");
        Ok(Call { route, query, content_type, accepts_new_fields })
    }

    /// Whether the writer must decide: the decision can have records, or the call asks whether there is a writer.
    pub fn is_write(&self) -> bool {
        matches!(self.operation(), Operation::Write | Operation::Delete | Operation::AlterConfig)
            || self.asks_for_writer()
    }

    /// Whether the response says that there is a writer, so that no other node may give it.
    pub fn asks_for_writer(&self) -> bool {
        matches!(self.route.action, Action::WriterIsAvailable)
    }

    /// Whether the decision may parse schemas or list all of them, which can take long.
    pub fn is_slow(&self) -> bool {
        let action = &self.route.action;
        action.submission().is_some()
            || matches!(action, Action::Schemas | Action::Subjects)
            || self.query.get("format").is_some_and(|format| !format.is_empty())
    }

    pub fn operation(&self) -> Operation {
        self.route.action.operation()
    }

    /// The subject with the prefix of its context; `None` if the request is about a whole context or the registry.
    pub fn subject(&self) -> Option<&str> {
        Some(self.route.scope.as_str()).filter(|scope| !name::is_context(scope))
    }

    /// Whether a deletion is for ever.
    pub fn is_permanent(&self) -> bool {
        self.query.flag("permanent")
    }

    /// A parameter that names a subject or the start of one, with the prefix of the context in the path.
    pub(super) fn subject_in(&self, parameter: &str, default: &str) -> String {
        let text = self.query.get(parameter).unwrap_or(default);
        let context = &self.route.context;
        match text.strip_prefix(name::ANY_CONTEXT) {
            Some(name) if context != name::DEFAULT_CONTEXT => name::join(context, name),
            _ => name::qualify(context, text),
        }
    }
}
