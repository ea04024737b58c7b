//! The table of routes, and the ways to add a handler to it.
//!
//! The parameters of path and query, and the fields of a body, fill one struct: the handler's input.

use std::rc::Rc;

use klamm_http::{Method, Reply, Request};
use klamm_operations::change::perform;
use klamm_operations::{Change, Fault, Mode, Result};
use schemars::{JsonSchema, SchemaGenerator};
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::call::Call;
use super::dispatch::{self, Handler};
use super::input::Input;
use super::openapi;
use super::responses::json;
use super::route::{Handle, Kind, Route, SchemaOf};
use super::streams::{self, Download, Events};
use crate::access::Sender;
use crate::context::Context;

/// A result, and the value of `Set-Cookie`.
pub type WithCookie<T> = (T, Option<String>);

/// The input of a handler.
pub trait In: DeserializeOwned + JsonSchema + 'static {}
impl<T: DeserializeOwned + JsonSchema + 'static> In for T {}

/// The result of a handler.
pub trait Out: Serialize + JsonSchema + 'static {}
impl<T: Serialize + JsonSchema + 'static> Out for T {}

#[derive(Default)]
pub struct Routes(Vec<Route<Handler>>);

impl Routes {
    /// A question.
    pub fn get<I: In, O: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I) -> Result<O> + 'static,
    ) {
        let handle = erase(async move |call, input, _| Ok(json(&handler(call, input).await?)?.into()));
        self.add::<I, O>((Method::Get, path, summary), Kind::Question, Handler::OfUser(handle));
    }

    /// A question with a body: a POST that changes nothing.
    pub fn ask<I: In, O: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I) -> Result<O> + 'static,
    ) {
        let handle = erase(async move |call, input, _| Ok(json(&handler(call, input).await?)?.into()));
        self.add::<I, O>((Method::Post, path, summary), Kind::Question, Handler::OfUser(handle));
    }

    /// A change, which `?dry_run=true` only tries.
    pub fn change<C: Change + In>(&mut self, method: Method, path: &'static str, summary: &'static str) {
        self.action(method, path, summary, async |call: Call, change: C, mode| {
            perform(&change, call.cluster(), mode).await
        });
    }

    /// A change that needs more than a cluster. In a dry run the handler must change nothing.
    pub fn action<I: In, O: Out>(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Mode) -> Result<O> + 'static,
    ) {
        assert!(!matches!(method, Method::Get | Method::Head), "{path}: GET must not change anything");
        let handle =
            erase(async move |call, input, mode| Ok(json(&handler(call, input, mode).await?)?.into()));
        self.add::<I, O>((method, path, summary), Kind::Change, Handler::OfUser(handle));
    }

    /// Server-sent events. The handler is dropped when the client leaves.
    pub fn events<I: In, T: Out>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Events<T>) -> Result<()> + Clone + 'static,
    ) {
        let handle = erase(async move |call: Call, input: I, _| {
            let (handler, own) = (handler.clone(), call.clone());
            streams::events(call, move |events| async move { handler(own, input, events).await }).await
        });
        self.add::<I, T>((Method::Get, path, summary), Kind::Events, Handler::OfUser(handle));
    }

    /// A file that is sent while it is produced. The handler is dropped when the client leaves.
    pub fn download<I: In>(
        &mut self,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Call, I, Download) -> Result<()> + Clone + 'static,
    ) {
        let handle = erase(async move |call: Call, input: I, _| {
            let (handler, own) = (handler.clone(), call.clone());
            streams::download(call, move |download| async move { handler(own, input, download).await }).await
        });
        self.add::<I, ()>((Method::Get, path, summary), Kind::Download, Handler::OfUser(handle));
    }

    /// A route that needs no login.
    pub(crate) fn public<I: In, O: Out>(
        &mut self,
        method: Method,
        path: &'static str,
        summary: &'static str,
        handler: impl AsyncFn(Rc<Context>, Sender, I) -> Result<WithCookie<O>> + 'static,
    ) {
        let handle = erase(async move |(context, sender), input, _| {
            let (output, cookie) = handler(context, sender, input).await?;
            let mut response = json(&output)?;
            response.fields.extend(cookie.map(|cookie| ("set-cookie", cookie)));
            Ok(response.into())
        });
        self.add::<I, O>((method, path, summary), Kind::Public, Handler::Public(handle));
    }

    fn add<I: In, O: Out>(
        &mut self,
        (method, path, summary): (Method, &'static str, &'static str),
        kind: Kind,
        handler: Handler,
    ) {
        let output: SchemaOf = SchemaGenerator::subschema_for::<O>;
        self.0.push(Route { method, path, summary, kind, input: Input::of::<I>(), output, handler });
    }

    pub(crate) async fn respond(&self, context: &Rc<Context>, request: Request) -> Result<Reply> {
        dispatch::respond(&self.0, context, request).await
    }

    /// The OpenAPI document.
    pub(crate) fn document(&self) -> Value {
        openapi::document(&self.0)
    }
}

fn erase<C: 'static, I: In>(handler: impl AsyncFn(C, I, Mode) -> Result<Reply> + 'static) -> Handle<C> {
    let handler = Rc::new(handler);
    Rc::new(move |caller, input, mode| {
        let handler = handler.clone();
        Box::pin(async move {
            handler(caller, serde_json::from_value(input).map_err(Fault::invalid)?, mode).await
        })
    })
}
