//! A handler with its method, path and types.

use klamm_http::{Method, Reply};
use klamm_operations::{LocalBoxFuture, Mode, Result};
use schemars::{Schema, SchemaGenerator};
use serde_json::Value;

use super::input::Input;

/// The beginning of all paths.
pub const PREFIX: &str = "/api/v1";
/// The header field that requests other than GET need, unless they have `Authorization`.
pub const CHANGE_FIELD: &str = "x-klamm-console";

pub type Pending = LocalBoxFuture<'static, Result<Reply>>;
pub type SchemaOf = fn(&mut SchemaGenerator) -> Schema;

pub struct Route<H> {
    pub method: Method,
    /// Below [`PREFIX`], with `{name}` for a parameter.
    pub path: &'static str,
    pub summary: &'static str,
    pub kind: Kind,
    pub input: Input,
    /// The schema of the response, or of each event.
    pub output: SchemaOf,
    pub handler: H,
}

/// A handler without its types. `C` says who calls it.
pub type Handle<C> = Box<dyn Fn(C, Value, Mode) -> Pending>;

/// This also decides what the audit log records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Needs no login.
    Public,
    Question,
    /// A question whose response has records. So do the last two kinds.
    Records,
    Change,
    Events,
    Download,
}
