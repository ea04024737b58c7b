//! The table of resources: from method and path to an [`Action`].

use klamm_base::percent::decode;
use klamm_http::{Method, Request, Status};

use super::action::{Action, Part};
use super::body;
use super::query::Query;
use crate::subjects::fault::{self, Fault};
use crate::subjects::lookup::Version;
use crate::subjects::name;

#[derive(Clone, Debug)]
pub struct Route {
    pub action: Action,
    /// The context after `/contexts/`, or the default one.
    pub context: String,
    /// The subject in the path, with the prefix of its context; without a subject, only that prefix.
    pub scope: String,
}

pub fn route(request: &Request, query: &Query) -> Result<Route, Fault> {
    let segments = request.head.path.trim_matches('/').split('/').map(decode).collect::<Option<Vec<_>>>();
    let segments = segments.ok_or_else(|| fault::bad_request("The path is not percent-encoded UTF-8"))?;
    let segments: Vec<&str> = segments.iter().map(String::as_str).collect();
    let method = if request.head.method == Method::Head { Method::Get } else { request.head.method };
    let (context, path) = match segments.as_slice() {
        ["contexts", context, path @ ..] => {
            (name::context_from(context).ok_or_else(|| fault::invalid_subject(context))?, path)
        }
        path => (name::DEFAULT_CONTEXT.to_owned(), path),
    };
    let router = Router { request, query, method };
    let (subject, action) = match path {
        [] if method == Method::Delete => ("", Action::DeleteContext),
        ["subjects", "", ..] | ["compatibility", "subjects", "", ..] => return Err(not_found()),
        ["subjects", subject, rest @ ..] => (*subject, router.subject(rest)?),
        ["compatibility", "subjects", subject, "versions", rest @ ..] => (*subject, router.check(rest)?),
        [kind @ ("config" | "mode")] => ("", router.setting(kind)?),
        [kind @ ("config" | "mode"), subject] => (*subject, router.setting(kind)?),
        [] | [""] if method == Method::Post => ("", Action::Root),
        path => ("", router.only_get(global(path)?)?),
    };
    Ok(Route { action, scope: name::qualify(&context, subject), context })
}

/// The resources that belong to no subject.
fn global(path: &[&str]) -> Result<Action, Fault> {
    let id = |text: &str| text.parse().map_err(|_| not_found());
    Ok(match *path {
        [] | [""] => Action::Root,
        ["v1", "metadata", "id"] => Action::ClusterId,
        ["v1", "metadata", "version"] => Action::ServerVersion,
        ["master_available"] => Action::WriterIsAvailable,
        ["contexts"] => Action::Contexts,
        ["subjects"] => Action::Subjects,
        ["schemas"] => Action::Schemas,
        ["schemas", "types"] => Action::Types,
        ["schemas", "ids", text] => Action::SchemaOfId(id(text)?, Part::All),
        ["schemas", "ids", text, "schema"] => Action::SchemaOfId(id(text)?, Part::Text),
        ["schemas", "ids", text, "subjects"] => Action::SubjectsOfId(id(text)?),
        ["schemas", "ids", text, "versions"] => Action::VersionsOfId(id(text)?),
        ["schemas", "guids", guid] => Action::SchemaOfGuid(guid.to_owned()),
        ["schemas", "guids", guid, "ids"] => Action::IdsOfGuid(guid.to_owned()),
        _ => return Err(not_found()),
    })
}

struct Router<'a> {
    request: &'a Request,
    query: &'a Query,
    method: Method,
}

impl Router<'_> {
    /// The resources below `/subjects/{subject}`.
    fn subject(&self, path: &[&str]) -> Result<Action, Fault> {
        Ok(match (self.method, path) {
            (Method::Post, []) => Action::Lookup(body::submission(self.request, self.query)?),
            (Method::Delete, []) => Action::DeleteSubject,
            (Method::Get, ["versions"]) => Action::Versions,
            (Method::Post, ["versions"]) => Action::Register(body::submission(self.request, self.query)?),
            (Method::Get, ["versions", text]) => Action::Version(version(text)?, Part::All),
            (Method::Delete, ["versions", text]) => Action::DeleteVersion(version(text)?),
            (_, [] | ["versions"] | ["versions", _]) => return Err(not_allowed()),
            (_, ["versions", text, "schema"]) => {
                self.only_get(Action::Version(version(text)?, Part::Text))?
            }
            (_, ["versions", text, "referencedby"]) => self.only_get(Action::ReferencedBy(version(text)?))?,
            (_, ["metadata"]) => self.only_get(Action::LatestWithMetadata)?,
            _ => return Err(not_found()),
        })
    }

    /// The resources below `/compatibility/subjects/{subject}/versions`.
    fn check(&self, path: &[&str]) -> Result<Action, Fault> {
        let version = match path {
            [] => None,
            [text] => Some(version(text)?),
            _ => return Err(not_found()),
        };
        if self.method != Method::Post {
            return Err(not_allowed());
        }
        Ok(Action::Check(version, body::submission(self.request, self.query)?))
    }

    fn setting(&self, kind: &str) -> Result<Action, Fault> {
        Ok(match (self.method, kind) {
            (Method::Get, "config") => Action::Config,
            (Method::Put, "config") => Action::UpdateConfig(body::config(self.request)?),
            (Method::Delete, "config") => Action::DeleteConfig,
            (Method::Get, _) => Action::Mode,
            (Method::Put, _) => Action::SetMode(body::mode(self.request)?),
            (Method::Delete, _) => Action::DeleteMode,
            _ => return Err(not_allowed()),
        })
    }

    fn only_get(&self, action: Action) -> Result<Action, Fault> {
        if self.method == Method::Get { Ok(action) } else { Err(not_allowed()) }
    }
}

fn version(text: &str) -> Result<Version, Fault> {
    match text.trim().parse() {
        Ok(-1) => Ok(Version::Latest),
        Ok(number @ 1..) => Ok(Version::Number(number)),
        _ if text.trim().eq_ignore_ascii_case("latest") => Ok(Version::Latest),
        _ => {
            let allowed = "Allowed values are between [1, 2^31-1] and the string \"latest\"";
            Err(fault::refused(
                42202,
                format!("The specified version '{text}' is not a valid version id. {allowed}"),
            ))
        }
    }
}

fn not_found() -> Fault {
    fault::missing(404, "HTTP 404 Not Found")
}

fn not_allowed() -> Fault {
    Fault::new(Status::MethodNotAllowed, 405, "HTTP 405 Method Not Allowed")
}
