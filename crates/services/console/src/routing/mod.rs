//! What handlers of the API are written with. A handler is an async function from a [`Call`] and its input to a result.
//! Logins, read-only mode, limits and the OpenAPI document follow from the way in which it is added to the [`Routes`].
//!
//! - `routes`: adds handlers; `route`: one of them; `dispatch`: finds and runs it
//! - `path`: matches paths; `input`: parameters and body as one value; `responses`: results as JSON
//! - `call`: what a handler may use; `peer`: asks the console of another node; `streams`: events and downloads
//! - `openapi`: the description of all routes

mod audit;
mod call;
mod dispatch;
mod input;
mod openapi;
mod path;
mod peer;
pub(crate) mod responses;
mod route;
mod routes;
mod streams;

pub use call::Call;
pub use klamm_http::Method;
pub(crate) use route::{CHANGE_FIELD, PREFIX};
pub use routes::Routes;
pub(crate) use routes::WithCookie;
pub use streams::{Download, Events, File};
